import LeaseholdBase
import Simulator

/// The report of a run.
enum RunReport {
    /// The lines of the report. A failed run is repeated with a recorder to show its last events.
    static func lines(_ report: Report, command: String) -> [String] {
        guard report.verdict == .passed else {
            let recorder = TraceRecorder()
            let again = Simulation.run(report.plan, recorder: recorder)
            let lines =
                ScenarioReport.lines(of: report) + FailureReport(again, events: recorder.events, command: command).lines
            return again.hash == report.hash
                ? lines : lines + ["  NOT DETERMINISTIC: see simulate verify-determinism \(report.plan.seed)"]
        }
        guard report.story == nil else { return ScenarioReport.lines(of: report) }
        return ["seed \(report.plan.seed) profile \(report.plan.profile.rawValue) PASSED"]
            + ["  simulated   \(seconds(report.statistics.simulatedMilliseconds * 1_000_000))"]
            + (report.statistics.lines + report.failovers.map(\.line)).map { "  " + $0 }
            + ["  hash        \(hexadecimal(report.hash))"]
    }
}
