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

final class ByteArenaTests: XCTestCase {
    func testStringsOfAllLengthsAreStored() {
        var random = RandomSource(seed: 8)
        var arena = ByteArena()
        var model: [(slot: UInt32, bytes: [UInt8])] = []
        for number in 0..<6_000 {
            if random.chance(1, in: 3), !model.isEmpty {
                let gone = model.remove(at: random.integer(in: 0...model.count - 1))
                arena.remove(gone.slot, length: gone.bytes.count)
            } else {
                let length = number <= ByteArena.maximumLength ? number : random.integer(in: 0...300)
                var bytes = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: length)
                if length > 0 { bytes[length / 2] = UInt8(truncatingIfNeeded: length) }
                model.append((arena.insert(bytes.span.bytes), bytes))
            }
        }
        let kept = arena
        for (slot, bytes) in model.prefix(1_000) { arena.remove(slot, length: bytes.count) }
        for _ in 0..<1_000 { _ = arena.insert([1, 2, 3].span.bytes) }
        for (slot, bytes) in model {
            let same = kept.bytes(slot, length: bytes.count).hasSameBytes(as: bytes.span.bytes)
            XCTAssertTrue(same)
        }
        for (slot, bytes) in model.dropFirst(1_000) {
            let same = arena.bytes(slot, length: bytes.count).hasSameBytes(as: bytes.span.bytes)
            XCTAssertTrue(same)
        }
    }

    func testArenaWastesAtMostAQuarter() {
        for length in [9, 16, 17, 25, 64, 65, 97, 129, 255, 256, 257, 1_025, 2_047, 4_096] {
            let bytes = [UInt8](repeating: 1, count: length)
            var arena = ByteArena()
            _ = arena.insert(bytes.span.bytes)
            let chunk = arena.reservedBytes
            var strings = 1
            while arena.reservedBytes == chunk {
                _ = arena.insert(bytes.span.bytes)
                strings += 1
            }
            XCTAssertLessThan(chunk / (strings - 1), length + max(8, length / 4 + 1), "\(length)")
            XCTAssertLessThanOrEqual(chunk, 8_192)
        }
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
