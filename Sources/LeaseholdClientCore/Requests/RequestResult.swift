package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// The result of a request. One case never turns into another (trap 25).
package enum RequestResult: Sendable, Equatable {
    /// The cluster answered. A refusal by the state machine is an answer too.
    case done(RequestAnswer)
    /// Nothing was done, and nothing is in flight any more.
    case notDone(NotDone)
    /// The request may have taken effect, or may still do so. The client cancels such an acquire (trap 66).
    case unknown
}

/// Why a request was not done.
package enum NotDone: Sendable, Hashable {
    /// No suitable node was reached in time. Contains the most telling failure.
    case unreachable(Refusal)
    /// The last node refused the request.
    case refused(Refusal)
    /// The request is invalid, or too old.
    case declined(LeaseError)
    /// The client accepts no lease from this cluster. It releases a lease that the request has got.
    case rolledBack(Rollback)
    case abandoned
    /// The client was shut down.
    case shutDown
}

package enum RequestAnswer: Sendable, Equatable {
    /// To an acquire: the new claim.
    case acquired(AcquiredClaim)
    /// To a renewal: the claims in the order of the request, as a range of ``ClientCore/renewedClaims``.
    case renewed(Range<Int>)
    /// To ``ClientCore/followClaims(_:renewedAt:timeout:now:)``: a claim has left its queue.
    case claimChanged(GrantNotice?)
    /// To any other command, and to an acquire that was refused.
    case outcome(Outcome)
    /// To ``ClientCore/get(name:stale:after:timeout:now:)``.
    indirect case lease(LeaseResponse)
    /// To ``ClientCore/list(prefix:after:limit:stale:timeout:now:)``.
    indirect case page(LeasePageResponse)
    /// To ``ClientCore/getRecords(_:timeout:now:)``.
    indirect case records(RecordsResponse)
    /// To ``ClientCore/listJobs(prefix:after:limit:timeout:now:)``.
    indirect case jobs(JobsResponse)
    /// To ``ClientCore/getStatus(of:timeout:now:)``.
    indirect case status(NodeStatus)
    /// To ``ClientCore/check(_:of:timeout:now:)``.
    case token(TokenResponse)
    /// To ``ClientCore/getHistory(of:timeout:now:)``.
    indirect case history(HistoryResponse)
    /// To ``ClientCore/getQueue(of:timeout:now:)``.
    indirect case queue(QueueResponse)
    /// To ``ClientCore/getAssignment(_:wait:timeout:now:)``.
    indirect case assignment(AssignmentResponse)
    /// To ``ClientCore/getSettings(timeout:now:)``.
    indirect case settings(SettingsResponse)
    /// To ``ClientCore/getRights(timeout:now:)``.
    indirect case rights(ClusterRights)
    /// To ``ClientCore/getCredentials(after:timeout:now:)``.
    indirect case credentials(CredentialPage)
    /// An entry that includes everything that was acknowledged before the request.
    case readIndex(LogIndex)
    /// To ``ClientCore/checkIdentity(_:timeout:now:)``.
    indirect case identityStatus(IdentityStatus)
    /// To ``ClientCore/transferLeadership(to:timeout:now:)``: the new leader.
    case leadershipTransferred(LeaderHint)
    /// To ``ClientCore/getMembers(timeout:now:)`` and ``ClientCore/changeMembers(_:timeout:now:)``.
    indirect case members(MemberList)
    /// To ``ClientCore/getSnapshot(_:at:timeout:now:)``.
    case snapshot(SnapshotResponse)
}

/// A claim that an acquire has created.
package struct AcquiredClaim: Sendable, Hashable {
    package var claim: ClaimID
    /// The state of the claim when the cluster answered.
    package var status: ClaimStatus
    /// When the answered attempt was sent.
    package var sentAt: MonotonicTime
    /// Until when the client holds the lease; ``sentAt`` if it does not.
    package var heldUntil: MonotonicTime
    /// Whether the claim waits, and the answered attempt has created it. Its TTL then began after ``sentAt``.
    package var isNew = false
    /// The managed lease, if the acquire asked for one and got it.
    package var lease: LeaseHandle?
    /// The record of the lease at the grant, if the acquire asked for it and it exists.
    package var record: StoredRecord? {
        get { boxedRecord.first }
        set { boxedRecord = newValue.map { [$0] } ?? [] }
    }
    /// At most one element. Every effect is as large as its largest case, and few grants have a record.
    private var boxedRecord: [StoredRecord] = []

    package init(
        claim: ClaimID, status: ClaimStatus, sentAt: MonotonicTime, heldUntil: MonotonicTime, lease: LeaseHandle? = nil
    ) {
        self.claim = claim
        self.status = status
        self.sentAt = sentAt
        self.heldUntil = heldUntil
        self.lease = lease
    }
}

/// The answer to the explicit renewal of a claim.
package struct RenewedClaim: Sendable, Hashable {
    /// The state of the claim when the cluster answered.
    package var status: ClaimStatus
    /// Until when the caller holds the lease. For a claim that does not hold it, when the renewal was sent.
    package var heldUntil: MonotonicTime
    /// The record of the lease, if the renewal has asked for it and it exists. The first one of an answer always has
    /// its content.
    package var granted: GrantedRecord?

    package init(status: ClaimStatus, heldUntil: MonotonicTime) {
        self.status = status
        self.heldUntil = heldUntil
    }
}
