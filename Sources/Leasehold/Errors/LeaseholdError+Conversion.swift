package import LeaseModel
package import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdSystem
package import LeaseholdWire

extension LeaseholdError {
    /// Converts a refusal by the state machine, or by the validation of a request.
    package init(_ error: LeaseError) {
        switch error {
        case .unrecognized(let number, let errorClass):
            self = .notDone(.unrecognized("error \(number)", Class(errorClass)))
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
        case .ended(let reason): self = .refused(.ended(TenureEndReason(reason)))
        case .requestExpired: self = .refused(.requestExpired)
        case .overloaded: self = .notDone(.unavailable("a limit of the cluster is reached", retryAfter: nil))
        case .quarantined(let remaining): self = .notDone(.quarantined(remaining: Duration(remaining)))
        case .stateFull(let kind): self = .notDone(.stateFull(largest: kind.name))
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
        case .denied(let identity, let right, let name, let readable):
            self = .notDone(.denied(Self.describeDenial(of: right, to: identity, name: name, readable: readable)))
        case .attemptsExhausted(let failed):
            self = .refused(.attemptsExhausted(occurrence: failed.occurrence, attempts: Int(failed.count)))
        // `alreadyDone` answers only `runJob`, which handles it as a result.
        case .alreadyDone: self = .unknown(.unexpectedAnswer)
        case .malformed, .settingInvalid: self = .refused(.argumentInvalid("the cluster could not decode the request"))
        case .requestReused: self = .refused(.malformed)
        }
    }

    /// Converts an answer other than the success of its request. Only a refusal shows that nothing was changed.
    init(unexpected answer: RequestAnswer) {
        if case .outcome(.refused(let error)) = answer { self.init(error) } else { self = .unknown(.unexpectedAnswer) }
    }

    /// Returns the phrase for a refusal. The command line and the HTTP interface use it too.
    @Sendable package static func describe(_ error: LeaseError) -> String { LeaseholdError(error).reason }

    /// Prefixes beyond this number are only counted.
    private static let maxListedPrefixes = 8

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

    /// Converts the reason why a request was not submitted.
    init(_ error: SubmissionError) {
        switch error {
        case .tooManyRequests, .tooManyLeases: self = .notDone(.clientLimitReached)
        case .invalid(let error): self.init(error)
        case .shutDown: self = .notDone(.stopped)
        }
    }

    /// Converts the reason why a request was not done.
    init(_ reason: NotDone) {
        switch reason {
        case .unreachable(let code): self = .notDone(NotDoneReason(unreachable: code, message: "", nil))
        case .refused(let refusal): self.init(refusal)
        case .declined(let error): self.init(error)
        case .rolledBack(let rollback):
            self = .notDone(
                .clusterRolledBack(token: Lease.Token(rollback.token), earlierToken: Lease.Token(rollback.earlierToken))
            )
        case .abandoned: self = .notDone(.cancelled)
        case .shutDown: self = .notDone(.stopped)
        }
    }

    private init(_ refusal: LeaseholdWire.Refusal) {
        if let errorClass = refusal.unrecognizedClass {
            self = .notDone(.unrecognized(refusal.message, Class(errorClass)))
            return
        }
        switch refusal.code {
        case .diskLow: self = .notDone(.diskLow)
        case .unauthenticated: self = .notDone(.credentialEnded(refusal.message))
        case .denied:
            self = .notDone(.denied(refusal.message.isEmpty ? "the cluster does not allow it" : refusal.message))
        case .notSupported: self = .refused(.notSupported)
        case .malformed: self = .refused(.malformed)
        case .overloaded, .notReady, .shuttingDown, .deadlinePassed, .internalError, .memberUnknown, .transferFailed,
            .losesQuorum, .notCaughtUp, .changeInProgress, .memberRefused, .snapshotGone, .snapshotInProgress,
            .levelUnsupported, .tooManyWatches:
            let delay = refusal.retryAfter > .zero ? Duration(refusal.retryAfter) : nil
            let message = refusal.message.isEmpty ? refusal.code.name : refusal.message
            let isLimit = refusal.code == .overloaded || refusal.code == .tooManyWatches
            self = .notDone(isLimit ? .unavailable(message, retryAfter: delay) : .notReady(message, retryAfter: delay))
        }
    }
}

extension LeaseholdError.NotDoneReason {
    /// Creates the reason for a request that no node has served.
    /// - Parameters:
    ///   - code: The reason that a node gave for closing the last connection. Nil if it gave none.
    ///   - message: The message of that node.
    ///   - failure: Why the last connection could not be protected. Nil if it failed for another reason.
    package init(unreachable code: ConnectionErrorCode?, message: String, _ failure: TLSFailure?) {
        if code == .authentication {
            self = .unauthenticated(message)
        } else if code == .wrongCluster {
            self = .wrongCluster
        } else if code == .handshakeExpected {
            self = .unreachable("a port is wrong; \(SettingsRefusal.wrongPortAdvice)")
        } else if code == .notReady {
            self = .notReady("the nodes know no leader or are behind, and cannot check this identity", retryAfter: nil)
        } else {
            self = .unreachable(code?.name ?? failure.map { "\($0)" })
        }
    }

    /// Converts the reason why all endpoints refuse the client.
    init(_ refusal: SettingsRefusal) {
        switch refusal {
        case .tlsRequired(let reason): self = .tlsRequired(reason)
        case .tlsNotSpoken: self = .tlsNotSpoken
        case .wrongPort: self = .wrongPort
        case .notListening: self = .unreachable(SettingsRefusal.notListeningAdvice)
        case .untrustedNode(let reason): self = .untrustedNode(reason)
        case .unauthenticated(let reason): self = .unauthenticated(reason)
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
        case .notDone(.tlsRequired), .notDone(.tlsNotSpoken), .notDone(.untrustedNode), .notDone(.unauthenticated): true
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
