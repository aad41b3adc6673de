/// Tells a lasting overload of a listener from a burst, by how long its clients wait.
///
/// The use of the processor cannot do that. A node combines more requests as its load grows, so it is fully busy long
/// before it falls behind.
package struct OverloadDetector: Sendable {
    /// What the clients wait for.
    package enum Queue: Sendable {
        /// Requests on the connections of ``HolderPriority``.
        case renewals
        case otherRequests
        case handshakes
    }

    /// Signs of overload without a long gap between them.
    private struct Episode {
        private var start = MonotonicTime.zero
        private var latest: MonotonicTime?

        mutating func record(now: MonotonicTime) {
            if !wasSeen(within: OverloadDetector.lastingTime, now: now) { start = now }
            latest = now
        }

        func wasSeen(within time: Nanoseconds, now: MonotonicTime) -> Bool { latest.map { now - $0 < time } ?? false }

        func isLasting(now: MonotonicTime) -> Bool {
            let duration: Nanoseconds = (latest ?? start) - start
            return duration >= OverloadDetector.lastingTime && wasSeen(within: OverloadDetector.lastingTime, now: now)
        }
    }

    /// A standing queue, as in CoDel (RFC 8289): one in which requests keep waiting too long.
    private struct Backlog {
        private(set) var episode = Episode()
        /// Late samples minus prompt ones. One prompt sample proves nothing: a connection that always sends looks prompt.
        private var lateLead = 0
        private var lateSince = MonotonicTime.zero

        var isLate: Bool { lateLead > 0 }

        mutating func record(_ sample: Sample?) {
            guard let sample else { return lateLead = 0 }
            guard sample.delay >= OverloadDetector.targetDelay else { return lateLead = max(lateLead - 1, 0) }
            if lateLead == 0 { lateSince = sample.time }
            lateLead = min(lateLead + 1, 8)
            if sample.time - lateSince >= OverloadDetector.targetDelay * 2 { episode.record(now: sample.time) }
        }
    }

    /// How long the first request of a turn has waited.
    package typealias Sample = (delay: Nanoseconds, time: MonotonicTime)

    /// How many connections the kernel queues for a listener that keeps up.
    package static var longListenQueue: Int { 4_096 }
    private static var shortListenQueue: Int { 128 }
    /// Most clients have given up a connection that has waited this long.
    private static var maxAcceptDelay: Nanoseconds { .seconds(3) }
    /// A request that waits this long is late.
    package static var targetDelay: Nanoseconds { .milliseconds(250) }
    /// An overload is reported after this time, and for as long after its end.
    private static var lastingTime: Nanoseconds { .seconds(10) }
    /// How long a backlog of renewals counts. With the default TTL, a new claim adds to the load only after this time.
    private static var renewalInterval: Nanoseconds { .seconds(5) }

    private var renewals = Backlog()
    private var otherRequests = Backlog()
    private var handshakes = Episode()
    private var accepts = Episode()
    private var wasListenQueueEmpty = true
    /// Positive if at least a quarter of the recent handshakes have identified a caller.
    private var identifiedLead = 0
    /// How many connections of holders the last turn has read.
    private(set) var holderReadCount = 0

    package init() {}

    /// Records a turn. A sample is nil if the turn has read all such connections that were ready.
    package mutating func recordTurn(holderCount: Int, renewals first: Sample?, otherRequests second: Sample?) {
        holderReadCount = holderCount
        renewals.record(first)
        otherRequests.record(second)
    }

    /// Records that a turn has left connections in the queue of the listener.
    package mutating func recordDelayedAccept(_ sample: Sample) {
        // In the short queue, no connection waits long, however many the kernel turns away.
        let isShortQueueBusy = !wasListenQueueEmpty && listenQueueLength(now: sample.time) == Self.shortListenQueue
        if isShortQueueBusy || sample.delay >= Self.maxAcceptDelay { accepts.record(now: sample.time) }
        wasListenQueueEmpty = false
    }

    /// Records that a turn has accepted all connections.
    package mutating func recordEmptyListenQueue() { wasListenQueueEmpty = true }

    /// How many connections the kernel should queue for the listener.
    ///
    /// A long queue absorbs a burst. But if it stays full, the server accepts only connections whose clients have left and
    /// connected again, and it never serves any. The kernel ignores the clients beyond a short queue at no cost.
    package func listenQueueLength(now: MonotonicTime) -> Int {
        accepts.wasSeen(within: Self.lastingTime, now: now) ? Self.shortListenQueue : Self.longListenQueue
    }

    /// Records that a TLS handshake has got its first turn.
    package mutating func recordBegunHandshake() { identifiedLead = max(identifiedLead - 1, -64) }

    /// Records that the caller on a new connection has proved who it is.
    package mutating func recordIdentifiedCaller() { identifiedLead = min(identifiedLead + 4, 64) }

    /// Records that a handshake has ended while it waited for its turn. In a flood of strangers, that is intended.
    package mutating func recordUnservedHandshake(queuedAt: MonotonicTime, now: MonotonicTime) {
        if now - queuedAt >= Self.targetDelay, identifiedLead > 0 { handshakes.record(now: now) }
    }

    /// Whether renewals wait too long in this turn. That may still be a burst.
    var areRenewalsLate: Bool { renewals.isLate }

    package func isBehindWithRenewals(now: MonotonicTime) -> Bool {
        renewals.episode.wasSeen(within: Self.renewalInterval, now: now)
    }

    /// The most important queue that has been too long for 10 s.
    package func lastingOverload(now: MonotonicTime) -> Queue? {
        if renewals.episode.isLasting(now: now) { return .renewals }
        if handshakes.isLasting(now: now) { return .handshakes }
        return otherRequests.episode.isLasting(now: now) || accepts.isLasting(now: now) ? .otherRequests : nil
    }
}

/// What is known about the load of one port.
package struct PortLoad: Sendable {
    package let overload: OverloadDetector
    /// The cause of the current backlog of renewals, or of the last one.
    package let cause: OverloadCause

    package init(_ overload: OverloadDetector = OverloadDetector(), cause: OverloadCause = .otherInput) {
        self.overload = overload
        self.cause = cause
    }

    /// Whether one identity causes a lasting backlog of renewals.
    package func blamesOneIdentity(now: MonotonicTime) -> Bool {
        guard case .identity = cause else { return false }
        return overload.lastingOverload(now: now) == .renewals
    }

    /// Whether an identity may ask for another claim.
    package func admitsNewClaim(of identity: RawSpan, now: MonotonicTime) -> Bool {
        !(overload.isBehindWithRenewals(now: now) && cause.refusesNewClaim(of: identity))
    }
}
