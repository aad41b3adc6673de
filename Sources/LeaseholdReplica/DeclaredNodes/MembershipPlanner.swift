internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Decides a leader's next step towards a membership whose voters are the declared nodes.
///
/// Adding a learner changes no quorum, so the leader's own list suffices. Removing a member needs the lists of the
/// others too. Otherwise leaders with different lists would remove and add the same nodes without end.
struct MembershipPlanner {
    /// One thing that differs from the list.
    enum Step: Hashable {
        /// A change that can be made now, and why.
        case change(MembershipChange, reason: String)
        /// A change that follows after a fixed time.
        case later(String)
        /// A change that needs another node or an operator.
        case blocked(String)
    }

    /// The fewest voters that a removal leaves.
    static let minVoters = 3

    let list: NodeList
    /// The leader's own report.
    let own: NodeReport
    /// Committed, and not joint.
    let membership: Membership
    let timers: MemberTimers
    let discovery: Discovery
    /// A member that has been silent for this long is unreachable.
    let maxSilence: Nanoseconds
    let now: MonotonicTime
    /// The names of nodes with committed entries that the leader lacks.
    var diverged: [String] = []

    /// Everything that differs from the list, the most urgent first.
    var steps: [Step] {
        let learners = membership.members.filter { !membership.isVoter($0.id) && isDeclared($0) }
        let additions = learners.map(step(forLearner:)) + list.names.compactMap(step(forName:))
        let isJoining = additions.contains { if case .change(.addLearner, _) = $0 { true } else { false } }
        return [isJoining ? nil : missingIntroducer].compactMap(\.self) + additions + [removal].compactMap(\.self)
    }

    /// The newest report from a member's directory.
    private func report(of member: Member) -> NodeReport? {
        ([own] + discovery.contacts.map(\.report)).first {
            $0.cluster == own.cluster && $0.peerAddress == member.peerAddress
                && $0.identity == NodeIdentity(node: member.id, incarnation: member.incarnation)
        }
    }

    private func isDeclared(_ member: Member) -> Bool { list.contains(member.peerAddress) }

    /// Whether a member may be replaced: neither consensus nor discovery has heard from its directory.
    private func isGone(_ id: NodeID) -> Bool {
        // The member may have returned after the last report of the previous leader.
        return timers.unanswered(id) >= AutomationTimes.reportInterval
            && timers[id].silent >= AutomationTimes.replacementDelay && membership.member(id).flatMap(report) == nil
    }

    private func describe(_ member: Member) -> String { "node \(member.id) at \(member.peerAddress)" }

    // MARK: Learners

    private func step(forLearner learner: Member) -> Step {
        let (delay, silence) = (AutomationTimes.promotionDelay, AutomationTimes.replacementDelay)
        // A founder that had missed the first entry may have asked to join, received the entry after all, and lead now.
        let other = learner.peerAddress == own.peerAddress ? own : discovery.contact(named: learner.peerAddress)?.report
        if let other, other.identity.incarnation != learner.incarnation,
            other.process != learner.incarnation || other.joinRequest != own.cluster
        {
            let reason = "another data directory answers for \(describe(learner))"
            guard isGone(learner.id) else { return .later("\(reason), which is removed after \(silence) of silence") }
            return .change(.remove(learner.id), reason: "\(reason), which has been silent for \(silence)")
        }
        let isAnswering = timers.unanswered(learner.id) < maxSilence
        let isRunning = report(of: learner)?.stopStage ?? .running == .running
        guard isAnswering, isRunning, timers[learner.id].caughtUp >= delay else {
            return step(awaiting: learner, isAnswering: isAnswering)
        }
        guard let voter = membership.voter(sharingAddressWith: learner) else {
            return .change(.promote(learner.id), reason: "\(describe(learner)) has been caught up for \(delay)")
        }
        if isGone(voter) {
            return .change(
                .replace(voter, with: learner.id),
                reason: "\(describe(learner)) has the name of node \(voter), which has been silent for \(silence)")
        }
        guard timers[voter].silent >= maxSilence else {
            return .blocked("\(describe(learner)) has the name of node \(voter), which is alive; stop one of them")
        }
        return .later("\(describe(learner)) replaces node \(voter) once that has been silent for \(silence)")
    }

    /// Says why a learner cannot vote yet.
    private func step(awaiting learner: Member, isAnswering: Bool) -> Step {
        let catchUp = timers.catchUp(of: learner.id)
        var subject = describe(learner)
        if catchUp.duration >= AutomationTimes.catchUpTime {
            subject += " \(catchUp.describeLag(behind: own.committed.index)), and"
        }
        guard isAnswering || catchUp.isReceivingSnapshot else { return .blocked("\(subject) does not answer") }
        guard catchUp.timeWithoutProgress < AutomationTimes.catchUpTime else {
            return .blocked("\(subject) makes no progress; check its disk, its link and its log")
        }
        return .later("\(subject) votes once it has been caught up for \(AutomationTimes.promotionDelay)")
    }

