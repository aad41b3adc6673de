import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

final class EventQueueTests: XCTestCase {
    /// Events come in the order of their times, and those of the same time in the order of scheduling.
    func testEventsAreOrdered() {
        var random = RandomSource(seed: 7)
        var queue = EventQueue<Int>()
        var expected: [(time: UInt64, event: Int)] = []
        for event in 0..<3_000 {
            let time = random.below(100)
            queue.schedule(event, at: time)
            let position = expected.firstIndex { $0.time > time } ?? expected.count
            expected.insert((time, event), at: position)
            guard random.chance(2, in: 5) else { continue }
            XCTAssertEqual(queue.nextTime, expected[0].time)
            XCTAssertEqual(queue.next()?.event, expected.removeFirst().event)
        }
        while let next = queue.next() { XCTAssertEqual(next.event, expected.removeFirst().event) }
        assertEmpty(expected)
        XCTAssertTrue(queue.isEmpty)
        XCTAssertNil(queue.nextTime)
    }
}
