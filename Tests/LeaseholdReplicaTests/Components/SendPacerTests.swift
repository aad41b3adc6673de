import LeaseholdBase
import Testing

@testable import LeaseholdReplica

struct SendPacerTests {
    /// Sends 3,200 frames in slices of 32, each of which takes a time.
    private func timeToSend(perSlice: Nanoseconds) -> Nanoseconds {
        var pacer = SendPacer(maxFrameInterval: .microseconds(200))
        let start = MonotonicTime(1_000_000_000)
        var (now, slices) = (start, 0)
        while slices < 100 {
            now = max(now, pacer.deadline)
            guard pacer.admitSlice(now: now) else { continue }
            pacer.recordSlice(frameCount: 32, now: now)
            (now, slices) = (now + perSlice, slices + 1)
        }
        return now - start
    }

    @Test(arguments: [100, 320, 2_000] as [Int64]) func framesGetHalfOfTheTime(microseconds: Int64) {
        let used = Nanoseconds.microseconds(microseconds) * 100
        #expect((used * 2 - .milliseconds(3)...used * 2).contains(timeToSend(perSlice: used / 100)))
    }

    @Test func otherWorkDoesNotDelayFramesFurther() {
        #expect(timeToSend(perSlice: .milliseconds(10)) == .seconds(1))
    }
}
