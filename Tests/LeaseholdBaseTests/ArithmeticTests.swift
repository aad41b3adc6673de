import LeaseholdBase
import TestSupport
import XCTest

final class ArithmeticTests: XCTestCase {
    func testTypedNumbersSaturate() {
        XCTAssertEqual(LogIndex(.max).next, LogIndex(.max))
        XCTAssertEqual(LogIndex(0).previous, LogIndex(0))
        XCTAssertEqual(LogIndex(3) - LogIndex(5), 0)
        XCTAssertEqual(LogIndex(5) - LogIndex(3), 2)
    }

    func testInstantsAndDurationsSaturate() {
        XCTAssertEqual(LogTime(5) + Nanoseconds(-9), .zero)
        XCTAssertEqual(LogTime(.max) + Nanoseconds(1), .never)
        XCTAssertEqual(LogTime(3) - LogTime(10), Nanoseconds(-7))
        XCTAssertEqual(LogTime(.max) - LogTime(0), .max)
        XCTAssertEqual(Nanoseconds.seconds(.max), .max)
        XCTAssertEqual(Nanoseconds.max + Nanoseconds(1), .max)
        XCTAssertEqual(Nanoseconds(.min) - Nanoseconds(1), Nanoseconds(.min))
    }

    func testRandomNumbersDependOnlyOnTheSeed() {
        var first = RandomSource(seed: 42)
        var second = RandomSource(seed: 42)
        var third = RandomSource(seed: 43)
        let draws = (0..<100).map { _ in first.next() }
        XCTAssertEqual(draws, (0..<100).map { _ in second.next() })
        XCTAssertNotEqual(draws, (0..<100).map { _ in third.next() })
        for _ in 0..<1000 {
            assertContains((3...7), first.integer(in: 3...7))
            XCTAssertLessThan(first.below(5), 5)
        }
    }
}
