package import LeaseModel
package import LeaseholdBase

/// Decides whether a call with a wait acquires again after an error, and when. So a wait covers outages and full quotas.
///
/// The last acquire is sent when the wait ends. It does not queue, so that its error names the holder.
package struct Standby: Sendable {
    /// Random pauses, so that clients do not return together (trap 57).
    package static var backoff: Backoff { Backoff(shortest: .milliseconds(100), longest: .seconds(2)) }

    /// The next acquire.
    package struct Retry: Hashable, Sendable {
        package let time: MonotonicTime
        /// Whether to log the error. A held lease is normal.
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
    ///   - wait: How long it lasts.
    ///   - queuesAgain: Whether it continues after the class `ended`. Pass false if a disruption budget names a member:
    ///     that claim never returns. The core itself queues an expired claim again.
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

    /// The timeout of the next acquire, so that a short wait is short in an outage too: the time that is left, but at
    /// least a second and a tenth of the limit.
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
        let hasLeftQueue = errorClass == .ended || code == .held || code == .budgetExceeded
        guard queuesAgain || errorClass != .ended else { return nil }
        // A refusal that arrives after the deadline must not hide the holder either.
        guard now < deadline || (hasWaitingAcquire && errorClass == .busy && !hasLeftQueue) else { return nil }
        hasWaitingAcquire = false
        let isReported = !hasLeftQueue && reports.allow(code, now: now)
        return Retry(time: min(now + pacer.nextDelay(), max(now, deadline)), isReported: isReported)
    }
}

extension Wait {
    /// The rest of a wait. After the deadline, a lease that is free is still acquired.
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
