import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// A claim that waits with a shorter TTL than it holds with.
struct WaitingTTLTests {
    private var log = TestLog()

    @discardableResult private mutating func acquire(_ client: UInt64, waitingTTL: Nanoseconds = .seconds(15))
        -> Outcome?
    {
        var acquire = Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)
        acquire.waitingTTL = waitingTTL
        return log.apply(Command(log.header(client), .acquire(acquire)))
    }

    @Test mutating func deadWaiterBlocksTheLeaseOnlyForItsWaitingTTL() {
        #expect(acquire(1) == granted(1, for: .seconds(60)))
        acquire(2)
        acquire(3)
        log.release(1)
        log.pulse(after: .seconds(14))
        #expect(log.renew(3) == [.waiting(position: 1)])
        log.pulse(after: .seconds(1))
        #expect(log.events == ["expired a 2", "granted a 3"] && log.violations == [])
    }

    @Test mutating func firstRenewalAfterTheGrantGivesTheFullTTL() throws {
        acquire(1)
        acquire(2)
        log.pulse(after: .seconds(5))
        #expect(log.renew(2) == [.waiting(position: 1)])
        log.release(1)
        let token = log.index
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(log.machine.status(of: ClaimID(2)) == holding(token, for: .seconds(15)))
        #expect(log.renew(2) == [holding(token, for: .seconds(60))])
        log.pulse(after: .seconds(59))
        #expect(log.renew(2) == [holding(token, for: .seconds(60))] && log.violations == [])
    }

    @Test mutating func waitingTTLHasTheRangeOfATTL() {
        #expect(acquire(1, waitingTTL: .milliseconds(499)) == .refused(.malformed))
    }
}
