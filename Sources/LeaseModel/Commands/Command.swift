package import LeaseholdBase

/// A command as a client builds it. The state machine reads the encoded form through ``CommandView``.
package enum Command: Hashable, Sendable {
    /// Requests a lease.
    case acquire(RequestHeader, Acquire)
    /// Extends claims. Renewals are idempotent and have no request ID.
    case renew([Renewal])
    /// Ends one claim, and never any other (trap 60).
    case release(RequestHeader, ClaimReference)
    /// Cancels an acquire whose outcome is unknown or no longer wanted (trap 66).
    case cancel(RequestHeader, Cancel)
    /// Replaces the value of a claim. Token and deadline do not change.
    case update(RequestHeader, Update)
    /// Changes replicated settings.
    case settings(RequestHeader, [SettingChange])
    /// Ends any client's claim, on behalf of an administrator.
    case forceEnd(RequestHeader, ForcedEnd)
    /// Transfers a lease to a claim that waits for it.
    case transfer(RequestHeader, LeaseTransfer)
    /// Limits the number of claims under a name prefix.
    case quota(RequestHeader, Quota)
    /// Ends a claim whose work has succeeded. If its acquire named a period, the same entry records the success, which
    /// satisfies later acquires of the same period.
    case complete(RequestHeader, ClaimReference)
    /// Ends the quarantine that follows a restore. Leases are granted from then on, even though clients of the old
    /// cluster may still consider themselves holders.
    case endQuarantine(RequestHeader)
    /// Changes who may do what, on behalf of an administrator.
    case changeRights(RequestHeader, RightsChange)
    /// Creates or revokes a bearer token, on behalf of an administrator.
    case changeBearerTokens(RequestHeader, BearerTokenChange)
    /// Writes or deletes the record of a lease, and optionally acquires, renews or releases the lease.
    case writeRecord(RequestHeader, RecordWrite)
}

/// The fields that every command except a renewal carries, so that it takes effect once over all its retries (trap 24).
package struct RequestHeader: Hashable, Sendable {
    /// Identifies the request. Retries use the same ID.
    package var request: RequestID
    /// The client's lowest request without an answer, at most `request.sequence`. The cluster discards the outcomes of
    /// lower ones.
    package var lowestUnanswered: RequestSequence
    /// The newest log time that the client had seen when it first sent the request. Retries use the same value.
    package var newestSeen: LogTime
    /// The authenticated identity of the client; empty without authentication.
    package var principal: String

    /// Creates a value from its fields.
    package init(
        request: RequestID, lowestUnanswered: RequestSequence, newestSeen: LogTime, principal: String = ""
    ) {
        self.request = request
        self.lowestUnanswered = lowestUnanswered
        self.newestSeen = newestSeen
        self.principal = principal
    }
}

/// How long an acquire waits for a lease that is held.
package enum Wait: Hashable, Sendable {
    /// Does not wait. The answer is ``LeaseError/held(_:)``.
    case none
    /// Waits in the queue for at most this long, in log time.
    case upTo(Nanoseconds)
    /// Waits in the queue for as long as the claim is renewed.
    case forever

    /// The wait in nanoseconds: 0 for `none`, all bits set for `forever`.
    var encoded: UInt64 {
        switch self {
        case .none: 0
        case .upTo(let time): UInt64(max(1, time.rawValue))
        case .forever: .max
        }
    }

    init(encoded: UInt64) {
        self = encoded == 0 ? .none : encoded == .max ? .forever : .upTo(Nanoseconds(Int64(clamping: encoded)))
    }
}

/// The parameters of an acquire.
package struct Acquire: Hashable, Sendable {
    /// The lease name.
    package var name: String
    /// A label for people. Two claims with the same label are separate claims (trap 64).
    package var holder: String
    /// How long the claim lives without a renewal, in log time.
    package var ttl: Nanoseconds
    /// A value that observers can read; up to 4 KiB.
    package var value: [UInt8]
    /// The maximum number of holders: at least 1, or ``Limits/unlimited``.
    package var capacity: UInt32
    /// How long to wait in the queue.
    package var wait: Wait
    /// How long the slot stays taken after an involuntary end, for resources that cannot check tokens. For a service
    /// member: how long the service expects the member back.
    package var lockDelay: Nanoseconds
    /// Grants the lease only while enough members of a service are available.
    package var budget: BudgetRule?
    /// The period in which the work needs to succeed only once (``Limits/oncePer``). If an earlier success is recent
    /// enough, the acquire is refused with ``LeaseError/alreadyDone(_:)``, immediately or while it waits. Requires
    /// capacity 1.
    package var oncePer: Nanoseconds?
    /// Whether a grant is answered with the record of the lease (``GrantedRecord``).
    package var wantsRecord = false

    /// Creates a value from its fields.
    package init(
        name: String, holder: String, ttl: Nanoseconds, value: [UInt8] = [], capacity: UInt32 = 1,
        wait: Wait = .none, lockDelay: Nanoseconds = .zero, budget: BudgetRule? = nil,
        oncePer: Nanoseconds? = nil
    ) {
        self.name = name
        self.holder = holder
        self.ttl = ttl
        self.value = value
        self.capacity = capacity
        self.wait = wait
        self.lockDelay = lockDelay
        self.budget = budget
        self.oncePer = oncePer
    }
}

