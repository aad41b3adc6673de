import TestSupport
import XCTest

@testable import Simulator

final class ScheduleTests: XCTestCase {
    func testStatesOfJobsFollowTheirSchedules() throws {
        try skipUnlessOptimized()
        var statistics = RunStatistics()
        for seed: UInt64 in 1...4 {
            let report = Run(Plan(profile: .schedules, seed: seed)).run()
            XCTAssertEqual(report.violations, [], "seed \(seed)")
            statistics.add(report.statistics)
        }
        for part: Property.Part in [.missedJobs, .overdueJobs, .failingJobs] {
            XCTAssertGreaterThan(statistics.evaluations[part.rawValue], 0, "\(part)")
        }
    }
}
