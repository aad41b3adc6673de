internal import LeaseholdBase

extension LeaseError {
    /// Prefixes beyond this number are only counted.
    private static var maxListedPrefixes: Int { 8 }

    /// The phrase for people, in the Swift library, the command line and HTTP.
    package var reason: String {
        switch self {
        case .held(let held) where held.isLockDelay:
            "nobody holds \(held.name), but it is blocked: \(held.holder) held it under token \(held.token.rawValue), "
                + "and that holder's lock-delay runs for another \(formatRemaining(held.remaining))"
        case .held(let held) where !held.waiter.isEmpty:
            "\(held.waiter) waits for \(held.name), which \(held.holder) holds, and later claims cannot overtake it"
        case .held(let held):
            // The error does not tell whether the holder is revoked, so the phrase promises no renewal.
            "\(held.name) is held by \(held.holder) under token \(held.token.rawValue), and its current deadline is in "
                + formatRemaining(held.remaining)
        case .nameInvalid: "a lease name needs 1 to \(Limits.nameBytes) bytes of UTF-8 without control characters"
        case .holderInvalid: "a holder label needs 1 to \(Limits.holderBytes) bytes of UTF-8 without control characters"
        case .valueTooLong:
            "a value can have at most \(Limits.valueBytes) bytes; store larger data elsewhere and its address here"
        case .ttlOutOfRange(let shortest, let longest):
            "the TTL must be from \(formatRemaining(shortest)) to \(formatRemaining(longest)) in this cluster"
        case .capacityMismatch: "members of a service and other claims cannot use the same name"
        case .notSupported: "the version of a node does not support this, or this client: upgrade the older side"
        case .ended(let reason, let note): Self.describeEnd("\(reason)\(note?.revocation?.attribution ?? "")")
        case .claimUnknown:
            "the lease has no such claim: it never existed, ended long ago, or belongs to another identity"
        case .notWaiting: "the target claim is not waiting for the lease"
        case .transferBlocked:
            "the capacity of the target claim does not allow the other holders, or an earlier waiter has a smaller one"
        case .quotaExceeded(let prefix, 0): "a quota allows no claims under \(prefix)"
        case .quotaExceeded(let prefix, let limit):
            "the quota of \(limit) claims under \(prefix) is used up"
        case .budgetExceeded("", _, _): "another client waits until the disruption budget of its service has room"
        case .budgetExceeded(let service, _, 0): "\(service) has no registered members, so none can be taken down"
        case .budgetExceeded(let service, let available, let expected):
            "no other member of \(service) may be unavailable now: \(available) of \(expected) are available"
        case .budgetInvalid:
            "such a budget would allow every request or none, or it counts the holders of the lease itself"
        case .partitionCountMismatch(let current):
            "the group has \(current) partitions: use that count, or stop all its workers before you change it"
        case .alreadyDone(let completion) where completion.holder.isEmpty:
            "an earlier run has already completed \(completion.occurrence); skip this run"
        case .alreadyDone(let completion):
            "\(completion.holder) has already completed \(completion.occurrence); skip this run"
        case .attemptsExhausted(let attempts):
            "the job was not run, because attempt \(attempts.count) for \(attempts.occurrence) has failed, and no more "
                + "are allowed: repair it, and run it without the limit"
        case .recordTooLong:
            "a record can have at most \(Limits.recordBytes) bytes; store larger data elsewhere and its address here"
        case .versionMismatch(0): "the record does not exist"
        case .versionMismatch(let current): "the record has version \(current): read it again, then repeat the change"
        case .versionRequired: "the write must name the version that it replaces, or the claim of an exclusive lease"
        case .recordQuotaExceeded(""):
            "the records of the cluster or of this identity have reached their limit: delete some"
        case .recordQuotaExceeded(let prefix): "the quota of \(prefix) allows no further record: delete some"
        case .nameReserved:
            "leases under \(ReservedNamespace.allCases.map(\.rawValue).joined(separator: " and ")) are acquired only through "
                + "the interfaces for these systems"
        case .requestExpired: "the cluster no longer remembers requests of that age; send a new one"
        case .requestReused: "the request ID was used before with different content"
        case .malformed: "the cluster could not decode the request"
        case .settingInvalid: "the setting is out of range or conflicts with another one"
        case .overloaded:
            "a limit of the cluster is reached, such as the \(Limits.quotas) quotas or pauses, or the claims of one lease; "
                + "for the latter, see leasehold settings list, or try again later"
        case .quarantined(let remaining):
            "the cluster was restored from a backup and grants no leases for another \(formatRemaining(remaining)), "
                + "because clients of the old cluster may still hold some"
        case .paused(let pause): pause.summary
        case .stateFull(.jobs):
            "the cluster remembers too many jobs: remove some with leasehold job forget, or raise the limit with "
                + "leasehold settings set state-bytes; the setting jobs limits them too"
        case .stateFull(let largest):
            "the cluster's state, or this identity's half of it, is full, mostly of \(largest.name): "
                + (largest == .requests ? "wait for the setting retention" : "remove some")
                + ", or raise the limit with leasehold settings set state-bytes"
        case .denied(let identity, let right, let name, let readable):
            Self.describeDenial(of: right, to: identity, name: name, readable: readable)
        case .unrecognized(let number, _): "error \(number)"
        }
    }

    /// The phrase for a claim that has ended for this reason.
    package static func describeEnd(_ reason: String) -> String {
        "the claim has ended (\(reason)) and cannot be renewed"
    }

    private static func describeDenial(
        of right: Right, to identity: String, name: String, readable: [String]
    ) -> String {
        let who = identity.isEmpty ? "a client without an identity" : identity
        guard right != .administer else { return "\(who) is no administrator" }
        // The denial of a command omits a name that the client may not read.
        let isNameOmitted = name.isEmpty && right.includes(.hold)
        let advice = right.advice(for: identity, prefix: isNameOmitted ? nil : name)
        let action = right.action(on: name)
        guard !readable.isEmpty else { return "\(who) may not \(action): no rule allows it; \(advice)" }
        let list = readable.prefix(maxListedPrefixes).joined(separator: ", ")
        let others = readable.count > maxListedPrefixes ? " and \(readable.count - maxListedPrefixes) others" : ""
        return "\(who) may not \(action), but it may read \(list)\(others); \(advice)"
    }
}
