import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// Leases with a limit on their renewal, which their work extends.
final class BoundedRenewalTests: XCTestCase {
    private func holding() throws -> (harness: ClientHarness, lease: LeaseHandle) {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        harness.turn()
        _ = harness.lead()
        let lease = try harness.holding(10, "jobs/10")
        return (harness, try XCTUnwrap(lease))
    }

    /// Runs for a time and confirms every renewal. Returns their number.
    private func pass(_ time: Nanoseconds, _ harness: inout ClientHarness) -> Int {
        let end = harness.now + time
        var renewals = 0
        while harness.now < end {
            harness.run(.milliseconds(100))
            for request in harness.takeRequests() {
                renewals += 1
                harness.extend(request, tokens: [10], for: .seconds(15))
            }
        }
        return renewals
    }

    func testTrap52_leaseIsNotRenewedBeyondItsRenewalLimit() throws {
        var (harness, lease) = try holding()
        harness.core.limitRenewal(of: lease, until: harness.now + .seconds(8), now: harness.now)
        harness.turn()
        // Renewals are due after about 5 s, and after 10 s, which is beyond the limit.
        XCTAssertEqual(pass(.seconds(12), &harness), 1)
        XCTAssertEqual(harness.losses(of: lease), [])
        XCTAssertEqual(pass(.seconds(60), &harness), 0)
        XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
    }

    func testTrap52_lateTurnDoesNotRenewBeyondTheLimit() throws {
        var (harness, lease) = try holding()
        harness.core.limitRenewal(of: lease, until: harness.now + .seconds(8), now: harness.now)
        harness.turn()
        // A renewal is due after about 5 s. The process is paused until after the limit.
        harness.now = harness.now + .milliseconds(8_100)
        harness.turn()
        harness.turn()
        assertEmpty(harness.takeRequests())
        XCTAssertEqual(harness.losses(of: lease), [])
        // The work was paused too, and continues.
        harness.core.limitRenewal(of: lease, until: harness.now + .seconds(8), now: harness.now)
        harness.turn()
        harness.turn()
        XCTAssertEqual(harness.takeRequests().count, 1)
    }

    func testTrap52_extendingTheLimitKeepsTheLease() throws {
        var (harness, lease) = try holding()
        for _ in 0..<30 {
            harness.core.limitRenewal(of: lease, until: harness.now + .seconds(8), now: harness.now)
            harness.turn()
            _ = pass(.seconds(4), &harness)
        }
        XCTAssertEqual(harness.losses(of: lease), [])
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
    }

    func testOverdueRenewalIsSentWhenTheLimitIsExtended() throws {
        var (harness, lease) = try holding()
        harness.core.limitRenewal(of: lease, until: harness.now, now: harness.now)
        harness.turn()
        XCTAssertEqual(pass(.seconds(10), &harness), 0)
        harness.core.limitRenewal(of: lease, until: harness.now + .seconds(60), now: harness.now)
        harness.turn()
        harness.turn()
        XCTAssertEqual(harness.takeRequests().count, 1)
    }
}
