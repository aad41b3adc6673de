internal import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdWire

/// Errors for requests without an answer.
extension ErrorReport {
    /// The request was not done.
    package init(_ reason: NotDone) {
        switch reason {
        case .declined(let error): self.init(error)
        case .refused(let refusal), .unreachable(let refusal): self.init(refusal)
        case .rolledBack(let rollback): self.init(.clusterRolledBack, "\(rollback)")
        case .abandoned:
            self.init(.unreachable, "nothing was done: the request was stopped before its answer; try again")
        case .shutDown: self.init(.internal, "the client was shut down")
        }
    }

    package init(_ refusal: Refusal) {
        self.init(refusal.code, refusal.errorClass == .unknown ? refusal.reason : "nothing was done: \(refusal.reason)")
        errorClass = refusal.errorClass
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
    package init(_ error: SubmissionError) {
        switch error {
        case .invalid(let error): self.init(error)
        case .tooManyRequests, .tooManyLeases, .shutDown:
            self.init(.internal, "the client has too many requests in flight")
        }
    }
}
