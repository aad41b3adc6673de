internal import LeaseholdBase
internal import LeaseholdClientCore

/// What `lead` does if its body throws an error while the lease is held.
///
/// ```swift
/// try await client.lead("jobs/billing", ttl: .seconds(10), onError: .retry(upTo: .seconds(60))) { leadership in
///     try await bill(fencedBy: leadership.token)
/// }
/// ```
public struct ErrorPolicy: Hashable, Sendable {
    /// The delays of retries; nil without retries.
    private let backoff: Backoff?
    private let maxFailures: Int

    /// Ends the call with the error.
    public static var throwError: ErrorPolicy { ErrorPolicy(backoff: nil, maxFailures: 0) }

    /// Releases the lease, so that another client can lead meanwhile, and becomes a candidate again after a delay.
    ///
    /// The delay is random. Its limit doubles with each failure, and starts again after a body that ran for longer than
    /// the longest delay. ``LeaseClient/Event/bodyFailed(name:token:error:retryAfter:)`` reports each failure.
    /// - Parameters:
    ///   - shortest: The limit of the delay after the first failure.
    ///   - longest: The limit after many failures.
    ///   - maxFailures: The call ends with the error after this number of failures in a row.
    public static func retry(
        from shortest: Duration = .milliseconds(200), upTo longest: Duration = .seconds(30), maxFailures: Int = .max
    ) -> ErrorPolicy {
        ErrorPolicy(
            backoff: Backoff(shortest: Nanoseconds(shortest), longest: Nanoseconds(longest)), maxFailures: maxFailures)
    }

    /// Counts the failures of one call.
    struct Failures {
        private let policy: ErrorPolicy
        private var pacer: RetryPacer
        private var count = 0

        init(_ policy: ErrorPolicy, seed: UInt64 = .random(in: 0...UInt64.max)) {
            self.policy = policy
            pacer = RetryPacer(seed: seed, backoff: policy.backoff ?? Backoff(shortest: .zero, longest: .zero))
        }

        /// Records a failure of a body that ran for this time. Returns the delay before the next try; nil if the error
        /// ends the call.
        mutating func record(after time: Duration) -> Duration? {
            guard let backoff = policy.backoff else { return nil }
            if Nanoseconds(time) > backoff.longest {
                count = 0
                pacer.recordSuccess()
            }
            count += 1
            return count < policy.maxFailures ? Duration(pacer.nextDelay()) : nil
        }
    }
}
