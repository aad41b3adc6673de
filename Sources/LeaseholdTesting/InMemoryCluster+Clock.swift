internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdSystem

extension InMemoryCluster {
    /// The clock of a cluster's clients, for the sleeps of the code under test. It keeps running during an outage.
    ///
    /// ``InMemoryCluster/advance(by:)`` wakes each sleeping task at its deadline, and gives the task up to 20 ms of
    /// real time to sleep again. On a busy machine, a loop can therefore fall behind. To count its turns exactly,
    /// advance by one interval at a time, and call ``waitForSleepingTasks(count:)`` in between.
    public struct Clock: _Concurrency.Clock {
        /// A point in the simulated time of one cluster.
        public struct Instant: InstantProtocol {
            let offset: Swift.Duration

            /// Returns the instant that is later by a duration.
            public func advanced(by duration: Swift.Duration) -> Instant { Instant(offset: offset + duration) }

            /// Returns the time from this instant to another.
            public func duration(to other: Instant) -> Swift.Duration { other.offset - offset }

            /// Whether the left instant is earlier.
            public static func < (left: Instant, right: Instant) -> Bool { left.offset < right.offset }
        }

        let state: Monitor<InMemoryClusterState>

        /// The current simulated time.
        public var now: Instant { Instant(offset: .nanoseconds(state.withLock { $0.now.rawValue })) }

        /// One nanosecond.
        public var minimumResolution: Swift.Duration { .nanoseconds(1) }

        /// Suspends the task until the simulated time has reached a deadline. The tolerance is ignored.
        /// - Throws: `CancellationError` if the task is cancelled.
        public func sleep(until deadline: Instant, tolerance: Swift.Duration? = nil) async throws {
            let end = MonotonicTime.zero + Nanoseconds(deadline.offset)
            let id = state.withLock { $0.sleeps.makeID() }
            await withTaskCancellationHandler {
                await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                    let isSleeping = state.withLockAndNotify { state in
                        guard end > state.now, !Task.isCancelled else { return false }
                        state.sleeps.add(SleepQueue.Sleep(id: id, deadline: end, continuation: continuation))
                        return true
                    }
                    if !isSleeping { continuation.resume() }
                }
            } onCancel: {
                let cancelled = state.withLock { state in state.sleeps.remove { $0.id == id } }
                for sleep in cancelled { sleep.continuation.resume() }
            }
            try Task.checkCancellation()
        }

        /// Waits until at least `count` tasks sleep on this clock.
        ///
        /// Call this after starting a task. Otherwise the test may advance the time before the task begins to sleep.
        /// - Throws: `CancellationError` if the waiting task is cancelled.
        public func waitForSleepingTasks(count: Int = 1) async throws {
            while state.withLock({ $0.sleeps.count < count }) { try await Task.sleep(for: .milliseconds(1)) }
        }
    }
}
