internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Decides whether this node abstains from elections, because another node knows a later state than this node's
/// directory.
///
/// A node cannot see that its own disk was rolled back, or that a restore has replaced its cluster. Another node has to
/// tell it, with an *objection*. So after a start, the node abstains until each declared node has answered or failed,
/// for at most ``maxStartWait``.
///
/// One objection that counts *suspends* the node: it neither votes nor leads. ``update(reports:_:)`` decides again at
/// each check which objection counts, and the suspension ends when none does. That happens, for example, if the sender
/// turns out to be removed, blocked or rolled back itself, or if a restore turns out to be a mistake. Objections are
/// not stored, so a restart forgets them.
///
/// A suspension needs less proof than a withdrawal, because it can end, and because the node still follows a leader
/// that the other nodes elect.
struct Objections: Sendable {
    struct Objection: Sendable {
        enum Reason: Sendable {
            /// The sender has seen more batches of this directory, or another process that uses it.
            case rolledBack
            /// The sender has committed this node's removal, which this log does not contain.
            case removed
            /// The sender's cluster was restored from a backup of this one, and its quarantine has ended.
            case replaced
        }

        let reason: Reason
        let name: String
        let sender: NodeIdentity
        let process: Incarnation
        let cluster: ClusterID
        /// Whether it arrived after the wait at the start.
        let isLate: Bool
        /// Whether the sender's cluster was restored, and has granted nothing since.
        let isFromUnusedRestore: Bool
    }

    /// How long a silent name delays a node that has started.
    static let maxStartWait = Nanoseconds.seconds(3)
    /// How long a node waits for the dials of nodes that it does not declare. That is less than an election timeout.
    static let minStartWait = Nanoseconds.milliseconds(450)
    /// At this limit, further objections are ignored, and the oldest copy is forgotten.
    private static let maxCount = Membership.memberLimit

    /// At most one of each name.
    private(set) var received: [Objection] = []
    /// The processes that this node has found rolled back. Their reports and objections are ignored.
    private(set) var copies: [Incarnation] = []
    private(set) var isStarting = true
    /// The first turn. The recovery of the journal may have taken long before it.
    private var startedAt: MonotonicTime?
    /// The objection that suspends this node.
    private(set) var current: Objection?
    /// See ``NodeReport/mistakenRestore``.
    private(set) var mistakenRestore = ClusterID.uninitialized

    var abstains: Bool {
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
        let wait: Nanoseconds =
            if !isHeard {
                Self.maxStartWait
            } else if declaresPeers {
                .zero
            } else {
                // An old disk may come with an old list. A witness that is missing from that list must dial this node.
                Self.minStartWait
            }
        let end = start + wait
        startedAt = start
        isStarting = now < end
        return isStarting ? end : .never
    }

    /// Ends the wait of a node that has just initialized a cluster. No node can have seen a later state of its directory.
    mutating func skipStartWait() { isStarting = false }

    // MARK: Reports

    /// Records this node's verdict on another process.
    mutating func recordVerdict(on process: Incarnation, isRolledBack: Bool) {
        copies.removeAll { $0 == process }
        if isRolledBack { copies = copies.suffix(Self.maxCount - 1) + [process] }
        assert(copies.count <= Self.maxCount, "the list of copies is bounded")
    }

    /// Records the objection in the report of an authenticated node, if it has one.
    /// - Parameters:
    ///   - process: This node's process.
    ///   - isDeclared: Whether the sender's name is in this node's list.
    mutating func record(_ report: NodeReport, process: Incarnation, isDeclared: Bool, _ context: AutomationContext) {
        dropObjectionOfFormerSuccessor(report)
        let isSuccessor = isDeclared && report.membership?.predecessor == context.cluster
        if isSuccessor, context.leader != nil { mistakenRestore = report.cluster }
        // In a rolling restart, each node passes that knowledge on to the next.
        let isPeer = isDeclared && report.cluster == context.cluster
        if isPeer, mistakenRestore == .uninitialized { mistakenRestore = report.mistakenRestore }
        guard let reason = reason(in: report, against: process, isSuccessor: isSuccessor, context) else { return }
        received.removeAll { $0.name == report.peerAddress }
        guard received.count < Self.maxCount else { return }
        received.append(
            Objection(
                reason: reason, name: report.peerAddress, sender: report.identity, process: report.process,
                cluster: report.cluster, isLate: !isStarting, isFromUnusedRestore: report.restore.isUnused))
    }

    /// Suppose that a restore was a mistake. The operator empties the restored node, or that node returns to its
    /// quarantine. It then grants no leases, so this node may vote again.
    ///
    /// A report that merely fails to show a successor is not enough. The first report on a connection has no membership,
    /// and a node that is starting has no state yet.
    private mutating func dropObjectionOfFormerSuccessor(_ report: NodeReport) {
        received.removeAll { objection in
            guard objection.reason == .replaced, objection.name == report.peerAddress else { return false }
            let hasLeftSuccessor = report.cluster != objection.cluster
            return hasLeftSuccessor || report.restore.isInQuarantine
        }
    }

