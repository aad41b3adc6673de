package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdWire

/// Errors for requests without an answer.
extension ErrorReport {
    /// The request was not done.
    package init(_ reason: NotDone, asking list: String, within timeout: Nanoseconds, describe: MessageFormatter) {
        switch reason {
        case .declined(let error): self.init(error, describe: describe)
        case .refused(let refusal): self.init(refusal, asking: list, within: timeout)
        case .unreachable(let code?): self.init(code, asking: list)
        case .rolledBack(let rollback): self.init(.clusterRolledBack, "\(rollback)")
        case .unreachable(nil): self = .noLeader(list, timeout)
        case .abandoned:
            self.init(.unreachable, "nothing was done: the request was stopped before its answer; try again")
        case .shutDown: self.init(.internal, "the client was shut down")
        }
    }

    private init(_ refusal: Refusal, asking list: String, within timeout: Nanoseconds) {
        let detail = refusal.message.isEmpty ? "" : ": \(refusal.message)"
        switch refusal.code {
        // Only a refusal by the state machine has no message.
        case .overloaded where detail.isEmpty: self = .limitReached
        case .overloaded: self.init(.overloaded, "nothing was done: a node is overloaded\(detail); try again later")
        case .diskLow:
            self.init(
                .diskLow,
                "nothing was done: the disk space reserved for the journal is nearly used up\(detail); "
                    + "renewals and releases still work")
        case .notReady where refusal.scope == .request && !detail.isEmpty:
            self.init(.notReady, "nothing was done\(detail)")
        case .notReady, .shuttingDown, .deadlinePassed:
            self.init(
                .unreachable,
                "nothing was done: no node at \(list) served the request within \(formatDuration(timeout)); the last "
                    + "refusal was \(refusal.code.name)\(detail); see leasehold status")
        case .memberUnknown:
            self.init(.notFound, "nothing was done\(detail); leasehold node list shows the nodes")
        case .transferFailed:
            self.init(
                .outcomeUnknown,
                "the old leader is still leading\(detail); the transfer may still complete, and leasehold status shows "
                    + "who leads")
        case .memberRefused: self.init(.usage, "nothing was done\(detail)")
        case .levelUnsupported: self.init(.notSupported, "nothing was done\(detail)")
        case .losesQuorum:
            self.init(
                .forceRequired,
                "nothing was done\(detail); --force does it anyway, and the cluster then stops until a majority is back"
            )
        case .tooManyWatches: self.init(.overloaded, "nothing was done\(detail)")
        case .notCaughtUp: self.init(.inProgress, "nothing was done\(detail); try again later")
        case .changeInProgress: self.init(.inProgress, "nothing was done\(detail); try again later")
        case .snapshotGone: self.init(.backupInterrupted, "nothing was saved\(detail); try again")
        case .snapshotInProgress: self.init(.inProgress, "nothing was saved\(detail); try again later")
        case .denied: self.init(.denied, "the cluster does not allow this\(detail)")
        case .unauthenticated: self.init(.unauthenticated, "the cluster does not know who you are\(detail)")
        case .notSupported: self.init(.notSupported, "the cluster does not support this yet\(detail)")
        case .malformed, .internalError:
            let message = "the node refused the request\(detail)"
            self =
                refusal.unrecognizedClass.map { ErrorReport(unrecognized: $0, message) }
                ?? ErrorReport(refusal.code.errorCode, message)
        }
    }

    /// A node has closed the connection because of this side's identity. Nil if it had another reason.
    package init?(identityRefusal error: ConnectionErrorMessage, at list: String) {
        guard let code = error.code, [.authentication, .tlsRequired, .tlsUnavailable].contains(code) else {
            return nil
        }
        self.init(code, asking: list, error.message)
    }

    /// A node has closed the connection because of a limit on its clients. Nil if it had another reason.
    package init?(limitRefusal error: ConnectionErrorMessage, at list: String) {
        guard error.code == .tooManyConnections else { return nil }
        self.init(.tooManyConnections, asking: list, error.message)
    }

    private init(
        _ code: ConnectionErrorCode, asking list: String, _ message: String? = nil
    ) {
        switch code {
        case .wrongCluster, .wrongNode:
            self.init(.wrongCluster, "the nodes at \(list) belong to different clusters; check --endpoints")
        case .authentication:
            self.init(
                .unauthenticated,
                "the nodes at \(list) refuse this identity: \(message ?? "a certificate or credential is missing")")
        case .tlsRequired:
            self.init(.tlsRequired, "the nodes at \(list) accept only TLS: use --tls DIR, or set LEASEHOLD_TLS")
        case .tlsUnavailable:
            self.init(.tlsUnavailable, "the nodes at \(list) cannot check credentials: \(message ?? "TLS is off")")
        case .notReady:
            self.init(
                .notReady, "the nodes at \(list) know no leader or are behind, and cannot check this identity")
        case .tooManyConnections:
            self.init(
                .unreachable,
                "nothing was done: a node at \(list) accepts no more clients (\(code.name)): "
                    + (message ?? "check --max-clients and --max-clients-per-identity of serve"))
        case .handshakeExpected:
            self.init(
                .unreachable,
                "nothing was done: no node answers at \(list), and a port is wrong; \(SettingsRefusal.wrongPortAdvice)")
        case .protocolUnsupported:
            self.init(.notSupported, "the nodes at \(list) use an incompatible protocol version")
        default:
            self.init(
                .unreachable,
                "nothing was done: no node at \(list) served the request; the last one closed the connection "
                    + "(\(code.name))")
        }
    }

    private static func noLeader(_ list: String, _ timeout: Nanoseconds) -> ErrorReport {
        ErrorReport(
            .unreachable,
            "nothing was done: no leader was reached within \(formatDuration(timeout)) at \(list); leasehold status "
                + "shows which nodes answer")
    }

    static var limitReached: ErrorReport {
        ErrorReport(
            .overloaded,
            "nothing was done: a limit of the cluster is reached, such as the claims of one lease or the number of "
                + "quotas; see leasehold settings list, or try again later")
    }

    /// The outcome of the request is unknown. `command` shows its effect.
    ///
    /// The timeout need not have passed: a refusal of a retry also ends a request whose earlier attempt got no answer.
    package static func unknownOutcome(shownBy command: String) -> ErrorReport {
        ErrorReport(
            .outcomeUnknown,
            "an attempt got no answer: the request may or may not take effect; check with \(command)")
    }

    /// The answer does not fit the request, so its outcome is unknown.
    package static var unexpectedAnswer: ErrorReport {
        ErrorReport(.internal, "the cluster sent an answer of the wrong type: the request may have taken effect")
    }

    /// The client rejected the request before sending it.
    package init(_ error: SubmissionError, describe: MessageFormatter) {
        switch error {
        case .invalid(let error): self.init(error, describe: describe)
        case .tooManyRequests, .tooManyLeases, .shutDown:
            self.init(.internal, "the client has too many requests in flight")
        }
    }
}
