import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Writes a history as lines of JSON, so that external checkers can read it.
///
/// The format is described in `Simulation/Reference/Histories.md`.
extension History {
    /// Returns all lines, each with a line feed.
    package func lines() -> String {
        var text = ""
        func write(_ members: [JSON.Member]) {
            JSON.object(members).write(to: &text, isCompact: true)
            text += "\n"
        }
        write([
            field("history", Self.format), field("seed", seed), field("clocks", hasReliableClocks ? 1 : 0),
            field("calls", UInt64(operations.count)), field("tellings", UInt64(notifications.count)),
        ])
        for (number, operation) in operations.enumerated() {
            write([field("call", UInt64(number))] + operation.members)
        }
        for (number, notification) in notifications.enumerated() {
            write([field("notification", UInt64(number))] + notification.members)
        }
        return text
    }
}

private func field(_ name: String, _ number: UInt64) -> JSON.Member { (name, .integer(Int128(number))) }

private func field(_ name: String, _ isTrue: Bool) -> JSON.Member { (name, .integer(isTrue ? 1 : 0)) }

private func field(_ name: String, _ text: String) -> JSON.Member { (name, .string(text)) }

private func field(_ name: String, _ time: Nanoseconds) -> JSON.Member {
    (name, .integer(Int128(max(0, time.rawValue))))
}

private func field(_ name: String, _ bytes: [UInt8]) -> JSON.Member {
    (name, .array(bytes.map { .integer(Int128($0)) }))
}

extension Operation {
    fileprivate var members: [JSON.Member] {
        var members: [JSON.Member] = [field("client", UInt64(client))]
        if let requestID {
            members.append(field("instance", requestID.instance.rawValue))
            members.append(field("sequence", requestID.sequence.rawValue))
        }
        if let resumedClaim { members.append(field("resumed", resumedClaim.rawValue)) }
        members.append(field("from", invokedAt))
        if completedAt != .max { members.append(field("to", completedAt)) }
        members += input.members
        switch result {
        case .notDone: members.append(field("result", "notDone"))
        case .unknown: members.append(field("result", "unknown"))
        case .unanswered: members.append(field("result", "unanswered"))
        case .done(let answer):
            members.append(field("result", "done"))
            members.append(("answer", .object(answer.members(validUntil))))
        }
        return members
    }
}

extension Operation.Input {
    fileprivate var members: [JSON.Member] {
        switch self {
        case .acquire(let acquire, let isManaged):
            return [
                field("ask", "acquire"), field("name", acquire.name), field("holder", acquire.holder),
                field("ttl", acquire.ttl), field("value", acquire.value), field("keep", isManaged),
            ] + acquire.extras
        case .renew(let items):
            let claims = items.map { item -> JSON in
                .object([field("claim", item.claimID.rawValue), field("name", item.name)])
            }
            return [field("ask", "renew"), ("claims", .array(claims))]
        case .release(let claim):
            return [field("ask", "release"), field("claim", claim.id.rawValue), field("name", claim.name)]
        case .complete(let claim):
            return [field("ask", "complete"), field("claim", claim.id.rawValue), field("name", claim.name)]
        case .cancel(let cancel):
            return [
                field("ask", "cancel"), field("ofInstance", cancel.target.instance.rawValue),
                field("ofSequence", cancel.target.sequence.rawValue), field("name", cancel.name),
            ]
        case .update(let update):
            return [
                field("ask", "update"), field("claim", update.claim.id.rawValue),
                field("name", update.claim.name), field("value", update.value),
            ]
        case .forceEnd(let forcedEnd):
            var members: [JSON.Member] = [
                field("ask", "administer"), field("claim", forcedEnd.claim.id.rawValue),
                field("name", forcedEnd.claim.name), field("by", forcedEnd.by),
                field("note", forcedEnd.note),
            ]
            switch forcedEnd.mode {
            case .afterGrace(let grace): members += [field("end", "afterGrace"), field("grace", grace)]
            case .now: members.append(field("end", "now"))
            }
            return members
        case .transfer(let transfer):
            return [
                field("ask", "transfer"), field("claim", transfer.claim.id.rawValue),
                field("name", transfer.claim.name), field("successor", transfer.successor.rawValue),
            ]
        case .changeSettings(let changes):
            let members = changes.map { change -> JSON in
                .object([field("key", UInt64(change.key)), field("value", change.value)])
            }
            return [field("ask", "settings"), ("changes", .array(members))]
        case .get(let name, let isStale):
            return [field("ask", "get"), field("name", name), field("stale", isStale)]
        case .list(let prefix, let after, let limit, let isStale):
            return [
                field("ask", "list"), field("prefix", prefix), field("after", after),
                field("limit", UInt64(max(0, limit))), field("stale", isStale),
            ]
        }
    }
}

