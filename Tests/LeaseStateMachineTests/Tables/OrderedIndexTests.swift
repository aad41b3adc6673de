import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseStateMachine

final class OrderedIndexTests: XCTestCase {
    private static func difference(
        _ key: [UInt8], _ index: OrderedIndex, _ keys: [[UInt8]]
    ) -> CriticalBit? {
        guard let slot = index.closest(to: key.span.bytes) else { return nil }
        let other = keys[Int(slot)]
        return CriticalBit(between: key.span.bytes, and: other.span.bytes)
    }

    private static func walk(
        _ index: OrderedIndex, from key: [UInt8], strictly: Bool, _ keys: [[UInt8]]
    ) -> [[UInt8]] {
        var cursor = index.cursor(
            from: key.span.bytes, strictly: strictly, difference: difference(key, index, keys))
        var found: [[UInt8]] = []
        while let slot = index.next(&cursor) { found.append(keys[Int(slot)]) }
        return found
    }

    func testCursorReturnsKeysInByteOrder() throws {
        try skipUnlessLongTestsRun()
        for seed in 0..<60 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            let letters: [UInt8] = [0, 1, 0x61, 0x62, 0x7F, 0x80, 0xFF]
            func key() -> [UInt8] {
                (0..<random.integer(in: 0...(seed % 2 == 0 ? 3 : 12))).map { _ in letters[random.integer(in: 0...6)] }
            }
            var keys: [[UInt8]] = []
            for _ in 0..<120 {
                let candidate = key()
                if !keys.contains(candidate) { keys.append(candidate) }
            }
            var index = OrderedIndex()
            var isIn = [Bool](repeating: false, count: keys.count)
            for _ in 0..<600 {
                let slot = random.integer(in: 0...keys.count - 1)
                let key = keys[slot]
                if isIn[slot] {
                    index.remove(UInt32(slot), key: key.span.bytes)
                } else {
                    let difference = Self.difference(key, index, keys)
                    index.insert(
                        UInt32(slot), key: key.span.bytes, difference: difference, at: index.path(to: key.span.bytes))
                }
                isIn[slot].toggle()
            }
            let sorted = keys.indices.filter { isIn[$0] }.map { keys[$0] }.sorted { $0.lexicographicallyPrecedes($1) }
            XCTAssertEqual(index.count, sorted.count)
            for _ in 0..<30 {
                let from = random.chance(1, in: 2) ? key() : keys[random.integer(in: 0...keys.count - 1)]
                let later = sorted.filter { from.lexicographicallyPrecedes($0) }
                XCTAssertEqual(Self.walk(index, from: from, strictly: true, keys), later)
                XCTAssertEqual(
                    Self.walk(index, from: from, strictly: false, keys), sorted.filter { $0 == from } + later)
            }
            for (slot, key) in keys.enumerated() where isIn[slot] { index.remove(UInt32(slot), key: key.span.bytes) }
            XCTAssertEqual(index.count, 0)
            XCTAssertEqual(Self.walk(index, from: [], strictly: false, keys), [])
        }
    }
}
