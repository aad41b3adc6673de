import DiskSimulator
import Simulator
import TestSupport
import XCTest

/// Every state that a crash can leave of a small journal. `simulate crash-states` covers larger ones.
final class CrashStatesTests: XCTestCase {
    func testInterruptedEnumerationSaysSo() {
        let report = CrashStates.run(.small, isOver: { true })
        XCTAssertTrue(report.wasInterrupted)
        XCTAssertEqual(report.writePoints, 0)
        XCTAssertEqual(report.violations, [])
    }

    /// The command `simulate crash-states` does the same for larger journals.
    func testSmallJournalSurvivesEveryCrash() throws {
        try skipUnlessOptimized()
        let report = CrashStates.run(.small)
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.limitedWritePoints, 0)
        XCTAssertGreaterThan(report.writePoints, 5)
        XCTAssertGreaterThanOrEqual(report.maxInterruptions, 3)
        XCTAssertGreaterThan(report.states, 5_000, "\(report)")
        XCTAssertGreaterThan(report.distinct, 300, "\(report)")
    }

    func testLyingDiskIsDetected() throws {
        try skipUnlessOptimized()
        forEachCase([DiskCall.sync, .syncDirectory]) { (call: DiskCall) in
            var disk = SimulatedDisk()
            disk.script.ignoredCall = call
            let report = CrashStates.run(.small, on: disk)
            XCTAssertFalse(report.violations.isEmpty)
        }
    }

    func testWorkloadNamesAreUnique() {
        let names = CrashWorkload.all.map(\.name)
        XCTAssertEqual(Set(names).count, names.count)
        XCTAssertGreaterThanOrEqual(names.count, 10)
    }
}
