internal import LeaseholdBase

/// Why a call failed, and whether it may have taken effect.
///
/// A call with the error *refused* or *not done* has changed nothing, and will change nothing later. After *unknown* it
/// may have taken effect, or may still do so.
///
/// ```swift
/// do {
///     let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
/// } catch LeaseholdError.refused(.held(let holder, let token, _)) {
///     print("\(holder) holds the lease with token \(token)")
/// } catch LeaseholdError.notDone(let reason) {
///     print("nothing was done: \(reason)")   // safe to call again
/// } catch LeaseholdError.unknown {
///     print("no answer in time")             // the client cancels the acquire itself
/// }
/// ```
/// A call whose task was cancelled throws `CancellationError` instead.
///
/// Foundation shows the `description` of an error only if the program declares it:
///
/// ```swift
/// extension LeaseholdError: @retroactive LocalizedError { public var errorDescription: String? { description } }
/// ```
@nonexhaustive public enum LeaseholdError: Error, Hashable, Sendable {
    /// The cluster refused the request, or the client found it invalid. Nothing was changed.
    case refused(Refusal)
    /// Nothing was done, and nothing is in flight. The call can be repeated.
    case notDone(NotDoneReason)
    /// The request may have taken effect, or may still do so. The client cancels an acquire until the cancel is
    /// answered.
    case unknown(OutcomeUnknownReason)

    /// Why a request was refused.
    @nonexhaustive public enum Refusal: Hashable, Sendable {
        /// Another client holds the lease: its label and token, and how long the lease lasts unless it is renewed.
        /// During a lock-delay, these describe the former holder: see ``LeaseStatus/lockDelays``.
        case held(by: String, token: Lease.Token, remaining: Duration)
        /// The name is empty, longer than 255 bytes, or contains control characters.
        case nameInvalid
        /// The holder's label is empty, longer than 255 bytes, or contains control characters.
        case holderInvalid
        /// The value is longer than 4 KiB.
        case valueTooLong
        /// The cluster does not allow this TTL.
        case ttlOutOfRange(shortest: Duration, longest: Duration)
        /// The name is in use by members of a service, or a member asked for a name that other claims use.
        case capacityMismatch
        /// A node of the cluster runs a version without this feature.
        case notSupported
        /// The claim has ended.
        case ended(TenureEndReason)
        /// The cluster does not know the claim.
        case claimUnknown
        /// The checked token belongs to no current holder. Contains the newest token of the holders, if there are any.
        case staleToken(newest: Lease.Token?)
        /// The lease cannot be transferred, because the claim is not in its queue.
        case notWaiting
        /// The capacity of the recipient of a transfer does not allow the other holders, or an earlier waiter has a
        /// smaller capacity.
        case transferBlocked
        /// There are as many claims as an operator allows under this prefix of names. Running lock-delays count.
        case quotaExceeded(prefix: String, limit: UInt64)
        /// An operator has paused the lease, and the call has not waited until the end.
        case paused(LeasePause)
        /// No further member of the service may become unavailable.
        case budgetExceeded(service: String, available: Int, expected: Int)
        /// The ``DisruptionBudget`` can never be met, is always met, or refers to the lease itself.
        case budgetInvalid
        /// The members and owners of the partition group use this other number of partitions.
        case partitionCountMismatch(current: Int)
        /// Another argument is invalid, such as the period or the zone of a job. Contains the reason.
        case argumentInvalid(String)
        /// The occurrence of a job has failed as often as the call allows.
        case attemptsExhausted(occurrence: String, attempts: Int)
        /// The content of a record is longer than 16 KiB.
        case recordTooLong
        /// The record has another version than the write names. Zero means that it does not exist.
        case versionMismatch(current: UInt64)
        /// The write of a record must name the version that it replaces.
        case versionRequired
        /// There are as many records as an operator allows under this prefix of names. If it is empty, the records of
        /// the cluster or of this identity have reached their limit.
        case recordQuotaExceeded(prefix: String)
        /// Leases under `k8s/` and `consul/` are acquired only through the interfaces for these systems.
        case nameReserved
        /// The request arrived so late that the cluster no longer knows whether it was executed.
        case requestExpired
        /// The cluster did not understand the request.
        case malformed
    }

