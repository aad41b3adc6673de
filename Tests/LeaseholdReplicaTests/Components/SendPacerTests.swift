import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class SendPacerTests: XCTestCase {
    /// Sends 3,200 frames in slices of 32, each of which takes a time.
    private func timeToSend(perSlice: Nanoseconds) -> Nanoseconds {
        var pacer = SendPacer(maxFrameInterval: .microseconds(200))
        let start = MonotonicTime(1_000_000_000)
        var (now, slices) = (start, 0)
        while slices < 100 {
            now = max(now, pacer.deadline)
            guard pacer.admitSlice(now: now) else { continue }
            pacer.recordSlice(frameCount: 32, now: now)
            (now, slices) = (now + perSlice, slices + 1)
        }
        return now - start
    }

    func testFramesGetHalfOfTheTime() {
        forEachCase([100, 320, 2_000] as [Int64]) { microseconds in
            let used = Nanoseconds.microseconds(microseconds) * 100
            let time = timeToSend(perSlice: used / 100)
            XCTAssertGreaterThanOrEqual(time, used * 2 - .milliseconds(3))
            XCTAssertLessThanOrEqual(time, used * 2)
        }
    }

    func testOtherWorkDoesNotDelayFramesFurther() {
        XCTAssertEqual(timeToSend(perSlice: .milliseconds(10)), .seconds(1))
    }
}
