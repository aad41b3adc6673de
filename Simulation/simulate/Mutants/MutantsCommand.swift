import CommandLineToolkit
import Foundation

extension Subcommand {
    /// Checks that every planted bug is found by one of its expected properties. The bugs exist only in a special
    /// build.
    static let mutants = Subcommand(
        "mutants",
        flags: [
            .value("bug", "NAME[,NAME…]", "only these bugs (default: all)"),
            .value("budget", "N", "only bugs with at most this seed limit"),
            .value("rounds", "N", "number of rounds, each with other seeds (default 5)"),
            .value("seeds", "A", "first seed of the first round (default 1)"),
            .value("most", "N", "maximum number of seeds per bug and round"),
            .value("jobs", "N", "number of parallel processes (default: the number of processors)"), .timeout,
            .value("table", "FILE", "also write the table to this Markdown file"),
            .boolean("list", "list the bugs"),
        ],
        summary: "Searches for every planted bug and prints how many seeds it took to find it.",
        details: """
            The bugs exist only in a special build, which Tools/scripts/simulate makes for this command and for --bug.
            A bug is found when one of its expected properties is violated, and the same seed passes without the
            bug. Other failures are listed but do not count. The exit status is 10 if a bug was missed in a round,
            or if a seed fails without a bug, and 130 after Ctrl-C. The first seeds of two rounds are a million apart.
            """,
        examples: [
            "simulate mutants --list", "simulate mutants --rounds 1 --budget 100",
            "simulate mutants --rounds 5 --table mutants.md",
        ]
    ) { arguments throws(CommandError) in
        #if PLANTED_BUGS
        return try hunt(arguments)
        #else
        throw CommandError("this build contains no planted bugs; run Tools/scripts/simulate mutants")
        #endif
    }
}

#if PLANTED_BUGS
import LeaseholdBase

extension Subcommand {
    private static func hunt(_ arguments: Arguments) throws(CommandError) -> Int32 {
        var bugs = PlantedBug.allCases
        if let named = arguments.text("bug") {
            bugs = []
            for name in named.split(separator: ",").map(String.init) {
                guard let bug = PlantedBug(rawValue: name) else {
                    let hint = closestMatch(to: name, among: PlantedBug.allCases.map(\.rawValue))
                    throw CommandError("unknown bug '\(name)'" + (hint.map { "; did you mean \($0)?" } ?? ""))
                }
                bugs.append(bug)
            }
        }
        if let budget = try arguments.integer("budget", in: 1...1_000_000) {
            bugs.removeAll { $0.trial.seeds > budget }
        }
        guard !bugs.isEmpty else { throw CommandError("no bug matches; see simulate mutants --list") }
        if arguments.has("list") {
            for bug in bugs { Terminal.printLine(MutantTable.description(of: bug)) }
            return 0
        }
        let rounds = try arguments.integer("rounds", in: 1...1_000) ?? 5
        var hunt = MutantHunt(
            bugs, rounds: rounds,
            from: try arguments.integer("seeds", in: 0...Int.max / 2).map { UInt64($0) } ?? 1,
            most: try arguments.integer("most", in: 1...1_000_000) ?? .max)
        let jobs = try arguments.integer("jobs", in: 1...256) ?? ProcessInfo.processInfo.activeProcessorCount
        let timeout = try arguments.time("timeout") ?? 120_000
        if let path = arguments.text("table") { try TextFile.checkWritable(path) }
        let began = ContinuousClock.now
        try convertingErrors { try hunt.run(Supervisor(jobs: jobs, timeout: timeout)) }
        let table = MutantTable(bugs, rounds: rounds, hunt.results)
        for line in table.lines { Terminal.printLine(line) }
        if let path = arguments.text("table") {
            try TextFile.write(table.lines.joined(separator: "\n") + "\n", to: path)
        }
        Terminal.printLine(
            "\(bugs.count - table.missed.count - table.unreached.count) of \(bugs.count) planted bugs found "
                + "as expected, in "
                + FleetProgress.formatDuration(began.duration(to: .now) / .seconds(1)))
        for line in table.strays { Terminal.printLine("OTHERWISE \(line)") }
        for line in table.missed { Terminal.printLine("MISSED \(line)") }
        for line in table.unreached { Terminal.printLine("NOT DONE \(line)") }
        for line in hunt.controlFailures { Terminal.printLine("FAILED WITHOUT A BUG \(line)") }
        if !table.missed.isEmpty || !hunt.controlFailures.isEmpty { return Outcome.safety.exitCode }
        return hunt.isComplete ? 0 : Outcome.interrupted.exitCode
    }
}
#endif
