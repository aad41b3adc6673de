import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

final class DiskProblemTests: XCTestCase {
    func testHangIsReportedWhileItLastsAndOnceForAllThreads() {
        var detector = HangDetector()
        let ids = [detector.begin(.data, at: "/data"), detector.begin(.data, at: "/data")]
        let logged = (1...120).flatMap { tick in detector.tick().map { "\(tick) \($0.event)" } }
        XCTAssertEqual(logged, ["5 disk_hung", "60 disk_hung", "120 disk_hung"])
        XCTAssertEqual(detector.problems.map(\.code), [.diskHung])
        for id in ids { detector.end(id) }
        let lines = detector.tick() + detector.tick()
        XCTAssertEqual(lines.map(\.event), ["problem_ended"])
        assertEmpty(detector.problems)
    }

    func testBusyDiskDoesNotCountAsHung() {
        var detector = HangDetector()
        for _ in 1...10 {
            let id = detector.begin(.audit, at: "/log")
            let lines = (1...4).flatMap { _ in detector.tick() }
            assertEmpty(lines)
            detector.end(id)
        }
    }

    func testOnlyAnIdleDiskIsProbed() {
        var history = SyncHistory()
        let probes = (Int64(0)...45).filter { second in
            let now = MonotonicTime.zero + .seconds(second)
            if (15...25).contains(second) { _ = history.record(.milliseconds(1), now: now) }
            return history.takeProbe(now: now)
        }
        XCTAssertEqual(probes, [10, 35, 45])
    }

    func testOnlyRepeatedAndRecentSlowSyncsAreAProblem() {
        var history = SyncHistory()
        for _ in 1...3 {
            XCTAssertNil(history.problem(at: .zero))
            _ = history.record(.milliseconds(300), now: .zero)
        }
        XCTAssertEqual(history.problem(at: .zero)?.code, .diskSlow)
        XCTAssertNil(history.problem(at: MonotonicTime.zero + .seconds(60)))
        for _ in 1...6 { _ = history.record(.milliseconds(1), now: .zero) }
        XCTAssertNil(history.problem(at: .zero))
    }
}