/// One claim in a renewal.
package struct Renewal: Hashable, Sendable {
    /// The claim.
    package var claimID: ClaimID
    /// The lease that the claim must belong to. An empty name matches any lease.
    package var name: String
    /// The principal that the claim must belong to. Claims made without authentication have an empty principal.
    package var principal: String
    /// Whether the answer has the record of the lease if the claim holds it (``GrantedRecord``). Such claims must come
    /// first in their renewal.
    package var wantsRecord = false

    /// Creates a value from its fields.
    package init(claimID: ClaimID, name: String = "", principal: String = "") {
        self.claimID = claimID
        self.name = name
        self.principal = principal
    }
}

/// Identifies a claim.
package struct ClaimReference: Hashable, Sendable {
    /// The claim.
    package var id: ClaimID
    /// The lease that the claim must belong to. An empty name matches any lease.
    package var name: String

    /// Creates a value from its fields.
    package init(id: ClaimID, name: String = "") {
        self.id = id
        self.name = name
    }
}

/// Identifies the acquire to cancel.
package struct Cancel: Hashable, Sendable {
    /// The request ID of the acquire.
    package var target: RequestID
    /// The lease that the acquire asked for. An empty name matches any lease, but then an acquire whose answer the
    /// client has already received is not found.
    package var name: String

    /// Creates a value from its fields.
    package init(target: RequestID, name: String) {
        self.target = target
        self.name = name
    }
}

/// A new value for a claim.
package struct Update: Hashable, Sendable {
    /// The claim.
    package var claim: ClaimReference
    /// The value; up to 4 KiB.
    package var value: [UInt8]

    /// Creates a value from its fields.
    package init(claim: ClaimReference, value: [UInt8]) {
        self.claim = claim
        self.value = value
    }
}

/// A new value for a setting.
package struct SettingChange: Hashable, Sendable {
    /// The number of the setting; see ``SettingKey``.
    package var key: UInt16
    /// The value. Durations are in nanoseconds.
    package var value: UInt64

    /// Creates a value from its fields.
    package init(_ key: SettingKey, _ value: UInt64) {
        self.key = key.rawValue
        self.value = value
    }

    /// A setting that this build may not know.
    package init(key: UInt16, value: UInt64) {
        self.key = key
        self.value = value
    }
}

/// When a forced end takes effect.
package enum ForcedEndMode: Hashable, Sendable {
    /// At the claim's deadline or after the grace period, whichever is later. The claim can no longer be renewed.
    case broken(grace: Nanoseconds)
    /// At the claim's deadline. The claim can no longer be renewed.
    case revoked
    /// Immediately, ignoring any lock-delay. The holder may consider the lease its own until its deadline; until then,
    /// only the fencing token protects the resource.
    case revokedNow
}

/// A request by an administrator to end a claim.
package struct ForcedEnd: Hashable, Sendable {
    /// The claim, which may belong to any client.
    package var claim: ClaimReference
    /// When the end takes effect.
    package var mode: ForcedEndMode
    /// Who ends the claim: 1 to 255 bytes of printable text. If there is a verified principal, it is recorded
    /// instead, and this becomes part of the note.
    package var by: String
    /// The reason: up to 255 bytes of printable text.
    package var note: String

    /// Creates a value from its fields.
    package init(claim: ClaimReference, mode: ForcedEndMode, by: String, note: String = "") {
        self.claim = claim
        self.mode = mode
        self.by = by
        self.note = note
    }
}

/// A transfer of a lease from its holder to a waiting claim.
package struct LeaseTransfer: Hashable, Sendable {
    /// The holding claim.
    package var claim: ClaimReference
    /// A claim that waits for the same lease.
    package var successor: ClaimID

    /// Creates a value from its fields.
    package init(claim: ClaimReference, successor: ClaimID) {
        self.claim = claim
        self.successor = successor
    }
}

/// A limit on the number of claims under a name prefix (trap 51).
package struct Quota: Hashable, Sendable {
    /// The prefix: 1 to 255 bytes.
    package var prefix: String
    /// The maximum number of claims, or nil for no limit.
    package var maxClaims: UInt32?

    /// Creates a value from its fields.
    package init(prefix: String, maxClaims: UInt32?) {
        self.prefix = prefix
        self.maxClaims = maxClaims
    }
}
