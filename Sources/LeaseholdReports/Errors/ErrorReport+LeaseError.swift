package import LeaseModel
package import LeaseholdBase

/// Errors for requests that the cluster declined.
extension ErrorReport {
    package static var heldRecordAdvice: String { "only its holder can change the record; try again when it is free" }

    /// The cluster declined the request. The message suggests a command that helps.
    /// - Parameter ifHeld: The advice if the lease is held, which depends on the request and on the interface.
    package init(_ error: LeaseError, ifHeld step: String = "the option wait says how long to wait for it") {
        var (advice, details): (String?, [JSON.Member]) = (nil, [])
        switch error {
        case .held(let held):
            let remedy = held.isLockDelay ? "; leasehold get shows all lock-delays, and revoke --now ends one" : ""
            advice = step + remedy
            details = [
                ("name", .string(held.name)), ("holder", .string(held.holder)),
                ("token", .decimalString(held.token.rawValue)),
                ("remaining_ms", .number(max(0, held.remaining.milliseconds))),
            ]
        case .ended(let reason, let note):
            advice = "acquire the lease again"
            details = [("reason", .string(reason.code))] + (note?.revocation == nil ? [] : note.authorMembers)
        case .paused(let pause): (advice, details) = ("try again when the pause has ended", pause.members)
        case .unrecognized: advice = "a newer node has sent it, so upgrade this program"
        case .capacityMismatch: advice = "use another name"
        case .claimUnknown: advice = "leasehold get --wide shows the current ones"
        case .notWaiting: advice = "leasehold get --wide shows the queue"
        case .transferBlocked: advice = "release the lease, or see leasehold get --wide"
        case .quotaExceeded(_, 1...): advice = "try again when some have ended: leasehold list shows them"
        case .budgetExceeded(let service, let available, let expected):
            // If all members are available, waiting does not help: the service is too small for its budget.
            advice =
                available == expected && expected > 0
                ? "the budget does not allow it with so few members"
                : "missing members count, and so does each claim with this budget until its lock-delay is over; "
                    + "leasehold list shows both"
            details = [
                ("service", .string(service)), ("available", .number(available)), ("expected", .number(expected)),
            ]
        case .quarantined(let remaining):
            advice = "if none can, run leasehold backup end-quarantine --force"
            details = [("remaining_ms", .number(max(0, remaining.milliseconds)))]
        case .denied(_, .administer, _, _): advice = "use a certificate from leasehold cert admin"
        case .alreadyDone(let completion): details = completion.members
        case .attemptsExhausted(let attempts):
            details = [("occurrence", .string(attempts.occurrence)), ("attempts", .number(attempts.count))]
        case .versionMismatch(let current): details = [("version", .decimalString(current))]
        case .partitionCountMismatch(let current): details = [("partition_count", .number(current))]
        case .stateFull(let kind): details = [("largest", .string(kind.name))]
        default: break
        }
        self.init(error.errorCode, error.reason + (advice.map { "; \($0)" } ?? ""), details: details)
        errorClass = error.errorClass
    }

    /// The JSON keys of a `held` error without a known holder.
    package static func noHolderDetails(name: String) -> [JSON.Member] {
        [("name", .string(name)), ("holder", .null), ("token", .null), ("remaining_ms", .null)]
    }

    /// Why a renewal has not extended a claim. Nil if it holds the lease.
    package init?(notExtended status: ClaimStatus, _ claim: ClaimID, of name: String) {
        switch status {
        case .holding: return nil
        case .ended(let reason, let note): self.init(.ended(reason, note: note))
        case .ending(let reason, let validFor, let note):
            self.init(
                .lost,
                "an administrator is ending the claim (\(reason.code)\(note?.attribution ?? "")), in "
                    + "\(formatRemaining(validFor)) at the latest, "
                    + "so it was not extended; stop the work that depends on it, then release it",
                details: [
                    ("reason", .string(reason.code)), ("remaining_ms", .number(max(0, validFor.milliseconds))),
                ] + note.authorMembers)
        case .unknown: self.init(LeaseError.claimUnknown)
        case .waiting(let position):
            self.init(
                .held,
                "claim \(claim) was extended, but is waiting at queue position \(position) and does not hold \(name) yet",
                details: Self.noHolderDetails(name: name))
        }
    }
}
