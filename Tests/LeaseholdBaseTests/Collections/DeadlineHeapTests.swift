import LeaseholdBase
import XCTest

final class DeadlineHeapTests: XCTestCase {
    func testHeapMatchesAnArrayOfDeadlines() {
        var random = RandomSource(seed: 1)
        var heap = DeadlineHeap()
        var model = [MonotonicTime](repeating: .never, count: 40)
        for _ in 0..<3_000 {
            let slot = random.integer(in: 0...39)
            model[slot] = random.chance(1, in: 4) ? .never : MonotonicTime(UInt64(random.integer(in: 0...99)))
            heap.set(model[slot], of: slot)
            XCTAssertEqual(heap.earliest, model.min())
            guard random.chance(1, in: 8) else { continue }
            while let due = heap.popDue(at: MonotonicTime(20)) {
                XCTAssertLessThanOrEqual(exchange(&model[due], with: .never), MonotonicTime(20))
            }
            XCTAssertGreaterThan(heap.earliest, MonotonicTime(20))
        }
    }
}
