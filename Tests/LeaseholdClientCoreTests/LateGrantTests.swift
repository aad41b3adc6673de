import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import Testing

/// Grants that arrive after the validity that they prove.
struct LateGrantTests {
    private let grant = Outcome.acquired(
        claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .milliseconds(500)))

    /// Answers an acquire too late. Returns the acquire.
    private func grantLate(_ harness: inout ClientHarness, timeout: Nanoseconds? = nil) throws -> SentRequest {
        _ = try harness.acquire(ttl: .milliseconds(500), timeout: timeout)
        _ = harness.lead()
        let request = try #require(harness.takeRequests().last)
        harness.now = harness.now + .milliseconds(600)
        harness.answer(request, grant)
        #expect(harness.results.isEmpty && harness.core.managedLeaseCount == 0)
        return request
    }

    @Test(arguments: [false, true]) func acquireIsRepeated(hasClaimExpired: Bool) throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        let first = try grantLate(&harness)
        harness.runAnsweringPings(.milliseconds(50))
        var next = try #require(harness.takeRequests().last)
        #expect(next.body == first.body)
        if hasClaimExpired {
            harness.answer(next, .acquired(claim: ClaimID(10), .ended(.expired)))
            for _ in 0..<60 where harness.requests.isEmpty { harness.runAnsweringPings(.milliseconds(10)) }
            next = try #require(harness.takeRequests().last)
            #expect(next.header?.request != first.header?.request)
        }
        let claim: UInt64 = hasClaimExpired ? 11 : 10
        harness.answer(
            next, .acquired(claim: ClaimID(claim), .holding(token: FencingToken(claim), validFor: .milliseconds(500))))
        #expect(harness.results.count == 1 && harness.core.managedLeaseCount == 1)
    }

    @Test func trap66_expiredGrantIsCancelledAtTheTimeout() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try grantLate(&harness, timeout: .microseconds(600_001))
        harness.runAnsweringPings(.milliseconds(50))
        #expect(harness.results.map(\.result) == [.unknown])
        #expect(harness.takeRequests().contains { if case .cancel = $0.command { true } else { false } })
    }
}
