package import LeaseModel
package import LeaseholdBase

/// Decides whether and when a call that waits for a lease repeats its acquire after an error. These retries let the
/// wait continue through outages and full quotas.
///
/// The last acquire is sent when the wait ends. That acquire does not queue, so if the lease is held, its error names
/// the holder.
package struct Standby: Sendable {
    /// The backoff between acquires. It is random, so that clients that failed together do not retry together (trap
    /// 57).
    package static var backoff: Backoff { Backoff(shortest: .milliseconds(100), longest: .seconds(2)) }

    /// The next acquire.
    package struct Retry: Hashable, Sendable {
        package let time: MonotonicTime
        /// Whether to log the error. An ordinary end of the time in the queue, as when the lease is held, is never
        /// logged.
        package let isReported: Bool
    }

    private let deadline: MonotonicTime
    /// False for a call without a wait.
    private let isWaiting: Bool
    private let queuesAgain: Bool
    private var pacer: RetryPacer
    private var wasAccepted = false
    /// Whether the last acquire had a wait.
    private var hasWaitingAcquire = false
    private var reports = FailureThrottle()

    /// Starts the wait.
    /// - Parameters:
    ///   - wait: How long the call waits for the lease.
    ///   - queuesAgain: Whether to acquire again after an error of the class `ended`. Pass false if a disruption budget
    ///     names a member, because that member's claim never returns once it has ended. This setting does not affect a
    ///     queued claim that expires: the core queues that claim again by itself.
    ///   - seed: A random number.
    package init(_ wait: Wait, queuesAgain: Bool, seed: UInt64, now: MonotonicTime) {
        (deadline, isWaiting, self.queuesAgain) = (wait.deadline(from: now), wait != .none, queuesAgain)
        pacer = RetryPacer(seed: seed, backoff: Self.backoff)
    }

    /// Records that an acquire is sent, and returns its wait.
    package mutating func beginAcquire(now: MonotonicTime) -> Wait {
        hasWaitingAcquire = now < deadline
        return Wait(until: deadline, now: now)
    }

    /// Returns the timeout of the next acquire.
    ///
    /// For a limited wait, the timeout is the rest of the wait, so that a short wait also ends soon during an outage.
    /// It is raised to one second or to a tenth of `limit`, whichever is longer, but it never exceeds `limit`.
    /// - Parameter limit: The timeout of other requests.
    package func timeout(limit: Nanoseconds, now: MonotonicTime) -> Nanoseconds {
        guard isWaiting, deadline != .never else { return limit }
        return min(limit, max(deadline - now, .seconds(1), limit / 10))
    }

    /// Records that the cluster has accepted the identity of this client.
    package mutating func recordAcceptance() { wasAccepted = true }

    /// Returns the next acquire, or nil if the call fails with this error.
    package mutating func retry(after code: ErrorCode, _ errorClass: ErrorClass, now: MonotonicTime) -> Retry? {
        guard !errorClass.endsStandby(wasAccepted: wasAccepted) else { return nil }
        // An acquire with a wait gets these errors only when its time in the queue is over.
        let hasLeftQueue = errorClass == .ended || code == .held || code == .paused || code == .budgetExceeded
        guard queuesAgain || errorClass != .ended else { return nil }
        // After the deadline, the call fails, with one exception. If an acquire with a wait was refused for a reason
        // such as a full quota, send one last acquire without a wait, so that the final error can name the holder.
        guard now < deadline || (hasWaitingAcquire && errorClass == .busy && !hasLeftQueue) else { return nil }
        hasWaitingAcquire = false
        let isReported = !hasLeftQueue && reports.allow(code, now: now)
        return Retry(time: min(now + pacer.nextDelay(), max(now, deadline)), isReported: isReported)
    }
}

extension Wait {
    /// Creates the wait that remains until a deadline. After the deadline this is `none`, which still acquires a free
    /// lease.
    init(until deadline: MonotonicTime, now: MonotonicTime) {
        self = deadline == .never ? .forever : now < deadline ? .upTo(deadline - now) : .none
    }

    /// When this wait ends.
    package func deadline(from now: MonotonicTime) -> MonotonicTime {
        switch self {
        case .none: now
        case .upTo(let time): now + time
        case .forever: .never
        }
    }
}
