import CommandLineToolkit
import Foundation
import Simulator

extension Subcommand {
    static let fleet = Subcommand(
        "fleet",
        flags: [
            .value("seeds", "A..B", "seeds to run, including both ends"),
            .value("duration", "TIME", "start no further seeds after this real time; without --seeds, uses new seeds"),
            .events, .jobs,
            .value("profile", "P", "one profile, or all (default), which take turns"), .time, .timeout,
            .value("verify", "N", "run one seed in N twice and compare the runs (default 0: never)"),
            .failures, .json,
        ],
        summary: "Runs many seeds in child processes and summarizes the results.",
        details: """
            Profiles take turns: a seed uses the one at position (seed modulo their number) in the list
            \(Profile.supported.map(\.rawValue).joined(separator: ", ")). Seeds run in child processes. One that crashes
            is reported with exit status 14, and one that exceeds --timeout is killed and reported with 15.

            Ctrl-C ends the fleet and prints the summary so far. The exit status is that of the worst seed, or
            130 after Ctrl-C if no seed has failed.
            """,
        examples: ["simulate fleet --seeds 1..200", "simulate fleet --duration 30s --profile swarm --failures /tmp"]
    ) { arguments throws(CommandError) in
        let range: ClosedRange<UInt64>? =
            if let text = arguments.text("seeds") { try seeds(text) } else { nil }
        let duration = try arguments.time("duration")
        guard range != nil || duration != nil else { throw CommandError("--seeds or --duration is missing") }
        let profiles: [Profile] =
            if let text = arguments.text("profile"), text != "all" { [try profile(text)] } else { Profile.supported }
        // The default is a range that was never used before: 1,000 seeds per second of the current time.
        let fresh = UInt64(Date().timeIntervalSince1970) * 1_000
        var fleet = FleetRun(
            first: range?.lowerBound ?? fresh, last: range?.upperBound, duration: duration, profiles: profiles,
            jobs: try arguments.jobs(),
            timeout: try arguments.time("timeout") ?? 120_000)
        fleet.eventBudget = try arguments.eventBudget()
        fleet.faultDuration = try arguments.faultDuration()
        fleet.verificationInterval = try arguments.integer("verify", in: 0...1_000_000_000) ?? 0
        fleet.failureDirectory = try arguments.failureDirectory()
        try convertingErrors { try fleet.run() }
        let summary = FleetSummary(
            fleet.results, firstSeed: fleet.first, seedsAsked: fleet.seedCount, elapsed: fleet.elapsed,
            interrupted: Interruption.isRequested)
        if arguments.has("json") {
            Terminal.printLine(JSONText.line(summary))
        } else {
            for line in summary.lines { Terminal.printLine(line) }
        }
        return summary.outcome.exitCode
    }
}

/// Converts any error into a ``CommandError``.
func convertingErrors<Value>(_ work: () throws -> Value) throws(CommandError) -> Value {
    do { return try work() } catch let error as CommandError { throw error } catch {
        throw CommandError("\(error)")
    }
}
