import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

extension Subcommand {
    static let enumeration = Subcommand(
        "enumerate",
        flags: [
            .value("first", "SEED", "the first seed, which decides the timing of all cases (default 0)"),
            .value("cases", "N", "run only a sample of N cases"), .events,
            .boolean("mistakes", "run the sequences of an operator's mistakes instead"), .jobs, .failures,
        ],
        summary: "Runs every combination of lasting faults that leaves a healthy majority.",
        details: """
            A node is healthy, down or frozen, or its disk hangs, takes 3 s for a sync, or is full. A link is up, cut,
            or cut in one direction. A case fails unless new leases are granted within 10 s, holders keep theirs,
            leadership settles, and status is truthful. Each case is a seed of the profile lasting.

            With --mistakes, an operator rolls back, clones, wipes, restores, stops or restarts nodes, or changes their
            lists. A case fails if a lease has two holders or a token falls, unless the manual lists it as not guaranteed.
            It also fails if a healthy majority does not serve again. Each case is a seed of the profile sequences.
            """,
        examples: ["simulate enumerate --cases 200", "simulate enumerate --failures /tmp/failures"]
    ) { arguments throws(CommandError) in
        let groups = arguments.has("mistakes") ? MistakeSequences.counts : Enumeration.counts
        let total = groups.map(\.count).reduce(0, +)
        let count = min(try arguments.integer("cases", in: 1...1_000_000) ?? total, total)
        let first = min(try seed(arguments.text("first") ?? "0"), .max - UInt64(total))
        for group in groups { Terminal.printLine("\(group.count)".padding(to: 6) + group.name) }
        var fleet = FleetRun(
            first: first, last: first + UInt64(count - 1), duration: nil,
            profiles: [arguments.has("mistakes") ? .sequences : .lasting],
            jobs: try arguments.jobs(), timeout: 120_000)
        fleet.eventBudget = try arguments.eventBudget()
        fleet.failureDirectory = try arguments.failureDirectory()
        try convertingErrors { try fleet.run() }
        let summary = FleetSummary(
            fleet.results, firstSeed: first, seedsAsked: fleet.seedCount, elapsed: fleet.elapsed,
            interrupted: Interruption.isRequested)
        for line in summary.lines { Terminal.printLine(line) }
        if fleet.results.seedCount < total {
            Terminal.printLine("This was a sample of \(fleet.results.seedCount) of the \(total) cases.")
        }
        return summary.outcome.exitCode
    }
}
