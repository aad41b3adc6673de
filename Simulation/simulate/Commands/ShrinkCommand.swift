import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

extension Subcommand {
    static let shrink = Subcommand(
        "shrink", parameters: ["FILE|SEED"],
        flags: [
            .value("output", "FILE", "output file (default: shrunk-SEED.json)"),
            .value("budget", "TIME", "real time limit (default 5m)"), .profile, .time, .timeout,
        ] + Flag.plantedBugs,
        summary: "Reduces a failing run to its essential parts and writes it as a replay file.",
        details: """
            Removes groups of faults, then single faults, shortens and weakens the others, and removes nodes,
            clients, leases and time, while the run still fails in the same way. Each attempt runs in a child
            process. The exit status is 0 when the plan was written. Ctrl-C ends the search and writes the
            smallest plan so far.
            """,
        examples: [
            "simulate plan 42 > /tmp/42.json && simulate shrink /tmp/42.json -o /tmp/small.json  # passes: nothing to shrink"
        ]
    ) { arguments throws(CommandError) in
        var run = try ShrinkRun(
            job: try Job(fileOrSeed: arguments).withPlantedBug(from: arguments),
            timeout: try arguments.time("timeout") ?? 120_000)
        let path = arguments.text("output") ?? "shrunk-\(run.job.seed).json"
        try TextFile.checkWritable(path)
        return try convertingErrors { try run.run(budget: try arguments.time("budget") ?? 300_000, path: path) }
    }
}

extension Job {
    /// Creates a job for a replay file.
    init(file path: String) throws(CommandError) { self.init(plan: try ReplayFile.read(path), from: path) }

    /// Creates a job for the plan in a replay file.
    init(plan: Plan, from path: String) {
        self.init(plan: plan)
        replayCommand = "simulate replay \(shellQuoted(path))"
    }

    /// Creates a job for a replay file or a seed.
    init(fileOrSeed arguments: Arguments) throws(CommandError) {
        let word = arguments.positionals[0]
        guard !Self.isSeed(word) else {
            try self.init(arguments)
            return
        }
        try Self.refuseFlagsOfSeeds(arguments)
        try self.init(file: word)
    }

    /// Whether a word is meant as a seed, although it may be out of range. `-` is standard input.
    static func isSeed(_ word: String) -> Bool {
        word != "-" && word.drop(while: { $0 == "-" }).allSatisfy { ("0"..."9").contains($0) }
    }

    /// Throws if flags contradict a replay file.
    static func refuseFlagsOfSeeds(_ arguments: Arguments) throws(CommandError) {
        for flag in ["profile", "time"] where arguments.text(flag) != nil {
            throw CommandError("--\(flag) needs a seed; a replay file contains this value")
        }
    }
}

/// Shrinks a failure, using child processes.
struct ShrinkRun {
    let job: Job
    private let supervisor: Supervisor

    init(job: Job, timeout: Int) throws(CommandError) {
        self.job = job
        supervisor = try Supervisor(jobs: 1, timeout: timeout)
    }

    /// How a run failed. Two equal values count as the same failure.
    private struct Failure: Equatable {
        var outcome: Outcome
        var property: Property?
    }

    private static func failure(_ ending: JobResult) -> Failure {
        switch ending {
        case .answered(let result): Failure(outcome: result.outcome, property: result.property)
        case .crashed: Failure(outcome: .crash)
        case .timedOut: Failure(outcome: .timeout)
        }
    }

    /// Shrinks the plan, reports what is left, and writes the replay file.
    mutating func run(budget: Int, path: String) throws -> Int32 {
        let plan = job.resolvedPlan
        let first = try supervisor.run(job.replacingPlan(with: plan))
        let expected = Self.failure(first)
        guard expected.outcome != .passed else {
            throw CommandError("\(job.title) passes, so there is nothing to shrink")
        }
        var violatedAt: Int?
        if case .answered(let result) = first, let at = result.violatedAt { violatedAt = Int(at / 1_000_000) }
        Terminal.printError("\(job.title): \(expected.outcome.rawValue), \(Self.headline(first))")
        let began = ContinuousClock.now
        let isOver = { Interruption.isRequested || began.duration(to: .now) >= .milliseconds(budget) }
        let (supervisor, template) = (self.supervisor, job)
        var shrinker = Shrinker(
            plan, shouldStop: isOver,
            progress: { step, smallest, runs in
                Terminal.showProgress("\(formatCount(runs, "run")), \(Self.size(smallest)): trying \(step)")
            },
            fails: { candidate in
                guard let ending = try? supervisor.run(template.replacingPlan(with: candidate)),
                    !Interruption.isRequested
                else { return false }
                return Self.failure(ending) == expected
            })
        shrinker.shrink(violatedAt: violatedAt)
        Terminal.clearProgress()
        try ReplayFile.write(shrinker.smallest, to: path)
        let cutShort = Interruption.isRequested ? " (interrupted)" : isOver() ? " (no time left)" : ""
        printResult(plan, shrinker, cutShort, path: path)
        return Interruption.isRequested ? Outcome.interrupted.exitCode : 0
    }

    private func printResult(_ plan: Plan, _ shrinker: Shrinker, _ cutShort: String, path: String) {
        Terminal.printLine("from  \(Self.size(plan))")
        Terminal.printLine(
            "to    \(Self.size(shrinker.smallest)), in \(formatCount(shrinker.runs, "run"))\(cutShort)")
        for fault in shrinker.smallest.faults.prefix(12) {
            Terminal.printLine(truncated("  " + fault.description(nodes: shrinker.smallest.nodes)))
        }
        if shrinker.smallest.faults.count > 12 {
            Terminal.printLine("  and \(shrinker.smallest.faults.count - 12) more")
        }
        Terminal.printLine("run again: simulate replay \(shellQuoted(path))\(job.plantedBugArguments)")
    }

    private static func headline(_ ending: JobResult) -> String {
        switch ending {
        case .answered(let result): result.headline
        case .crashed(let status, _): status
        case .timedOut(let limit): "no result within \(limit / 1_000) s"
        }
    }

    private static func size(_ plan: Plan) -> String {
        [
            formatCount(plan.faults.count, "fault"), formatCount(plan.nodes, "node"),
            formatCount(plan.clients, "client"),
            formatCount(plan.work.names, "name"), "\(plan.faultDuration) ms",
        ].joined(separator: ", ")
    }
}
