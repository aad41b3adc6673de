package import LeaseholdBase

/// Why a command or read was refused. Each error has a stable code for scripts.
package enum LeaseError: Error, Hashable, Sendable {
    /// The lease name is empty, longer than 255 bytes, not valid UTF-8, or contains control characters.
    case nameInvalid
    /// The holder's label is empty, longer than 255 bytes, not valid UTF-8, or contains control characters.
    case holderInvalid
    /// The value is longer than 4 KiB.
    case valueTooLong
    /// The TTL is outside the range that the settings allow.
    case ttlOutOfRange(minimum: Nanoseconds, maximum: Nanoseconds)
    /// The lease exists with a different capacity.
    case capacityMismatch
    /// The cluster does not support this command yet.
    case notSupported
    /// Every slot of the lease is taken.
    case held(CurrentHolder)
    /// The claim does not exist, ended so long ago that it has been removed, or belongs to another principal.
    case claimUnknown
    /// The claim has ended.
    case ended(EndReason)
    /// The request is below its client's lowest unanswered request, or older than the retention period.
    case requestExpired
    /// The request ID was used before for a different command.
    case requestReused
    /// A limit on claims, values, client instances or stored requests is reached, for the cluster or for one principal.
    /// Nothing was changed or stored.
    case overloaded
    /// The cluster was restored from a backup. It grants nothing until every claim that the old cluster may have
    /// granted has expired.
    case quarantined(remaining: Nanoseconds)
    /// The command is malformed, or exceeds a limit that has no error of its own.
    case malformed
    /// A setting is outside its range, or two settings contradict each other.
    case settingInvalid
    /// The claim that should receive the lease does not wait for it. The holder keeps the lease.
    case notWaiting
    /// The quota for this name prefix is reached; or, with an empty prefix, the quota for this principal.
    case quotaExceeded(prefix: String, limit: UInt64)
    /// The disruption budget permits no further unavailable member of the service.
    case budgetExceeded(service: String, available: UInt32, expected: UInt32)
    /// The disruption budget would refuse every acquire or none, or its service is the acquired lease itself.
    case budgetInvalid
    /// The acquire asked for the lease once per period, and its work has already succeeded in this period.
    case alreadyDone(Completion)
    /// The content of a record is longer than 16 KiB.
    case recordTooLong
    /// The record does not have the version that the write names. Zero means that it does not exist.
    case versionMismatch(current: UInt64)
    /// The write of a record names neither a claim nor a version, or only a claim although others share the lease.
    case versionRequired
    /// The quota of this prefix allows no further record; or, with an empty prefix, the records of the cluster or of
    /// this principal have reached their limit.
    case recordQuotaExceeded(prefix: String)
    /// The name is in a ``ReservedNamespace``, which does not allow the command.
    case nameReserved
    /// No rule gives this principal the right to this lease or prefix. For reads, `readable` has the prefixes of the
    /// names that it may read.
    case denied(principal: String, Right, name: String, readable: [String] = [])

    /// The claim that holds the lease.
    package struct CurrentHolder: Hashable, Sendable {
        /// The lease name.
        package var name: String
        /// The label of the holder that has held the lease longest.
        package var holder: String
        /// The holder's token.
        package var token: FencingToken
        /// How long the holder's claim lasts unless it is renewed, measured from the entry that refused the command.
        package var remaining: Nanoseconds

        /// Describes who holds a lease, for people.
        package static func describe(
            _ holder: String, of lease: String, token: UInt64, remaining: Nanoseconds
        ) -> String {
            "\(lease) is held by \(holder) under token \(token) for another \(formatRemaining(remaining)) unless it is "
                + "renewed, including any lock-delay"
        }

        /// Creates a value from its fields.
        package init(name: String, holder: String, token: FencingToken, remaining: Nanoseconds) {
            self.name = name
            self.holder = holder
            self.token = token
            self.remaining = remaining
        }
    }

    /// The stable code.
    package var code: String {
        switch self {
        case .nameInvalid: "name_invalid"
        case .holderInvalid: "holder_invalid"
        case .valueTooLong: "value_too_long"
        case .ttlOutOfRange: "ttl_out_of_range"
        case .capacityMismatch: "capacity_mismatch"
        case .notSupported: "not_supported"
        case .held: "held"
        case .claimUnknown: "claim_unknown"
        case .ended: "ended"
        case .requestExpired: "request_expired"
        case .requestReused: "request_reused"
        case .overloaded: "overloaded"
        case .quarantined: "quarantined"
        case .malformed, .settingInvalid: "usage"
        case .notWaiting: "not_waiting"
        case .quotaExceeded, .recordQuotaExceeded: "quota_exceeded"
        case .budgetExceeded: "budget_exceeded"
        case .budgetInvalid: "budget_invalid"
        case .alreadyDone: "already_done"
        case .denied: "denied"
        case .recordTooLong: "record_too_long"
        case .versionMismatch: "version_mismatch"
        case .versionRequired: "version_required"
        case .nameReserved: "name_reserved"
        }
    }

    /// Whether the refusal applies to this attempt only. Such an outcome is not stored, and a retry of the same request
    /// may succeed.
    package var isAttemptSpecific: Bool {
        switch self {
        case .requestExpired, .requestReused, .overloaded, .quarantined, .malformed, .quotaExceeded,
            .recordQuotaExceeded, .denied:
            true
        default: false
        }
    }
}
