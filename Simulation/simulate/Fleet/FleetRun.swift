import CommandLineToolkit
import Foundation
import LeaseholdBase
package import Simulator

/// Runs seeds in child processes until all are done, the time is up or Ctrl-C is pressed.
package struct FleetRun {
    /// The first and the last seed. Without a last seed, only the time limits the fleet.
    var first: UInt64
    var last: UInt64?
    /// Real time in milliseconds after which no further seed is started.
    var duration: Int?
    /// Number of simulated events after which no further seed is started. Unlike real time, it is the same on every
    /// machine.
    var eventBudget: Int?
    /// The profiles, used in turn.
    var profiles: [Profile]
    /// Number of parallel processes.
    var jobs: Int
    /// Real time limit of a seed in milliseconds.
    var timeout: Int
    /// Duration of the fault phase in milliseconds, or nil for a random one.
    var faultDuration: Int?
    /// One in this many seeds is run twice and compared. Zero disables this.
    var verificationInterval = 0
    /// Directory for the replay files of failures.
    var failureDirectory: String?
    /// Number of failures with a full report.
    static let maxReports = 5
    private(set) var results = FleetResults()
    /// Number of seeds, or nil if only the time limits the fleet.
    package var seedCount: UInt64? { last.map { last in last - first == .max ? .max : last - first + 1 } }
    /// Real time since the start in seconds.
    private(set) var elapsed = 0.0

    /// Creates a fleet for a range of seeds.
    package init(first: UInt64, last: UInt64?, duration: Int?, profiles: [Profile], jobs: Int, timeout: Int) {
        (self.first, self.last, self.duration, self.profiles) = (first, last, duration, profiles)
        (self.jobs, self.timeout) = (jobs, timeout)
    }

    /// The profile of a seed.
    func profile(of seed: UInt64) -> Profile { profiles[Int(seed % UInt64(profiles.count))] }

    /// Runs all seeds.
    mutating func run() throws {
        let supervisor = try Supervisor(jobs: jobs, timeout: timeout)
        let began = ContinuousClock.now
        var progress = FleetProgress()
        var seed: UInt64? = first
        var again: [Job] = []
        var hashes: [Int: UInt64] = [:]
        var number = 0
        var reportCount = 0
        var results = FleetResults()
        try supervisor.run(
            next: {
                if let job = again.popLast() { return job }
                guard let current = seed else { return nil }
                if let duration, began.duration(to: .now) >= .milliseconds(duration) { return nil }
                if let eventBudget, results.statistics.events >= eventBudget { return nil }
                seed = current == last ?? .max ? nil : current + 1
                number += 1
                var job = Job(
                    number: number, seed: current, profile: profile(of: current), faultDuration: faultDuration)
                job.wantsReport = reportCount < Self.maxReports
                return job
            },
            done: { job, ending, child in
                if case .answered(let result) = ending, let before = hashes.removeValue(forKey: -job.number) {
                    results.verifiedCount += 1
                    if result.hash != before {
                        results.addNondeterministic(
                            job, "hash \(hexadecimal(before)) in one process, \(hexadecimal(result.hash)) in another")
                    }
                    return
                }
                var path: String?
                if case .answered(let result) = ending, result.outcome == .passed {
                    if verificationInterval > 0, job.number % verificationInterval == 0 {
                        var second = job
                        second.excludedChild = child
                        hashes[-job.number] = result.hash
                        again.append(second)
                    }
                } else {
                    reportCount += 1
                    path = writeReplayFile(for: job, ending)
                    Terminal.clearProgress()
                    let again = path.map { "simulate replay \(shellQuoted($0))" } ?? job.command
                    Terminal.printError("failed: \(job.title), run again: \(again)")
                }
                results.add(job, ending, replayFile: path)
            },
            tick: {
                progress.show(results, elapsed: Self.seconds(since: began), total: seedCount, duration: duration)
            })
        elapsed = Self.seconds(since: began)
        self.results = results
        Terminal.clearProgress()
    }

    private static func seconds(since began: ContinuousClock.Instant) -> Double {
        began.duration(to: .now) / .seconds(1)
    }

    /// Writes the replay file of a failure and returns its path.
    private func writeReplayFile(for job: Job, _ ending: JobResult) -> String? {
        guard let failureDirectory else { return nil }
        let path = "\(failureDirectory)/\(job.profile.rawValue)-\(job.seed).json"
        var plan = job.resolvedPlan
        if case .answered(let result) = ending, let own = result.plan { plan = own }
        do throws(CommandError) { try ReplayFile.write(plan, to: path) } catch {
            Terminal.printError("simulate: \(error.message)")
            return nil
        }
        return path
    }
}
