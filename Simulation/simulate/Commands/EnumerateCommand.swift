import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

extension Subcommand {
    static let enumeration = Subcommand(
        "enumerate",
        flags: [
            .value("first", "SEED", "the first seed, which decides the timing of all cases (default 0)"),
            .value("cases", "N", "run only a sample of N cases"), .jobs, .failures,
        ],
        summary: "Runs every combination of lasting faults that leaves a healthy majority.",
        details: """
            A node is healthy, down or frozen, or its disk hangs, takes 3 s for a sync, or is full. A link is up, cut,
            or cut in one direction. A case fails unless new leases are granted within 10 s, holders keep theirs,
            leadership settles, and status is truthful. Each case is a seed of the profile lasting.
            """,
        examples: ["simulate enumerate --cases 200", "simulate enumerate --failures /tmp/failures"]
    ) { arguments throws(CommandError) in
        let total = Enumeration.count
        let count = min(try arguments.integer("cases", in: 1...1_000_000) ?? total, total)
        let first = min(try seed(arguments.text("first") ?? "0"), .max - UInt64(total))
        for group in Enumeration.counts { Terminal.printLine("\(group.count)".padding(to: 6) + group.name) }
        var fleet = FleetRun(
            first: first, last: first + UInt64(count - 1), duration: nil, profiles: [.lasting],
            jobs: try arguments.jobs(), timeout: 120_000)
        fleet.failureDirectory = try arguments.failureDirectory()
        try convertingErrors { try fleet.run() }
        let summary = FleetSummary(
            fleet.results, firstSeed: first, seedsAsked: fleet.seedCount, elapsed: fleet.elapsed,
            interrupted: Interruption.isRequested)
        for line in summary.lines { Terminal.printLine(line) }
        if count < total { Terminal.printLine("This was a sample of \(count) of the \(total) cases.") }
        return summary.outcome.exitCode
    }
}
