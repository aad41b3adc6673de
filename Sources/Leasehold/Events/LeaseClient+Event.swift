internal import LeaseholdBase

extension LeaseClient {
    /// Receives the events of a client. Attach logging, metrics or tracing here.
    ///
    /// Each handler has a thread of its own, which calls it with one event at a time. A handler that blocks delays
    /// neither a renewal nor another handler. If too many events wait for it, further ones are dropped, and
    /// ``LeaseClient/Event/eventsDropped(_:)`` reports their number. A client without handlers writes failures and
    /// hangs of bodies, lost leases, failed acquires and releases, and the coming expiry of its identity to
    /// standard error.
    ///
    /// ```swift
    /// struct LossLogger: LeaseClient.EventHandler {
    ///     func handle(_ event: LeaseClient.Event) {
    ///         if case .lost(let loss) = event { logger.warning("\(loss)") }
    ///     }
    /// }
    /// let client = try LeaseClient(endpoints: endpoints, eventHandlers: [LossLogger()])
    /// ```
    /// For handlers that pass all events to swift-log and swift-metrics, see <doc:ClientEvents>.
    public protocol EventHandler: Sendable {
        /// Handles one event.
        func handle(_ event: Event)
    }

    /// An event of a client: of its leases, its requests and its connections.
    ///
    /// Besides its case, each event has a ``name``, a ``level``, ``metadata``, and a ``description`` for people.
    @nonexhaustive public enum Event: Hashable, Sendable {
        /// A tenure has begun.
        case acquired(name: String, token: Lease.Token)
        /// `register` has registered its member, for the first time or after a loss. Follows `acquired`.
        case registered(name: String, claimID: Lease.ClaimID, token: Lease.Token, remaining: Duration)
        /// An acquire has failed, and the client tries again after the delay. A wait reports a lasting cause once.
        case acquireFailed(name: String, LeaseholdError, retryAfter: Duration)
        /// A renewal was confirmed. The lease is held for the remaining time, unless it is renewed again.
        case renewed(name: String, token: Lease.Token, remaining: Duration)
        /// A renewal failed. The client retries it for the remaining time, and has lost nothing yet.
        case atRisk(name: String, token: Lease.Token, remaining: Duration)
        /// An administrator ends the lease. It is held for the remaining time at most.
        case ending(name: String, token: Lease.Token, TenureEndReason, remaining: Duration)
        /// The program dropped its last reference to a lease without releasing it. The lease is held for the
        /// remaining time, and renewed until the client is closed.
        case dropped(name: String, token: Lease.Token, remaining: Duration)
        /// The client has closed while the program held a lease from `acquire`. Unless the program releases it, the lease
        /// expires after the remaining time, which no further event reports.
        case leftAtClose(name: String, token: Lease.Token, remaining: Duration)
        /// An acquire waits for a lease that this client holds through `acquire`. It hangs unless another task releases
        /// the lease. Reported once for each tenure.
        case waitingForOwnLease(name: String, token: Lease.Token)
        /// A tenure has ended, also by a normal release. Only events of its body and of its release may follow for it.
        case lost(LeaseLostError)
        /// A body has failed, and no caller gets the error. The client acquires the lease again after the delay. Without
        /// a delay, the body was being stopped.
        case bodyFailed(name: String, token: Lease.Token, error: String, retryAfter: Duration?)
        /// A body has not returned in time after it was asked to stop. The client renews the lease until the body
        /// returns, or until its `progressTimeout` ends. The event repeats at growing intervals.
        case bodyOverdue(name: String, token: Lease.Token, sinceStop: Duration)
        /// A body whose lease is lost has not returned within the delay of its ``LossPolicy``.
        case bodyStillRunning(LeaseLostError)
        /// A release failed that no caller waits for. Others may have to wait until the lease expires.
        case releaseFailed(name: String, token: Lease.Token, LeaseholdError)
        /// A job has succeeded, but the cluster has not recorded that after five seconds. The client keeps trying.
        case successDelayed(name: String, token: Lease.Token)
        /// A job has succeeded, but the cluster has not confirmed that. Another client may run the job again.
        case successNotRecorded(name: String, token: Lease.Token, LeaseholdError)
        /// A call has completed. The time is that from the call to its result, with the time in a queue. Without an
        /// error, the call has succeeded.
        case requestCompleted(Request, Duration, LeaseholdError?)
        /// A connection to a node is established.
        case connected(address: String)
        /// A connection to a node has ended. The client connects again when it needs to.
        case disconnected(address: String)
        /// A node could not be reached.
        case connectFailed(address: String)
        /// The cluster was replaced, usually by one that was restored from a backup, and the client has moved there.
        /// All leases were lost before. The IDs are those that `leasehold status` shows.
        case clusterChanged(from: String, to: String)
        /// The certificate or credential of this client will soon end. Contains the warning of a node. At most once an hour.
        case identityExpires(String)
        /// A file of the certificate or the credential cannot be used, so the client keeps the last good files. Contains the
        /// path and the cause. At most once a minute.
        case fileUnusable(String)
        /// This number of events was dropped before the next one.
        case eventsDropped(Int)

        /// How many events may wait for a handler. Events of the level ``Level/trace`` get half of this, so that they
        /// never displace others.
        public static let maxQueuedEvents = 10_000

        /// How important an event is. The raw values are those of the levels in swift-log.
        @nonexhaustive public enum Level: String, Hashable, Sendable, CaseIterable {
            /// Normal, and frequent: renewals and requests.
            case trace
            /// Normal, and of interest when something is analysed.
            case debug
            /// Normal: the begin and the end of a tenure.
            case info
            /// Needs attention soon.
            case notice
            /// Something failed, and the client deals with it.
            case warning
            /// Work was interrupted, or runs without its lease.
            case error
        }

        /// The kind of a request. Later versions may add more.
        public struct Request: Hashable, Sendable, CustomStringConvertible {
            /// A stable name for logs and metrics, such as `acquire`.
            public let rawValue: String

            /// The same as ``rawValue``.
            public var description: String { rawValue }

            init(_ name: String) { rawValue = name }
        }
    }
}
