import LeaseholdBase
import TestSupport
import XCTest

final class ChunkedTableTests: XCTestCase {
    func testCopiesAreIndependent() {
        var table = ChunkedTable<UInt64>()
        for number in 0..<1_000 { table.append(UInt64(number)) }
        let kept = table
        for number in stride(from: 0, to: 1_000, by: 7) { table[number] += 5_000 }
        for _ in 0..<300 { _ = table.popLast() }
        for _ in 0..<600 { table.append(9) }
        XCTAssertEqual(kept.count, 1_000)
        XCTAssertEqual(table.count, 1_300)
        assertAll((0..<1_000)) { kept[$0] == UInt64($0) }
        assertAll((0..<700)) { table[$0] == UInt64($0) + ($0 % 7 == 0 ? 5_000 : 0) }
    }

    func testEmptyTableHasNoRecords() {
        var table = ChunkedTable<UInt8>()
        XCTAssertNil(table.popLast())
        XCTAssertEqual(table.count, 0)
        table.append(1)
        XCTAssertEqual(table.popLast(), 1)
        XCTAssertNil(table.popLast())
        XCTAssertEqual(table.capacity, 128)
    }
}

final class SlotPoolTests: XCTestCase {
    func testAllocatedSlotsAreUnique() {
        var random = RandomSource(seed: 3)
        var pool = SlotPool<UInt64>()
        var model: [UInt32: UInt64] = [:]
        var highest = 0
        for number in 0..<20_000 {
            if random.chance(1, in: 2), let slot = model.keys.min() {
                XCTAssertEqual(pool[slot], model[slot])
                pool.remove(slot)
                model[slot] = nil
            } else {
                let slot = pool.insert(UInt64(number))
                XCTAssertNil(model[slot])
                model[slot] = UInt64(number)
            }
            highest = max(highest, model.count)
        }
        XCTAssertEqual(pool.count, model.count)
        XCTAssertEqual(pool.slotCount, highest)
        assertAll(model) { pool[$0.key] == $0.value }
    }
}

final class LookupTableTests: XCTestCase {
    private static func find(_ key: UInt64, in table: LookupTable, hash: UInt64, keys: [UInt64]) -> UInt32? {
        var probe = table.probe(hash)
        while let slot = table.next(&probe) {
            if keys[Int(slot)] == key { return slot }
        }
        return nil
    }

    /// Hashes with few different bits cause long probe sequences and collisions, which test the removal.
    func testLookupFindsExactlyTheStoredKeys() throws {
        try skipUnlessLongTestsRun()
        let cases: [UInt64] = [UInt64.max, 0xF000_0000_0000_000F, 0x0000_0000_FF00_0000, 0]
        forEachCase(cases) { mask in
            let hash = SeededHash(seed: 11)
            var random = RandomSource(seed: mask)
            var table = LookupTable(segmentBits: 2)
            var kept = table
            var keptIn: [Bool] = []
            let keys = (0..<400).map { UInt64($0) }
            var isIn = [Bool](repeating: false, count: keys.count)
            for step in 0..<30_000 {
                let slot = random.integer(in: 0...keys.count - 1)
                let value = hash(keys[slot]) & mask
                let found = Self.find(keys[slot], in: table, hash: value, keys: keys)
                if found != (isIn[slot] ? UInt32(slot) : nil) {
                    XCTFail("step \(step): \(String(describing: found))")
                    return
                }
                // Grows and shrinks the table repeatedly.
                if isIn[slot] {
                    if step / 3_000 % 2 == 1 || random.chance(1, in: 4) {
                        let removed = table.remove(UInt32(slot), hash: value)
                        XCTAssertTrue(removed)
                        isIn[slot] = false
                    }
                } else {
                    let removed = table.remove(UInt32(slot), hash: value)
                    XCTAssertFalse(removed)
                    if step / 3_000 % 2 == 0 || random.chance(1, in: 4) {
                        table.insert(UInt32(slot), hash: value)
                        isIn[slot] = true
                    }
                }
                if step == 2_500 { (kept, keptIn) = (table, isIn) }
            }
            XCTAssertEqual(table.count, isIn.filter { $0 }.count)
            for slot in keys.indices {
                let found = Self.find(keys[slot], in: kept, hash: hash(keys[slot]) & mask, keys: keys)
                XCTAssertEqual(found, (keptIn[slot] ? UInt32(slot) : nil))
            }
        }
    }

    func testCapacityFollowsTheNumberOfEntries() {
        let hash = SeededHash(seed: 1)
        var table = LookupTable(segmentBits: 4)
        for slot in 0..<UInt32(20_000) { table.insert(slot, hash: hash(UInt64(slot))) }
        XCTAssertLessThan(table.capacity, 40_000)
        for slot in 0..<UInt32(20_000) { table.remove(slot, hash: hash(UInt64(slot))) }
        XCTAssertEqual(table.count, 0)
        XCTAssertLessThan(table.capacity, 2_000)
    }
}

final class BorrowedBytesTests: XCTestCase {
    func testHashesDependOnBytesAndSeed() {
        let texts = ["", "a", "ab", "abcdefg", "abcdefgh", "abcdefghi", "abcdefgi", String(repeating: "x", count: 99)]
        let (one, two) = (SeededHash(seed: 1), SeededHash(seed: 2))
        var seen: Set<UInt64> = []
        for text in texts {
            let bytes = Array(text.utf8)
            let copy = Array(text.utf8)
            XCTAssertEqual(one(bytes.span.bytes), one(copy.span.bytes))
            seen.insert(one(bytes.span.bytes))
            seen.insert(two(bytes.span.bytes))
        }
        XCTAssertEqual(seen.count, 2 * texts.count)
    }

    func testComparisonsCoverEveryByte() {
        let bytes = (0..<20).map { UInt8($0) }
        for position in 0..<20 {
            var other = bytes
            other[position] ^= 0x80
            let isSame = bytes.span.bytes.hasSameBytes(as: other.span.bytes)
            let prefix = Array(bytes.prefix(position))
            let otherPrefix = Array(other.prefix(position + 1))
            let hasPrefix = bytes.span.bytes.hasPrefix(prefix.span.bytes)
            let hasOther = bytes.span.bytes.hasPrefix(otherPrefix.span.bytes)
            let isLonger = prefix.span.bytes.hasPrefix(bytes.span.bytes)
            XCTAssertFalse(isSame)
            XCTAssertTrue(hasPrefix)
            XCTAssertFalse(hasOther)
            XCTAssertFalse(isLonger)
        }
    }
}
