import CommandLineToolkit
import DiskSimulator
import Foundation
import Simulator

extension Subcommand {
    static let crashStates = Subcommand(
        "crash-states",
        flags: [
            .value("workload", "NAME", "a workload from --list (default all)"),
            .boolean("list", "list the workloads"), .json,
        ],
        summary: "Recovers every state that a crash can leave of a small journal.",
        details: """
            After each disk operation, recovery runs on every subset of the unsynced writes, including torn
            ones. Recovery is itself interrupted at each operation until no new states appear. Each write is
            kept, lost, cut at every eighth byte, or split into eight parts (at sectors and records) of which
            every subset is kept.
            """,
        examples: ["simulate crash-states", "simulate crash-states --workload truncation"]
    ) { arguments throws(CommandError) in
        if arguments.has("list") {
            Terminal.writeOutput(formatColumns(CrashWorkload.all.map { ($0.name, $0.summary) }))
            return 0
        }
        var workloads = CrashWorkload.all
        if let name = arguments.text("workload") {
            workloads = workloads.filter { $0.name == name }
            if workloads.isEmpty {
                let hint =
                    closestMatch(to: name, among: CrashWorkload.all.map(\.name)).map { "did you mean \($0)?" }
                    ?? "see --list"
                throw CommandError("unknown workload '\(name)'; \(hint)")
            }
        }
        return enumerate(workloads, isJSON: arguments.has("json"))
    }

    private static func enumerate(_ workloads: [CrashWorkload], isJSON: Bool) -> Int32 {
        let began = Date()
        Interruption.install()
        var reports: [CrashStates.Report] = []
        for workload in workloads where !Interruption.isRequested {
            let report = CrashStates.run(workload, isOver: { Interruption.isRequested }) { report in
                Terminal.showProgress(
                    "\(workload.name): crash point \(report.writePoints), \(formatNumber(report.states)) states")
            }
            Terminal.clearProgress()
            reports.append(report)
            if !isJSON { printReport(report) }
        }
        let seconds = max(Date().timeIntervalSince(began), 0.001)
        let states = reports.reduce(0) { $0 + $1.states }
        let violations = reports.flatMap(\.violations)
        if isJSON {
            Terminal.printLine(JSONText.pretty(CrashStatesSummary(reports, interrupted: Interruption.isRequested)))
        } else {
            Terminal.printLine(
                "\(!violations.isEmpty ? "FAILED" : Interruption.isRequested ? "INTERRUPTED" : "PASSED"): "
                    + "\(formatNumber(states)) states at "
                    + "\(formatNumber(reports.reduce(0) { $0 + $1.writePoints })) crash points, "
                    + "\(formatNumber(reports.reduce(0) { $0 + $1.recoveries })) recoveries in "
                    + "\(Int(seconds.rounded())) s, \(formatNumber(Int(Double(states) / seconds))) states per second, "
                    + "\(violations.count) violations")
        }
        if !violations.isEmpty { return Outcome.safety.exitCode }
        return Interruption.isRequested ? Outcome.interrupted.exitCode : 0
    }

    private static func printReport(_ report: CrashStates.Report) {
        let verdict = !report.violations.isEmpty ? "FAILED" : report.wasInterrupted ? "cut   " : "ok    "
        let limit = formatNumber(CrashStates.maxStatesPerWritePoint)
        Terminal.printLine(
            "\(verdict) \(report.workload): \(report.writePoints) crash points, \(formatNumber(report.states)) states, "
                + "\(formatNumber(report.distinct)) distinct, recovery interrupted up to "
                + "\(report.maxInterruptions) times in a row"
                + (report.limitedWritePoints == 0
                    ? "" : "; limited to \(limit) states at \(report.limitedWritePoints) crash points"))
        for violation in report.violations { Terminal.printLine("  violated: \(violation)") }
    }
}

/// The result as JSON.
private struct CrashStatesSummary: Encodable {
    struct Workload: Encodable {
        var name: String
        var points: Int
        var states: Int
        var distinct: Int
        var recoveries: Int
        var depth: Int
        var limited: Int
        var cutShort: Bool
        var violations: [String]
    }
    var workloads: [Workload]
    var limit = CrashStates.maxStatesPerWritePoint
    var interrupted: Bool

    init(_ reports: [CrashStates.Report], interrupted: Bool) {
        self.interrupted = interrupted
        workloads = reports.map {
            Workload(
                name: $0.workload, points: $0.writePoints, states: $0.states, distinct: $0.distinct,
                recoveries: $0.recoveries, depth: $0.maxInterruptions, limited: $0.limitedWritePoints,
                cutShort: $0.wasInterrupted,
                violations: $0.violations)
        }
    }
}
