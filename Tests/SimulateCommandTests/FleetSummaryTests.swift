import CommandLineToolkit
import Foundation
import Simulator
import Testing
import simulate

/// The outcome and summary of a fleet.
struct FleetSummaryTests {
    func summary(_ outcomes: [Outcome], interrupted: Bool) -> FleetSummary {
        var tally = FleetResults()
        for (index, outcome) in outcomes.enumerated() {
            let result = SeedResult(number: index, outcome: outcome)
            tally.add(Job(seed: UInt64(index), profile: .quiet), .answered(result))
        }
        return FleetSummary(tally, firstSeed: 0, seedsAsked: 1_200, elapsed: 1, interrupted: interrupted)
    }

    @Test func interruptedFleetHasNotPassed() {
        let summary = summary([.passed, .passed], interrupted: true)
        #expect(summary.outcome == .interrupted && summary.outcome.exitCode == 130)
        #expect(summary.lines.last == "INTERRUPTED after 2 of 1,200 seeds: 2 passed, 0 failed")
        #expect(JSONText.line(summary).contains("\"outcome\":\"interrupted\""))
    }

    @Test func failureBeforeInterruptionCounts() {
        let summary = summary([.passed, .safety], interrupted: true)
        #expect(summary.outcome == .safety)
        #expect(summary.lines.last == "INTERRUPTED after 2 of 1,200 seeds: 1 passed, 1 failed")
    }

    @Test func profilesReportSimulatedHoursAndRecoveryTimes() {
        var results = FleetResults()
        for seed in 1...100 as ClosedRange<UInt64> {
            var result = SeedResult(number: Int(seed), outcome: .passed)
            (result.statistics.simulatedMilliseconds, result.statistics.recoveryTimes) = (90_000, [101 - seed])
            results.add(Job(seed: seed, profile: .disks), .answered(result))
        }
        let line = FleetSummary(results, firstSeed: 1, elapsed: 1).lines[1]
        #expect(line.hasSuffix("2.5 simulated hours, recovery p50 50 ms, p90 90 ms, p99 99 ms, max 100 ms"))
    }

    @Test func completeFleetReportsOnlyCounts() {
        let summary = summary([.passed], interrupted: false)
        #expect(summary.outcome == .passed && summary.lines.last == "1 passed, 0 failed")
    }

    @Test(
        arguments: [
            (0, UInt64.max, UInt64.max), (0, .max - 1, .max), (.max, .max, 1), (5, 14, 10),
        ] as [(UInt64, UInt64, UInt64)])
    func seedCountDoesNotOverflow(first: UInt64, last: UInt64, total: UInt64) {
        let fleet = FleetRun(first: first, last: last, duration: nil, profiles: [.quiet], jobs: 1, timeout: 1)
        #expect(fleet.seedCount == total)
    }

    @Test func writeErrorIncludesTheReason() {
        let failure = #expect(throws: CommandError.self) { try ReplayFile.write(Plan(seed: 1), to: "/dev/full") }
        #expect(failure?.message == "cannot write /dev/full: No space left on device")
    }
}
