import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// The guardian's decisions about the processes that a stop spares, because the command's record counts on them.
final class SparedProcessTests: XCTestCase {
    private typealias Fixtures = GuardianStateTests

    private func at(_ milliseconds: Int64) -> MonotonicTime { Fixtures.at(milliseconds) }

    private func guardian(maxWait: Wait = .forever, savesRecord: Bool = true, killsAtOnce: Bool = false)
        -> GuardianState
    {
        GuardianState(
            Fixtures.deadlines(killsAtOnce ? 1_000 : 900, 1_000), grace: .milliseconds(100),
            sendsTerminateFirst: !killsAtOnce, maxWait: maxWait, savesRecord: savesRecord)
    }

    /// The actions from a time up to the first KILL.
    private func actions(_ state: inout GuardianState, from start: Int64) -> [String] {
        var list: [String] = []
        while list.last?.hasPrefix("kill") != true {
            let now = max(state.nextActionTime, at(start))
            if let action = state.nextAction(now: now) { list.append("\(action) \((now - at(0)).milliseconds)") }
        }
        return list
    }

    /// A command that still runs after the first TERM of a stop.
    private func stoppedGuardian(killsAtOnce: Bool = false) -> GuardianState {
        var state = guardian(killsAtOnce: killsAtOnce)
        state.handleMessage(.stop(Fixtures.deadlines(0, 100)))
        XCTAssertEqual(state.nextAction(now: at(0)), .terminateUnspared)
        return state
    }

    func testStopSparesProcessesForHalfTheGraceAndTheirSignalPreventsTheSave() {
        var state = stoppedGuardian()
        state.commandExited(.exited(0), now: at(10))
        XCTAssertEqual(actions(&state, from: 10), ["terminateSpared 50", "kill 100"])
        XCTAssertEqual(state.finalMessage(.exited(0)), .ended(.exited(0), .stop))
        state.sparedProcessSignalled()
        XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.stop))
    }

    func testAfterASignalTheGraceBeginsWithTheExitInEveryOrderOfEvents() {
        let exit = { (state: inout GuardianState) in state.commandExited(.exited(0), now: self.at(200)) }
        let signal = { (state: inout GuardianState) in state.commandInterrupted(now: self.at(200)) }
        let stop = { (state: inout GuardianState) in state.handleMessage(.stop(Fixtures.deadlines(200, 300))) }
        let supervisor = { (state: inout GuardianState) in state.guardianSignalled() }
        for events in [
            [signal, exit], [supervisor, exit, signal], [supervisor, exit, stop], [supervisor, stop, exit],
        ] {
            var state = guardian()
            for event in events { event(&state) }
            XCTAssertEqual(actions(&state, from: 200), ["terminateUnspared 200", "terminateSpared 250", "kill 300"])
            XCTAssertEqual(state.finalMessage(.exited(0)), .ended(.exited(0), .finished))
            state.sparedProcessSignalled()
            XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.signal))
        }
    }

    func testFailureOfTheCommandEndsTheSparingAndKeepsItsStatus() {
        var state = stoppedGuardian()
        state.commandExited(.killed(signal: 15), now: at(10))
        XCTAssertEqual(actions(&state, from: 10), ["terminateSpared 10", "kill 100"])
        state.sparedProcessSignalled()
        XCTAssertEqual(state.finalMessage(.killed(signal: 15)), .ended(.killed(signal: 15), .stop))
        state = guardian()
        state.commandInterrupted(now: at(0))
        state.commandExited(.exited(1), now: at(10))
        XCTAssertEqual(actions(&state, from: 10), ["terminate 10", "kill 110"])
    }

    func testEndOfTheLeaseEndsTheSparing() {
        var state = stoppedGuardian()
        state.leaseEnds(by: at(80))
        XCTAssertEqual(actions(&state, from: 10), ["terminateSpared 10", "kill 80"])
        state = stoppedGuardian()
        state.leaseRenewed(Fixtures.deadlines(20, 60))
        XCTAssertEqual(actions(&state, from: 10), ["terminateSpared 20", "kill 60"])
        state = stoppedGuardian(killsAtOnce: true)
        state.leaseEnds(by: at(40))
        XCTAssertEqual(actions(&state, from: 10), ["kill 40"])
    }

    func testLossDirectlyAfterTheExitStillPreventsTheSave() {
        var state = guardian()
        state.commandInterrupted(now: at(0))
        state.commandExited(.exited(0), now: at(10))
        state.leaseEnds(by: .zero)
        XCTAssertEqual(actions(&state, from: 10), ["kill 10"])
        state.sparedProcessSignalled()
        XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.signal))
    }

    func testOnlyANewSignalToTheRunnerEndsTheWaitForSparedProcesses() {
        for (isNew, cause) in [(true, GuardianState.Cause.stop), (true, .finished), (false, .stop)] {
            var run = RunnerState(heldUntil: [at(1_000)], ttl: .seconds(1), grace: .zero)
            run.handleMessage(GuardianMessage(GuardianMessage.sparesProcesses(true).bytes) ?? .stopped)
            run.recordRequestToEnd(isNew: isNew)
            run.handleMessage(.ended(.exited(0), cause))
            XCTAssertEqual(run.outcome, isNew ? .cutShort(.signal) : .stopped(.exited(0)))
        }
    }

    func testNothingIsSparedWithoutARecordOrWithKillBackground() {
        for var state in [guardian(savesRecord: false), guardian(maxWait: .none)] {
            state.requestStop(Fixtures.deadlines(0, 100))
            XCTAssertEqual(actions(&state, from: 0), ["terminate 0", "kill 100"])
            XCTAssertFalse(state.sparesProcesses)
        }
    }

    func testNothingIsSparedAfterCtrlCOrALossOrOnceTheWaitHasBegun() {
        var state = guardian()
        state.commandInterrupted(reachesGroup: true, now: at(0))
        state.commandExited(.exited(0), now: at(0))
        XCTAssertEqual(actions(&state, from: 0), ["terminate 0", "kill 100"])
        state = guardian()
        state.leaseEnds(by: at(100))
        XCTAssertEqual(actions(&state, from: 0), ["terminate 0", "kill 100"])
        state = guardian()
        state.commandExited(.exited(0), now: at(0))
        state.commandInterrupted(now: at(0))
        XCTAssertEqual(actions(&state, from: 0), ["terminate 0", "kill 100"])
        XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.signal))
    }
}
