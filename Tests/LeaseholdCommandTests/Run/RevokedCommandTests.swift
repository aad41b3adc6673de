import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import XCTest

/// The decisions of runner and guardian during the added time of a revocation.
final class RevokedCommandTests: XCTestCase {
    private typealias Fixtures = GuardianStateTests
    private static let reason = LossReason.revoked(by: "anna", note: "")

    private func at(_ milliseconds: Int64) -> MonotonicTime { Fixtures.at(milliseconds) }

    private func ending(until: Int64) -> LeaseState {
        let addedTime = AddedTime(heldUntil: at(1_000), end: at(60_000), ttl: .seconds(1), now: at(0))
        return .ending(Self.reason, until: at(until), addedTime: addedTime)
    }

    private func revokedGuardian(grace: Int64 = 100) -> GuardianState {
        var state = Fixtures.state(900, 1_000, grace: grace)
        state.handleMessage(.revoked(Fixtures.deadlines(1_900, 2_000)))
        return state
    }

    func testOnlyTheCommandGetsTermAndRenewalsPostponeKill() {
        var state = revokedGuardian()
        XCTAssertEqual(state.nextAction(now: at(0)), .terminateCommand)
        XCTAssertEqual(state.nextActionTime, at(1_900))
        state.handleMessage(.revoked(Fixtures.deadlines(2_800, 3_000)))
        XCTAssertEqual(state.nextAction(now: at(2_800)), .findOtherProcesses)
        XCTAssertEqual(state.nextAction(now: at(2_900)), .findOtherProcesses)
        XCTAssertNil(state.nextAction(now: at(2_999)))
        XCTAssertEqual(state.nextAction(now: at(3_000)), .kill)
    }

    func testOtherProcessesGetTermBeforeKillAndNothingIsSaved() {
        var state = revokedGuardian()
        XCTAssertEqual(state.nextAction(now: at(0)), .terminateCommand)
        XCTAssertEqual(state.nextAction(now: at(1_900)), .findOtherProcesses)
        state.otherProcessesFound()
        XCTAssertEqual(state.nextAction(now: at(1_900)), .terminate)
        state.commandExited(.exited(0), now: at(1_950))
        XCTAssertEqual(state.finalMessage(.exited(0)), .ended(.exited(0), .lease))
    }

    func testSignalLimitsTheTimeOfRemainingProcessesToTheGracePeriod() {
        var state = guardianOfWrappedProgram()
        state.commandInterrupted(now: at(500))
        XCTAssertEqual(state.nextActionTime, at(600))
    }

    /// The command is a wrapper that dies of TERM.
    private func guardianOfWrappedProgram() -> GuardianState {
        var state = revokedGuardian()
        XCTAssertEqual(state.nextAction(now: at(0)), .terminateCommand)
        state.commandInterrupted(now: at(10))
        state.commandExited(.killed(signal: 15), now: at(10))
        XCTAssertEqual(state.nextAction(now: at(10)), .terminate)
        return state
    }

    func testProgramBehindAWrapperGetsTermAndTheWholeTime() {
        var state = guardianOfWrappedProgram()
        state.handleMessage(.revoked(Fixtures.deadlines(2_900, 3_000)))
        XCTAssertEqual(state.nextActionTime, at(3_000))
    }

    func testRequestedStopAndSuddenLossAreNotDelayed() {
        for message in [RunnerMessage.stop(Fixtures.deadlines(400, 500)), .leaseEnds(by: at(500))] {
            var state = guardianOfWrappedProgram()
            state.handleMessage(message)
            state.handleMessage(.revoked(Fixtures.deadlines(2_900, 3_000)))
            XCTAssertEqual(state.nextActionTime, at(500))
        }
    }

    func testDaemonDoesNotUseTheAddedTime() {
        var state = revokedGuardian()
        XCTAssertEqual(state.nextAction(now: at(0)), .terminateCommand)
        state.commandExited(.exited(0), now: at(10))
        state.awaitedProcessesEnded(now: at(10))
        XCTAssertNil(state.nextAction(now: at(10)))
        XCTAssertEqual(state.nextAction(now: at(110)), .terminate)
        XCTAssertEqual(state.nextAction(now: at(210)), .kill)
        XCTAssertEqual(state.finalMessage(.exited(0)), .ended(.exited(0), .revocation))
    }

    func testCommandWithoutTermRunsOnAndItsProcessesAreAwaited() {
        var state = revokedGuardian(grace: 0)
        XCTAssertNil(state.nextAction(now: at(1_500)))
        state.commandExited(.exited(0), now: at(1_500))
        var finished = state
        finished.awaitedProcessesEnded(now: at(1_600))
        XCTAssertEqual(finished.finalMessage(.exited(0)), .ended(.exited(0), .revocation))
        XCTAssertEqual(state.nextAction(now: at(2_000)), .kill)
        XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.lease))
    }

    func testAwaitedProcessesGetTheGracePeriodAndTheirTermFailsTheRun() {
        var state = revokedGuardian()
        state.commandExited(.exited(0), now: at(0))
        XCTAssertNil(state.nextAction(now: at(0)))
        XCTAssertEqual(state.nextAction(now: at(100)), .terminate)
        XCTAssertEqual(state.nextActionTime, at(2_000))
        XCTAssertEqual(state.finalMessage(.exited(0)), .cutShort(.lease))
    }

    func testEarliestOfSeveralLeasesSetsTheDeadline() {
        var run = RunnerState(heldUntil: [at(1_000), at(1_100)], ttl: .seconds(1), grace: .milliseconds(250))
        XCTAssertEqual(
            run.handleLeaseState(ending(until: 1_300), now: at(300)), .revoked(Fixtures.deadlines(800, 1_050)))
        XCTAssertEqual(
            run.handleLeaseState(.held(until: at(1_400)), of: 1, now: at(400)),
            .renewed(Fixtures.deadlines(1_000, 1_250)))
    }

    func testRecordIsSavedOnlyAfterExitZeroUnderAHeldLease() {
        func outcome(_ status: ExitStatus, isLost: Bool = false) -> RunnerState.Outcome? {
            var run = RunnerState(heldUntil: [at(1_000)], ttl: .seconds(1), grace: .zero)
            run.handleMessage(.started(7))
            _ = run.handleLeaseState(ending(until: 1_300), now: at(300))
            if isLost { _ = run.handleLeaseState(.lost(Self.reason), now: at(400)) }
            run.handleMessage(.ended(status, .revocation))
            return run.outcome
        }
        XCTAssertEqual(outcome(.exited(0)), .revoked(.exited(0), Self.reason))
        XCTAssertEqual(outcome(.exited(0))?.savesRecord, true)
        XCTAssertEqual(outcome(.exited(1))?.savesRecord, false)
        XCTAssertEqual(outcome(.exited(0), isLost: true), .leaseLost(Self.reason))
    }

    func testMessageSurvivesItsEncoding() {
        let message = RunnerMessage.revoked(Fixtures.deadlines(1, 2))
        XCTAssertEqual(RunnerMessage(message.bytes), message)
    }
}
