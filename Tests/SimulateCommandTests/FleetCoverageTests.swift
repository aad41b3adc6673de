import Simulator
import TestSupport
import XCTest
import simulate

final class FleetCoverageTests: XCTestCase {
    /// Enough of everything that a fleet requires.
    private static let ample: RunStatistics = {
        var statistics = RunStatistics()
        (statistics.simulatedMilliseconds, statistics.expirationWatchTime, statistics.termWatchTime) = (1_000, 500, 500)
        (statistics.comparedStarts, statistics.diskFailures, statistics.detectedDamage) = (1, 1, 1)
        (statistics.excusedOverlaps, statistics.rejectedStaleWrites, statistics.queuedGrants) = (1, 1, 1)
        (statistics.watchEvents, statistics.watchResyncs) = (1, 1)
        (statistics.lostPackets, statistics.retries, statistics.wrongClocks) = (1, 1, 1)
        statistics.evaluations = statistics.evaluations.map { _ in 1 }
        return statistics
    }()

    /// The results of passed seeds that together reached these marks.
    private func tally(of seeds: Int, profiles: [Profile], _ coverage: Coverage, _ statistics: RunStatistics = ample)
        -> FleetResults
    {
        var tally = FleetResults()
        for seed in 0..<seeds {
            var result = SeedResult(number: seed, outcome: .passed)
            // Each seed reaches a part. The union counts.
            if seed == 0 {
                result.coverage = coverage
                result.statistics = statistics
            }
            tally.add(Job(seed: UInt64(seed), profile: profiles[seed % profiles.count]), .answered(result))
        }
        return tally
    }

    func testMissingCoverageMarkMakesFleetEmpty() throws {
        try skipUnlessLongTestsRun()
        var coverage = Coverage.allMarks
        coverage.journal = 0
        XCTAssertEqual(tally(of: 2_000, profiles: Profile.supported, .allMarks).outcome, .passed)
        XCTAssertEqual(tally(of: 2_000, profiles: Profile.supported, coverage).outcome, .empty)
        XCTAssertEqual(tally(of: 100, profiles: Profile.supported, coverage).outcome, .passed)
        XCTAssertEqual(tally(of: 2_000, profiles: [.quiet], coverage).outcome, .passed)
    }

    func testPropertyWithoutEvaluationsMakesFleetEmpty() {
        let cases: [(property: Property, seeds: Int)] = [
            (.oneLeaderPerTerm, RunStatistics.minSeeds), (.wrongClocksStepDown, RunStatistics.minSeedsForRareEvents),
        ]
        forEachCase(cases) { property, seeds in
            var statistics = Self.ample
            statistics.evaluations[property.rawValue] = 0
            let results = tally(of: seeds, profiles: Profile.supported, .allMarks, statistics)
            XCTAssertEqual(results.outcome, .empty)
            XCTAssertEqual(results.missing, ["evaluations of property \(property.rawValue)"])
            XCTAssertEqual(tally(of: seeds - 1, profiles: Profile.supported, .allMarks, statistics).outcome, .passed)
        }
    }

    func testSeedWithoutActivityPasses() {
        XCTAssertEqual(Report(plan: Plan(seed: 5)).verdict, .passed)
    }

    func testWorstOutcomeWins() {
        var tally = tally(of: 2_000, profiles: Profile.supported, Coverage())
        tally.add(Job(seed: 1, profile: .swarm), .answered(SeedResult(number: 301, outcome: .safety)))
        XCTAssertEqual(tally.outcome, .safety)
    }
}
