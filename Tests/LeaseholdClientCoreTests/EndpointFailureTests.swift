import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// What a client names as the cause of failed renewals.
struct EndpointFailureTests {
    private var harness = ClientHarness { ($0.connectsEagerly, $0.beginsAtFirstEndpoint) = (true, true) }

    init() throws {
        _ = harness.lead()
        _ = try harness.holding()
    }

    private mutating func nextRenewal() throws -> SentRequest {
        for _ in 0..<60 where harness.requests.isEmpty { harness.run(.milliseconds(100)) }
        let requests = harness.takeRequests()
        return try #require(requests.last)
    }

    @Test mutating func answerOfANodeCountsUntilItIsUnreachableToo() throws {
        let renewal = try nextRenewal()
        harness.notLeader(renewal, nil)
        let dial = try #require(harness.dials.last { $0.address != "n1:7401" })
        harness.core.dialFailed(dial.id, now: harness.now)
        #expect(harness.core.lastFailure?.cause == .noLeader && harness.core.lastFailure?.address == "n1:7401")
        harness.core.closed(renewal.connection, now: harness.now)
        #expect(harness.core.lastFailure?.cause == .closed)
    }

    @Test mutating func refusalIsForgottenAfterASuccess() throws {
        var renewal = try nextRenewal()
        harness.refuse(renewal, Refusal(.overloaded, message: "the log is full"))
        #expect(
            harness.core.lastFailure?.cause == .unconfirmed && harness.core.lastFailure?.detail == "the log is full")
        renewal = try nextRenewal()
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        #expect(harness.core.lastFailure == nil)
    }

    @Test mutating func leaderThatAnswersOnlyPingsIsReachable() throws {
        _ = try nextRenewal()
        harness.runAnsweringPings(.seconds(4))
        #expect(harness.core.lastFailure?.cause == .unconfirmed && harness.core.lastFailure?.address == "n1:7401")
    }

    @Test mutating func lateTurnAtTheEndOfAnOutageIsNoPause() {
        harness.run(.seconds(13))
        harness.now = harness.now + .seconds(2)
        harness.turn()
        #expect(harness.leaseChanges.last?.state == .lost(.expiredLocally))
    }
}

/// What a client reports when a node knows why it cannot serve.
struct OutageReportTests {
    private static let noMajority = LeaderHint(.noQuorum(reached: 1, voters: 3))

    /// Connects to the first node, which sends a hint. Nothing listens at the others, unless they are silent.
    private func run(_ hint: LeaderHint, areOthersSilent: Bool = false, _ harness: inout ClientHarness) throws {
        _ = try harness.acquire()
        let accepted = harness.accept("n1:7401")
        let connection = try #require(accepted)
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

    @Test(arguments: [
        (noMajority, ErrorCode.noQuorum, "majority"), (LeaderHint(.noCluster), .notReady, "leasehold init"),
    ])
    func answerOfOneNodeBeatsRefusedConnections(hint: LeaderHint, code: ErrorCode, words: String) throws {
        var harness = ClientHarness { $0.beginsAtFirstEndpoint = true }
        try run(hint, &harness)
        #expect(harness.results.isEmpty, "the cluster may return within the timeout")
        #expect(harness.core.outage?.code == code && harness.core.unreachableReason.message.contains(words))
    }

    @Test(arguments: [(noMajority, false, true), (.none, false, false), (noMajority, true, false)])
    func gatewayFailsAtOnceOnlyIfNoNodeMayLead(hint: LeaderHint, areOthersSilent: Bool, fails: Bool) throws {
        var harness = ClientHarness { ($0.beginsAtFirstEndpoint, $0.failsDuringOutage) = (true, true) }
        try run(hint, areOthersSilent: areOthersSilent, &harness)
        #expect(harness.results.map(\.result.unreachableCode) == (fails ? [.noQuorum] : []))
    }

    @Test func silenceDiffersFromARefusedConnection() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire()
        #expect(harness.core.unreachableReason.message.hasPrefix("n1:7401: no answer; "))
        harness.core.dialFailed(
            harness.dials[0].id, EndpointFailure(.notListening, "connection refused"), now: harness.now)
        #expect(harness.core.unreachableReason.message.hasPrefix("n1:7401: connection refused; "))
    }

    @Test func lastingFailureIsLoggedEveryMinuteAndANewOneSooner() {
        var throttle = FailureThrottle()
        let logged = (0..<150 as Range<Int64>).filter {
            throttle.allow($0 < 65 ? .unreachable : .noQuorum, now: .zero + .seconds($0))
        }
        #expect(logged == [0, 60, 70, 130])
    }
}