extension Acquire {
    /// Optional members, which are left out if they have their default values.
    fileprivate var extras: [JSON.Member] {
        var members: [JSON.Member] = []
        if capacity != 1 { members.append(field("capacity", UInt64(capacity))) }
        switch wait {
        case .none: break
        case .upTo(let time): members.append(field("wait", time))
        case .forever: members.append(field("wait", UInt64.max))
        }
        if let waitingTTL { members.append(field("waitingTTL", waitingTTL)) }
        if lockDelay != .zero { members.append(field("lockDelay", lockDelay)) }
        if let job {
            members += [
                field("occurrence", job.occurrence), field("period", job.terms.period),
                field("maxAttempts", UInt64(job.terms.maxAttempts)), field("forced", job.terms.isForced),
            ]
        }
        if let worker {
            members += [field("worker", worker.id.rawValue), field("partitions", UInt64(worker.partitionCount))]
        }
        if let budget { members.append(("budget", .object(budget.members))) }
        return members
    }
}

extension BudgetRule {
    fileprivate var members: [JSON.Member] {
        let (limit, amount): (String, Amount) =
            switch self.limit {
            case .maxUnavailable(let amount): ("maxUnavailable", amount)
            case .minAvailable(let amount): ("minAvailable", amount)
            }
        var members: [JSON.Member] = [field("service", service), field("limit", limit)]
        switch amount {
        case .count(let count): members.append(field("count", UInt64(count)))
        case .percentage(let share): members.append(field("percentage", UInt64(share)))
        }
        if let member { members.append(field("member", member.rawValue)) }
        return members
    }
}

extension Operation.Output {
    fileprivate func members(_ validUntil: [UInt64]) -> [JSON.Member] {
        switch self {
        case .renewed(let statuses):
            return [
                field("is", "renewed"),
                ("statuses", .array(statuses.map { .object($0.members) })),
                ("until", .array(validUntil.map { .integer(Int128($0)) })),
            ]
        case .lease(let answer):
            return [
                field("is", "lease"), field("index", answer.metadata.index.rawValue),
                field("silence", answer.metadata.staleness), ("lease", answer.lease.json),
            ] + (answer.pauses.isEmpty ? [] : [("pauses", .array(answer.pauses.map { .object($0.members) }))])
        case .page(let answer):
            return [
                field("is", "page"), field("index", answer.metadata.index.rawValue),
                field("silence", answer.metadata.staleness), field("more", answer.page.hasMore),
                field("pageIndex", answer.page.index.rawValue),
                ("leases", .array(answer.page.leases.map(\.json))),
            ]
        case .outcome(let outcome): return outcome.members(validUntil)
        }
    }
}

extension Outcome {
    fileprivate func members(_ validUntil: [UInt64]) -> [JSON.Member] {
        switch self {
        case .acquired(let claim, let status):
            return [
                field("is", "acquired"), field("claim", claim.rawValue),
                ("status", .object(status.members)), field("until", validUntil.first ?? 0),
            ]
        case .released(let claim, let reason):
            return [field("is", "released"), field("claim", claim.rawValue), field("reason", "\(reason)")]
        case .cancelled(.ended(let claim)):
            return [field("is", "cancelled"), field("found", "ended"), field("claim", claim.rawValue)]
        case .cancelled(.hadEnded(let claim, let reason)):
            return [
                field("is", "cancelled"), field("found", "hadEnded"), field("claim", claim.rawValue),
                field("reason", "\(reason)"),
            ]
        case .cancelled(.remembered): return [field("is", "cancelled"), field("found", "remembered")]
        case .cancelled(.nothing): return [field("is", "cancelled"), field("found", "nothing")]
        case .updated(let claim): return [field("is", "updated"), field("claim", claim.rawValue)]
        case .refused(let error):
            return [field("is", "refused"), ("error", .object(error.members))]
        case .renewed: return [field("is", "renewal")]
        case .settingsChanged: return [field("is", "settings")]
        case .endForced(let claim, let status, let isRepeated):
            return [
                field("is", "administered"), field("claim", claim.rawValue), field("repeated", isRepeated),
                ("status", .object(status.members)),
            ]
        case .transferred(let claim, let token):
            return [field("is", "transferred"), field("claim", claim.rawValue), field("token", token.rawValue)]
        case .quotaChanged: return [field("is", "quota")]
        case .pauseChanged: return [field("is", "pause")]
        case .jobForgotten: return [field("is", "jobForgotten")]
        case .quarantineEnded(let remaining): return [field("is", "quarantine"), field("remaining", remaining)]
        case .rightsChanged(let version), .rightsUnchanged(let version):
            return [field("is", "rights"), field("version", version)]
        case .credential: return [field("is", "credential")]
        case .recordWritten(let version, _, _): return [field("is", "record"), field("version", version)]
        }
    }
}

extension ClaimStatus {
    fileprivate var members: [JSON.Member] {
        switch self {
        case .unknown: [field("is", "unknown")]
        case .waiting(let position): [field("is", "waiting"), field("position", UInt64(position))]
        case .holding(let token, let validFor):
            [field("is", "holding"), field("token", token.rawValue), field("validFor", validFor)]
        case .ending(let reason, let validFor, let note):
            [field("is", "ending"), field("reason", "\(reason)"), field("validFor", validFor)] + note.members
        case .ended(let reason, let note): [field("is", "ended"), field("reason", "\(reason)")] + note.members
        }
    }
}

