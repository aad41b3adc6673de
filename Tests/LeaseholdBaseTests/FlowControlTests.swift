import LeaseholdBase
import XCTest

final class FlowControlTests: XCTestCase {
    private let limits = ConnectionLimits(maxOutputBytes: 800)

    func testOutputBeyondTheLimitIsRejected() {
        let flow = FlowControl(limits: limits)
        XCTAssertTrue(flow.canEnqueue(800, behind: 0))
        XCTAssertFalse(flow.canEnqueue(801, behind: 0))
        XCTAssertTrue(flow.canEnqueue(1, behind: 799))
        XCTAssertFalse(flow.canEnqueue(1, behind: 800))
    }

    func testReadingPausesUntilThePeerReads() {
        var flow = FlowControl(limits: limits)
        flow.recordWrite(remainingBytes: 400)
        XCTAssertTrue(flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 401)
        XCTAssertFalse(flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 101)
        XCTAssertFalse(flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 100)
        XCTAssertTrue(flow.shouldRead(unconsumedBytes: 0))
    }

    func testIncompleteWriteBlocksUntilWritable() {
        var flow = FlowControl(limits: limits)
        flow.recordWrite(remainingBytes: 0)
        XCTAssertFalse(flow.isWriteBlocked)
        flow.recordWrite(remainingBytes: 1)
        XCTAssertTrue(flow.isWriteBlocked)
        flow.markWritable()
        XCTAssertFalse(flow.isWriteBlocked)
    }

    func testFullInputPausesReading() {
        let flow = FlowControl()
        XCTAssertTrue(flow.shouldRead(unconsumedBytes: flow.limits.maxInputBytes - 1))
        XCTAssertFalse(flow.shouldRead(unconsumedBytes: flow.limits.maxInputBytes))
    }
}
