import TestSupport
import XCTest

@testable import Simulator

final class ScheduleTests: XCTestCase {
    func testStatesOfJobsFollowTheirSchedules() throws {
        try skipUnlessOptimized()
        var statistics = RunStatistics()
        for seed: UInt64 in 4...7 {
            let report = Run(Plan(profile: .schedules, seed: seed)).run()
            XCTAssertEqual(report.violations, [], "seed \(seed)")
            statistics.add(report.statistics)
        }
        for part: Property.Part in [.missedJobs, .lostRuns, .overdueJobs, .failingJobs] {
            XCTAssertGreaterThan(statistics.evaluations[part.rawValue], 0, "\(part)")
        }
    }
}
