import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// The guardian's decisions, in virtual time.
final class GuardianStateTests: XCTestCase {
    /// A time on the steady clock.
    static func at(_ milliseconds: Int64) -> MonotonicTime {
        MonotonicTime(1_000_000_000) + .milliseconds(milliseconds)
    }
    static func deadlines(_ terminate: Int64, _ kill: Int64) -> CommandDeadlines {
        CommandDeadlines(terminateAt: at(terminate), killAt: at(kill))
    }

    static func state(_ terminate: Int64, _ kill: Int64, grace: Int64 = 100, maxWait: Wait = .forever) -> GuardianState
    {
        GuardianState(
            deadlines(terminate, kill), grace: .milliseconds(grace), sendsTerminateFirst: grace > 0, maxWait: maxWait)
    }

    /// All actions until a time, if the guardian asks exactly when they are due.
    func orders(_ state: inout GuardianState, until end: Int64) -> [String] {
        var list: [String] = []
        while state.nextActionTime <= Self.at(end) {
            let now = max(state.nextActionTime, Self.at(0))
            while let order = state.nextAction(now: now) {
                list.append("\(order) \((now - Self.at(0)).milliseconds)")
            }
        }
        return list
    }

    func testTrap56_commandsAreTerminatedAndKilledBeforeTheLeaseEnds() {
        let lease = CommandDeadlines(heldUntil: Self.at(15_000), ttl: .seconds(15), grace: .milliseconds(3_750))
        XCTAssertEqual(lease, Self.deadlines(10_750, 14_500))
        XCTAssertEqual(
            CommandDeadlines(heldUntil: Self.at(500), ttl: .milliseconds(500), grace: .zero), Self.deadlines(475, 475))
        XCTAssertEqual(CommandDeadlines.defaultGrace(ttl: .seconds(15)), .milliseconds(3_750))
        XCTAssertEqual(CommandDeadlines.defaultGrace(ttl: .seconds(3600)), .seconds(10))

        var state = Self.state(200, 300)
        XCTAssertEqual(orders(&state, until: 199), [])
        XCTAssertEqual(orders(&state, until: 310), ["terminate 200", "kill 300", "kill 301", "kill 303", "kill 307"])
        XCTAssertEqual(state.cause, .lease)
    }

    func testRenewalsPostponeTheEndUntilTermIsSent() {
        var state = Self.state(200, 300)
        state.leaseRenewed(Self.deadlines(500, 600))
        XCTAssertEqual(orders(&state, until: 499), [])
        XCTAssertEqual(orders(&state, until: 500), ["terminate 500"])
        state.leaseRenewed(Self.deadlines(900, 1_000))
        XCTAssertEqual(orders(&state, until: 600), ["kill 600"])
    }

    /// The process did not run while the deadlines passed.
    func testTrap56_lateGuardiansKillImmediately() {
        var state = Self.state(200, 300)
        XCTAssertEqual(state.nextAction(now: Self.at(5_000)), .kill)
        XCTAssertEqual(state.cause, .lease)
    }

    func testWithoutTermTheCommandIsKilledAtTheSameTime() {
        var state = Self.state(300, 300, grace: 0)
        XCTAssertEqual(orders(&state, until: 300), ["kill 300"])
        state = Self.state(300, 300, grace: 0)
        state.leaseEnds(by: Self.at(100))
        XCTAssertEqual(orders(&state, until: 100), ["kill 100"])
    }

    func testEndingLeasesCannotBeRenewed() {
        var state = Self.state(200, 300)
        state.leaseEnds(by: Self.at(150))
        state.leaseRenewed(Self.deadlines(900, 1_000))
        XCTAssertEqual(orders(&state, until: 150), ["terminate 0", "kill 150"])
        // A lease that has already ended leaves no time for TERM.
        state = Self.state(200, 300)
        state.leaseEnds(by: .zero)
        XCTAssertEqual(orders(&state, until: 0), ["kill 0"])
        // An announced end cannot postpone the deadline.
        state = Self.state(200, 300)
        state.leaseEnds(by: Self.at(5_000))
        XCTAssertEqual(orders(&state, until: 300), ["terminate 0", "kill 300"])
    }

    func testStopHasItsGracePeriodUnlessTheLeaseEndsEarlier() {
        var state = Self.state(900, 900, grace: 0)
        state.requestStop(Self.deadlines(100, 200))
        state.requestStop(Self.deadlines(150, 250))
        XCTAssertEqual(orders(&state, until: 200), ["terminate 100", "kill 200"])
        XCTAssertEqual(state.cause, .stop)
        state = Self.state(200, 300)
        state.requestStop(Self.deadlines(150, 5_000))
        XCTAssertEqual(orders(&state, until: 150), ["terminate 150"])
        state.leaseRenewed(Self.deadlines(400, 500))
        XCTAssertEqual(orders(&state, until: 500), ["kill 500"])
    }

    func testTrap60_remainingProcessesAreEndedBeforeTheRelease() {
        var state = Self.state(200, 300, grace: 50)
        state.commandExited(.exited(1), now: Self.at(10))
        XCTAssertEqual(orders(&state, until: 110), ["terminate 60", "kill 110"])
        XCTAssertEqual(state.cause, .finished)
        // The end of the lease shortens the grace period.
        state = Self.state(200, 300, grace: 50)
        state.leaseRenewed(Self.deadlines(200, 250))
        state.commandExited(.exited(1), now: Self.at(190))
        XCTAssertEqual(orders(&state, until: 250), ["terminate 200", "kill 250"])
        XCTAssertEqual(state.cause, .finished)
    }

