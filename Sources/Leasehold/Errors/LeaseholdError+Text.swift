internal import LeaseModel
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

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

    package var errorCode: ErrorCode { cause.code }

    /// A phrase for people.
    public var description: String { cause.reason }

    private var cause: (code: ErrorCode, reason: String) {
        let error: LeaseError
        switch self {
        case .held(let holder, let token, let remaining):
            error = .held(
                .init(
                    name: "the lease", holder: holder, token: FencingToken(token.rawValue),
                    remaining: Nanoseconds(remaining)))
            let reason = "\(error.reason), or this holder's lock-delay blocks it for that long"
            return (error.errorCode, "\(reason); in an acquire, the argument wait: says how long to wait for it")
        case .ended(let reason): return (.lost, LeaseError.describeEnd("\(reason)"))
        case .argumentInvalid(let reason): return (.usage, reason)
        case .staleToken: return (.staleToken, "the token belongs to no current holder: refuse its request")
        case .malformed: return (.malformed, LeaseError.malformed.reason)
        case .nameInvalid: error = .nameInvalid
        case .holderInvalid: error = .holderInvalid
        case .valueTooLong: error = .valueTooLong
        case .ttlOutOfRange(let shortest, let longest):
            error = .ttlOutOfRange(minimum: Nanoseconds(shortest), maximum: Nanoseconds(longest))
        case .capacityMismatch: error = .capacityMismatch
        case .notSupported: error = .notSupported
        case .claimUnknown: error = .claimUnknown
        case .paused(let pause): error = .paused(pause.core)
        case .notWaiting: error = .notWaiting
        case .transferBlocked: error = .transferBlocked
        case .quotaExceeded(let prefix, let limit): error = .quotaExceeded(prefix: prefix, limit: limit)
        case .budgetExceeded(let service, let available, let expected):
            error = .budgetExceeded(
                service: service, available: UInt32(clamping: available), expected: UInt32(clamping: expected))
        case .budgetInvalid: error = .budgetInvalid
        case .partitionCountMismatch(let current): error = .partitionCountMismatch(current: current)
        case .attemptsExhausted(let occurrence, let attempts):
            error = .attemptsExhausted(FailedAttempts(occurrence, count: .init(clamping: attempts)))
        case .recordTooLong: error = .recordTooLong
        case .versionMismatch(let current): error = .versionMismatch(current: current)
        case .versionRequired: error = .versionRequired
        case .recordQuotaExceeded(let prefix): error = .recordQuotaExceeded(prefix: prefix)
        case .nameReserved: error = .nameReserved
        case .requestExpired: error = .requestExpired
        }
        return (error.errorCode, error.reason)
    }
}

extension LeaseholdError.NotDoneReason: CustomStringConvertible {
    /// A stable code for scripts, logs and metrics.
    public var code: String { errorCode.rawValue }

    package var errorCode: ErrorCode {
        switch self {
        case .unreachable: .unreachable
        case .noQuorum: .noQuorum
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
        case .tlsNotEnabled: .tlsNotEnabled
        case .untrustedNode: .untrustedNode
        case .wrongPort: .usage
        case .cancelled: .cancelled
        case .stopped: .stopped
        case .clientLimitReached: .clientLimitReached
        case .deadlock: .deadlock
        case .tooManyNames: .usage
        case .leaseLost: .lost
        case .system: .ioError
        case .other(let code, _): ErrorCode(named: code) ?? .unrecognized
        case .unrecognized: .unrecognized
        }
    }

    /// A phrase for people.
    public var description: String {
        switch self {
        case .unreachable(let reason), .noQuorum(let reason), .wrongCluster(let reason), .denied(let reason),
            .unauthenticated(let reason), .credentialEnded(let reason), .tlsRequired(let reason),
            .untrustedNode(let reason), .other(_, let reason), .system(let reason):
            reason
        case .unavailable(let reason, let delay), .notReady(let reason, let delay):
            delay.map { "\(reason), retry after \($0)" } ?? reason
        case .quarantined(let remaining): LeaseError.quarantined(remaining: Nanoseconds(remaining)).reason
        case .clusterRolledBack(let token, let earlier):
            Rollback(token: FencingToken(token.rawValue), earlierToken: FencingToken(earlier.rawValue)).description
        case .diskLow: Refusal.diskLowReason
        case .stateFull(let largest):
            LeaseError.stateFull(StateKind.allCases.first { $0.name == largest } ?? .leases).reason
        case .tlsNotEnabled: "the nodes do not use TLS; \(EndpointFailure.Cause.tlsNotEnabled.advice)"
        case .wrongPort: "every endpoint has the wrong port; \(EndpointFailure.Cause.wrongPort.advice)"
        case .cancelled: "the task was cancelled"
        case .stopped: "the client was stopped"
        case .clientLimitReached: "the client has reached its limit on calls or leases, and made no room in time"
        case .deadlock: "the calling task holds the lease already, and would wait for itself"
        case .tooManyNames: "one call can acquire at most 100 leases; use fewer leases that each protect more"
        case .leaseLost(let reason): "the lease was lost (\(reason))"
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
