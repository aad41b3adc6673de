internal import LeaseModel
package import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseholdError: CustomStringConvertible {
    /// The code, and a sentence for people.
    public var description: String {
        switch self {
        case .refused: "\(code): \(reason)"
        case .notDone: "\(code): nothing was done: \(reason)"
        case .unknown: "\(code): the call may have taken effect: \(reason)"
        }
    }

    /// The phrase for people. `leasehold` uses it too, and adds which command helps.
    package var reason: String {
        switch self {
        case .refused(let refusal): "\(refusal)"
        case .notDone(let reason): "\(reason)"
        case .unknown(let reason): "\(reason)"
        }
    }

    /// A stable code for scripts, logs and metrics.
    public var code: String { errorCode.rawValue }

    package var errorCode: ErrorCode {
        switch self {
        case .refused(let refusal): refusal.errorCode
        case .notDone(let reason): reason.errorCode
        case .unknown(.unexpectedAnswer): .internal
        case .unknown: .outcomeUnknown
        }
    }
}

extension LeaseholdError.Refusal: CustomStringConvertible {
    /// A stable code for scripts, logs and metrics.
    public var code: String { errorCode.rawValue }

    package var errorCode: ErrorCode {
        switch self {
        case .held: .held
        case .nameInvalid: .nameInvalid
        case .holderInvalid: .nameInvalid
        case .valueTooLong: .tooLarge
        case .ttlOutOfRange: .ttlOutOfRange
        case .capacityMismatch: .capacityMismatch
        case .notSupported: .notSupported
        case .ended: .lost
        case .claimUnknown: .claimUnknown
        case .notWaiting: .transferRefused
        case .transferBlocked: .transferRefused
        case .quotaExceeded, .recordQuotaExceeded: .quotaExceeded
        case .budgetExceeded: .budgetExceeded
        case .partitionCountMismatch: .partitionCountMismatch
        case .argumentInvalid: .usage
        case .attemptsExhausted: .attemptsExhausted
        case .budgetInvalid: .usage
        case .recordTooLong: .tooLarge
        case .versionMismatch: .versionMismatch
        case .staleToken: .staleToken
        case .versionRequired: .versionRequired
        case .nameReserved: .nameInvalid
        case .requestExpired: .requestExpired
        case .malformed: .malformed
        }
    }

    /// A phrase for people.
    public var description: String {
        switch self {
        case .held(let holder, let token, let remaining):
            LeaseError.CurrentHolder.describe(
                holder, of: "the lease", token: token.rawValue, remaining: Nanoseconds(remaining))
        case .nameInvalid:
            "a lease name needs 1 to \(Limits.nameBytes) bytes of UTF-8 without control characters"
        case .holderInvalid:
            "a holder label needs 1 to \(Limits.holderBytes) bytes of UTF-8 without control characters"
        case .valueTooLong:
            "a value can have at most \(Limits.valueBytes) bytes; store larger data elsewhere and its address here"
        case .ttlOutOfRange(let shortest, let longest):
            "the TTL must be from \(formatRemaining(Nanoseconds(shortest))) to "
                + "\(formatRemaining(Nanoseconds(longest))) in this cluster"
        case .capacityMismatch: "members of a service and other claims cannot use the same name"
        case .notSupported: "the cluster does not support this yet: upgrade all nodes"
        case .ended(let reason): "the claim has ended (\(reason)) and cannot be renewed"
        case .claimUnknown:
            "the lease has no such claim: it never existed, ended long ago, or belongs to another identity"
        case .notWaiting: "the target claim is not waiting for the lease"
        case .transferBlocked:
            "the capacity of the target claim does not allow the other holders, or an earlier waiter has a smaller one"
        case .quotaExceeded(let prefix, 0): "a quota allows no claims under \(prefix)"
        case .quotaExceeded(let prefix, let limit):
            "there are already \(limit) claims under \(prefix), as many as its quota allows"
        case .budgetExceeded("", _, _): "another client waits until the disruption budget of its service has room"
        case .budgetExceeded(let service, _, 0):
            "\(service) has no registered members, so none can be taken down"
        case .budgetExceeded(let service, let available, let expected):
            "no other member of \(service) may be unavailable now: \(available) of \(expected) are available"
        case .partitionCountMismatch(let current):
            "the group has \(current) partitions: use that count, or stop all its workers before you change it"
        case .argumentInvalid(let reason): reason
        case .attemptsExhausted(let occurrence, let attempts):
            "the job was not run, because attempt \(attempts) for \(occurrence) has failed, and no more are allowed: "
                + "repair it, and run it without the limit"
        case .budgetInvalid:
            "such a budget would allow every request or none, or it counts the holders of the lease itself"
        case .recordTooLong:
            "a record can have at most \(Limits.recordBytes) bytes; store larger data elsewhere and its address here"
        case .versionMismatch(0): "the record does not exist"
        case .versionMismatch(let current): "the record has version \(current): read it again, then repeat the change"
        case .staleToken: "the token belongs to no current holder: refuse its request"
        case .versionRequired: "the write must name the version that it replaces, or the claim of an exclusive lease"
        case .recordQuotaExceeded(""):
            "the records of the cluster or of this identity have reached their limit: delete some"
        case .recordQuotaExceeded(let prefix): "the quota of \(prefix) allows no further record: delete some"
        case .nameReserved:
            "leases under k8s/ and consul/ are acquired only through the interfaces for Kubernetes and Consul"
        case .requestExpired: "the cluster no longer remembers requests of that age; send a new one"
        case .malformed: "the cluster could not decode the request"
        }
    }
}

