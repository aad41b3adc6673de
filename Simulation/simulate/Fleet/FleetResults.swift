package import Simulator

/// The combined results of many seeds.
package struct FleetResults: Sendable {
    /// A seed that did not pass.
    package struct Failure: Codable, Sendable {
        package var seed: UInt64
        package var profile: Profile
        package var outcome: Outcome
        package var property: Property?
        package var headline: String
        package var command: String
        package var report: [String]
        package var replayFile: String?
    }

    /// Number of finished seeds.
    package private(set) var seedCount = 0
    /// Number of seeds by outcome, in the order of `Outcome.allCases`.
    private var outcomes = [Int](repeating: 0, count: Outcome.allCases.count)
    /// Finished seeds, passed seeds and statistics by profile, in the order of `Profile.allCases`.
    package private(set) var profiles = [(ran: Int, passed: Int, statistics: RunStatistics)](
        repeating: (0, 0, RunStatistics()), count: Profile.allCases.count)
    /// Whether `--time` has changed how much happens in a seed.
    private var hasCustomDuration = false
    /// The sum of all statistics.
    package private(set) var statistics = RunStatistics()
    /// All reached coverage marks.
    package private(set) var coverage = Coverage()
    /// CPU time of all runs in microseconds.
    package private(set) var cpuMicros = 0
    /// Number of seeds that were run twice and compared.
    package internal(set) var verifiedCount = 0
    /// The failures in the order in which they ended.
    package private(set) var failures: [Failure] = []

    /// Creates empty results.
    package init() {}

    /// Number of seeds with this outcome.
    package func count(_ outcome: Outcome) -> Int {
        Outcome.allCases.firstIndex(of: outcome).map { outcomes[$0] } ?? 0
    }

    /// Whether every profile was run.
    package var coversEveryProfile: Bool {
        zip(Profile.allCases, profiles).allSatisfy { $0.1.ran > 0 }
    }

    /// The outcome of the fleet: that of its worst seed, or `empty` if the seeds together missed something.
    package var outcome: Outcome {
        guard worst == .passed else { return worst }
        // Some coverage marks need all profiles.
        return missing.isEmpty ? .passed : .empty
    }

    /// What this number of seeds should have reached but did not.
    package var missing: [String] {
        guard coversEveryProfile, !hasCustomDuration else { return [] }
        return CoverageVerdict(coverage).missing(after: seedCount) + statistics.missing(after: seedCount)
    }

    /// The worst outcome of a seed.
    package var worst: Outcome {
        Outcome.allCases.filter { count($0) > 0 }.max { $0.severity < $1.severity } ?? .passed
    }

    /// Adds the result of a seed.
    package mutating func add(_ job: Job, _ ending: JobResult, replayFile: String? = nil) {
        seedCount += 1
        if job.faultDuration != nil { hasCustomDuration = true }
        let index = Profile.allCases.firstIndex(of: job.profile) ?? 0
        var failure = Failure(
            seed: job.seed, profile: job.profile, outcome: .crash, headline: "", command: job.command, report: [],
            replayFile: replayFile)
        switch ending {
        case .answered(let result):
            failure.outcome = result.outcome
            failure.property = result.property
            failure.headline = result.headline
            failure.report = result.report
            statistics.add(result.statistics)
            profiles[index].statistics.add(result.statistics)
            coverage.add(result.coverage)
            cpuMicros += result.cpuMicros
        case .crashed(let status, let lastErrorLines):
            failure.headline = "the process ended: \(status)"
            failure.report = Self.report(job, .crash, failure.headline, lastErrorLines)
        case .timedOut(let limit):
            failure.outcome = .timeout
            failure.headline = "no result within \(limit / 1_000) s of real time"
            failure.report = Self.report(job, .timeout, failure.headline, [])
        }
        increment(failure.outcome)
        profiles[index].ran += 1
        if failure.outcome == .passed { profiles[index].passed += 1 } else { failures.append(failure) }
    }

    /// Adds a seed whose two runs differed.
    package mutating func addNondeterministic(_ job: Job, _ headline: String) {
        increment(.determinism)
        failures.append(
            Failure(
                seed: job.seed, profile: job.profile, outcome: .determinism, headline: headline,
                command: "simulate verify-determinism \(job.seed) --profile \(job.profile.rawValue)", report: []))
    }

    private mutating func increment(_ outcome: Outcome) {
        if let index = Outcome.allCases.firstIndex(of: outcome) { outcomes[index] += 1 }
    }

    /// A report for a process that ended without one.
    package static func report(_ job: Job, _ outcome: Outcome, _ headline: String, _ lastErrorLines: [String])
        -> [String]
    {
        ["\(job.title) FAILED: \(outcome.rawValue)", truncated("  " + headline)]
            + (lastErrorLines.isEmpty ? [] : ["  its last output:"]) + lastErrorLines.map { truncated("    " + $0) }
            + ["  run again: \(job.command)"]
    }
}
