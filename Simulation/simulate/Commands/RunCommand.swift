import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

extension Subcommand {
    static let run = Subcommand(
        "run", parameters: ["SEED"],
        flags: [.profile, .time, .timeout, .boolean("verbose", "also print the plan and the last log messages"), .json]
            + Flag.plantedBugs,
        summary: "Runs one seed and prints the result.",
        examples: ["simulate run 42", "simulate run 42 --profile disks --time 20s --json"]
    ) { arguments throws(CommandError) in try run(try Job(arguments), arguments) }

    static let replay = Subcommand(
        "replay", parameters: ["FILE"],
        flags: [.timeout, .boolean("verbose", "also print the plan and the last log messages"), .json]
            + Flag.plantedBugs,
        summary: "Runs the plan of a replay file.",
        examples: ["simulate plan 42 > /tmp/42.json && simulate replay /tmp/42.json"]
    ) { arguments throws(CommandError) in
        try run(try Job(file: arguments.positionals[0]), arguments)
    }

    static let plan = Subcommand(
        "plan", parameters: ["SEED"], flags: [.profile, .time],
        summary: "Prints the plan of a seed as a replay file.",
        examples: ["simulate plan 42", "simulate plan 42 --profile clocks > /tmp/clocks-42.json"]
    ) { arguments throws(CommandError) in
        Terminal.printLine(JSONText.pretty(try Job(arguments).resolvedPlan))
        return 0
    }

    /// Runs a job in a child process and prints the result.
    private static func run(_ job: Job, _ arguments: Arguments) throws(CommandError) -> Int32 {
        var job = try job.withPlantedBug(from: arguments)
        job.wantsReport = true
        job.isVerbose = arguments.has("verbose")
        let timeout = try arguments.time("timeout") ?? 120_000
        // A trap may end the process without output, so print the seed first.
        Terminal.printError(job.title)
        let ending = try convertingErrors { try Supervisor(jobs: 1, timeout: timeout).run(job) }
        var results = FleetResults()
        results.add(job, ending)
        if arguments.has("json") {
            Terminal.printLine(JSONText.line(RunSummary(job, ending, results)))
        } else if case .answered(let result) = ending {
            for line in result.report { Terminal.printLine(line) }
        } else if let failure = results.failures.first {
            for line in failure.report { Terminal.printLine(line) }
        }
        return results.worst.exitCode
    }
}

extension Job {
    /// Creates the job for the seed and flags of a command line.
    init(_ arguments: Arguments) throws(CommandError) {
        let profile: Profile = if let text = arguments.text("profile") { try simulate.profile(text) } else { .swarm }
        self.init(
            seed: try simulate.seed(arguments.positionals[0]), profile: profile,
            faultDuration: try arguments.faultDuration())
    }
}

/// The result as JSON.
private struct RunSummary: Encodable {
    var seed: UInt64
    var profile: Profile
    var outcome: Outcome
    var property: Property?
    var headline: String
    var hash: String?
    var statistics: RunStatistics?
    var report: [String]
    var command: String

    init(_ job: Job, _ ending: JobResult, _ results: FleetResults) {
        (seed, profile, outcome, command) = (job.seed, job.profile, results.worst, job.command)
        let failure = results.failures.first
        (property, headline, report) = (failure?.property, failure?.headline ?? "", failure?.report ?? [])
        if case .answered(let result) = ending { (hash, statistics) = (hexadecimal(result.hash), result.statistics) }
    }
}
