import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// What a client names as the cause of failed renewals.
struct AttemptFailureTests {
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
        #expect(harness.core.lastFailure?.cause == .unreachable)
    }

    @Test mutating func refusalIsForgottenAfterASuccess() throws {
        var renewal = try nextRenewal()
        harness.refuse(renewal, Refusal(.overloaded, message: "the log is full"))
        #expect(harness.core.lastFailure?.cause == .unconfirmed && harness.core.lastFailure?.error == "the log is full")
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
