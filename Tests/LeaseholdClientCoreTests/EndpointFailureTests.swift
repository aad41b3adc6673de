import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// What a client names as the cause of failed renewals.
final class EndpointFailureTests: XCTestCase {
    private var harness: ClientHarness!

    override func setUpWithError() throws {
        harness = ClientHarness { ($0.connectsEagerly, $0.beginsAtFirstEndpoint) = (true, true) }
        _ = harness.lead()
        _ = try harness.holding()
    }

    private func nextRenewal() throws -> SentRequest {
        for _ in 0..<60 where harness.requests.isEmpty { harness.run(.milliseconds(100)) }
        let requests = harness.takeRequests()
        return try XCTUnwrap(requests.last)
    }

    func testAnswerOfANodeCountsUntilItIsUnreachableToo() throws {
        let renewal = try nextRenewal()
        harness.notLeader(renewal, nil)
        let dial = try XCTUnwrap(harness.dials.last { $0.address != "n1:7401" })
        harness.core.dialFailed(dial.id, now: harness.now)
        XCTAssertEqual(harness.core.lastFailure?.cause, .noLeader)
        XCTAssertEqual(harness.core.lastFailure?.address, "n1:7401")
        harness.core.closed(renewal.connection, now: harness.now)
        XCTAssertEqual(harness.core.lastFailure?.cause, .closed)
    }

    func testRenewalInFlightAtTheExpiryDoesNotHideTheLastAnswer() throws {
        // The lease expires a little before its TTL of 15 seconds.
        let grantedAt = harness.now
        while harness.now < grantedAt + .milliseconds(14_300) {
            for request in harness.takeRequests() { harness.notLeader(request, nil) }
            for ping in harness.takePings() { harness.pong(ping, leader: nil) }
            harness.run(.milliseconds(20))
        }
        harness.run(until: grantedAt + .milliseconds(14_800))
        XCTAssertFalse(harness.requests.isEmpty)
        harness.run(until: grantedAt + .seconds(15))
        XCTAssertEqual(harness.core.lastFailure?.cause, .noLeader)
    }

    func testRefusalIsForgottenAfterASuccess() throws {
        var renewal = try nextRenewal()
        harness.refuse(renewal, Refusal(.overloaded, message: "the log is full"))
        XCTAssertEqual(harness.core.lastFailure?.cause, .unconfirmed)
        XCTAssertEqual(harness.core.lastFailure?.detail, "the log is full")
        renewal = try nextRenewal()
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        XCTAssertNil(harness.core.lastFailure)
    }

    func testLeaderThatAnswersOnlyPingsIsReachable() throws {
        _ = try nextRenewal()
        harness.runAnsweringPings(.seconds(4))
        XCTAssertEqual(harness.core.lastFailure?.cause, .unconfirmed)
        XCTAssertEqual(harness.core.lastFailure?.address, "n1:7401")
    }

    func testLateTurnAtTheEndOfAnOutageIsNoPause() {
        harness.run(.seconds(13))
        harness.now = harness.now + .seconds(2)
        harness.turn()
        XCTAssertEqual(harness.leaseChanges.last?.state, .lost(.expiredLocally))
    }
}

/// What a client reports when a node knows why it cannot serve.
final class OutageReportTests: XCTestCase {
    private static let noMajority = LeaderHint(.noQuorum(reached: 1, voters: 3))

    /// Connects to the first node, which sends a hint. Nothing listens at the others, unless they are silent.
    private func run(_ hint: LeaderHint, areOthersSilent: Bool = false, _ harness: inout ClientHarness) throws {
        _ = try harness.acquire()
        let accepted = harness.accept("n1:7401")
        let connection = try XCTUnwrap(accepted)
        var bytes: [UInt8] = []
        ServerHello(cluster: ClientHarness.cluster, node: NodeID(1), logTime: .zero, leader: hint).encodeFrame(
            into: &bytes)
        harness.receive(connection, bytes)
        for _ in 0..<10 {
            while !areOthersSilent, let dial = harness.dials.popLast() {
                harness.core.dialFailed(dial.id, EndpointFailure(.notListening, "connection refused"), now: harness.now)
            }
            harness.run(.milliseconds(30))
            bytes = []
            LeaderNotice(leader: hint).encodeFrame(into: &bytes)
            harness.receive(connection, bytes)
        }
    }

    func testAnswerOfOneNodeBeatsRefusedConnections() {
        let cases: [(hint: LeaderHint, code: ErrorCode, words: String)] = [
            (Self.noMajority, ErrorCode.noQuorum, "majority"), (LeaderHint(.noCluster), .notReady, "leasehold init"),
        ]
        forEachCase(cases) { hint, code, words in
            var harness = ClientHarness { $0.beginsAtFirstEndpoint = true }
            try run(hint, &harness)
            assertEmpty(harness.results, "the cluster may return within the timeout")
            XCTAssertEqual(harness.core.outage?.code, code)
            assertContains(harness.core.unreachableReason.message, words)
        }
    }

    func testGatewayFailsAtOnceOnlyIfNoNodeMayLead() {
        let cases: [(hint: LeaderHint, areOthersSilent: Bool, fails: Bool)] = [
            (Self.noMajority, false, true), (.none, false, false), (Self.noMajority, true, false),
        ]
        forEachCase(cases) { hint, areOthersSilent, fails in
            var harness = ClientHarness { ($0.beginsAtFirstEndpoint, $0.failsDuringOutage) = (true, true) }
            try run(hint, areOthersSilent: areOthersSilent, &harness)
            XCTAssertEqual(harness.results.map(\.result.unreachableCode), (fails ? [.noQuorum] : []))
        }
    }

    func testSilenceDiffersFromARefusedConnection() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire()
        assertHasPrefix(harness.core.unreachableReason.message, "n1:7401: no answer; ")
        harness.core.dialFailed(
            harness.dials[0].id, EndpointFailure(.notListening, "connection refused"), now: harness.now)
        assertHasPrefix(harness.core.unreachableReason.message, "n1:7401: connection refused; ")
    }

    func testLastingFailureIsLoggedEveryMinuteAndANewOneSooner() {
        var throttle = FailureThrottle()
        let logged = (0..<150 as Range<Int64>).filter {
            throttle.allow($0 < 65 ? .unreachable : .noQuorum, now: .zero + .seconds($0))
        }
        XCTAssertEqual(logged, [0, 60, 70, 130])
    }
}
