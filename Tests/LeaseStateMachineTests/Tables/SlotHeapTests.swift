import LeaseStateMachine
import LeaseholdBase
import XCTest

final class SlotHeapTests: XCTestCase {
    func testSlotsAreOrderedWhateverTheInsertionOrder() {
        for seed in 0..<40 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            var heap = SlotHeap()
            var model: [UInt32: UInt64] = [:]
            for _ in 0..<400 {
                let slot = UInt32(random.below(100))
                if model[slot] == nil {
                    let key = random.below(30)
                    heap.insert(slot, key: key, tie: UInt64(slot) * 7 % 101)
                    model[slot] = key
                } else if random.chance(1, in: 2) {
                    let removed = heap.remove(slot)
                    XCTAssertTrue(removed)
                    model[slot] = nil
                } else {
                    let key = random.below(30)
                    heap.update(slot, key: key)
                    model[slot] = key
                }
                XCTAssertEqual(heap.entry(of: slot)?.key, model[slot])
            }
            XCTAssertEqual(heap.violations(), [])
            XCTAssertEqual(heap.count, model.count)
            let expected = model.keys.sorted {
                (model[$0] ?? 0, UInt64($0) * 7 % 101) < (model[$1] ?? 0, UInt64($1) * 7 % 101)
            }
            var order: [UInt32] = []
            while let first = heap.first {
                order.append(first.slot)
                heap.remove(first.slot)
            }
            XCTAssertEqual(order, expected)
            let removed = heap.remove(1) || heap.remove(10_000)
            XCTAssertFalse(removed)
        }
    }
}
