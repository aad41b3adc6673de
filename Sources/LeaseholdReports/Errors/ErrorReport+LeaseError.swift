package import LeaseModel
package import LeaseholdBase

/// Errors for requests that the cluster declined.
extension ErrorReport {
    /// Returns the message for an error. The messages are in the Swift library, which this target cannot import.
    package typealias MessageFormatter = @Sendable (LeaseError) -> String

    /// The cluster declined the request. The message suggests a command that helps.
    package init(_ error: LeaseError, describe: MessageFormatter) {
        let reason = describe(error)
        switch error {
        case .held(let held): self.init(held)
        case .ended(let reason): self = .ended(reason, describe: describe)
        case .unrecognized(_, let errorClass): self.init(unrecognized: errorClass, reason)
        case .overloaded: self = .limitReached
        case .capacityMismatch: self.init(.capacityMismatch, "\(reason); use another name")
        case .claimUnknown: self.init(.claimUnknown, "\(reason); leasehold get --wide shows the current ones")
        case .notWaiting: self.init(.transferRefused, "\(reason); leasehold get --wide shows the queue")
        case .transferBlocked:
            self.init(.transferRefused, "\(reason); release the lease, or see leasehold get --wide")
        case .quotaExceeded(_, let limit):
            self.init(.quotaExceeded, limit == 0 ? reason : "\(reason); try again when some have ended")
        case .budgetExceeded(let service, let available, let expected):
            // If all members are available, waiting does not help: the service is too small for its budget.
            let advice =
                available == expected && expected > 0
                ? "the budget does not allow it with so few members" : "try again when the service has recovered"
            self.init(
                .budgetExceeded, "\(reason); \(advice)",
                details: [
                    ("service", .string(service)), ("available", .number(available)), ("expected", .number(expected)),
                ])
        case .quarantined(let remaining):
            self.init(
                .quarantined, "\(reason); if none can, run leasehold backup end-quarantine --force",
                details: [("remaining_ms", .number(max(0, remaining.milliseconds)))])
        case .denied(_, .administer, _, _):
            self.init(.denied, "\(reason); use a certificate from leasehold cert admin")
        case .denied: self.init(.denied, reason)
        case .alreadyDone(let completion):
            self.init(
                .alreadyDone, "\(completion.holder) has already completed \(completion.occurrence); skip this run",
                details: completion.members)
        case .attemptsExhausted(let attempts):
            self.init(
                error.errorCode, reason,
                details: [("occurrence", .string(attempts.occurrence)), ("attempts", .number(attempts.count))])
        case .requestReused: self.init(.internal, "the request ID was used before with different content")
        case .versionMismatch(let current):
            self.init(error.errorCode, reason, details: [("version", .decimalString(current))])
        case .partitionCountMismatch(let current):
            self.init(error.errorCode, reason, details: [("partition_count", .number(current))])
        case .stateFull(let kind): self.init(.stateFull, reason, details: [("largest", .string(kind.name))])
        case .settingInvalid: self.init(.usage, "the setting is out of range or conflicts with another one")
        case .nameInvalid, .holderInvalid, .valueTooLong, .ttlOutOfRange, .notSupported, .budgetInvalid,
            .requestExpired, .malformed, .recordTooLong, .versionRequired, .recordQuotaExceeded, .nameReserved:
            self.init(error.errorCode, reason)
        }
    }

    /// Another client holds the lease.
    package init(_ held: LeaseError.CurrentHolder) {
        let cause =
            held.waiter.isEmpty
            ? LeaseError.CurrentHolder.describe(
                held.holder, of: held.name, token: held.token.rawValue, remaining: held.remaining)
            : "\(held.waiter) waits for \(held.name), which \(held.holder) holds, and later claims cannot overtake it"
        self.init(
            .held, "\(cause); try again later",
            details: [
                ("name", .string(held.name)), ("holder", .string(held.holder)),
                ("token", .decimalString(held.token.rawValue)),
                ("remaining_ms", .number(max(0, held.remaining.milliseconds))),
            ])
    }

    /// The JSON keys of a `held` error without a known holder.
    package static func noHolderDetails(name: String) -> [JSON.Member] {
        [("name", .string(name)), ("holder", .null), ("token", .null), ("remaining_ms", .null)]
    }

    /// The claim has ended.
    package static func ended(_ reason: EndReason, describe: MessageFormatter) -> ErrorReport {
        ErrorReport(
            .lost, "\(describe(.ended(reason))); acquire the lease again", details: [("reason", .string(reason.code))]
        )
    }

    /// Why a renewal has not extended a claim. Nil if it holds the lease.
    package init?(notExtended status: ClaimStatus, _ claim: ClaimID, of name: String, describe: MessageFormatter) {
        switch status {
        case .holding: return nil
        case .ended(let reason, _): self = .ended(reason, describe: describe)
        case .ending(let reason, let validFor, _):
            self.init(
                .lost,
                "an administrator is ending the claim (\(reason.code)), in \(formatRemaining(validFor)) at the latest, "
                    + "so it was not extended; stop the work that depends on it, then release it",
                details: [
                    ("reason", .string(reason.code)), ("remaining_ms", .number(max(0, validFor.milliseconds))),
                ])
        case .unknown: self.init(.claimUnknown, describe: describe)
        case .waiting(let position):
            self.init(
                .held,
                "claim \(claim) was extended, but is waiting at queue position \(position) and does not hold \(name) yet",
                details: Self.noHolderDetails(name: name))
        }
    }
}
