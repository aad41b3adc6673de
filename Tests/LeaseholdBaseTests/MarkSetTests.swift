import LeaseholdBase
import TestSupport
import XCTest

final class MarkSetTests: XCTestCase {
    enum Mark: UInt8, CoverageMark {
        case first = 0
        case second = 1
        case last = 63
    }

    func testHitMarksAreContained() {
        var marks = MarkSet<Mark>()
        XCTAssertTrue(marks.isEmpty)
        XCTAssertEqual(Array(marks), [])
        marks.hit(.last)
        marks.hit(.first)
        marks.hit(.last)
        assertContains(marks, .first)
        assertNotContains(marks, .second)
        assertContains(marks, .last)
        XCTAssertEqual(Array(marks), [.first, .last])
        XCTAssertEqual(marks.bits, 1 << 63 | 1)
    }

    func testUnionContainsBothSets() {
        var marks = MarkSet<Mark>(bits: 1)
        marks.formUnion(MarkSet(bits: 2))
        XCTAssertEqual(Array(marks), [.first, .second])
    }

    func testUnknownBitsAreSkipped() {
        XCTAssertEqual(Array(MarkSet<Mark>(bits: 0b110)), [.second])
    }
}
