import CommandLineToolkit
import Foundation
import Simulator
import TestSupport
import XCTest
import simulate

/// The outcome and summary of a fleet.
final class FleetSummaryTests: XCTestCase {
    func summary(_ outcomes: [Outcome], interrupted: Bool) -> FleetSummary {
        var tally = FleetResults()
        for (index, outcome) in outcomes.enumerated() {
            let result = SeedResult(number: index, outcome: outcome)
            tally.add(Job(seed: UInt64(index), profile: .quiet), .answered(result))
        }
        return FleetSummary(tally, firstSeed: 0, seedsAsked: 1_200, elapsed: 1, interrupted: interrupted)
    }

    func testInterruptedFleetHasNotPassed() {
        let summary = summary([.passed, .passed], interrupted: true)
        XCTAssertEqual(summary.outcome, .interrupted)
        XCTAssertEqual(summary.outcome.exitCode, 130)
        XCTAssertEqual(summary.lines.last, "INTERRUPTED after 2 of 1,200 seeds: 2 passed, 0 failed")
        assertContains(JSONText.line(summary), "\"outcome\":\"interrupted\"")
    }

    func testFailureBeforeInterruptionCounts() {
        let summary = summary([.passed, .safety], interrupted: true)
        XCTAssertEqual(summary.outcome, .safety)
        XCTAssertEqual(summary.lines.last, "INTERRUPTED after 2 of 1,200 seeds: 1 passed, 1 failed")
    }

    func testProfilesReportSimulatedHoursAndRecoveryTimes() {
        var results = FleetResults()
        for seed in 1...100 as ClosedRange<UInt64> {
            var result = SeedResult(number: Int(seed), outcome: .passed)
            (result.statistics.simulatedMilliseconds, result.statistics.recoveryTimes) = (90_000, [101 - seed])
            results.add(Job(seed: seed, profile: .disks), .answered(result))
        }
        let line = FleetSummary(results, firstSeed: 1, elapsed: 1).lines[1]
        assertHasSuffix(line, "2.5 simulated hours, recovery p50 50 ms, p90 90 ms, p99 99 ms, max 100 ms")
    }

    func testCompleteFleetReportsOnlyCounts() {
        let summary = summary([.passed], interrupted: false)
        XCTAssertEqual(summary.outcome, .passed)
        XCTAssertEqual(summary.lines.last, "1 passed, 0 failed")
    }

    func testSeedCountDoesNotOverflow() {
        let cases: [(first: UInt64, last: UInt64, total: UInt64)] = [
            (0, UInt64.max, UInt64.max), (0, .max - 1, .max), (.max, .max, 1), (5, 14, 10),
        ]
        forEachCase(cases) { first, last, total in
            let fleet = FleetRun(first: first, last: last, duration: nil, profiles: [.quiet], jobs: 1, timeout: 1)
            XCTAssertEqual(fleet.seedCount, total)
        }
    }

    func testWriteErrorIncludesTheReason() {
        let failure = assertThrows(CommandError.self) { try ReplayFile.write(Plan(seed: 1), to: "/dev/full") }
        XCTAssertEqual(failure?.message, "cannot write /dev/full: No space left on device")
    }
}
