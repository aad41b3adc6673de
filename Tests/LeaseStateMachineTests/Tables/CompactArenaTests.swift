import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseStateMachine

final class CompactArenaTests: XCTestCase {
    /// An arena, and the strings by their owners.
    private struct Strings {
        var arena = CompactArena()
        var stored: [UInt32: (slot: UInt32, bytes: [UInt8])] = [:]

        mutating func insert(_ owner: UInt32, length: Int) {
            let bytes = (0..<length).map { UInt8(truncatingIfNeeded: $0 &* 7 &+ Int(owner)) }
            stored[owner] = (arena.insert(bytes.span.bytes, owner: owner), bytes)
        }

        mutating func remove(_ owner: UInt32) {
            guard let (slot, bytes) = stored.removeValue(forKey: owner) else { return }
            if let moved = arena.remove(slot, length: bytes.count) { stored[moved]?.slot = slot }
        }

        var isIntact: Bool {
            stored.values.allSatisfy { slot, bytes in
                arena.bytes(slot, length: bytes.count).hasSameBytes(as: bytes.span.bytes)
            }
        }
    }

    func testStringsSurviveMovesAndCopies() throws {
        try skipUnlessLongTestsRun()
        var strings = Strings()
        var copies: [Strings] = []
        for step in 0..<3_000 as Range<UInt64> {
            let owner = UInt32(mix64(step) % 300)
            strings.remove(owner)
            if step % 4 > 0 { strings.insert(owner, length: [0, 1, 9, 100, 101, 4_096][Int(mix64(step + 7) % 6)]) }
            if step % 1_000 == 500 { copies.append(strings) }
        }
        XCTAssertTrue(strings.isIntact)
        XCTAssertTrue(copies.allSatisfy(\.isIntact))
    }

    /// A client fills its quota with one size after the other, and keeps a string in every page.
    func testMemoryFollowsTheStoredBytes() throws {
        try skipUnlessLongTestsRun()
        var strings = Strings()
        var next: UInt32 = 0
        let quota = 256 << 10
        for length in [128, 160, 192, 256, 320, 384, 512, 640, 768, 1_024] {
            let owners = next..<next + UInt32(quota / length)
            for owner in owners { strings.insert(owner, length: length) }
            for owner in owners where Int(owner) % (16_384 / length) > 0 { strings.remove(owner) }
            next = owners.upperBound
        }
        XCTAssertTrue(strings.isIntact)
        XCTAssertLessThan(strings.arena.reservedBytes, 2 * quota)
    }
}
