import LeaseholdBase

/// How long a node waits for responses: the configured election timeout, or longer while disks or the network are slow.
///
/// Only something that has completed makes it grow. Silence does not, because it also is the sign of a partition. It
/// affects neither log time nor any TTL.
struct AdaptiveTimeout: Sendable {
    /// The timeout does not grow beyond this.
    static let limit = Nanoseconds.seconds(4)

    /// A timeout that shrinks by an eighth of the time that passes, and so is gone within 32 s.
    private struct Estimate: Sendable {
        private var peak = Nanoseconds.zero
        private var peakAt = MonotonicTime.zero

        func value(at now: MonotonicTime) -> Nanoseconds { peak - (now - peakAt) / 8 }

        /// One delay at most quadruples the timeout, because it may have been a single pause.
        mutating func record(_ delay: Nanoseconds, minimum: Nanoseconds, at now: MonotonicTime) {
            let (current, needed) = (max(minimum, value(at: now)), min(delay, limit) * 2 + minimum / 2)
            if needed > current { (peak, peakAt) = (min(needed, current * 4, limit), now) }
        }
    }

    private let minimum: Nanoseconds
    private var disk = Estimate()
    private var responses = Estimate()
    /// The term in which this node last gave up waiting for a quorum, and since when it had waited.
    private var expiredWait: (term: Term, since: MonotonicTime)?

    init(minimum: Nanoseconds) { self.minimum = minimum }

    /// The timeout for responses that need no disk.
    func forHeartbeats(at now: MonotonicTime) -> Nanoseconds { max(minimum, responses.value(at: now)) }

    /// The timeout for the disk of another node, which is often as slow as this node's.
    func forWrites(at now: MonotonicTime) -> Nanoseconds { max(minimum, disk.value(at: now)) }

    /// Records how long this node's disk took for a request. A quick one shows that the disk has recovered.
    mutating func recordWrite(_ delay: Nanoseconds, at now: MonotonicTime) {
        if delay > minimum / 4 { disk.record(delay, minimum: minimum, at: now) } else { disk = Estimate() }
    }

    /// Records how long a response took. Up to a quarter of the minimum changes nothing.
    mutating func recordDelay(_ delay: Nanoseconds, at now: MonotonicTime) {
        responses.record(delay, minimum: minimum, at: now)
    }

    /// Records that a candidate or leader has given up. The timeout grows only if a response follows.
    mutating func recordExpiry(in term: Term, waitingSince since: MonotonicTime) { expiredWait = (term, since) }

    /// Records a response. Returns whether it is the first late one, and a longer timeout would have covered it.
    mutating func recordResponse(in term: Term, at now: MonotonicTime) -> Bool {
        guard expiredWait?.term == term, let wait = expiredWait.take(), now - wait.since < Self.limit else {
            return false
        }
        recordDelay(now - wait.since, at: now)
        return true
    }
}
