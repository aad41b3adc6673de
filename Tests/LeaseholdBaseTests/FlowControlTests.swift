import LeaseholdBase
import Testing

struct FlowControlTests {
    private let limits = ConnectionLimits(maxOutputBytes: 800)

    @Test func outputBeyondTheLimitIsRejected() {
        let flow = FlowControl(limits: limits)
        #expect(flow.canEnqueue(800, behind: 0))
        #expect(!flow.canEnqueue(801, behind: 0))
        #expect(flow.canEnqueue(1, behind: 799))
        #expect(!flow.canEnqueue(1, behind: 800))
    }

    @Test func readingPausesUntilThePeerReads() {
        var flow = FlowControl(limits: limits)
        flow.recordWrite(remainingBytes: 400)
        #expect(flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 401)
        #expect(!flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 101)
        #expect(!flow.shouldRead(unconsumedBytes: 0))
        flow.recordWrite(remainingBytes: 100)
        #expect(flow.shouldRead(unconsumedBytes: 0))
    }

    @Test func incompleteWriteBlocksUntilWritable() {
        var flow = FlowControl(limits: limits)
        flow.recordWrite(remainingBytes: 0)
        #expect(!flow.isWriteBlocked)
        flow.recordWrite(remainingBytes: 1)
        #expect(flow.isWriteBlocked)
        flow.markWritable()
        #expect(!flow.isWriteBlocked)
    }

    @Test func fullInputPausesReading() {
        let flow = FlowControl()
        #expect(flow.shouldRead(unconsumedBytes: flow.limits.maxInputBytes - 1))
        #expect(!flow.shouldRead(unconsumedBytes: flow.limits.maxInputBytes))
    }
}
