internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

/// What the lines say about each entry.
///
/// To audit a new command, extend ``writeChange(_:_:_:)``. It names every operation, so that none is forgotten.
extension AuditLog {
    // MARK: Leases

    /// Writes a line for each lease that an entry has granted or ended, in the order of its events.
    mutating func writeEvents(of output: borrowing ApplyOutput, _ header: EntryHeader) {
        var forced: ClaimID?
        if output.isExecuted, case .endForced(let claim, .ended, _) = output.outcome { forced = claim }
        for prefix in output.endedPauses {
            write(Change(header: header, identity: ""), "resume", name: prefix, outcome: "expired")
        }
        var ends = output.tenureEnds[...]
        for event in output.events {
            var end: TenureEnd?
            if case .ended = event.kind, ends.first?.claimID == event.claimID { end = ends.popFirst() }
            switch event.kind {
            case .queued, .updated, .record: continue
            case .granted: write(event, of: output, "grant", header)
            case .ended where event.claimID == forced && output.revocationWithoutEvent == nil:
                write(event, of: output, "revoke", outcome: "ended", end: end, header)
            // A waiter has never held the lease.
            case .ended where event.token.rawValue == 0: continue
            case .ended(.transferred): write(event, of: output, "transfer", end: end, header)
            case .ended(let reason):
                write(event, of: output, "end", outcome: (end?.reason ?? reason).description, end: end, header)
            }
        }
        if let event = output.revocationWithoutEvent {
            write(event, of: output, "revoke", outcome: forced == nil ? "ending" : "lock_delay_ended", header)
        }
    }

    private mutating func write(
        _ event: AppliedEvent, of output: borrowing ApplyOutput, _ action: String, outcome: String = "",
        end: TenureEnd? = nil, _ header: EntryHeader
    ) {
        begin(header)
        lines.add("identity", output.identityBytes(of: event))
        lines.add("action", action)
        if let note = event.note { lines.add("subject", prefix: "c", digits: note.successor.rawValue) }
        lines.add("name", output.nameBytes(of: event))
        lines.add("claim", prefix: "c", digits: event.claimID.rawValue)
        lines.add("token", digits: event.token.rawValue)
        lines.add("holder", output.holderBytes(of: event))
        if let note = end?.details.revocation ?? event.note {
            lines.add("by", note.by)
            lines.add("note", note.note)
        }
        lines.add("outcome", outcome)
        if let end {
            lines.add("occurrence", end.details.occurrence)
            lines.add("result", end.details.result(endedBy: end.reason, note: end.note)?.rawValue ?? "")
            lines.add("failure_reason", end.details.failureReason)
        }
        lines.end()
    }

    private mutating func begin(_ header: EntryHeader) {
        lines.begin()
        lines.add("index", header.index.rawValue)
        // The first entry of a cluster has no time, because each node creates an identical copy of it.
        if header.wallTime != .zero { lines.add("time", header.wallTime) }
    }

    // MARK: Changes of the cluster

