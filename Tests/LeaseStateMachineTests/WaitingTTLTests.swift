import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// A claim that waits with a shorter TTL than it holds with.
final class WaitingTTLTests: XCTestCase {
    private var log = TestLog()

    @discardableResult private func acquire(_ client: UInt64, waitingTTL: Nanoseconds = .seconds(15))
        -> Outcome?
    {
        var acquire = Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)
        acquire.waitingTTL = waitingTTL
        return log.apply(Command(log.header(client), .acquire(acquire)))
    }

    func testDeadWaiterBlocksTheLeaseOnlyForItsWaitingTTL() {
        XCTAssertEqual(acquire(1), granted(1, for: .seconds(60)))
        acquire(2)
        acquire(3)
        log.release(1)
        log.pulse(after: .seconds(14))
        XCTAssertEqual(log.renew(3), [.waiting(position: 1)])
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["expired a 2", "granted a 3"])
        XCTAssertEqual(log.violations, [])
    }

    func testFirstRenewalAfterTheGrantGivesTheFullTTL() throws {
        acquire(1)
        acquire(2)
        log.pulse(after: .seconds(5))
        XCTAssertEqual(log.renew(2), [.waiting(position: 1)])
        log.release(1)
        let token = log.index
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(log.machine.status(of: ClaimID(2)), holding(token, for: .seconds(15)))
        XCTAssertEqual(log.renew(2), [holding(token, for: .seconds(60))])
        log.pulse(after: .seconds(59))
        XCTAssertEqual(log.renew(2), [holding(token, for: .seconds(60))])
        XCTAssertEqual(log.violations, [])
    }

    func testWaitingTTLHasTheRangeOfATTL() {
        XCTAssertEqual(acquire(1, waitingTTL: .milliseconds(499)), .refused(.malformed))
    }
}
