internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Decides whether this node abstains from elections, because another one knows a later state than its directory.
///
/// A node cannot see that its own disk was rolled back. So after a start it waits until each declared name has answered
/// or failed. One objection suspends it for the life of its process. That needs less proof than a withdrawal, because
/// it is not stored, and because the node still follows a leader: the others can elect one without it.
struct Objections: Sendable {
    struct Objection: Sendable {
        enum Reason: Sendable {
            /// The sender has seen more batches of this directory, or another process that uses it.
            case rolledBack
            /// The sender has committed this node's removal, which this log does not contain.
            case removed
            /// The sender's cluster was restored from a backup of this one, and grants leases.
            case replaced
        }

        let reason: Reason
        let name: String
        let sender: NodeIdentity
        let process: Incarnation
        let cluster: ClusterID
        /// Whether it arrived after the wait at the start.
        let isLate: Bool
    }

    /// How long a silent name delays a node that has started.
    static let maxStartWait = Nanoseconds.seconds(3)
    /// How long a node waits for the dials of nodes that it does not declare. That is less than an election timeout.
    static let minStartWait = Nanoseconds.milliseconds(450)
    /// At this limit, further objections are ignored, and the oldest copy is forgotten.
    private static let maxCount = Membership.memberLimit

    /// At most one of each name.
    private(set) var received: [Objection] = []
    /// The processes that this node has found rolled back. What they say counts for nothing.
    private(set) var copies: [Incarnation] = []
    private(set) var isStarting = true
    /// The first turn. The recovery of the journal may have taken long before it.
    private var startedAt: MonotonicTime?
    /// The objection that suspends this node.
    private(set) var current: Objection?

    var abstains: Bool {
        #if PLANTED_BUGS
        if planted(.voteBeforeObjections) { return false }
        #endif
        return isStarting || current != nil
    }

    // MARK: The start

    /// Ends the wait after the start, if that is due.
    /// - Parameters:
    ///   - isHeard: Whether each declared name has answered or failed.
    ///   - declaresPeers: Whether there are other voters, and this node declares them all.
    /// - Returns: When to check again.
    mutating func checkStart(isHeard: Bool, declaresPeers: Bool, now: MonotonicTime) -> MonotonicTime {
        guard isStarting else { return .never }
        let start = startedAt ?? now
        let end = start + (!isHeard ? Self.maxStartWait : declaresPeers ? .zero : Self.minStartWait)
        (startedAt, isStarting) = (start, now < end)
        return isStarting ? end : .never
    }

    /// A directory that has just founded a cluster has no past.
    mutating func skipStartWait() { isStarting = false }

    // MARK: Reports

    /// Records this node's verdict on another process.
    mutating func recordVerdict(on process: Incarnation, isRolledBack: Bool) {
        copies.removeAll { $0 == process }
        if isRolledBack { copies = copies.suffix(Self.maxCount - 1) + [process] }
    }

    /// Records the objection in the report of an authenticated node, if it has one.
    /// - Parameters:
    ///   - process: This node's process.
    ///   - isDeclared: Whether the sender's name is in this node's list.
    mutating func record(_ report: NodeReport, process: Incarnation, isDeclared: Bool, _ context: AutomationContext) {
        let isGrantingSuccessor =
            report.membership?.predecessor == context.cluster && !report.restore.isUnused
            && !report.restore.isInQuarantine
        // The restored cluster has given way, or the operator has emptied that node. A report that merely does not show a
        // successor proves nothing: the first one on a connection has no membership, and a starting node has no state.
        received.removeAll {
            $0.reason == .replaced && $0.name == report.peerAddress
                && (report.cluster != $0.cluster || report.restore.isInQuarantine)
        }
        guard report.fault == nil, report.cluster != .uninitialized else { return }
        let id = context.identity.node
        let reason: Objection.Reason
        if report.rolledBackProcess == process {
            reason = .rolledBack
        } else if report.cluster == context.cluster, context.membership.isVoter(id),
            report.membership?.hasRemoved(id) == true
        {
            reason = .removed
        } else if isGrantingSuccessor, isDeclared,
            isStarting || context.leaderless >= Enrollment.minLeaderless
        {
            reason = .replaced
        } else {
            return
        }
        received.removeAll { $0.name == report.peerAddress }
        guard received.count < Self.maxCount else { return }
        received.append(
            Objection(
                reason: reason, name: report.peerAddress, sender: report.identity, process: report.process,
                cluster: report.cluster, isLate: !isStarting))
    }