    func testStopOrLossEndsTheWaitForRemainingProcesses() {
        func check(_ expected: [String], after event: (inout GuardianState) -> Void) {
            var state = Self.state(200, 300, grace: 50)
            state.commandExited(.exited(1), now: Self.at(0))
            event(&state)
            XCTAssertEqual(orders(&state, until: 60), expected)
            XCTAssertEqual(state.cause, .finished)
        }
        check(["terminate 10", "kill 60"]) { $0.commandInterrupted(now: Self.at(10)) }
        check(["terminate 20", "kill 60"]) { $0.requestStop(Self.deadlines(20, 60)) }
        check(["terminate 0", "kill 60"]) { $0.leaseEnds(by: Self.at(60)) }
    }

    func testProcessesOfAnInterruptedCommandGetNoTimeToFinish() {
        var state = Self.state(200, 300, grace: 50)
        state.commandInterrupted(now: Self.at(0))
        XCTAssertEqual(orders(&state, until: 100), [])
        state.commandExited(.exited(1), now: Self.at(100))
        XCTAssertEqual(orders(&state, until: 150), ["terminate 100", "kill 150"])
    }

    func testProcessesOfASuccessfulCommandAreAwaitedAndNamedOnce() {
        var state = Self.state(9_000, 9_100, grace: 50)
        state.commandExited(.exited(0), now: Self.at(10))
        XCTAssertEqual(orders(&state, until: 5_000), ["nameAwaited 60"])
        // Daemons get their grace period after that, and do not fail the run.
        state.awaitedProcessesEnded(now: Self.at(5_000))
        XCTAssertEqual(orders(&state, until: 5_100), ["terminate 5050", "kill 5100"])
        XCTAssertEqual(state.finalMessage(.exited(0)), .ended(.exited(0), .finished))
    }

    func testWaitThatIsCutShortFailsTheRun() {
        func check(_ cutoff: GuardianState.Cutoff, _ expected: [String], after event: (inout GuardianState) -> Void) {
            var state = Self.state(900, 1_000, grace: 50, maxWait: .upTo(.milliseconds(500)))
            state.commandExited(.exited(0), now: Self.at(0))
            XCTAssertEqual(orders(&state, until: 100), ["nameAwaited 50"])
            event(&state)
            XCTAssertEqual(Array(orders(&state, until: 1_000).prefix(2)), expected)
            state.awaitedProcessesEnded(now: Self.at(1_000))
            XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(cutoff))
        }
        check(.limit, ["terminate 500", "kill 550"]) { _ in }
        check(.signal, ["terminate 100", "kill 150"]) { $0.commandInterrupted(now: Self.at(100)) }
        check(.stop, ["terminate 200", "kill 300"]) { $0.requestStop(Self.deadlines(200, 300)) }
        check(.lease, ["terminate 200", "kill 300"]) { $0.leaseRenewed(Self.deadlines(200, 300)) }
        check(.lease, ["kill 100", "kill 101"]) { $0.runnerExited(now: Self.at(100)) }
        // A long grace period of a revocation does not lift the limit.
        check(.lease, ["terminate 0", "kill 550"]) { $0.leaseEnds(by: Self.at(1_000)) }
    }

    func testNothingIsAwaitedAfterAFailureOrAStopOrForAPartition() {
        func awaits(_ status: ExitStatus, maxWait: Wait = .forever, after event: (inout GuardianState) -> Void) -> Bool
        {
            var state = Self.state(200, 300, maxWait: maxWait)
            event(&state)
            _ = orders(&state, until: 10)
            state.commandExited(status, now: Self.at(10))
            return state.awaitsProcesses
        }
        XCTAssertTrue(awaits(.exited(0)) { $0.requestStop(Self.deadlines(100, 150)) })
        XCTAssertFalse(awaits(.exited(0)) { $0.requestStop(Self.deadlines(5, 150)) })
        XCTAssertFalse(awaits(.exited(0)) { $0.commandInterrupted(now: Self.at(0)) })
        XCTAssertFalse(awaits(.exited(0)) { $0.leaseEnds(by: Self.at(100)) })
        XCTAssertFalse(awaits(.exited(0), maxWait: .none) { _ in })
        XCTAssertFalse(awaits(.exited(1)) { _ in })
        XCTAssertFalse(awaits(.killed(signal: 9)) { _ in })
    }

    func testTrap56_everythingIsKilledWithoutARunner() {
        var state = Self.state(200, 300)
        state.runnerExited(now: Self.at(20))
        XCTAssertEqual(orders(&state, until: 20), ["kill 20"])
        XCTAssertEqual(state.cause, .runner)
        // Processes that are being killed for another reason are still killed.
        state = Self.state(200, 300)
        XCTAssertEqual(state.nextAction(now: Self.at(300)), .kill)
        state.runnerExited(now: Self.at(300))
        XCTAssertEqual(orders(&state, until: 301), ["kill 301"])
        XCTAssertEqual(state.cause, .lease)
    }

    func testKillingIsRepeatedWithLongerPauses() {
        var state = Self.state(0, 0)
        let rounds = orders(&state, until: 10_000)
        XCTAssertGreaterThan(rounds.count, 100)
        XCTAssertLessThan(rounds.count, 120)
        // Survivors are reported once.
        let reports = rounds.filter { $0.hasPrefix("report") }
        XCTAssertEqual(reports.count, 1)
        assertAll(rounds.prefix(50)) { !$0.hasPrefix("report") }
    }
}