    // MARK: New members

    /// A node without a log trusts only the nodes in its list. So if the list has dropped all members that answer, no
    /// declared node ever receives the data.
    private var missingIntroducer: Step? {
        let answering = membership.members.filter { timers.unanswered($0.id) < maxSilence }
        let receiving = membership.members.filter { timers.catchUp(of: $0.id).isReceivingSnapshot }
        guard !(answering + receiving).contains(where: isDeclared) else { return nil }
        // A list has the ports for clients.
        let names = answering.map(\.clientAddress).joined(separator: ", ")
        return .blocked(
            "no declared node with the cluster's data answers; unless one is merely down, "
                + "put \(names) back into the list of every node until the new nodes vote")
    }

    private func step(forName name: String) -> Step? {
        let members = membership.members.filter { $0.peerAddress == name }
        guard name != own.peerAddress, members.allSatisfy({ membership.isVoter($0.id) }) else { return nil }
        guard let report = discovery.contact(named: name)?.report else {
            return members.isEmpty
                ? .blocked("a declared node has not joined: \(discovery.describeSilence(of: name))") : nil
        }
        guard !diverged.contains(name) else {
            return .blocked("\(name) has committed entries that the leader lacks; \(Enrollment.divergenceAdvice)")
        }
        let known = membership.member(report.identity.node)
        if report.cluster == own.cluster, known?.incarnation == report.identity.incarnation { return nil }
        guard report.joinRequest == own.cluster else {
            if report.cluster == .uninitialized || report.cluster == own.cluster {
                return .blocked("\(name) does not ask to join; its log says why")
            }
            guard report.cluster == membership.predecessor, !own.restore.hasMetRival else {
                return .blocked(
                    "\(name) belongs to another cluster, \(report.cluster); correct the list or the volume, "
                        + "or keep one cluster (manual: operate/backup-and-restore.md, If the restore was a mistake)"
                )
            }
            return .later("\(name) follows the restore once it has had no leader for \(AutomationTimes.restoreDelay)")
        }
        let member = Member(
            id: membership.highestID.next, peerAddress: name, clientAddress: report.clientAddress,
            incarnation: report.process)
        if let conflict = own.levels.conflict(with: report.levels.supported, of: member.id) {
            return .blocked("\(name) cannot join: \(conflict)")
        }
        return .change(.addLearner(member), reason: "it is declared, and asks to join")
    }

    // MARK: Removal

    /// Whether a node has completed a round trip recently. A message alone may have been on its way for long.
    private func hasAnswered(_ report: NodeReport) -> Bool {
        report.process == own.process
            || discovery.contact(named: report.peerAddress)?.answered.map { now - $0.sentAt < maxSilence } ?? false
    }

    /// Removes all undeclared members in one step.
    private var removal: Step? {
        let undeclared = membership.members.filter { !isDeclared($0) }
        guard !undeclared.isEmpty else { return nil }
        let subject = "removing \(undeclared.map(describe).joined(separator: ", "))"
        let remaining = membership.members.filter { membership.isVoter($0.id) && isDeclared($0) }
        guard remaining.count >= Self.minVoters else {
            // A learner that cannot become a voter is reported by its own step.
            let joinedCount = list.names.count { name in membership.members.contains { $0.peerAddress == name } }
            if joinedCount >= Self.minVoters { return .later("\(subject) follows once the learners vote") }
            return .blocked("\(subject) would leave fewer than \(Self.minVoters) voters")
        }
        var agreeing = 0
        for voter in remaining {
            let (report, isReachable) = (report(of: voter), timers.unanswered(voter.id) < maxSilence)
            guard isReachable || report != nil else { continue }
            guard let report, report.declared == list.names else {
                return .blocked("\(subject) waits until \(describe(voter)) reports the same list")
            }
            // A voter that is stopping may have decided by the current membership that its exit is safe.
            if isReachable, report.stopStage == .running, hasAnswered(report) { agreeing += 1 }
        }
        guard agreeing > remaining.count / 2 else {
            return .blocked("\(subject) waits until a majority of the remaining voters is running")
        }
        return .change(
            .reconfigure(promote: [], remove: undeclared.map(\.id)),
            reason: "the list no longer has \(undeclared.map(\.peerAddress).joined(separator: ", "))")
    }
}
