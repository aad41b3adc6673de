internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// A tenure that has ended: who held a lease, when, and why it ended.
public struct PastTenure: Hashable, Sendable {
    /// How the work under a lease has ended.
    @nonexhaustive public enum WorkResult: Hashable, Sendable {
        /// The run of a job has succeeded.
        case succeeded
        /// The run of a job has ended without a success, or the holder has reported a failure.
        case failed
    }

    /// The holder's label.
    public let holder: String
    /// The verified identity of the holder, such as `client/worker`. Empty without TLS.
    public let identity: String
    /// The fencing token of the tenure.
    public let token: Lease.Token
    /// Identifies the claim.
    public let claimID: Lease.ClaimID
    /// How long the lease was held, including ``timeWithoutLeader``.
    public let duration: Duration
    /// When the lease was granted.
    public let grantedAt: WallClockTime
    /// When the tenure ended.
    public let endedAt: WallClockTime
    /// When the cluster last renewed the claim, or else created it.
    /// Nil after a restore, or if the grace period of a revocation has extended the claim.
    public let renewedAt: WallClockTime?
    /// For how long the cluster had no active leader during the tenure, by the wall clocks of its leaders.
    public let timeWithoutLeader: Duration
    /// Why the tenure ended.
    public let reason: TenureEndReason
    /// The occurrence, if the tenure was the run of a job.
    public let occurrence: String?
    /// Whether the work has succeeded or failed. Nil if the cluster does not know that.
    public let result: WorkResult?
    /// Why the work has failed, as its holder has reported: for example the type of an error, or `exit status 3`.
    public let failureReason: String?
    /// Set if an administrator revoked the lease, however the tenure has ended afterwards.
    public let revocation: LeaseRevocation?

    init(_ tenure: TenureView) {
        holder = tenure.holder
        identity = tenure.identity
        token = Lease.Token(tenure.token)
        claimID = Lease.ClaimID(tenure.claimID)
        duration = Duration(tenure.duration)
        renewedAt = tenure.renewedAt.map { WallClockTime($0) }
        timeWithoutLeader = Duration(tenure.timeWithoutLeader)
        grantedAt = WallClockTime(tenure.grantedAt)
        endedAt = WallClockTime(tenure.endedAt)
        let note = tenure.reason == .revoked ? tenure.revocation : tenure.note
        reason = TenureEndReason(LossReason(tenure.reason, note))
        occurrence = tenure.details.occurrence.nonEmpty
        result =
            switch tenure.result {
            case .succeeded: .succeeded
            case .failed: .failed
            case nil: nil
            }
        failureReason = tenure.details.failureReason.nonEmpty
        revocation = tenure.revocation.map(LeaseRevocation.init)
    }
}

/// A time of day by the clock of the leader, for people and logs.
///
/// Clocks of different machines disagree. Compare tokens instead to learn which of two tenures is newer.
public struct WallClockTime: Hashable, Comparable, Sendable {
    /// The time since 1 January 1970, 00:00 UTC.
    public let durationSince1970: Duration

    init(_ time: WallTime) { durationSince1970 = Duration(time - .zero) }

    /// The seconds since 1 January 1970, 00:00 UTC, as Foundation's `Date` expects them.
    public var timeIntervalSince1970: Double {
        let (seconds, attoseconds) = durationSince1970.components
        return Double(seconds) + Double(attoseconds) / 1e18
    }

    /// Whether the left time is earlier.
    public static func < (left: WallClockTime, right: WallClockTime) -> Bool {
        left.durationSince1970 < right.durationSince1970
    }
}

/// A claim in the queue of a lease.
public struct LeaseWaiter: Hashable, Sendable {
    /// The label that the waiting client has chosen.
    public let label: String
    /// Identifies the claim, for ``Lease/transfer(to:timeout:)``.
    public let claimID: Lease.ClaimID
    /// How long the claim stays in the queue unless it is renewed.
    public let remaining: Duration
    /// How many holders the claim allows, including itself: 1 for a writer, ``Lease/shared`` for a reader.
    public let capacity: Int
    /// How long the claim has waited. Nil if it was queued while the cluster was at level 1.
    public let waited: Duration?

    init(_ waiter: QueueView.Waiter) {
        label = waiter.label
        claimID = Lease.ClaimID(waiter.claimID)
        remaining = Duration(waiter.remaining)
        capacity = Int(waiter.capacity)
        waited = waiter.waited.map { Duration($0) }
    }
}

extension LeaseClient {
    /// Reads the past tenures of a lease, the newest first. The cluster keeps 16 of them, unless its settings say
    /// otherwise.
    ///
    /// ```swift
    /// for tenure in try await client.history(of: "jobs/nightly") {
    ///     print(tenure.token, tenure.holder, tenure.duration, tenure.reason)
    /// }
    /// ```
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func history(of name: String, timeout: Duration? = nil) async throws -> [PastTenure] {
        let request = CoreRequest<[TenureView]>(.history) { core, timeout, now throws(SubmissionError) in
            try core.getHistory(of: name, timeout: timeout, now: now)
        } answer: {
            if case .history(let history) = $0 { history.tenures } else { nil }
        }
        return try await thread.call(request, timeout: timeout).map { PastTenure($0) }
    }

    /// Reads the queue of a lease, the next holder first. At most 1,000 claims.
    ///
    /// ```swift
    /// let successor = try await client.waiters(for: "services/scheduler").first { $0.label == "v2" }
    /// ```
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func waiters(for name: String, timeout: Duration? = nil) async throws -> [LeaseWaiter] {
        let request = CoreRequest<[QueueView.Waiter]>(.waiters) { core, timeout, now throws(SubmissionError) in
            try core.getQueue(of: name, timeout: timeout, now: now)
        } answer: {
            if case .queue(let queue) = $0 { queue.waiters } else { nil }
        }
        return try await thread.call(request, timeout: timeout).map { LeaseWaiter($0) }
    }
}

extension LeaseClient.Event.Request {
    /// The past tenures of a lease were read.
    public static let history = Self("history")
    /// The queue of a lease was read.
    public static let waiters = Self("waiters")
}