extension LeaseholdError.NotDoneReason: CustomStringConvertible {
    /// A stable code for scripts, logs and metrics.
    public var code: String { errorCode.rawValue }

    package var errorCode: ErrorCode {
        switch self {
        case .unreachable: .unreachable
        case .unavailable: .overloaded
        case .notReady: .notReady
        case .quarantined: .quarantined
        case .clusterRolledBack: .clusterRolledBack
        case .wrongCluster: .wrongCluster
        case .diskLow: .diskLow
        case .stateFull: .stateFull
        case .denied: .denied
        case .unauthenticated, .credentialEnded: .unauthenticated
        case .tlsRequired: .tlsRequired
        case .tlsNotSpoken: .tlsNotSpoken
        case .untrustedNode: .untrustedNode
        case .wrongPort: .usage
        case .cancelled: .cancelled
        case .stopped: .stopped
        case .clientLimitReached: .clientLimitReached
        case .deadlock: .deadlock
        case .tooManyNames: .usage
        case .leaseLost: .lost
        case .system: .ioError
        case .unrecognized: .unrecognized
        }
    }

    /// A phrase for people.
    public var description: String {
        switch self {
        case .unreachable(let error):
            error.map { "no node has served the request (\($0))" } ?? "no leader could be reached"
        case .unavailable(let reason, let delay), .notReady(let reason, let delay):
            delay.map { "\(reason), retry after \($0)" } ?? reason
        case .quarantined(let remaining):
            "the cluster was restored from a backup and grants no leases for another "
                + "\(formatRemaining(Nanoseconds(remaining))), because clients of the old cluster may still hold some"
        case .clusterRolledBack(let token, let earlier):
            Rollback(token: FencingToken(token.rawValue), earlierToken: FencingToken(earlier.rawValue)).description
        case .wrongCluster:
            "the endpoints belong to different clusters, or to another one than this client uses; give those of one "
                + "cluster, and see leasehold status"
        case .diskLow: "the disk space reserved for the journal is nearly used up"
        case .stateFull(StateKind.jobs.name):
            "the cluster remembers too many jobs: remove some with leasehold job forget, or raise the limit with "
                + "leasehold settings set state-bytes; the setting jobs limits them too"
        case .stateFull(let largest):
            "the cluster's state, or this identity's half of it, is full, mostly of \(largest): "
                + (largest == StateKind.requests.name ? "wait for the setting retention" : "remove some")
                + ", or raise the limit with leasehold settings set state-bytes"
        case .denied(let reason): reason
        case .unauthenticated(let reason), .credentialEnded(let reason): "the nodes refuse this identity: \(reason)"
        case .tlsRequired(let reason): "the client needs a certificate folder in its setting tls (\(reason))"
        case .tlsNotSpoken:
            "the nodes do not use TLS: remove the setting tls and LEASEHOLD_TLS, or start them with --tls DIR"
        case .wrongPort: "every endpoint has the wrong port; \(SettingsRefusal.wrongPortAdvice)"
        case .untrustedNode(let reason): "no node is trusted, so check the endpoints and ca.crt: \(reason)"
        case .cancelled: "the task was cancelled"
        case .stopped: "the client was stopped"
        case .clientLimitReached: "the client has reached its limit on calls or leases, and made no room in time"
        case .deadlock: "the calling task holds the lease already, and would wait for itself"
        case .tooManyNames: "one call can acquire at most 100 leases; use fewer leases that each protect more"
        case .leaseLost(let reason): "the lease was lost (\(reason))"
        case .system(let error): error
        case .unrecognized(let reason, _): "a newer node has refused the request (\(reason)); upgrade this program"
        }
    }
}

extension LeaseholdError.OutcomeUnknownReason: CustomStringConvertible {
    /// A phrase for people.
    public var description: String {
        switch self {
        case .timedOut: "an attempt got no answer"
        case .cancelled: "the task was cancelled"
        case .stopped: "the client was stopped"
        case .unexpectedAnswer: "the cluster sent an answer of the wrong type"
        }
    }
}
