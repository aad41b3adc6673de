package import LeaseholdBase

/// The outcome of a command.
package enum Outcome: Hashable, Sendable {
    /// The state of the acquired claim as of the answering entry. Retries report the current state.
    case acquired(claim: ClaimID, ClaimStatus)
    /// The renewal was applied. The statuses follow separately, in the order of the request.
    case renewed
    /// The claim has ended. The reason is `released` if any attempt of a release or completion ended it.
    case released(claim: ClaimID, EndReason)
    /// The result of a cancel.
    case cancelled(Cancellation)
    /// The claim has its new value.
    case updated(claim: ClaimID)
    /// The settings were changed.
    case settingsChanged
    /// An administrator has ended the claim, as of its deadline or already: `ending` or `ended`.
    case endForced(claim: ClaimID, ClaimStatus)
    /// The lease was transferred to this claim, with this token.
    case transferred(to: ClaimID, token: FencingToken)
    /// The quota was set or removed.
    case quotaChanged
    /// The quarantine has ended, `remaining` earlier than it would have by itself; zero if there was none.
    case quarantineEnded(remaining: Nanoseconds)
    /// The rules or blocks were changed. The rules have this version.
    case rightsChanged(version: UInt64)
    /// Nothing was changed, because the new rules were made from an older version than this.
    case rightsUnchanged(version: UInt64)
    /// The result of creating or revoking a bearer token.
    case bearerToken(BearerTokenOutcome)
    /// The record was written or deleted by the entry with this index. The status is that of the claim that the write
    /// has named or acquired, as of the answering entry.
    case recordWritten(version: UInt64, claim: ClaimID, ClaimStatus)
    /// The command was refused and had no effect.
    case refused(LeaseError)
}

/// The result of a cancel.
package enum Cancellation: Hashable, Sendable {
    /// The acquire's claim was ended by this cancel or an earlier one.
    case ended(claim: ClaimID)
    /// The acquire has not arrived. It will have no effect if it does.
    case remembered
    /// The acquire's claim had already ended for another reason.
    case hadEnded(claim: ClaimID, EndReason)
    /// The acquire had been refused, or can no longer arrive.
    case nothing

    /// Whether the cancel guarantees that the acquire holds nothing and never will.
    package var isEffective: Bool {
        switch self {
        case .ended, .remembered: true
        case .hadEnded, .nothing: false
        }
    }
}
