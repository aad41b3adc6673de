internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The membership changes of a leader.
extension Automation {
    mutating func updateTimers(_ raft: borrowing RaftNode, _ context: AutomationContext) {
        if raft.isLeader, context.isReady {
            return timers.sample(raft.peers, sending: context.snapshots, in: raft.term, now: context.now)
        }
        // A leader that has restarted may win the next election, so a node without timers takes those of any member.
        for member in context.membership.members {
            let isWatching = context.isReady && member.id == context.leader
            guard let contact = discovery.contact(named: member.peerAddress),
                contact.report.identity.incarnation == member.incarnation, !contact.report.timers.isEmpty,
                isWatching || timers.timers.areZero && !contact.report.timers.areZero
            else { continue }
            timers.copy(contact.report.timers, now: contact.receivedAt)
            return timers.rewind(until: context.now, except: isWatching ? AutomationTimes.reportInterval : .zero)
        }
        timers.rewind(until: context.now)
    }

    mutating func planMembership(
        _ own: NodeReport, _ raft: inout RaftNode, _ context: AutomationContext, _ output: inout TurnOutput
    ) -> AutomationAction? {
        // The setting and the level are current only once an entry of this term is applied.
        guard !context.isLevelChanging else { return nil }
        guard !context.isMembershipChanging else {
            report(.working, "a change of the nodes is in progress", now: context.now, &output)
            return nil
        }
        let diverged = discovery.contacts.map(\.report).filter {
            $0.cluster == context.cluster
                && ($0.fault == .diverged || $0.joinRequest == context.cluster && raft.log.lacks($0.committed))
        }
        let planner = MembershipPlanner(
            list: declaration.list, own: own, membership: context.membership, timers: timers, discovery: discovery,
            maxSilence: reportLifetime, now: context.now, diverged: diverged.map(\.peerAddress))
        let steps = planner.steps
        for case .change in steps where !context.isPaused { return .changeMembership(steps) }
        propose(steps, to: &raft, context, &output)
        return nil
    }

    /// Holds back the changes of voters until a check has shown that the new voters work.
    mutating func confirm(
        _ steps: [MembershipPlanner.Step], _ raft: inout RaftNode, _ peers: inout Peers, isDiskLow: Bool,
        now: TimeReading
    ) -> [MembershipPlanner.Step] {
        steps.map { step in
            guard case .change(let change, _) = step else { return step }
            guard voterCheck.check(change, &raft, &peers, isDiskLow: isDiskLow, now: now) != .passed else {
                return step
            }
            return voterCheck.lastObjection.map { .blocked("\(change.summary) waits: \($0)") }
                ?? .later("next is \(change.summary)")
        }
    }

    /// Proposes the first change that consensus accepts. Without one, reports what the steps wait for.
    mutating func propose(
        _ steps: [MembershipPlanner.Step], to raft: inout RaftNode, _ context: AutomationContext,
        _ output: inout TurnOutput
    ) {
        var (state, notes) = (steps.isEmpty ? AutomationStatus.State.idle : .working, [String]())
        for step in steps {
            switch step {
            case .later(let note): notes.append(note)
            case .blocked(let note): (state, notes) = (.waiting, notes + [note])
            case .change(let change, _) where context.isPaused: notes.append("next is \(change.summary)")
            case .change(let change, let reason):
                guard let refusal = append(change, because: reason, to: &raft, now: context.time, &output) else {
                    voterCheck = VoterCheck()
                    return report(.working, change.summary, now: context.now, &output)
                }
                (state, notes) = (.waiting, notes + ["\(change.summary) is refused: \(refusal)"])
            }
        }
        if context.isPaused { (state, notes) = (.paused, ["the setting automation is off"] + notes) }
        let message = notes.isEmpty ? Self.idleMessage : notes.joined(separator: "; ")
        report(state, message, isLogged: !steps.isEmpty, now: context.now, &output)
    }

    /// - Returns: Why consensus refuses the change. Nil if it was appended.
    private func append(
        _ change: MembershipChange, because reason: String, to raft: inout RaftNode, now: TimeReading,
        _ output: inout TurnOutput
    ) -> String? {
        switch raft.proposeMembershipChange(change, requestedBy: Self.identity, now: now) {
        case .refused(let refusal):
            let message = Refusal(refusal, retryAfter: .zero).message
            return message.isEmpty ? "the leader is changing" : message
        case .appended:
            output.hit(change.automationMark)
            output.log(.info, "node_change", "\(change.summary): \(reason)")
            return nil
        }
    }
}

extension MembershipChange {
    fileprivate var automationMark: ReplicaMark {
        switch self {
        case .addLearner: .declaredNodeAdded
        case .reconfigure(_, []): .declaredNodePromoted
        case .reconfigure([], _): .undeclaredNodeRemoved
        case .reconfigure: .declaredNodeReplaced
        }
    }
}
