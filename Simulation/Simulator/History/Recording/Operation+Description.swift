import LeaseModel
import LeaseholdBase
import LeaseholdWire

extension Operation: CustomStringConvertible {
    /// One line, for example `get name-1 from 0.001200 s to 0.001207 s: held with 57`.
    package var description: String {
        let end = completedAt == .max ? "without an answer" : "to \(seconds(completedAt))"
        return "\(input) from \(seconds(invokedAt)) \(end): \(result)"
    }
}

extension Operation.Input: CustomStringConvertible {
    /// The request in a few words.
    package var description: String {
        switch self {
        case .acquire(let acquire, let isManaged):
            return "acquire \(acquire.name) as \(acquire.holder)" + (isManaged ? "" : ", not renewed")
                + (acquire.capacity == 1 ? "" : ", capacity \(acquire.capacity)")
                + (acquire.wait == .none ? "" : ", waiting \(Self.describe(acquire.wait))")
                + (acquire.lockDelay == .zero ? "" : ", lock-delay \(seconds(acquire.lockDelay))")
                + (acquire.job.map { ", once for \($0.occurrence)\($0.terms.isForced ? ", forced" : "")" } ?? "")
                + (acquire.budget.map { ", with \($0.limit) of \($0.service)" } ?? "")
        case .renew(let items): return "renew " + items.map { "\($0.name) \($0.claimID)" }.joined(separator: ", ")
        case .release(let claim): return "release \(claim.name) \(claim.id)"
        case .complete(let claim): return "complete \(claim.name) \(claim.id)"
        case .cancel(let cancel): return "cancel \(cancel.name) \(cancel.target)"
        case .update(let update): return "update \(update.claim.name) \(update.claim.id) to \(update.value)"
        case .forceEnd(let forcedEnd):
            return "\(Self.describe(forcedEnd.mode)) \(forcedEnd.claim.name) \(forcedEnd.claim.id)"
        case .transfer(let transfer):
            return "transfer \(transfer.claim.name) \(transfer.claim.id) to \(transfer.successor)"
        case .changeSettings(let changes):
            return "change " + changes.map { "setting \($0.key) to \($0.value)" }.joined(separator: ", ")
        case .get(let name, let isStale): return (isStale ? "get stale " : "get ") + name
        case .list(let prefix, let after, let limit, let isStale):
            return (isStale ? "list stale " : "list ") + "\(prefix)* after \"\(after)\", limit \(limit)"
        }
    }

    private static func describe(_ wait: Wait) -> String {
        switch wait {
        case .none: "not at all"
        case .upTo(let time): "up to \(seconds(time))"
        case .forever: "forever"
        }
    }

    private static func describe(_ end: ForcedEndMode) -> String {
        switch end {
        case .afterGrace(let grace): "revoke after \(seconds(grace))"
        case .now: "revoke now"
        }
    }
}

extension Operation.Result: CustomStringConvertible {
    /// The result in a few words.
    package var description: String {
        switch self {
        case .done(let answer): "\(answer)"
        case .notDone: "no effect"
        case .unknown: "unknown"
        case .unanswered: "unanswered"
        }
    }
}

extension Operation.Output: CustomStringConvertible {
    /// The notification in a few words.
    package var description: String {
        switch self {
        case .outcome(let outcome): Self.describe(outcome)
        case .renewed(let statuses): statuses.map(Self.describe).joined(separator: ", ")
        case .lease(let answer): "at \(answer.metadata.index) " + Self.describe(answer.lease)
        case .page(let answer):
            "at \(answer.metadata.index) "
                + answer.page.leases.map { "\($0.name) \(Self.describe($0))" }.joined(separator: ", ")
                + (answer.page.hasMore ? " and more" : "")
        }
    }

    static func describe(_ outcome: Outcome) -> String {
        switch outcome {
        case .acquired(let claim, let status): "claim \(claim) \(describe(status))"
        case .released(let claim, let reason): "claim \(claim) \(reason)"
        case .cancelled(.ended(let claim)): "claim \(claim) cancelled"
        case .cancelled(.hadEnded(let claim, let reason)): "claim \(claim) had \(reason)"
        case .cancelled(.remembered): "remembered"
        case .cancelled(.nothing): "nothing to cancel"
        case .updated(let claim): "claim \(claim) updated"
        case .refused(.held(let held)):
            "refused, held by \(held.holder) with \(held.token) for \(seconds(held.remaining))"
        case .refused(.ended(let reason, _)): "refused, \(reason)"
        case .refused(.alreadyDone(let completion)):
            "refused, done by \(completion.holder) with \(completion.token)"
        case .refused(let error): "refused, \(error.nameInHistory)"
        case .renewed: "renewed"
        case .settingsChanged: "settings changed"
        case .endForced(let claim, let status, _): "\(claim) \(describe(status))"
        case .transferred(let claim, let token): "transferred to \(claim) with \(token)"
        case .recordWritten(let version, let claim, let status):
            "version \(version), claim \(claim) \(describe(status))"
        case .quotaChanged: "quota changed"
        case .pauseChanged: "pause changed"
        case .jobForgotten: "job forgotten"
        case .quarantineEnded: "quarantine ended"
        case .rightsChanged, .rightsUnchanged: "rights changed"
        case .credential(let outcome): "credential \(outcome)"
        }
    }

    static func describe(_ status: ClaimStatus) -> String {
        switch status {
        case .holding(let token, let validFor): "holds with \(token) for \(seconds(validFor))"
        case .ended(let reason, _): "\(reason)"
        case .waiting(let position): "waits at \(position)"
        case .ending(let reason, let validFor, _): "ends \(reason) in \(seconds(validFor))"
        case .unknown: "unknown"
        }
    }

    static func describe(_ lease: LeaseView) -> String {
        let rest =
            (lease.capacity == 1 ? "" : ", capacity \(lease.capacity)")
            + (lease.waiterCount == 0 ? "" : ", \(lease.waiterCount) waiting")
        guard !lease.holders.isEmpty else { return "free" + rest }
        return "held by "
            + lease.holders.map { holder in
                "\(holder.label) with \(holder.token) for \(seconds(holder.remaining))"
                    + (holder.value.isEmpty ? "" : ", value \(holder.value)")
            }.joined(separator: ", ") + rest
    }
}
