import XCTest
import simulate

final class DeterminismCheckTests: XCTestCase {
    func testEqualRunsMatch() {
        guard case .same(let hash, let events) = DeterminismCheck.compare([1, 2, 3], [1, 2, 3], final: [3, 3]) else {
            XCTFail("not the same")
            return
        }
        XCTAssertEqual(hash, 3)
        XCTAssertEqual(events, 3)
    }

    func testFirstDifferenceIsReported() {
        guard
            case .different(let index, let first, let second) = DeterminismCheck.compare(
                [1, 2, 3, 4], [1, 2, 7, 4], final: [4, 4])
        else {
            XCTFail("taken for the same")
            return
        }
        XCTAssertEqual(index, 2)
        XCTAssertEqual(first, 3)
        XCTAssertEqual(second, 7)
    }

    func testShorterRunDiffersAtItsEnd() {
        guard case .different(2, nil, 3) = DeterminismCheck.compare([1, 2], [1, 2, 3], final: [2, 3]) else {
            XCTFail("taken for the same")
            return
        }
        guard case .different(2, nil, nil) = DeterminismCheck.compare([1, 2], [1, 2], final: [2, 9]) else {
            XCTFail("the hash over all is not looked at")
            return
        }
    }
}
