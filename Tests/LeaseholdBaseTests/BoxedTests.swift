import XCTest

@testable import LeaseholdBase

final class BoxedTests: XCTestCase {
    func testCopiesAreIndependent() {
        var first = Boxed([1, 2])
        var second = first
        second.value.append(3)
        first.value[0] = 7
        XCTAssertEqual(first.value, [7, 2])
        XCTAssertEqual(second.value, [1, 2, 3])
    }

    func testChangesKeepTheMemory() {
        var box = Boxed([1, 2])
        let before = address(of: box)
        box.value.append(3)
        XCTAssertEqual(address(of: box), before)
        let copy = box
        box.value.append(4)
        XCTAssertNotEqual(address(of: box), before)
        XCTAssertEqual(copy.value, [1, 2, 3])
    }

    private func address(of box: Boxed<[Int]>) -> UnsafePointer<[Int]>? {
        box.storage.withUnsafeBufferPointer(\.baseAddress)
    }
}
