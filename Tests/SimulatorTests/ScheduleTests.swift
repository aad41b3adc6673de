import TestSupport
import XCTest

@testable import Simulator

final class ScheduleTests: XCTestCase {
    func testStatesOfJobsFollowTheirSchedules() throws {
        try skipUnlessOptimized()
        var missedReads: UInt64 = 0
        for seed in 1...(3 as UInt64) {
            let report = Run(Plan(profile: .schedules, seed: seed)).run()
            XCTAssertEqual(report.violations, [], "seed \(seed)")
            missedReads += UInt64(report.statistics.evaluations[Property.jobStatesFollowSchedules.rawValue])
        }
        XCTAssertGreaterThan(missedReads, 0)
    }
}
