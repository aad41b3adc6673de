package import LeaseholdBase

/// Why a node refused an attempt of a request. It neither appended nor forwarded the command.
///
/// Numbers and names never change. A refusal applies to one attempt only: an earlier attempt of the same request may
/// still succeed elsewhere (trap 25). If the contents of the request are invalid, the node sends a `LeaseError`
/// instead.
package enum RefusalCode: UInt16, Hashable, Sendable, CaseIterable {
    /// The node has too many requests. Retry later.
    case overloaded = 1
    /// The journal has almost used up its disk space. Renewals and releases still work.
    case diskLow = 2
    /// The node is still bootstrapping or catching up, or it is a leader that has not committed an entry yet.
    case notReady = 3
    /// The node is shutting down.
    case shuttingDown = 4
    /// The client's timeout had passed when the node handled the request.
    case deadlinePassed = 5
    /// The client is not allowed to do this. A retry will not help.
    case denied = 6
    /// The node does not support the operation. A retry will not help.
    case notSupported = 7
    /// The request has an invalid layout. A retry will not help.
    case malformed = 8
    /// The node has an internal error.
    case internalError = 9
    /// The target is not a voter of the cluster. A retry will not help.
    case memberUnknown = 10
    /// The target does not count, or did not take over leadership in time. In the second case it may still take over.
    case transferFailed = 11
    /// The new voters would have no working majority. The change can be forced.
    case losesQuorum = 12
    /// The learner has not caught up yet. Retry later.
    case notCaughtUp = 13
    /// Another membership change is in progress. Retry later.
    case changeInProgress = 14
    /// The new member is invalid: its ID was used before, or another member has the same ID or address. A retry will
    /// not help.
    case memberRefused = 15
    /// The requested snapshot was replaced by a newer one, or cannot be read or created. Start over.
    case snapshotGone = 16
    /// The node is creating the requested snapshot. Retry later.
    case snapshotInProgress = 17
    /// A node's program is, or may be, too old for the current or the requested level. Upgrade or start it first.
    case levelUnsupported = 18
    /// The connection has reached its limit of watches. Cancel one first.
    case tooManyWatches = 19
    /// The client's credential was revoked. A retry will not help.
    case unauthenticated = 20

    /// The code that determines the class of the refusal.
    package var errorCode: ErrorCode {
        switch self {
        case .overloaded, .tooManyWatches: .overloaded
        case .notReady, .shuttingDown, .deadlinePassed: .notReady
        case .internalError: .internal
        case .diskLow: .diskLow
        case .denied: .denied
        case .notSupported: .notSupported
        case .malformed: .malformed
        case .memberUnknown: .notFound
        case .transferFailed: .outcomeUnknown
        case .losesQuorum: .forceRequired
        case .notCaughtUp: .inProgress
        case .changeInProgress: .inProgress
        case .memberRefused: .usage
        case .snapshotGone: .backupInterrupted
        case .snapshotInProgress: .inProgress
        case .levelUnsupported: .notSupported
        case .unauthenticated: .unauthenticated
        }
    }

    /// The stable name for output and scripts.
    package var name: String {
        switch self {
        case .overloaded: "overloaded"
        case .diskLow: "disk_low"
        case .notReady: "not_ready"
        case .shuttingDown: "shutting_down"
        case .deadlinePassed: "deadline_passed"
        case .denied: "denied"
        case .notSupported: "not_supported"
        case .malformed: "malformed"
        case .internalError: "internal"
        case .memberUnknown: "member_unknown"
        case .transferFailed: "transfer_failed"
        case .losesQuorum: "loses_quorum"
        case .notCaughtUp: "not_caught_up"
        case .changeInProgress: "change_in_progress"
        case .memberRefused: "member_refused"
        case .snapshotGone: "snapshot_gone"
        case .snapshotInProgress: "snapshot_in_progress"
        case .levelUnsupported: "level_unsupported"
        case .tooManyWatches: "too_many_watches"
        case .unauthenticated: "unauthenticated"
        }
    }
}
