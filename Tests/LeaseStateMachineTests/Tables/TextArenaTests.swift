import LeaseModel
import LeaseholdBase
import XCTest

@testable import LeaseStateMachine

final class TextArenaTests: XCTestCase {
    func testMemoryIsReusedForOtherLengthsAlthoughSomeTextsStay() {
        var arena = TextArena()
        var kept: [(slot: UInt32, text: [UInt8])] = []
        for length in [48, 49, 64, 80, 96, 128, 160, 192, 256, 384, 512, 1_024] {
            var added: [(slot: UInt32, text: [UInt8])] = []
            for number in 0..<(256 << 10) / length {
                let text = [UInt8](repeating: UInt8(number % 251), count: length - 1)
                let suffix: [UInt8] = [255]
                let slot = unsafe arena.insert(text.span.bytes, suffix: suffix.span.bytes)
                added.append((slot, text + suffix))
            }
            for (number, item) in added.enumerated() {
                if number % 32 == 31 { kept.append(item) } else { arena.remove(item.slot, length: length) }
            }
        }
        for item in kept {
            let stored = arena.bytes(item.slot, length: item.text.count).array
            XCTAssertEqual(stored, item.text)
        }
        XCTAssertLessThan(arena.reservedBytes, 1 << 20, "a third of what all texts need together")
    }
}
