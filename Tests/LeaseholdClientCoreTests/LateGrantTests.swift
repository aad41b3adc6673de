import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// Grants that arrive after the validity that they prove.
final class LateGrantTests: XCTestCase {
    private let grant = Outcome.acquired(
        claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .milliseconds(500)))

    /// Answers an acquire too late. Returns the acquire.
    private func grantLate(_ harness: inout ClientHarness, timeout: Nanoseconds? = nil) throws -> SentRequest {
        _ = try harness.acquire(ttl: .milliseconds(500), timeout: timeout)
        _ = harness.lead()
        let request = try XCTUnwrap(harness.takeRequests().last)
        harness.now = harness.now + .milliseconds(600)
        harness.answer(request, grant)
        assertEmpty(harness.results)
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
        return request
    }

    func testAcquireIsRepeated() {
        forEachCase([false, true]) { hasClaimExpired in
            var harness = ClientHarness(endpoints: ["n1:7401"])
            let first = try grantLate(&harness)
            harness.runAnsweringPings(.milliseconds(50))
            var next = try XCTUnwrap(harness.takeRequests().last)
            XCTAssertEqual(next.body, first.body)
            if hasClaimExpired {
                harness.answer(next, .acquired(claim: ClaimID(10), .ended(.expired)))
                for _ in 0..<60 where harness.requests.isEmpty { harness.runAnsweringPings(.milliseconds(10)) }
                next = try XCTUnwrap(harness.takeRequests().last)
                XCTAssertNotEqual(next.header?.request, first.header?.request)
            }
            let claim: UInt64 = hasClaimExpired ? 11 : 10
            harness.answer(
                next,
                .acquired(claim: ClaimID(claim), .holding(token: FencingToken(claim), validFor: .milliseconds(500))))
            XCTAssertEqual(harness.results.count, 1)
            XCTAssertEqual(harness.core.managedLeaseCount, 1)
        }
    }

    func testTrap66_expiredGrantIsCancelledAtTheTimeout() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try grantLate(&harness, timeout: .microseconds(600_001))
        harness.runAnsweringPings(.milliseconds(50))
        XCTAssertEqual(harness.results.map(\.result), [.unknown])
        assertAny(harness.takeRequests()) { if case .cancel = $0.command { true } else { false } }
    }
}
