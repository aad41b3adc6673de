import CommandLineToolkit
import LeaseholdBase
import Simulator

extension Subcommand {
    static let history = Subcommand(
        "history", parameters: ["SEED"],
        flags: [.profile, .time, .value("output", "FILE", "output file (default: standard output)")],
        summary: "Runs one seed and writes what its clients observed as lines of JSON.",
        details: """
            Simulation/Reference/Histories.md describes the format. The exit status is 0 when the history is
            written, whatever the result of the run.
            """,
        examples: ["simulate history 42 -o /tmp/42.jsonl", "simulate history 42 --profile clocks | head -3"]
    ) { arguments throws(CommandError) in
        let job = try Job(arguments)
        if let path = arguments.text("output") { try TextFile.checkWritable(path) }
        Terminal.printError(job.title)
        // A trap would end this process without a useful message, so try the run in a child first.
        try RecordedRun.checkCompletes(job)
        let (report, history) = Run(job.resolvedPlan).runWithHistory()
        Terminal.printError("\(report.verdict.rawValue): \(history.operations.count) calls")
        if let path = arguments.text("output") {
            try TextFile.write(history.lines(), to: path)
        } else {
            Terminal.writeOutput(history.lines())
        }
        return 0
    }

    static let check = Subcommand(
        "check", parameters: ["FILE"],
        flags: [.value("steps", "N", "limit the search for each lease (default 100000)")],
        summary: "Checks a history for linearizability.",
        details: """
            For each lease it searches for an order of the calls that explains all answers. Exit status: 0 if
            there is one, 12 if there is none (prints the first call that fits nowhere), 15 if undecided within
            the steps, 16 if there are no calls.
            """,
        examples: ["simulate history 42 -o /tmp/42.jsonl && simulate check /tmp/42.jsonl"]
    ) { arguments throws(CommandError) in
        let path = arguments.positionals[0]
        let bytes = try TextFile.read(path, maxBytes: 1 << 30)
        let history: History
        do throws(HistoryError) { history = try History(lines: bytes) } catch {
            throw CommandError("\(path) is not a valid history: \(error)")
        }
        guard !history.operations.isEmpty else {
            Terminal.printLine("\(path) contains no calls")
            return Outcome.empty.exitCode
        }
        var checker = LinearizabilityChecker()
        checker.maxSteps = try arguments.integer("steps", in: 1...1_000_000_000) ?? checker.maxSteps
        let result = checker.check(history)
        for violation in result.violations { Terminal.printLine("\(violation)") }
        for name in result.undecidedNames {
            Terminal.printLine("\(name): undecided after \(checker.maxSteps) steps")
        }
        let verdict =
            !result.violations.isEmpty
            ? "NOT LINEARIZABLE" : result.undecidedNames.isEmpty ? "linearizable" : "UNDECIDED"
        Terminal.printLine(
            "\(verdict): \(history.operations.count) calls, \(result.checkedCalls) of them ordered, in "
                + "\(result.steps) steps")
        if !result.violations.isEmpty { return Outcome.linearizability.exitCode }
        return result.undecidedNames.isEmpty ? 0 : Outcome.timeout.exitCode
    }
}
