import LeaseholdBase
import LeaseholdClientCore
import XCTest

final class FinalWriteTests: XCTestCase {
    private func time(_ seconds: Int64) -> MonotonicTime { .zero + .seconds(seconds) }

    func testTimeoutFollowsTheValidityWithinItsLimits() {
        for (usual, validity, expected) in [
            (10, 60, 60), (10, 3, 10), (10, -5, 10), (10, 3_600, 300), (600, 3_600, 600),
        ] {
            let timeout = FinalWrite.timeout(
                atLeast: .seconds(Int64(usual)), heldUntil: time(100 + Int64(validity)), now: time(100))
            XCTAssertEqual(timeout, .seconds(Int64(expected)))
        }
    }

    func testWaitWarnsOnceAndEndsASecondAfterTheFirstStop() {
        var write = FinalWrite(now: time(0))
        XCTAssertNil(write.nextAction(now: time(4)))
        XCTAssertEqual(write.nextAction(now: time(5)), .warn)
        XCTAssertEqual(write.deadline, .never)
        write.stop(now: time(20))
        write.stop(now: time(21))
        XCTAssertEqual(write.deadline, time(21))
        XCTAssertEqual(write.nextAction(now: time(21)), .giveUp)
        XCTAssertNil(write.nextAction(now: time(22)))
    }
}
