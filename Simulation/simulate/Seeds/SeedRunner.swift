import Foundation
import LeaseholdBase
import Simulator

/// The child process: reads jobs from standard input and writes results to standard output, one per line.
///
/// It prints each job to standard error first, because a trap ends the process without further output.
enum SeedRunner {
    /// The argument that starts a child process.
    static let argument = "run-seeds-for-parent"

    /// Runs jobs until the input ends. Returns the exit status.
    static func run() -> Int32 {
        let decoder = JSONDecoder()
        while let line = readLine() {
            guard let job = try? decoder.decode(Job.self, from: Data(line.utf8)) else {
                Terminal.printError("simulate: invalid job: \(line)")
                return Outcome.usageExitCode
            }
            Terminal.printError("\(job.title)")
            guard let answer = try? JSONEncoder().encode(runJob(job)) else { return Outcome.usageExitCode }
            Terminal.printLine(String(decoding: answer, as: UTF8.self))
        }
        return 0
    }

    private static func runJob(_ job: Job) -> SeedResult {
        job.activatePlantedBug()
        let began = ContinuousClock.now
        let cpuBegan = clock()
        let plan = job.resolvedPlan
        let isWatched = job.hashes != nil || job.eventFile != nil
        let recorder = isWatched ? TraceRecorder(limit: 0, keepsHashes: job.hashes != nil) : nil
        recorder?.beforeEvent = job.eventFile.map(EventFile.writer)
        var run = Run(plan)
        run.abort = job.abort
        let report = run.run(recorder: recorder)
        var result = SeedResult(number: job.number, outcome: Outcome(report.verdict))
        let elapsed = began.duration(to: .now)
        result.micros =
            Int(elapsed.components.seconds) * 1_000_000 + Int(elapsed.components.attoseconds / 1_000_000_000_000)
        result.cpuMicros = Int(clock() - cpuBegan)
        result.property = report.violations.first?.property
        result.violatedAt = report.violations.first?.detectedAt
        result.headline = FailureReport.headline(report)
        result.statistics = report.statistics
        result.story = report.story
        result.hash = report.hash
        result.coverage = report.coverage
        if result.outcome != .passed, job.plan == nil { result.plan = plan }
        if job.wantsReport { result.report = RunReport.lines(report, command: job.command) }
        if job.isVerbose {
            result.report =
                JSONText.pretty(plan).split(separator: "\n").map(String.init) + report.nodeSummaries
                + report.recentLogLines
                + result.report
        }
        if let path = job.hashes, let hashes = recorder?.hashes { HashFile.write(hashes, to: path) }
        return result
    }
}
