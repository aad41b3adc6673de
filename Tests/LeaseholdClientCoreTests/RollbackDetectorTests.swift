import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Grants whose tokens show that the cluster was rolled back, and grants that only look like that.
final class RollbackDetectorTests: XCTestCase {
    private var harness: ClientHarness!
    private var connection: ConnectionID!

    override func setUpWithError() throws {
        harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        connection = harness.lead()
        _ = try harness.holding(100, "first")
    }

    private func grant(_ token: UInt64) -> Outcome {
        .acquired(claim: ClaimID(token), .holding(token: FencingToken(token), validFor: .seconds(15)))
    }

    private func alarm(_ token: UInt64) -> RequestResult {
        .notDone(.rolledBack(Rollback(token: FencingToken(token), earlierToken: FencingToken(100))))
    }

    private func send(isManaged: Bool = true, wait: Wait = .none) throws -> SentRequest {
        _ = try harness.acquire("a", keep: isManaged, wait: wait)
        let requests = harness.takeRequests()
        return try XCTUnwrap(requests.last)
    }

    func testOldTokenEndsAllGrants() {
        forEachCase([99, 100] as [UInt64]) { token in
            let (first, second) = (try send(), try send())
            harness.answer(first, grant(token))
            harness.answer(second, grant(200))
            _ = try harness.acquire("a")
            XCTAssertEqual(harness.results.dropFirst().map(\.result), Array(repeating: alarm(token), count: 3))
            let releases = [token, 200].map { Command.Operation.release(ClaimReference(id: ClaimID($0), name: "a")) }
            XCTAssertEqual(harness.requests.compactMap(\.command), releases)
        }
    }

    func testTokenZeroIsRefusedEvenAsTheFirstGrant() throws {
        harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        _ = harness.lead()
        harness.answer(try send(), grant(0))
        let rollback = Rollback(token: FencingToken(0), earlierToken: FencingToken(0))
        XCTAssertEqual(harness.results.last?.result, .notDone(.rolledBack(rollback)))
    }

    func testRetryKeepsTheMarkOfItsFirstAttempt() throws {
        let first = try send()
        _ = try harness.holding(200, "b")
        harness.runAnsweringPings(.milliseconds(1_500))
        let retry = try XCTUnwrap(harness.requests.last { $0.header?.request == first.header?.request })
        harness.answer(retry, grant(150))
        XCTAssertEqual(harness.core.managedLeaseCount, 3)
    }

    func testWaiterKeepsTheMarkOfItsAcquire() {
        forEachCase([90, 150] as [UInt64]) { token in
            let request = try send(wait: .forever)
            harness.answer(request, .acquired(claim: ClaimID(token - 1), .waiting(position: 1)))
            _ = try harness.holding(200, "b")
            for _ in 0..<60 where harness.requests.isEmpty { harness.run(.milliseconds(100)) }
            harness.extend(try XCTUnwrap(harness.requests.last), tokens: [100, token, 200], for: .seconds(15))
            XCTAssertTrue(
                token > 100 ? harness.core.managedLeaseCount == 3 : harness.results.last?.result == alarm(token))
        }
    }

    func testGrantsForCallersOfGatewaysAreNoEvidence() throws {
        for token in [50, 500] as [UInt64] {
            let request = try send(isManaged: false)
            harness.answer(request, grant(token))
        }
        _ = try harness.holding(101, "b")
        XCTAssertEqual(harness.core.managedLeaseCount, 2)
    }

    func testLongElectionDoesNotMakeAFormerLeaderCredible() {
        let election = Array(repeating: ClientHarness.hint(nil, 10), count: 50)
        for hint in [ClientHarness.hint(1, 9)] + election + [ClientHarness.hint(1, 8)] {
            var bytes: [UInt8] = []
            LeaderNotice(leader: hint).encodeFrame(into: &bytes)
            harness.receive(connection, bytes)
        }
        XCTAssertNil(harness.core.knownLeader)
    }

    func testLeaderOfALowerTermIsFoundAgain() throws {
        let request = try send()
        harness.notLeader(request, 1, term: 9)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(100))
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.runAnsweringPings(.seconds(4))
        assertAny(harness.requests) { $0.header?.request == request.header?.request }
    }
}
