import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseStateMachine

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
