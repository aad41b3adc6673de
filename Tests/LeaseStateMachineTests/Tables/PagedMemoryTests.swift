import Dispatch
import TestSupport
import XCTest

@testable import LeaseStateMachine
@testable import LeaseholdBase

/// Copies of tables share memory, but must behave like independent values.
final class PagedMemoryTests: XCTestCase {
    /// A table that can be compared with a simple model.
    private protocol Table {
        init()
        mutating func change(_ random: inout RandomSource)
        /// Returns whether the table has the contents of its model.
        var isIntact: Bool { get }
    }

    private struct Records: Table {
        var table = ChunkedTable<UInt64>()
        var model: [UInt64] = []

        mutating func change(_ random: inout RandomSource) {
            let value = random.next()
            if model.isEmpty || random.chance(2, in: 5) {
                // Usually more than a page.
                for step in 0..<random.below(200) {
                    table.append(value &+ step)
                    model.append(value &+ step)
                }
            } else if random.chance(1, in: 4) {
                for _ in 0..<random.below(150) {
                    _ = table.popLast()
                    _ = model.popLast()
                }
            } else {
                let position = random.integer(in: 0...model.count - 1)
                table[position] = value
                model[position] = value
            }
        }

        var isIntact: Bool { table.count == model.count && model.indices.allSatisfy { table[$0] == model[$0] } }
    }

    private struct Lookups: Table {
        var table = LookupTable(segmentBits: 2)
        var model: Set<UInt32> = []

        private static func hash(_ slot: UInt32) -> UInt64 { SeededHash(seed: 5)(UInt64(slot)) }

        mutating func change(_ random: inout RandomSource) {
            let isGrowing = random.chance(1, in: 2)
            for _ in 0..<random.below(60) {
                let slot = UInt32(random.below(400))
                if !isGrowing {
                    XCTAssertEqual(table.remove(slot, hash: Self.hash(slot)), (model.remove(slot) != nil))
                } else if model.insert(slot).inserted {
                    table.insert(slot, hash: Self.hash(slot))
                }
            }
        }

        var isIntact: Bool {
            table.count == model.count
                && (0..<400 as Range<UInt32>).allSatisfy { slot in
                    var probe = table.probe(Self.hash(slot))
                    while let found = table.next(&probe) { if found == slot { return model.contains(slot) } }
                    return !model.contains(slot)
                }
        }
    }

    private struct Strings: Table {
        var arena = ByteArena()
        var model: [(slot: UInt32, bytes: [UInt8])] = []

        mutating func change(_ random: inout RandomSource) {
            for _ in 0..<random.below(40) {
                if random.chance(1, in: 3), !model.isEmpty {
                    let removed = model.remove(at: random.integer(in: 0...model.count - 1))
                    arena.remove(removed.slot, length: removed.bytes.count)
                } else {
                    let value = UInt8(truncatingIfNeeded: random.next())
                    let bytes = [UInt8](repeating: value, count: random.integer(in: 0...600))
                    model.append((arena.insert(bytes.span.bytes), bytes))
                }
            }
        }

        var isIntact: Bool {
            model.allSatisfy { arena.bytes($0.slot, length: $0.bytes.count).hasSameBytes(as: $0.bytes.span.bytes) }
        }
    }

    private func checkCopies<Value: Table>(_ type: Value.Type, seed: UInt64) {
        var random = RandomSource(seed: seed)
        var values = (0..<6).map { _ in Value() }
        for step in 0..<400 {
            let (target, source) = (random.integer(in: 0...5), random.integer(in: 0...5))
            switch random.below(8) {
            case 0...2: values[target] = values[source]
            case 3: values[target] = Value()
            default: values[target].change(&random)
            }
            guard step % 20 == 19 else { continue }
            for (index, value) in values.enumerated() where !value.isIntact {
                XCTFail("\(type), seed \(seed), step \(step): copy \(index) has changed")
                return
            }
        }
    }

    func testCopiesOfCopiesAreIndependentInAnyOrderOfWrites() throws {
        try skipUnlessLongTestsRun()
        for seed in 0..<12 as Range<UInt64> {
            checkCopies(Records.self, seed: seed)
            checkCopies(Lookups.self, seed: seed)
            checkCopies(Strings.self, seed: seed)
        }
    }

    /// A table of the replicated state may only change while a snapshot of it exists.
    func testWritesDuringRepeatedSnapshotsKeepTheChainShort() {
        var table = ChunkedTable<UInt64>()
        for number in 0..<1_000 as Range<UInt64> { table.append(number) }
        for round in 0..<100 as Range<UInt64> {
            let snapshot = table
            table[Int(round)] = round + 5_000
            XCTAssertEqual(snapshot[Int(round)], round)
            XCTAssertEqual(table[Int(round)], round + 5_000)
            var length = 0
            var origin = table.memory.list.origin
            while let list = origin { (length, origin) = (length + 1, list.origin) }
            XCTAssertLessThanOrEqual(length, PageList.maxDepth)
        }
        assertAll((0..<1_000)) { table[$0] == UInt64($0) + ($0 < 100 ? 5_000 : 0) }
    }

    func testMemoryIsTakenOverOnceAllCopiesAreGone() {
        var table = ChunkedTable<UInt64>()
        for number in 0..<1_000 as Range<UInt64> { table.append(number) }
        var copies = [table]
        table[1] = 7
        copies.append(table)
        table[200] = 7
        XCTAssertNotNil(table.memory.list.origin)
        let address = unsafe table.memory.pages[7].address
        copies.removeAll()
        table[1] = 8
        XCTAssertNil(table.memory.list.origin)
        // The page was never copied.
        XCTAssertEqual(unsafe table.memory.pages[7].address, address)
        assertAll((0..<1_000)) { table[$0] == [1: 8, 200: 7][$0] ?? UInt64($0) }
    }

    func testCopiesCanBeWrittenOnSeveralThreads() {
        var original = Records()
        var random = RandomSource(seed: 1)
        for _ in 0..<50 { original.change(&random) }
        let shared = original
        DispatchQueue.concurrentPerform(iterations: 16) { thread in
            var random = RandomSource(seed: UInt64(thread))
            var copy = shared
            for _ in 0..<200 {
                let former = copy
                copy.change(&random)
                if random.chance(1, in: 3) { copy = former }
            }
            XCTAssertTrue(copy.isIntact)
            XCTAssertTrue(shared.isIntact)
        }
    }
}
