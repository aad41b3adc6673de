import CommandLineToolkit
import LeaseholdBase
import Simulator

/// The summary of a fleet, as text or JSON.
package struct FleetSummary: Encodable {
    struct ProfileCount: Encodable {
        var profile: Profile
        var ran: Int
        var passed: Int
        var simulatedHours: Double
        var recoveryMilliseconds: Percentiles?

        var line: String {
            "  \(profile.rawValue)".padding(to: 14) + "\(passed)/\(ran) passed, \(simulatedHours) simulated hours"
                + (recoveryMilliseconds.map { ", recovery \($0.text)" } ?? "")
        }
    }

    struct Count: Encodable {
        var outcome: Outcome
        var seeds: Int
    }

    /// The outcome.
    package private(set) var outcome: Outcome
    /// Whether Ctrl-C ended the fleet.
    var interrupted: Bool
    var firstSeed: UInt64
    /// The requested number of seeds, if there was one.
    var seedsAsked: UInt64?
    var seeds: Int
    var passed: Int
    var failed: Int
    var outcomes: [Count]
    var profiles: [ProfileCount]
    var verified: Int
    var seconds: Double
    var simulatedYears: Double
    var simulatedSecondsPerSecond: Int
    var eventsPerSecond: Int
    var seedsPerHour: Int
    var seedsPerCPUHour: Int
    var statistics: RunStatistics
    var marksExpected: Int
    var marksNeverHit: [String]
    var marks: String
    var missingItems: [String]
    var failures: [FleetResults.Failure]

    /// Creates a summary.
    package init(
        _ results: FleetResults, firstSeed: UInt64, seedsAsked: UInt64? = nil, elapsed: Double,
        interrupted: Bool = false
    ) {
        // An interrupted fleet has not passed, but is not required to have reached everything.
        outcome = !interrupted ? results.outcome : results.worst == .passed ? .interrupted : results.worst
        (self.interrupted, self.firstSeed, self.seedsAsked) = (interrupted, firstSeed, seedsAsked)
        seeds = results.seedCount
        passed = results.count(.passed)
        failed = results.failures.count
        outcomes = Outcome.allCases.map { Count(outcome: $0, seeds: results.count($0)) }.filter { $0.seeds > 0 }
        profiles = zip(Profile.allCases, results.profiles).filter { $0.1.ran > 0 }.map {
            ProfileCount(
                profile: $0.0, ran: $0.1.ran, passed: $0.1.passed,
                simulatedHours: Double($0.1.statistics.simulatedMilliseconds / 36_000) / 100,
                recoveryMilliseconds: Percentiles($0.1.statistics.recoveryTimes))
        }
        verified = results.verifiedCount
        let elapsed = max(elapsed, 0.001)
        let simulated = Double(results.statistics.simulatedMilliseconds) / 1_000
        let cpuHours = max(Double(results.cpuMicros) / 3_600_000_000, 1e-9)
        seconds = (elapsed * 1_000).rounded() / 1_000
        simulatedYears = simulated / 31_557_600
        simulatedSecondsPerSecond = Int(simulated / elapsed)
        eventsPerSecond = Int(Double(results.statistics.events) / elapsed)
        seedsPerHour = Int(Double(results.seedCount) / elapsed * 3_600)
        seedsPerCPUHour = Int(Double(results.seedCount) / cpuHours)
        statistics = results.statistics
        let coverage = CoverageVerdict(results.coverage)
        (marksExpected, marksNeverHit, marks) = (coverage.expectedCount, coverage.missed, coverage.summary)
        missingItems = results.missing
        failures = results.failures
    }

    /// The summary as text.
    package var lines: [String] {
        var lines: [String] = []
        for failure in failures.prefix(FleetRun.maxReports) where !failure.report.isEmpty {
            lines += failure.report + [""]
        }
        if !failures.isEmpty {
            lines.append("Failed:")
            for failure in failures.prefix(200) {
                lines.append(
                    truncated("  \(failure.outcome.rawValue), seed \(failure.seed): \(failure.headline)", to: 160))
                lines.append(
                    "    \(failure.command)"
                        + (failure.replayFile.map { "  or  simulate replay \(shellQuoted($0))" } ?? ""))
            }
            if failures.count > 200 { lines.append("  and \(failures.count - 200) more") }
            lines.append("")
        }
        let byOutcome = outcomes.map { "\($0.seeds) \($0.outcome.rawValue)" }.joined(separator: ", ")
        lines.append("seeds       \(formatNumber(seeds)) from \(firstSeed): \(byOutcome.isEmpty ? "none" : byOutcome)")
        lines += profiles.map(\.line)
        if verified > 0 { lines.append("run twice   \(formatNumber(verified)) seeds") }
        lines.append(
            "simulated   \(Self.formatYears(years: simulatedYears)) in \(FleetProgress.formatDuration(seconds)): "
                + "\(formatNumber(simulatedSecondsPerSecond)) s/s, \(formatNumber(statistics.events)) events, "
                + "\(formatNumber(eventsPerSecond)) events/s")
        lines.append(
            "speed       \(formatNumber(seedsPerHour)) seeds per hour, \(formatNumber(seedsPerCPUHour)) per CPU hour")
        lines += statistics.lines
        let rarest = Property.counters.map { (statistics.evaluatingRuns[$0.number], $0.name) }.sorted(by: <).prefix(5)
        lines.append("rarest      " + rarest.map { "\($1) in \(formatCount($0, "seed"))" }.joined(separator: ", "))
        lines.append("marks       \(marks)")
        if outcome == .empty, failures.isEmpty {
            lines.append(
                "            FAILED: this number of seeds must include " + missingItems.joined(separator: ", "))
        }
        let cutShort =
            interrupted
            ? "INTERRUPTED after \(formatNumber(seeds))\(seedsAsked.map { " of \(formatNumber($0))" } ?? "") seeds: "
            : ""
        lines.append("\(cutShort)\(passed) passed, \(failed) failed")
        return lines
    }

    /// Formats a long time.
    static func formatYears(years: Double) -> String {
        let (name, number) =
            years >= 0.1 ? ("years", years) : years * 365.25 >= 1 ? ("days", years * 365.25) : ("hours", years * 8_766)
        let hundredths = Int((number * 100).rounded())
        return "\(formatNumber(hundredths / 100)).\(hundredths % 100 < 10 ? "0" : "")\(hundredths % 100) \(name)"
    }
}