    /// Chooses the objection that counts.
    /// - Parameter reports: The newest reports of other nodes.
    mutating func update(reports: [NodeReport], _ context: AutomationContext) {
        let others = reports.filter { $0.cluster == context.cluster }
        // A cluster that works beside its successor gains nothing if its nodes drop out one by one.
        if others.contains(where: \.hasLeader) { received.removeAll { $0.reason == .replaced } }
        current = received.first { objection in
            guard !copies.contains(objection.process), !context.isBlocked(objection.name) else { return false }
            return objection.reason == .replaced
                || objection.cluster == context.cluster && Self.mayBeMember(objection, others, context)
        }
    }

    /// An old directory may not know the sender. But a removed node may be compromised, and must stop nothing.
    private static func mayBeMember(_ objection: Objection, _ others: [NodeReport], _ context: AutomationContext)
        -> Bool
    {
        let (id, own) = (objection.sender.node, context.membership)
        guard !own.hasRemoved(id), !others.contains(where: { $0.membership?.hasRemoved(id) == true }) else {
            return false
        }
        if let member = own.member(id) {
            return member.peerAddress == objection.name && member.incarnation == objection.sender.incarnation
        }
        // It may have made up its ID. A majority would know it. This node's word counts once it has waited for objections,
        // and only if there is a removed node at all.
        let countsItself = objection.isLate && own.highestID.rawValue > UInt64(own.members.count)
        return !own.isQuorum { voter in
            voter == context.identity.node && countsItself
                || others.contains { $0.identity.node == voter && $0.membership.map { $0.highestID < id } == true }
        }
    }
}

extension Objections.Objection {
    var problem: Problem {
        let node = "node \(sender.node) at \(name)"
        switch reason {
        case .rolledBack, .removed:
            let evidence =
                reason == .removed ? "has committed its removal" : "has seen a later state of its data directory"
            return Problem(
                .diskRolledBack, "\(node) \(evidence), so it does not vote",
                next: "start the other nodes, and give all the same list; it then joins with a new ID")
        case .replaced:
            return Problem(
                .restoreConflict,
                "\(name) was restored from a backup of this cluster and grants leases, so it does not vote",
                next: "unless it joins that cluster within a minute, start it with an empty directory")
        }
    }
}

extension Membership {
    /// Whether a node was a member, and is none any more. IDs are never reused.
    func hasRemoved(_ id: NodeID) -> Bool { id <= highestID && member(id) == nil }
}

extension Automation {
    /// Decides whether this node abstains from elections, and logs a suspension.
    mutating func checkObjections(_ context: AutomationContext, _ output: inout TurnOutput) {
        let voters = context.membership.members.filter { context.membership.isVoter($0.id) }
        let declaresPeers = voters.count > 1 && voters.allSatisfy { declaration.list.contains($0.peerAddress) }
        let due = objections.checkStart(isHeard: discovery.hasHeardAll, declaresPeers: declaresPeers, now: context.now)
        nextCheck = min(nextCheck, due)
        guard !objections.received.isEmpty || objections.current != nil, fault == nil else { return }
        let wasSuspended = objections.current != nil
        objections.update(reports: trustedReports, context)
        if let problem = objections.current?.problem, !wasSuspended {
            output.log(.warning, "suspended", "this node is suspended: \(problem.cause); \(problem.nextStep)")
        } else if objections.current == nil, wasSuspended {
            output.log(.info, "suspension_ended", "the objection against this node no longer counts")
        }
    }
}
