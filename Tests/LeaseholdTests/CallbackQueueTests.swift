import LeaseholdBase
import LeaseholdSystem
import Testing

@testable import Leasehold

/// The threads for code of the user, and the start of the client's thread.
struct CallbackQueueTests {
    /// The second body runs at the same time as the next holder until it is cancelled.
    @Test func blockingCancellationHandlerDoesNotDelayOthers() {
        let queue = CallbackQueue(eventHandlers: [])
        let (first, second) = (Monitor(false), Monitor(false))
        queue.run {
            second.wait { isDone in isDone ? () : nil }
            first.withLockAndNotify { isDone in isDone = true }
        }
        queue.run { second.withLockAndNotify { isDone in isDone = true } }
        first.wait { isDone in isDone ? () : nil }
        #expect(first.withLock { $0 })
    }

    @Test func flushWaitsForAllEarlierEvents() async {
        let recorder = EventRecorder()
        let queue = CallbackQueue(eventHandlers: [recorder])
        await queue.flush()
        for count in 1...100 {
            queue.notify(.eventsDropped(count))
            await queue.flush()
            #expect(recorder.events.count == count)
        }
    }

    @Test func nextCallRetriesToStartTheThread() {
        func canStart(_ queue: CommandQueue) -> Bool {
            if case .notStarted = queue.phase { return true }
            return false
        }
        var queue = CommandQueue()
        queue.phase = .running
        _ = queue.handleStartFailure(.system("too many open files"))
        #expect(canStart(queue))
        #expect(queue.unavailableReason != nil, "concurrent callers must fail too")
        queue.phase = .running
        queue.enqueue(.stop(deadline: .zero, isGiven: true))
        _ = queue.handleStartFailure(.system("too many open files"))
        #expect(!canStart(queue), "the client was stopped in the meantime")
    }
}
