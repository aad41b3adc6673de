import LeaseholdBase
import Testing

@testable import Simulator

struct EventQueueTests {
    /// Events come in the order of their times, and those of the same time in the order of scheduling.
    @Test func eventsAreOrdered() {
        var random = RandomSource(seed: 7)
        var queue = EventQueue<Int>()
        var expected: [(time: UInt64, event: Int)] = []
        for event in 0..<3_000 {
            let time = random.below(100)
            queue.schedule(event, at: time)
            let position = expected.firstIndex { $0.time > time } ?? expected.count
            expected.insert((time, event), at: position)
            guard random.chance(2, in: 5) else { continue }
            #expect(queue.nextTime == expected[0].time)
            #expect(queue.next()?.event == expected.removeFirst().event)
        }
        while let next = queue.next() { #expect(next.event == expected.removeFirst().event) }
        #expect(expected.isEmpty && queue.isEmpty && queue.nextTime == nil)
    }
}
