package import LeaseModel
package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdWire

extension LeaseholdError {
    /// Converts a refusal by the state machine, or by the validation of a request.
    package init(_ error: LeaseError) {
        switch error {
        case .unrecognized(_, let errorClass): self = .notDone(.unrecognized(error.reason, Class(errorClass)))
        case .nameInvalid: self = .refused(.nameInvalid)
        case .holderInvalid: self = .refused(.holderInvalid)
        case .valueTooLong: self = .refused(.valueTooLong)
        case .ttlOutOfRange(let shortest, let longest):
            self = .refused(.ttlOutOfRange(shortest: Duration(shortest), longest: Duration(longest)))
        case .capacityMismatch: self = .refused(.capacityMismatch)
        case .notSupported: self = .refused(.notSupported)
        case .held(let holder):
            self = .refused(
                .held(by: holder.holder, token: Lease.Token(holder.token), remaining: Duration(holder.remaining)))
        case .claimUnknown: self = .refused(.claimUnknown)
        case .ended(let reason, let note): self = .refused(.ended(TenureEndReason(LossReason(reason, note))))
        case .requestExpired: self = .refused(.requestExpired)
        case .overloaded: self = .notDone(.unavailable(error.reason, retryAfter: nil))
        case .quarantined(let remaining): self = .notDone(.quarantined(remaining: Duration(remaining)))
        case .stateFull(let kind): self = .notDone(.stateFull(largest: kind.name))
        case .paused(let pause): self = .refused(.paused(LeasePause(pause)))
        case .notWaiting: self = .refused(.notWaiting)
        case .transferBlocked: self = .refused(.transferBlocked)
        case .quotaExceeded(let prefix, let limit): self = .refused(.quotaExceeded(prefix: prefix, limit: limit))
        case .budgetExceeded(let service, let available, let expected):
            self = .refused(.budgetExceeded(service: service, available: Int(available), expected: Int(expected)))
        case .partitionCountMismatch(let current): self = .refused(.partitionCountMismatch(current: current))
        case .budgetInvalid: self = .refused(.budgetInvalid)
        case .recordTooLong: self = .refused(.recordTooLong)
        case .versionMismatch(let current): self = .refused(.versionMismatch(current: current))
        case .versionRequired: self = .refused(.versionRequired)
        case .recordQuotaExceeded(let prefix): self = .refused(.recordQuotaExceeded(prefix: prefix))
        case .nameReserved: self = .refused(.nameReserved)
        case .denied: self = .notDone(.denied(error.reason))
        case .attemptsExhausted(let failed):
            self = .refused(.attemptsExhausted(occurrence: failed.occurrence, attempts: Int(failed.count)))
        case .malformed, .settingInvalid: self = .refused(.argumentInvalid(error.reason))
        case .alreadyDone, .requestReused: self = .notDone(.other(code: error.code, error.reason))
        }
    }

    /// Converts an answer other than the success of its request. Only a refusal shows that nothing was changed.
    init(unexpected answer: RequestAnswer) {
        if case .outcome(.refused(let error)) = answer { self.init(error) } else { self = .unknown(.unexpectedAnswer) }
    }

    /// Converts the reason why a request was not submitted.
    init(_ error: SubmissionError) {
        switch error {
        case .tooManyRequests, .tooManyLeases: self = .notDone(.clientLimitReached)
        case .invalid(let error): self.init(error)
        case .shutDown: self = .notDone(.stopped)
        }
    }

    /// Converts the reason why a request was not done.
    package init(_ reason: NotDone) {
        switch reason {
        case .refused(let refusal) where refusal.code == .unauthenticated:
            self = .notDone(.credentialEnded(refusal.reason))
        case .refused(let refusal) where refusal.code == .usage: self = .refused(.argumentInvalid(refusal.reason))
        case .refused(let refusal), .unreachable(let refusal): self.init(refusal)
        case .declined(let error): self.init(error)
        case .rolledBack(let rollback):
            self = .notDone(
                .clusterRolledBack(token: Lease.Token(rollback.token), earlierToken: Lease.Token(rollback.earlierToken))
            )
        case .abandoned: self = .notDone(.cancelled)
        case .shutDown: self = .notDone(.stopped)
        }
    }

    /// Chooses the case that has the code of a refusal.
    package init(_ refusal: LeaseholdWire.Refusal) {
        let (reason, delay) = (refusal.reason, refusal.retryAfter > .zero ? Duration(refusal.retryAfter) : nil)
        self =
            switch refusal.code {
            case .notSupported: .refused(.notSupported)
            case .malformed: .refused(.malformed)
            case .unreachable: .notDone(.unreachable(reason))
            case .noQuorum: .notDone(.noQuorum(reason))
            case .notReady: .notDone(.notReady(reason, retryAfter: delay))
            case .overloaded: .notDone(.unavailable(reason, retryAfter: delay))
            case .diskLow: .notDone(.diskLow)
            case .denied: .notDone(.denied(reason))
            case .unauthenticated: .notDone(.unauthenticated(reason))
            case .wrongCluster: .notDone(.wrongCluster(reason))
            case .usage: .notDone(.wrongPort)
            case .tlsRequired: .notDone(.tlsRequired(reason))
            case .tlsNotEnabled: .notDone(.tlsNotEnabled)
            case .untrustedNode: .notDone(.untrustedNode(reason))
            case .unrecognized: .notDone(.unrecognized(reason, Class(refusal.errorClass)))
            default: .notDone(.other(code: refusal.code.rawValue, reason))
            }
    }
}

extension LeaseholdError {
    /// The error that a caller gets. A cancelled call throws `CancellationError`, like other Swift code.
    var forCaller: any Error {
        switch self {
        case .notDone(.cancelled), .unknown(.cancelled): CancellationError()
        default: self
        }
    }

    /// Whether the call failed because of the client's settings for TLS or its identity.
    package var isAboutSettings: Bool {
        switch self {
        case .notDone(.tlsRequired), .notDone(.tlsNotEnabled), .notDone(.untrustedNode), .notDone(.unauthenticated):
            true
        default: false
        }
    }

    /// Whether the call ended because its client was stopped.
    var isStop: Bool { self == .notDone(.stopped) || self == .unknown(.stopped) }
}

extension TenureEndReason {
    init(_ reason: EndReason) { self.init(LossReason(reason)) }

    init(_ reason: LossReason) {
        self =
            switch reason {
            case .expiredLocally: .expiredLocally
            case .processPaused(let time): .processPaused(Duration(time))
            case .released: .released
            case .cancelled: .cancelled
            case .expired: .expired
            case .revoked(let administrator, let note): .revoked(by: administrator, note: note)
            case .transferred(let claim): .transferred(to: claim.map { Lease.ClaimID($0) })
            case .restored: .restored
            case .claimUnknown: .claimUnknown
            case .unauthorized: .unauthorized
            case .shutDown: .stopped
            case .hung: .hung
            case .dropped: .dropped
            }
    }
}

extension Duration {
    package init(_ time: Nanoseconds) { self = .nanoseconds(time.rawValue) }
}

extension Nanoseconds {
    /// Converts a duration. It saturates, and drops fractions of a nanosecond.
    package init(_ time: Duration) {
        let (seconds, attoseconds) = time.components
        self = .seconds(seconds) + Nanoseconds(attoseconds / 1_000_000_000)
    }
}
