import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

/// The runner's decisions, in virtual time.
final class RunnerStateTests: XCTestCase {
    static func at(_ milliseconds: Int64) -> MonotonicTime { GuardianStateTests.at(milliseconds) }
    /// Held for a second; killed after 950 ms.
    var run = RunnerState(heldUntil: [at(1_000)], ttl: .seconds(1), grace: .milliseconds(250))

    func testGuardianLearnsOfRenewalsButNotOfMissedOnes() {
        var run = run
        XCTAssertEqual(run.deadlines, GuardianStateTests.deadlines(700, 950))
        XCTAssertNil(run.handleLeaseState(.atRisk(until: Self.at(1_000)), now: Self.at(300)))
        let order = run.handleLeaseState(.held(until: Self.at(1_500)), now: Self.at(500))
        XCTAssertEqual(order, .renewed(GuardianStateTests.deadlines(1_200, 1_450)))
        XCTAssertEqual(run.killDeadline, Self.at(1_475))
    }

    func testExitStatusCountsAlthoughTheLeaseIsLostLater() {
        var run = run
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.exited(3), .finished))
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(2_000))
        XCTAssertEqual(run.mustKillAll(now: Self.at(2_000)), false)
        XCTAssertEqual(run.outcome, .ended(.exited(3)))
        run.handleMessage(.ended(.exited(0), .lease))
        XCTAssertEqual(run.outcome, .ended(.exited(3)))
    }

    func testOnlyASignalThatTheRunnerHasNotSentCanComeFromTheTerminal() {
        func isFromTerminal(_ status: ExitStatus, inForeground: Bool = true, forwarding: Int32 = 15) -> Bool {
            var run = run
            _ = run.forward(signal: forwarding)
            run.handleMessage(.commandEnded(inForeground: inForeground))
            run.handleMessage(.ended(status, .finished))
            return run.wasKilledAtTerminal(bySignal: 2)
        }
        XCTAssertTrue(isFromTerminal(.killed(signal: 2)))
        XCTAssertFalse(isFromTerminal(.killed(signal: 2), inForeground: false))
        XCTAssertFalse(isFromTerminal(.killed(signal: 2), forwarding: 2))
        XCTAssertFalse(isFromTerminal(.exited(130)))
    }

    func testGroupsAreKilledOnce() {
        forEachCase([false, true]) { hasGuardianExited in
            var run = run
            run.handleMessage(.started(7))
            XCTAssertEqual(run.takeGroupsToKill(guardian: 6), [])
            if hasGuardianExited { run.handleGuardianExit() }
            XCTAssertEqual(run.mustKillAll(now: Self.at(1_000)), true)
            XCTAssertEqual(run.takeGroupsToKill(guardian: 6), (hasGuardianExited ? [7] : [7, 6]))
            XCTAssertEqual(run.takeGroupsToKill(guardian: 6), [])
        }
    }

    func testLostLeasesHaveAReason() {
        var run = run
        run.handleMessage(.started(7))
        XCTAssertEqual(run.handleLeaseState(.lost(.expired), now: Self.at(400)), .leaseEnds(by: .zero))
        XCTAssertNil(run.handleLeaseState(.held(until: Self.at(5_000)), now: Self.at(410)))
        run.handleMessage(.ended(.exited(0), .lease))
        XCTAssertEqual(run.outcome, .leaseLost(.expired))
        run = self.run
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.killed(signal: 15), .lease))
        XCTAssertEqual(run.outcome, .leaseLost(nil))
    }

    func testLeasesLostBeforeTheStartCountAsNotAcquired() {
        var run = run
        run.handleMessage(.ended(.killed(signal: 9), .lease))
        XCTAssertEqual(run.outcome, .leaseLostBeforeStart(.expiredLocally))
        run = self.run
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(400))
        run.handleMessage(.ended(.killed(signal: 9), .lease))
        XCTAssertEqual(run.outcome, .leaseLostBeforeStart(.expired))
        let failure = CommandError.lostBeforeStart("jobs/a", .expired)
        XCTAssertEqual(failure.exitStatus, 75)
        assertHasSuffix(
            failure.json.text,
            #", "name": "jobs/a", "holder": null, "token": null, "remaining_ms": null, "reason": "expired"}"#)
    }

    func testAnnouncedEndsLeaveTime() {
        var run = run
        let ending = LeaseState.ending(.revoked(by: "anna", note: "upgrade"), until: Self.at(600))
        let order = run.handleLeaseState(ending, now: Self.at(100))
        XCTAssertEqual(order, .leaseEnds(by: Self.at(550)))
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.exited(0), .lease))
        XCTAssertEqual(run.outcome, .leaseLost(.revoked(by: "anna", note: "upgrade")))
    }

    /// A stopped guardian misses its deadline.
    func testTrap56_runnerKillsEverythingWhenTheGuardianIsLate() {
        var run = run
        XCTAssertEqual(run.mustKillAll(now: Self.at(974)), false)
        XCTAssertEqual(run.mustKillAll(now: Self.at(975)), true)
        run.handleAllExited()
        XCTAssertEqual(run.outcome, .leaseLost(nil))
        // If the lease is lost suddenly, the guardian may still report that the command had already ended.
        run = self.run
        _ = run.handleLeaseState(.lost(.revoked(by: "anna", note: "")), now: Self.at(100))
        XCTAssertEqual(run.mustKillAll(now: Self.at(149)), false)
        XCTAssertEqual(run.mustKillAll(now: Self.at(150)), true)
    }

    func testTrap56_runnerKillsEverythingWhenTheGuardianIsGone() {
        var run = run
        run.handleMessage(.started(7))
        run.handleGuardianExit()
        XCTAssertTrue(run.hasLostGuardian)
        XCTAssertEqual(run.mustKillAll(now: Self.at(1)), true)
        XCTAssertNil(run.outcome)
        run.recordExit(of: 6, .exited(0))
        run.recordExit(of: 7, .killed(signal: 9))
        run.handleAllExited()
        XCTAssertEqual(run.outcome, .ended(.killed(signal: 9)))
        // A guardian that has reported the end may exit.
        run = self.run
        run.handleMessage(.executionFailed(errno: Errno.notFound.rawValue))
        run.handleGuardianExit()
        XCTAssertFalse(run.hasLostGuardian)
        XCTAssertEqual(run.outcome, .executionFailed(errno: Errno.notFound.rawValue))
    }

    func testUnfinishedWorkIsNoSuccess() {
        func outcome(after event: (inout RunnerState) -> Void) -> RunnerState.Outcome? {
            var run = run
            run.handleMessage(.started(7))
            run.handleMessage(.awaitsProcesses(true))
            event(&run)
            run.handleMessage(.ended(.exited(0), .finished))
            return run.outcome
        }
        XCTAssertEqual(outcome { $0.handleMessage(.cutShort(.limit)) }, .cutShort(.limit))
        XCTAssertFalse(RunnerState.Outcome.cutShort(.stop).savesRecord)
        XCTAssertEqual(outcome { $0.handleMessage(.cutShort(.lease)) }, .leaseLost(nil))
        // A supervisor's signal has ended the processes before the guardian has heard of it.
        XCTAssertEqual(outcome { $0.recordRequestToEnd() }, .cutShort(.signal))
        let afterTheWait = outcome { run in
            run.handleMessage(.awaitsProcesses(false))
            run.recordRequestToEnd()
        }
        XCTAssertEqual(afterTheWait, .ended(.exited(0)))
        let withoutGuardian = outcome { run in
            run.handleGuardianExit()
            run.recordExit(of: 7, .exited(0))
            run.handleAllExited()
        }
        XCTAssertEqual(withoutGuardian, .ended(.forciblyKilled))
    }

    func testEarliestOfSeveralLeasesSetsTheDeadlines() {
        var run = RunnerState(heldUntil: [Self.at(1_000), Self.at(1_200)], ttl: .seconds(1), grace: .milliseconds(250))
        let renewal = run.handleLeaseState(.held(until: Self.at(1_500)), of: 0, now: Self.at(500))
        XCTAssertEqual(renewal, .renewed(GuardianStateTests.deadlines(900, 1_150)))
        XCTAssertEqual(run.firstLeaseToEnd, 1)
        // The announced end of one lease does not hide the sudden loss of another.
        let ending = LeaseState.ending(.revoked(by: "anna", note: ""), until: Self.at(1_100))
        XCTAssertEqual(run.handleLeaseState(ending, of: 0, now: Self.at(600)), .leaseEnds(by: Self.at(1_050)))
        XCTAssertEqual(run.handleLeaseState(.lost(.expired), of: 1, now: Self.at(700)), .leaseEnds(by: .zero))
        XCTAssertEqual(run.killDeadline, Self.at(750))
    }

    func testRunnerEnforcesAStopThatTheGuardianMisses() {
        var run = RunnerState(heldUntil: [Self.at(60_000)], ttl: .seconds(60), grace: .seconds(1))
        let stop = run.requestStop(at: Self.at(100), grace: .milliseconds(200))
        XCTAssertEqual(stop, .stop(GuardianStateTests.deadlines(100, 300)))
        XCTAssertEqual(run.mustKillAll(now: Self.at(1_299)), false)
        XCTAssertEqual(run.mustKillAll(now: Self.at(1_300)), true)
        run.handleAllExited()
        XCTAssertEqual(run.outcome, .stopped(.killed(signal: 9)))
    }

    func testCommandWithoutAGuardianEndsAtOnceAndSavesNothing() {
        var run = run
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(1))
        run.cancelStart()
        XCTAssertEqual(run.outcome, .leaseLostBeforeStart(.expired))
        XCTAssertEqual(run.outcome?.savesRecord, false)
    }

    func testOuterLeasesSurviveARoundTrip() {
        let text = "\(ClusterID(high: 1, low: 2)):7:a:b c\t\(ClusterID(high: 3, low: 4)):8:d"
        let leases = OuterLease.list(from: "\tx:1:y\t" + text + "\t::")
        XCTAssertEqual(leases.map(\.name), ["a:b c", "d"])
        XCTAssertEqual(OuterLease.text(of: leases), text)
    }

    func testMessagesSurviveARoundTrip() {
        let orders: [RunnerMessage] = [
            .renewed(GuardianStateTests.deadlines(1, 2)), .leaseEnds(by: .zero), .signal(number: Signal.window.number),
            .resume,
            .stop(GuardianStateTests.deadlines(3, 4)),
        ]
        for order in orders { XCTAssertEqual(RunnerMessage(order.bytes), order) }
        let message: [GuardianMessage] = [
            .started(4711), .executionFailed(errno: Errno.notFound.rawValue), .stopped, .ended(.exited(255), .finished),
            .ended(.exited(0), .lease),
            .ended(.killed(signal: 9), .runner), .awaitsProcesses(true), .awaitsProcesses(false), .cutShort(.limit),
        ]
        for item in message { XCTAssertEqual(GuardianMessage(item.bytes), item) }
        for bytes in [[], [UInt8](repeating: 0, count: 24), [UInt8](repeating: 1, count: 23)] {
            XCTAssertNil(RunnerMessage(bytes))
            XCTAssertNil(GuardianMessage(bytes))
        }
    }
}