    /// Returns why a report objects to this node's process, or nil if it does not object.
    private func reason(
        in report: NodeReport, against process: Incarnation, isSuccessor: Bool, _ context: AutomationContext
    ) -> Objection.Reason? {
        let hasSoundData = report.fault == nil && report.cluster != .uninitialized
        guard hasSoundData else { return nil }
        if report.rolledBackProcess == process { return .rolledBack }

        // A disk from before this node's removal still lists it as a voter. With other old disks, it could elect a leader.
        let id = context.identity.node
        let provesRemoval = report.cluster == context.cluster && report.membership?.hasRemoved(id) == true
        if provesRemoval, context.membership.isVoter(id) { return .removed }

        // Old nodes that return after a restore could elect a leader, and both clusters would grant the same lease. But a
        // mistaken restore must not stop a cluster that works, even if that cluster is in the middle of an election.
        let mayGrant = report.hasState && !report.restore.isInQuarantine
        let isOutOfService = isStarting || context.leaderless >= Enrollment.minLeaderless
        if isSuccessor, mayGrant, isOutOfService { return .replaced }
        return nil
    }

    // MARK: The objection that counts

    /// Chooses the objection that counts.
    /// - Parameter reports: The newest reports of other nodes.
    mutating func update(reports: [NodeReport], _ context: AutomationContext) {
        assert(received.count <= Self.maxCount, "the list of objections is bounded")
        let peers = reports.filter { $0.cluster == context.cluster }
        // Suppose that this cluster has a leader beside its successor. A rolling restart would suspend one node after the
        // other, and end in an outage. In that case the successor stops granting instead: see `checkRivals`.
        if peers.contains(where: \.hasLeader) { received.removeAll { $0.reason == .replaced } }
        // The mistaken restore may have taken one of three machines. The cluster then has no leader while another node
        // restarts, but the third node remembers that it had one.
        received.removeAll { [mistakenRestore] in
            $0.reason == .replaced && $0.isFromUnusedRestore && $0.cluster == mistakenRestore
        }
        current = received.first { objection in
            let isSenderTrusted = !copies.contains(objection.process) && !context.isBlocked(objection.name)
            guard isSenderTrusted else { return false }
            switch objection.reason {
            case .replaced: return true
            case .rolledBack, .removed:
                return objection.cluster == context.cluster && Self.mayBeMember(objection, peers, context)
            }
        }
    }

    /// Whether the sender of an objection may be a current member.
    ///
    /// A rolled-back directory does not know the members that joined later, and their objections must count. But a removed
    /// node may be compromised, and must not be able to suspend a member.
    /// - Parameter peers: The reports of other nodes of this cluster.
    private static func mayBeMember(_ objection: Objection, _ peers: [NodeReport], _ context: AutomationContext) -> Bool
    {
        let id = objection.sender.node
        let isRemoved = context.membership.hasRemoved(id) || peers.contains { $0.membership?.hasRemoved(id) == true }
        if isRemoved { return false }
        guard let member = context.membership.member(id) else { return !hasInventedID(objection, peers, context) }
        // A removed node could object under the ID of a member, but its certificate does not have that member's name.
        return member.peerAddress == objection.name && member.incarnation == objection.sender.incarnation
    }

    /// A removed node could object under an ID that it has invented. A real member's ID was committed, so an ID is invented
    /// if a majority of the voters has never heard of it.
    private static func hasInventedID(_ objection: Objection, _ peers: [NodeReport], _ context: AutomationContext)
        -> Bool
    {
        let id = objection.sender.node
        let membership = context.membership
        assert(id > membership.highestID, "each lower ID belongs to a member or to a removed node")
        // This node may not know the ID because its own disk was rolled back. So it counts towards that majority only if its
        // wait at the start has passed without this objection, and only if it knows of a removed node that could lie.
        let knowsRemovedNode = membership.highestID.rawValue > UInt64(membership.members.count)
        let countsItself = objection.isLate && knowsRemovedNode
        return membership.isQuorum { voter in
            if voter == context.identity.node, countsItself { return true }
            return peers.contains { peer in
                guard peer.identity.node == voter, let highestID = peer.membership?.highestID else { return false }
                return highestID < id
            }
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
                "\(name) was restored from a backup of this cluster and may grant leases, so this node does not vote",
                next: "unless it joins that cluster within a minute, start it with an empty directory")
        }
    }
}

extension Membership {
    /// Whether a node is a former member. IDs are never reused.
    func hasRemoved(_ id: NodeID) -> Bool { id <= highestID && member(id) == nil }
}

extension Automation {
    /// Decides whether this node abstains from elections, and logs a suspension.
    mutating func checkObjections(_ context: AutomationContext, _ output: inout TurnOutput) {
        let voters = context.membership.members.filter { context.membership.isVoter($0.id) }
        let declaresPeers = voters.count > 1 && voters.allSatisfy { declaration.list.contains($0.peerAddress) }
        let due = objections.checkStart(isHeard: discovery.hasHeardAll, declaresPeers: declaresPeers, now: context.now)
        nextCheck = min(nextCheck, due)
        let wasSuspended = objections.current != nil
        let mayChange = wasSuspended || !objections.received.isEmpty
        // A node with a fault has already left consensus.
        guard mayChange, fault == nil else { return }
        objections.update(reports: trustedReports, context)
        if let problem = objections.current?.problem, !wasSuspended {
            output.log(.warning, "suspended", "this node is suspended: \(problem.cause); \(problem.nextStep)")
        } else if objections.current == nil, wasSuspended {
            output.log(.info, "suspension_ended", "this node is no longer suspended, and may vote again")
        }
    }
}
