import CommandLineToolkit
import Foundation
import LeaseholdBase
package import Simulator

/// A run with its recorded events, even if the code under test traps.
///
/// A child process runs it first. If that succeeds, the run is repeated in this process with a recorder. If the child
/// crashes, another child finds the event that traps, and the run in this process ends before it.
package struct RecordedRun {
    /// The report. A trap counts as a violation of property 0.
    package let report: Report
    /// The recorded events.
    package let recorder: TraceRecorder
    /// How the run ended.
    package let outcome: Outcome

    /// Records a run. Throws if it takes too long or traps before the first event.
    package init(of job: Job, by supervisor: Supervisor) throws {
        var run = Run(job.resolvedPlan)
        let ending = try supervisor.run(job)
        if case .answered(let result) = ending {
            outcome = result.outcome
        } else {
            run.abort = try Self.findCrashEvent(job, ending, supervisor)
            outcome = .crash
        }
        Interruption.uninstall()
        job.activatePlantedBug()
        recorder = TraceRecorder()
        report = run.run(recorder: recorder)
    }

    /// Runs the job in a child process. Throws if it crashes or takes too long.
    static func checkCompletes(_ job: Job) throws(CommandError) {
        try convertingErrors {
            let ending = try Supervisor(jobs: 1, timeout: 120_000).run(job)
            Interruption.uninstall()
            guard case .answered = ending else { throw failure(job, ending) }
        }
    }

    /// The error if nothing can be recorded.
    private static func failure(_ job: Job, _ ending: JobResult) -> CommandError {
        var results = FleetResults()
        results.add(job, ending)
        return CommandError((results.failures.first?.report ?? []).joined(separator: "\n"), results.worst)
    }

    /// Finds the event that traps with further child processes, and checks that the run ends normally before it.
    private static func findCrashEvent(_ job: Job, _ ending: JobResult, _ supervisor: Supervisor) throws -> Run.Abort {
        guard case .crashed(let status, let errorLines) = ending else { throw failure(job, ending) }
        var counted = job
        let path = FileManager.default.temporaryDirectory.path + "/simulate-\(getpid())-event"
        counted.eventFile = path
        defer { unlink(path) }
        _ = try supervisor.run(counted)
        guard let event = EventFile.read(path), event > 0 else { throw failure(job, ending) }
        let errorText = errorLines.isEmpty ? "" : ": " + errorLines.prefix(2).joined(separator: ", ")
        let abort = Run.Abort(event: event, reason: "was \(status) in this event\(errorText)")
        var truncated = job
        truncated.abort = abort
        guard case .answered = try supervisor.run(truncated) else { throw failure(job, ending) }
        return abort
    }
}

/// Stores the number of the current event in a file, so that it survives a crash.
enum EventFile {
    /// Returns a function that updates the file.
    static func writer(_ path: String) -> (UInt64) -> Void {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        return { event in
            var event = event
            _ = pwrite(descriptor, &event, 8, 0)
        }
    }

    static func read(_ path: String) -> UInt64? { HashFile.read(path)?.first }
}