    /// Why nothing was done.
    @nonexhaustive public enum NotDoneReason: Hashable, Sendable {
        /// No suitable node was reached in time. Contains the most telling failure of all attempts.
        case unreachable(String)
        /// A node has lacked a leader for longer than an election takes, usually because a majority is down or cut off.
        case noQuorum(String)
        /// A node is overloaded, or a limit is reached. The delay is the one that the node asked for, if it did.
        case unavailable(String, retryAfter: Duration?)
        /// A node answered, but could not serve the call, for example before `leasehold init`, or while it stops. Contains its
        /// reason, and the delay that it asked for.
        case notReady(String, retryAfter: Duration?)
        /// The cluster was restored from a backup, and grants no lease for this time: clients of the old cluster may
        /// still hold theirs. An operator can end the quarantine.
        case quarantined(remaining: Duration)
        /// The cluster has lost committed writes: it granted this client a token that is not above an earlier one. The
        /// client accepts no more leases from it. An operator must restore it with `leasehold backup restore`.
        case clusterRolledBack(token: Lease.Token, earlierToken: Lease.Token)
        /// The endpoints belong to different clusters, or to another one than the client's. Each would grant the same lease.
        /// Contains their addresses.
        case wrongCluster(String)
        /// The disk space for the cluster's journal is almost used up. New leases are refused.
        case diskLow
        /// The state of the cluster has reached the setting `state-bytes`, or this identity its half of that, or the
        /// scheduled jobs their share. The most room is taken by `leases`, `records`, `jobs` or remembered `requests`.
        case stateFull(largest: String)
        /// The cluster does not allow this client to do it. Contains the missing right, and what the client may read.
        case denied(String)
        /// The nodes do not accept the identity of this client. Contains their reason.
        case unauthenticated(String)
        /// The credential or certificate of an open connection is no longer valid. Its code is `unauthenticated`.
        case credentialEnded(String)
        /// All nodes accept only TLS, or a credential would be sent without it. Contains the reason.
        case tlsRequired(String)
        /// All endpoints are ports for HTTP or for other nodes. Its code is `usage`.
        case wrongPort
        /// The client uses TLS, and no node does.
        case tlsNotEnabled
        /// The client accepts the certificate of no node. Contains the reason.
        case untrustedNode(String)
        /// The calling task was cancelled. Only events report this: the call throws `CancellationError`.
        case cancelled
        /// The client was stopped.
        case stopped
        /// The client had reached its limit on calls or leases, and the call could not begin within its timeout.
        case clientLimitReached
        /// The calling task already holds the lease in a surrounding `withLease` or `lead`, and would wait for itself.
        case deadlock
        /// `withLeases` got more than 100 names.
        case tooManyNames
        /// `withLeases` has lost one lease while it waited for another, and the wait is over. The body did not run.
        case leaseLost(TenureEndReason)
        /// The operating system provided no thread, no file descriptor, or another resource.
        case system(String)
        /// A node has sent an error without a case of its own. Contains its code and its reason.
        case other(code: String, String)
        /// A newer node has sent an error that this library does not know. Contains its reason and its class.
        case unrecognized(String, Class)
    }

    /// Why the outcome of a call is unknown.
    @nonexhaustive public enum OutcomeUnknownReason: Hashable, Sendable {
        /// No answer arrived in time.
        case timedOut
        /// The calling task was cancelled. Only events report this: the call throws `CancellationError`.
        case cancelled
        /// The client was stopped.
        case stopped
        /// A node sent an answer that does not fit the request. This is a bug, and has the code `internal`. If the
        /// request was an acquire, its lease is not renewed, and expires after its TTL.
        case unexpectedAnswer
    }
}
