import LeaseholdBase
import LeaseholdClientCore
import LeaseholdSystem
import TestSupport
import XCTest

/// The reason with which `leasehold run` releases its leases.
final class RunFailureTests: XCTestCase {
    private typealias Case = (outcome: RunnerState.Outcome, kind: RunFailure.Kind, signal: Int32?, reason: String?)

    private func text(_ failure: RunFailure?) -> String? { failure?.text(signalName: Signal.name(ofNumber:)) }

    func testEachOutcomeHasItsReason() {
        let (terminate, interrupt) = (Signal.terminate.number, Signal.interrupt.number)
        let cases: [Case] = [
            (.ended(.exited(0)), .plain, nil, nil),
            (.ended(.exited(0)), .job, nil, nil),
            (.ended(.exited(3)), .job, nil, "exit status 3"),
            (.ended(.exited(3)), .partition, nil, "exit status 3"),
            (.ended(.forciblyKilled), .plain, nil, "killed by SIGKILL"),
            (.ended(.killed(signal: 11)), .plain, nil, "killed by SIGSEGV"),
            (.ended(.killed(signal: 40)), .plain, nil, "killed by signal 40"),
            (.ended(.killed(signal: terminate)), .plain, nil, "killed by SIGTERM"),
            (.ended(.killed(signal: terminate)), .plain, terminate, nil),
            (.ended(.exited(143)), .plain, terminate, nil),
            (.ended(.exited(130)), .plain, interrupt, nil),
            (.ended(.exited(3)), .plain, terminate, "exit status 3 during shutdown"),
            (.ended(.exited(0)), .job, terminate, "stopped: leasehold run received SIGTERM"),
            (.ended(.killed(signal: interrupt)), .job, interrupt, "stopped: leasehold run received SIGINT"),
            (.stopped(.exited(0)), .plain, nil, "stopped: --max-hold was exceeded"),
            (.stopped(.forciblyKilled), .job, nil, "stopped: --max-hold was exceeded"),
            (.stopped(.exited(0)), .partition, nil, nil),
            (.stopped(.killed(signal: terminate)), .partition, nil, nil),
            (.stopped(.exited(3)), .partition, nil, "exit status 3 during shutdown"),
            (.stopped(.forciblyKilled), .partition, nil, "killed by SIGKILL during shutdown"),
            (.cutShort(.stop), .job, nil, "stopped: --max-hold was exceeded"),
            (.cutShort(.signal), .plain, terminate, "stopped: a signal ended the wait for the command's processes"),
            (.cutShort(.limit), .job, nil, "stopped: the command's processes outlasted one period"),
            (.cutShort(.lease), .job, nil, "stopped: a lease was lost"),
            (.leaseLost(.revoked(by: "ana", note: "INC-12")), .plain, nil, "stopped: a lease was revoked"),
            (.leaseLost(nil), .job, nil, "stopped: a lease was lost"),
            (.leaseLostBeforeStart(.cancelled), .partition, nil, nil),
            (.leaseLostBeforeStart(.expired), .job, nil, "the command was not started"),
            (.executionFailed(errno: Errno.notFound.rawValue), .job, nil, "program not found"),
            (.executionFailed(errno: 13), .plain, nil, "program not runnable"),
        ]
        forEachCase(cases) { outcome, kind, signal, reason in
            XCTAssertEqual(text(RunFailure(outcome, of: kind, signal: signal)), reason)
        }
    }

    func testKilledGuardianIsNamedUnlessTheCommandHadFailed() {
        XCTAssertEqual(RunFailure(.ended(.forciblyKilled), of: .job, hasLostGuardian: true), .guardianKilled)
        XCTAssertEqual(RunFailure(.ended(.exited(3)), of: .job, hasLostGuardian: true), .status(.exited(3)))
    }

    func testGuardianWithoutItsRunnerKeepsAnEarlierEnd() {
        let cases: [(message: GuardianMessage, kind: RunFailure.Kind, failure: RunFailure?)] = [
            (.ended(.forciblyKilled, .runner), .plain, .runnerKilled),
            (.cutShort(.lease), .job, .runnerKilled),
            (.ended(.exited(0), .finished), .job, .runnerKilled),
            (.ended(.exited(0), .finished), .plain, nil),
            (.ended(.exited(3), .finished), .job, .status(.exited(3))),
            (.ended(.exited(0), .stop), .partition, nil),
            (.ended(.exited(0), .stop), .plain, .maxHoldExceeded),
            (.executionFailed(errno: Errno.notFound.rawValue), .plain, .programNotFound),
        ]
        forEachCase(cases) { message, kind, failure in
            XCTAssertEqual(RunFailure(withoutRunner: message, of: kind), failure)
        }
    }
}
