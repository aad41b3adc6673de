import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

extension Subcommand {
    static let scenario = Subcommand(
        "scenario", parameters: ["FILE"],
        flags: [.seed, .value("seeds", "A..B", "run all these seeds, and show the worst case"), .timeout],
        summary: "Runs the faults that you have written in a file, and tells what happens.",
        details: """
            This is a complete file. Simulation/Scenarios has more examples, and its README lists all faults.

              {"faults": [{"at": "3s", "until": "10s", "partition": "leader"}]}

            A line with * is one of your faults. An outage is no failure: the exit status is 0 unless the cluster
            has broken a guarantee, or the file is invalid. simulate view FILE draws the same run.
            """,
        examples: [
            "simulate scenario Simulation/Scenarios/paused-holder.json",
            "simulate scenario Simulation/Scenarios/lost-majority.json --seeds 1..100",
        ]
    ) { arguments throws(CommandError) in
        let file = try ScenarioFile(path: arguments.positionals[0])
        let timeout = try arguments.time("timeout") ?? 120_000
        let supervisor = try Supervisor(jobs: ProcessInfo.processInfo.activeProcessorCount, timeout: timeout)
        guard let range = arguments.text("seeds") else {
            return try tellStory(of: file.job(seed: try seed(arguments.text("seed") ?? "1")), supervisor)
        }
        guard arguments.text("seed") == nil else { throw CommandError("give either --seed or --seeds, not both") }
        let worst = try findWorstCase(of: file, among: try seeds(range), supervisor)
        let status = try tellStory(of: file.job(seed: worst.seed), supervisor)
        // A run that has timed out may pass when it is repeated alone.
        return status == 0 ? worst.outcome.exitCode : status
    }

    private static func tellStory(of job: Job, _ supervisor: Supervisor) throws(CommandError) -> Int32 {
        var job = job
        job.wantsReport = true
        Terminal.showProgress("running seed \(job.seed)")
        let ending = try convertingErrors { try supervisor.run(job) }
        Terminal.clearProgress()
        var results = FleetResults()
        results.add(job, ending)
        guard case .answered(let result) = ending else {
            throw CommandError((results.failures.first?.report ?? []).joined(separator: "\n"), results.worst)
        }
        for line in result.report { Terminal.printLine(line) }
        if let obstacle = result.story?.obstacle { throw CommandError(obstacle) }
        return result.outcome.exitCode
    }

    /// Runs all seeds, prints their figures, and returns the worst run.
    private static func findWorstCase(
        of file: ScenarioFile, among seeds: ClosedRange<UInt64>, _ supervisor: Supervisor
    ) throws(CommandError) -> ScenarioRun {
        guard seeds.upperBound - seeds.lowerBound < 1_000_000 else {
            throw CommandError("--seeds takes a million at most")
        }
        var remaining = seeds.makeIterator()
        var runs: [ScenarioRun] = []
        try convertingErrors {
            try supervisor.run(
                next: { remaining.next().map(file.job) },
                done: { job, ending, _ in
                    runs.append(ScenarioRun(seed: job.seed, ending))
                    Terminal.showProgress("\(runs.count) of \(seeds.count) seeds")
                })
        }
        Terminal.clearProgress()
        guard runs.count == seeds.count, let worst = runs.max(by: { $0.isMilder(than: $1) }) else { throw .interrupted }
        let failedCount = runs.count { $0.outcome != .passed }
        let blockedCount = runs.count(where: \.hasObstacle)
        let blocked = blockedCount > 0 ? ", and in \(blockedCount) a fault could not begin" : ""
        Terminal.printLine("\(formatCount(runs.count, "seed")): \(failedCount) failed\(blocked).")
        let times = runs.filter { $0.outcome == .passed && !$0.hasObstacle }.map(\.timeWithoutHolder).sorted()
        if let shortest = times.first, let longest = times.last {
            Terminal.printLine(
                "Time without a working holder: \(roundedSeconds(shortest)) to \(roundedSeconds(longest)), "
                    + "median \(roundedSeconds(times[times.count / 2])).")
        }
        let overlapCount = runs.count { $0.timeWithTwoHolders > 0 }
        if overlapCount > 0 { Terminal.printLine("Two holders at once: in \(formatCount(overlapCount, "seed")).") }
        let job = file.job(seed: worst.seed)
        Terminal.printLine("The worst case is seed \(worst.seed): \(job.command)\n")
        return worst
    }
}

/// How bad one run of a scenario was. The times are those of its worst lease.
private struct ScenarioRun {
    let seed: UInt64
    var outcome = Outcome.crash
    var hasObstacle = false
    var timeWithTwoHolders = 0
    var timeWithoutHolder = 0

    init(seed: UInt64, _ ending: JobResult) {
        self.seed = seed
        if case .timedOut = ending { outcome = .timeout }
        guard case .answered(let result) = ending, let story = result.story else { return }
        outcome = result.outcome
        hasObstacle = story.obstacle != nil
        timeWithTwoHolders = story.leases.map(\.timeWithTwoHolders).max() ?? 0
        timeWithoutHolder = story.leases.map(\.timeWithoutHolder).max() ?? 0
    }

    /// Among equal runs, the lowest seed counts as the worst, whichever has finished first.
    func isMilder(than other: ScenarioRun) -> Bool { rank == other.rank ? seed > other.seed : rank < other.rank }

    private var rank: (Int, Int, Int, Int) {
        (outcome.severity, hasObstacle ? 1 : 0, timeWithTwoHolders, timeWithoutHolder)
    }
}
