import LeaseholdBase
import XCTest

@testable import Simulator

final class SimulatedClockTests: XCTestCase {
    func testClockFollowsItsRateAndNeverGoesBack() {
        var clock = SimulatedClock(rate: 10_000, initialReading: 5)
        XCTAssertEqual(clock.reading(at: 1_000_000_000).monotonic, MonotonicTime(1_010_000_005))
        clock.setRate(-500_000, from: 1_000_000_000)
        XCTAssertEqual(clock.reading(at: 1_000_000_000).monotonic, MonotonicTime(1_010_000_005))
        XCTAssertEqual(clock.reading(at: 2_000_000_000).monotonic, MonotonicTime(1_510_000_005))
        clock.jump(by: 7, at: 2_000_000_000)
        clock.setRate(nil, from: 2_000_000_000)
        XCTAssertEqual(clock.reading(at: 3_000_000_000).monotonic, MonotonicTime(2_520_000_012))
    }

    func testFutureReadingTimeIsExact() {
        for rate in [-400_000, -9_999, -1, 0, 1, 9_999, 900_000] as [Int64] {
            let clock = SimulatedClock(rate: rate, initialReading: 1 << 50)
            let wanted = MonotonicTime(1 << 50 + 123_456_789)
            let at = clock.trueTime(of: wanted, after: 17)
            XCTAssertGreaterThanOrEqual(clock.reading(at: at).monotonic, wanted)
            XCTAssertLessThan(clock.reading(at: at - 2).monotonic, wanted)
        }
    }

    /// A fault that begins or ends during a suspension does not stop the clock permanently.
    func testRateChangeEndsDuringSuspension() {
        var clock = SimulatedClock(rate: 0, initialReading: 0)
        clock.suspend(at: 100)
        clock.setRate(500_000, from: 150)
        XCTAssertEqual(clock.reading(at: 200).monotonic, MonotonicTime(100))
        XCTAssertEqual(clock.trueTime(of: MonotonicTime(101), after: 200), .max)
        clock.setRate(nil, from: 250)
        clock.resume(at: 300)
        XCTAssertEqual(clock.reading(at: 400).monotonic, MonotonicTime(200))
    }
}