extension EndNote? {
    fileprivate var members: [JSON.Member] {
        guard let note = self else { return [] }
        switch note {
        case .administrator(let by, let text): return [field("by", by), field("note", text)]
        case .transferred(let successor): return [field("successor", successor.rawValue)]
        case .succeeded: return [field("succeeded", true)]
        case .alreadyDone(let completion): return [("done", .object(completion.members))]
        case .attemptsExhausted(let attempts): return attempts.members
        }
    }
}

extension Pause {
    fileprivate var members: [JSON.Member] {
        [
            field("prefix", prefix), field("by", by), field("note", note), field("since", pausedAt.rawValue),
            field("remaining", remaining ?? .zero),
        ]
    }
}

extension HolderDetails {
    fileprivate var members: [JSON.Member] {
        [
            field("since", grantedAt.rawValue), field("duration", duration), field("identity", identity),
            field("run", occurrence),
        ] + revocation.members
    }
}

extension FailedAttempts {
    fileprivate var members: [JSON.Member] { [field("occurrence", occurrence), field("attempts", UInt64(count))] }
}

extension Completion {
    fileprivate var members: [JSON.Member] {
        [
            field("claim", claimID.rawValue), field("token", token.rawValue), field("holder", holder),
            field("started", startedAt.rawValue), field("ended", endedAt.rawValue), field("occurrence", occurrence),
        ]
    }
}

extension LeaseError {
    /// The code, or a more exact name where the checker must tell errors with one code apart.
    var nameInHistory: String {
        switch self {
        case .holderInvalid: "holder_invalid"
        case .budgetInvalid: "budget_invalid"
        case .valueTooLong: "value_too_long"
        case .nameReserved: "name_reserved"
        case .notWaiting: "not_waiting"
        case .transferBlocked: "transfer_blocked"
        case .ended: "ended"
        default: code
        }
    }

    fileprivate var members: [JSON.Member] {
        switch self {
        case .held(let held):
            [
                field("is", nameInHistory), field("name", held.name), field("holder", held.holder),
                field("token", held.token.rawValue), field("remaining", held.remaining),
            ] + (held.waiter.isEmpty ? [] : [field("waiter", held.waiter)])
                + (held.isLockDelay ? [field("lockDelay", true)] : [])
        case .ended(let reason, _): [field("is", nameInHistory), field("reason", "\(reason)")]
        case .paused(let pause): [field("is", nameInHistory)] + pause.members
        case .stateFull(let kind): [field("is", nameInHistory), field("largest", kind.name)]
        case .alreadyDone(let completion): [field("is", nameInHistory)] + completion.members
        case .attemptsExhausted(let attempts): [field("is", nameInHistory)] + attempts.members
        case .ttlOutOfRange(let minimum, let maximum):
            [field("is", nameInHistory), field("minimum", minimum), field("maximum", maximum)]
        case .partitionCountMismatch(let count): [field("is", nameInHistory), field("partitions", UInt64(count))]
        case .quotaExceeded(let prefix, let limit):
            [field("is", nameInHistory), field("prefix", prefix), field("limit", limit)]
        case .budgetExceeded(let service, let available, let expected):
            [
                field("is", nameInHistory), field("service", service), field("available", UInt64(available)),
                field("expected", UInt64(expected)),
            ]
        default: [field("is", nameInHistory)]
        }
    }
}

extension LeaseView {
    fileprivate var json: JSON {
        let holders = holders.map { holder -> JSON in
            .object(
                [
                    field("claim", holder.claimID.rawValue), field("token", holder.token.rawValue),
                    field("holder", holder.label), field("value", holder.value), field("ttl", holder.ttl),
                    field("remaining", holder.remaining), field("capacity", UInt64(holder.capacity)),
                ] + (holder.details?.members ?? []))
        }
        let delays = lockDelays.map { delay -> JSON in
            .object([
                field("claim", delay.claimID.rawValue), field("token", delay.token.rawValue),
                field("holder", delay.label), field("remaining", delay.remaining),
            ])
        }
        return .object([
            field("name", name), field("capacity", UInt64(capacity)), field("waiters", UInt64(waiterCount)),
            field("holderCount", UInt64(holderCount)), field("recordVersion", recordVersion),
            ("holders", .array(holders)), ("lockDelays", .array(delays)),
        ])
    }
}

extension LeaseNotification {
    fileprivate var members: [JSON.Member] {
        let members: [JSON.Member] = [
            field("client", UInt64(client)), field("at", receivedAt), field("name", name),
            field("token", token.rawValue),
            field("claim", claim.rawValue),
        ]
        switch event {
        case .held(let until): return members + [field("event", "held"), field("until", until)]
        case .ending(let reason, let until):
            return members + [field("event", "ending"), field("reason", "\(reason)"), field("until", until)]
        case .ended(let reason): return members + [field("event", "ended"), field("reason", "\(reason)")]
        case .unknown: return members + [field("event", "unknown")]
        }
    }
}
