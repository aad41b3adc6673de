import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Grants whose tokens show that the cluster was rolled back, and grants that only look like that.
struct RollbackDetectorTests {
    private var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
    private let connection: ConnectionID

    init() throws {
        connection = harness.lead()
        _ = try harness.holding(100, "first")
    }

    private func grant(_ token: UInt64) -> Outcome {
        .acquired(claim: ClaimID(token), .holding(token: FencingToken(token), validFor: .seconds(15)))
    }

    private func alarm(_ token: UInt64) -> RequestResult {
        .notDone(.rolledBack(Rollback(token: FencingToken(token), earlierToken: FencingToken(100))))
    }

    private mutating func send(isManaged: Bool = true, wait: Wait = .none) throws -> SentRequest {
        _ = try harness.acquire("a", keep: isManaged, wait: wait)
        let requests = harness.takeRequests()
        return try #require(requests.last)
    }

    @Test(arguments: [99, 100] as [UInt64]) mutating func oldTokenEndsAllGrants(token: UInt64) throws {
        let (first, second) = (try send(), try send())
        harness.answer(first, grant(token))
        harness.answer(second, grant(200))
        _ = try harness.acquire("a")
        #expect(harness.results.dropFirst().map(\.result) == Array(repeating: alarm(token), count: 3))
        let releases = [token, 200].map { Command.Operation.release(ClaimReference(id: ClaimID($0), name: "a")) }
        #expect(harness.requests.compactMap(\.command) == releases)
    }

    @Test mutating func retryKeepsTheMarkOfItsFirstAttempt() throws {
        let first = try send()
        _ = try harness.holding(200, "b")
        harness.runAnsweringPings(.milliseconds(1_500))
        let retry = try #require(harness.requests.last { $0.header?.request == first.header?.request })
        harness.answer(retry, grant(150))
        #expect(harness.core.managedLeaseCount == 3)
    }

    @Test(arguments: [90, 150] as [UInt64]) mutating func waiterKeepsTheMarkOfItsAcquire(token: UInt64) throws {
        let request = try send(wait: .forever)
        harness.answer(request, .acquired(claim: ClaimID(token - 1), .waiting(position: 1)))
        _ = try harness.holding(200, "b")
        for _ in 0..<60 where harness.requests.isEmpty { harness.run(.milliseconds(100)) }
        harness.extend(try #require(harness.requests.last), tokens: [100, token, 200], for: .seconds(15))
        #expect(token > 100 ? harness.core.managedLeaseCount == 3 : harness.results.last?.result == alarm(token))
    }

    @Test mutating func grantsForCallersOfGatewaysAreNoEvidence() throws {
        for token in [50, 500] as [UInt64] {
            let request = try send(isManaged: false)
            harness.answer(request, grant(token))
        }
        _ = try harness.holding(101, "b")
        #expect(harness.core.managedLeaseCount == 2)
    }

    @Test mutating func longElectionDoesNotMakeAFormerLeaderCredible() {
        let election = Array(repeating: ClientHarness.hint(nil, 10), count: 50)
        for hint in [ClientHarness.hint(1, 9)] + election + [ClientHarness.hint(1, 8)] {
            var bytes: [UInt8] = []
            LeaderNotice(leader: hint).encodeFrame(into: &bytes)
            harness.receive(connection, bytes)
        }
        #expect(harness.core.knownLeader == nil)
    }

    @Test mutating func leaderOfALowerTermIsFoundAgain() throws {
        let request = try send()
        harness.notLeader(request, 1, term: 9)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(100))
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.runAnsweringPings(.seconds(4))
        #expect(harness.requests.contains { $0.header?.request == request.header?.request })
    }
}
