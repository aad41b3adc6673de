import LeaseholdBase

/// Limits retries to a tenth of all requests, so that clients do not double the load of a cluster in trouble.
///
/// This is a token bucket. Each request adds a tenth of a token, and each retry takes one. The bucket starts full, and
/// one token a second is added, so that a single request is also retried. Renewals, releases and cancels are never
/// limited, because that would lose or block leases. The first retry after a lost connection or leader is free too.
struct RetryBudget: Sendable {
    /// One token, in the unit of `level`. The unit is a nanosecond of refill, and a token refills in one second.
    private static let token: Int64 = 1_000_000_000
    private static let requestShare = token / 10
    private let capacity: Int64
    private var level: Int64
    private var refilledAt: MonotonicTime

    /// Creates a full bucket.
    /// - Parameter reserve: How many retries the full bucket allows.
    init(reserve: Int, now: MonotonicTime) {
        capacity = Int64(Swift.max(1, reserve)) * Self.token
        level = capacity
        refilledAt = now
    }

    /// Adds the share of a new request.
    mutating func recordRequest() { level = Swift.min(capacity, level + Self.requestShare) }

    /// Takes the token for one retry. Returns false if no whole token is left.
    mutating func consume(now: MonotonicTime) -> Bool {
        refill(now)
        guard level >= Self.token else { return false }
        level -= Self.token
        return true
    }

    /// Returns when the next retry will be available, assuming that no further request adds to the bucket.
    mutating func nextRetry(now: MonotonicTime) -> MonotonicTime {
        refill(now)
        return now + Nanoseconds(Swift.max(0, Self.token - level))
    }

    private mutating func refill(_ now: MonotonicTime) {
        guard now > refilledAt else { return }
        let elapsed: Nanoseconds = now - refilledAt
        level = Swift.min(capacity, level + Swift.min(elapsed.rawValue, capacity))
        refilledAt = now
    }
}