    /// Writes the lines of a command that has changed the cluster, or was denied.
    mutating func writeChange(_ payload: RawSpan, _ output: borrowing ApplyOutput, _ header: EntryHeader) {
        guard output.isExecuted, let outcome = output.outcome else { return }
        switch outcome {
        case .acquired, .renewed, .released, .cancelled, .updated, .endForced, .transferred, .recordWritten: return
        // Nothing has changed. A repeated command returns the credential of an earlier entry.
        case .rightsUnchanged, .credential(.unknown), .credential(.limitReached), .jobForgotten(wasKnown: false):
            return
        case .credential(.created(let id)) where id.rawValue != header.index.rawValue: return
        case .refused(.denied): break
        case .refused: return
        default: break
        }
        guard let command = try? Command(decoding: payload) else { return }
        let change = Change(header: header, identity: command.header.identity)
        if case .refused(.denied(_, let right, let name, _)) = outcome {
            return write(change, "denied", name: name, note: right.name)
        }
        switch command.operation {
        case .settings(let changes):
            for setting in changes {
                guard let key = SettingKey(rawValue: setting.key) else { continue }
                write(change, "set", subject: key.name, outcome: key.describe(setting.value))
            }
        case .quota(let quota):
            write(change, "set_quota", name: quota.prefix, outcome: quota.maxClaims.map { "\($0)" } ?? "unlimited")
        case .endQuarantine: write(change, "end_quarantine")
        // A leader repeats it every second, and the log of the node has the reason.
        case .holdQuarantine: break
        case .forgetJob(let name): write(change, "forget_job", name: name)
        case .pause(let pause):
            write(
                change, "pause", name: pause.prefix, by: pause.by, note: pause.note,
                outcome: pause.duration.map { formatDuration($0) } ?? "unlimited")
        case .resume(let prefix): if outcome == .pauseChanged(wasPaused: true) { write(change, "resume", name: prefix) }
        case .changeRights(.setRules(let rules, _)):
            let replaced = output.replacedRules ?? []
            for rule in replaced where !rules.contains(rule) { write(change, "remove_rule", rule) }
            for rule in rules where !replaced.contains(rule) { write(change, "add_rule", rule) }
        case .changeRights(.block(let identity)): write(change, "block", subject: identity)
        case .changeRights(.unblock(let identity)): write(change, "unblock", subject: identity)
        case .changeCredentials(.create(_, let identity, let note, _)):
            write(change, "create_credential", subject: "\(header.index)", note: note, outcome: identity)
            guard output.replacedRules != nil else { return }
            write(change, "add_rule", RightsRule(identity: identity, right: .hold, prefix: ""))
        case .changeCredentials(.revoke(let id)): write(change, "revoke_credential", subject: "\(id)")
        // Their effects are events of leases.
        case .acquire, .renew, .release, .cancel, .update, .forceEnd, .transfer, .complete, .writeRecord: return
        }
    }

    /// The entry of a change, and who has made it.
    private struct Change {
        var header: EntryHeader
        var identity: String
    }

    private mutating func write(_ change: Change, _ action: String, _ rule: RightsRule) {
        write(change, action, subject: rule.identity, name: rule.prefix, note: rule.right.name)
    }

    private mutating func write(
        _ change: Change, _ action: String, subject: String = "", name: String = "", by: String = "", note: String = "",
        outcome: String = ""
    ) {
        begin(change.header)
        lines.add("identity", change.identity)
        lines.add("action", action)
        lines.add("subject", subject)
        lines.add("name", name)
        lines.add("by", by)
        lines.add("note", note)
        lines.add("outcome", outcome)
        lines.end()
    }

    // MARK: Members

    /// Writes a line for each node that was added, promoted, removed or moved.
    ///
    /// A joint membership has the new voters, so the final one that follows it changes nothing.
    mutating func writeMembers(_ payload: RawSpan, _ header: EntryHeader) {
        let (previous, next) = replaceMembership(payload)
        let change = Change(header: header, identity: Membership.requester(inEntry: payload))
        let removed = previous.members.filter { next.member($0.id) == nil }
        for node in (removed + next.members).map(\.id) {
            let (old, new) = (previous.roleName(of: node), next.roleName(of: node))
            let address = next.member(node)?.peerAddress ?? ""
            switch (old, new) {
            case (nil, nil): continue
            case (nil, let role?): write(change, "add_node", subject: "\(node)", note: address, outcome: role)
            case (_, nil): write(change, "remove_node", subject: "\(node)")
            case (let old?, let new?) where old != new:
                write(change, "promote_node", subject: "\(node)", outcome: new)
            default: continue
            }
        }
    }
}

extension Membership {
    /// The role of a node that remains a member.
    fileprivate func roleName(of node: NodeID) -> String? {
        if voters.contains(node) { return "voter" }
        return learners.contains(node) ? "learner" : nil
    }
}
