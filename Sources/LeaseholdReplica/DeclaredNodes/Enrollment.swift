internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Decides how a declared node becomes a member: as a founder, or by a join request to the leader of a cluster.
///
/// A node asks to join if its directory is empty, was removed or has a fault, or if its cluster was replaced by
/// a restore. A node touches its directory only when a committed membership contains the next one. So a node that no
/// leader declares keeps its data, and the next directory belongs to a cluster from its first byte on.
struct Enrollment {
    enum Decision: Hashable {
        /// The node stays what it is.
        case stay
        /// All declared nodes are empty and agree. Only `leasehold init` initializes their cluster.
        case awaitInitialization
        /// This node is a founder, and stores the first entry.
        case found(BootstrapEntry)
        /// It asks the leader of this cluster to add it.
        case requestJoin(cluster: ClusterID)
        case startOver(NextDirectory)
        /// It cannot become a member now, for this reason.
        case wait(String)
    }

    let declaration: Declaration
    /// This node's own report.
    let own: NodeReport
    /// For how long this process has run.
    let uptime: Nanoseconds
    /// For how long this node has not heard from a leader.
    let leaderless: Nanoseconds
    let discovery: Discovery
    let now: MonotonicTime
    var hasDivergedBefore = false
    /// See ``Objections/copies``.
    var copies: [Incarnation] = []

    /// How old the responses may be from which a cluster is initialized. A directory may be wiped at any time.
    static let maxConfirmationAge = Nanoseconds.seconds(2)

    /// How long a member has to be without a leader before another node can prove its removal. An election is shorter.
    static let minLeaderless = Nanoseconds.seconds(3)

    /// The page for operators whose cluster has lost a majority.
    static let restoreAdvice =
        "if a majority has lost its data, restore a backup (manual: operate/backup-and-restore.md)"

    /// For a node that knows its cluster, but no node with a log. That cluster may still work outside the list.
    static let missingDataAdvice = "start a node that has the cluster's data, or add one to the list; \(restoreAdvice)"

    /// Any other remedy would discard writes, or continue below tokens that were granted.
    static let divergenceAdvice =
        "keep all data directories, and run leasehold backup restore (manual: operate/backup-and-restore.md, Two histories)"

    static let rivalAdvice =
        "take an unrelated cluster out of the list. After a restore, keep the cluster that has granted leases, or any one, "
        + "and start the other nodes with empty directories "
        + "(manual: operate/backup-and-restore.md, If the restore was a mistake)"

    /// The machine or its program would damage the next directory too.
    static let repeatedDivergenceAdvice = "repair or replace the machine, and start it with an empty directory"

    static func rollbackAdvice(for name: String) -> String {
        "the data directory was rolled back or copied. If \(name) leads to this machine, the node joins with a new ID; "
            + "otherwise stop it"
    }

    var decision: Decision { own.cluster == .uninitialized ? decideAsEmpty() : decideWithData() }

    /// The reports of declared nodes that belong to a cluster. Any other node may be a removed one that is compromised.
    private var clusterReports: [NodeReport] {
        discovery.contacts.map(\.report).filter {
            $0.cluster != .uninitialized && declaration.list.contains($0.peerAddress) && !copies.contains($0.process)
        }
    }

    /// Any node with data that has this one in its list. It can only prevent a bootstrap.
    private var nodeWithData: NodeReport? { discovery.contacts.map(\.report).first { $0.cluster != .uninitialized } }

    /// A declared node whose empty directory has seen a cluster.
    private var nodeThatSawCluster: NodeReport? {
        ([own] + declaration.list.names.compactMap { discovery.contact(named: $0)?.report }).first {
            $0.seenCluster != .uninitialized
        }
    }

    /// Whether this node may take part in a bootstrap.
    var mayBootstrap: Bool {
        own.cluster == .uninitialized && declaration.list.contains(own.peerAddress)
            && nodeWithData == nil && own.seenCluster == .uninitialized && uptime >= declaration.initializationDelay
    }

    // MARK: Empty directories

    private func decideAsEmpty() -> Decision {
        let reports = clusterReports
        for report in reports {
            if let entry = unsafe try? BootstrapEntry(payload: report.firstEntry.span.bytes),
                entry.membership.clusterID == report.cluster,
                entry.membership.member(own.identity.node)?.incarnation == own.identity.incarnation
            {
                return .found(entry)
            }
        }
        let working = Self.workingClusters(in: reports)
        if working.count == 1 { return join(working[0], reports) }
        if working.count > 1 {
            let ids = working.map(\.description).joined(separator: " and ")
            return .wait(
                "the declared nodes belong to clusters \(ids); \(Self.rivalAdvice)")
        }
        if let report = reports.first {
            let hasLog = reports.contains { $0.newestMembershipIndex > .zero }
            return .wait(
                "this node is empty, and waits for a leader of cluster \(report.cluster), to which \(report.peerAddress) "
                    + "belongs; \(hasLog ? Self.restoreAdvice : Self.missingDataAdvice)")
        }
        if let other = nodeWithData {
            return .wait(
                "\(other.clientAddress) declares this node for cluster \(other.cluster); add it to this node's list")
        }
        if let node = nodeThatSawCluster {
            return .wait(
                "this node is empty, and waits for a node of cluster \(node.seenCluster), which \(node.peerAddress) "
                    + "has seen; start one, or add one to the list; \(Self.restoreAdvice)")
        }
        return decideBootstrap()
    }

    private func decideBootstrap() -> Decision {
        guard let id = declaration.list.founderID(of: own.peerAddress) else {
            return .wait("\(own.peerAddress) is not in this node's list, and no cluster has declared it")
        }
        var obstacles: [String] = []
        for name in declaration.list.names where name != own.peerAddress {
            guard let contact = discovery.contact(named: name), contact.answered != nil else {
                obstacles.append(discovery.describeSilence(of: name))
                continue
            }
            if contact.report.declared != declaration.list.names {
                obstacles.append("\(name) has another list")
            }
        }
        guard obstacles.isEmpty else {
            return .wait("leasehold init needs all nodes running and empty: \(obstacles.joined(separator: ", "))")
        }
        // The list has changed since the directory was created.
        guard id == own.identity.node else {
            let identity = NodeIdentity(node: id, incarnation: own.process)
            return .startOver(NextDirectory(identity: identity, cluster: .uninitialized, keepsCurrent: false))
        }
        return .awaitInitialization
    }

    // MARK: Initialization

    /// The response to `leasehold init` at an empty node. Nil if this node initializes the cluster now.
    ///
    /// Only the first node of the list does that, so concurrent commands cannot create two first entries.
    func response(to request: InitializeRequest) -> InitializeResponse? {
        if let report = clusterReports.first(where: \.isReady) ?? clusterReports.first {
            return .exists(report.cluster, isReady: report.isReady)
        }
        if let node = nodeThatSawCluster { return .seen(node.seenCluster, by: node.peerAddress) }
        let (decision, first) = (decision, declaration.list.nodes[0])
        if case .wait(let reason) = decision { return .wait(reason) }
        guard first.peerAddress == own.peerAddress else { return .redirect(clientAddress: first.clientAddress) }
        guard decision == .awaitInitialization, own.stopStage == .running else {
            return .wait("\(own.peerAddress) is stopping or restarting")
        }
        guard mayBootstrap else { return .wait("\(own.peerAddress) has just started, and listens for a cluster") }
        guard let ticket = request.ticket, ticket.process == own.process, ticket.issuedAt <= now,
            now - ticket.issuedAt <= AutomationTimes.ticketLifetime
        else { return .confirm(InitializeRequest.Ticket(process: own.process, issuedAt: now)) }
        return isInitializationConfirmed(since: ticket.issuedAt) ? nil : .confirm(ticket)
    }

    /// Whether all other declared nodes have agreed, in responses to requests that were sent at this time or later.
    private func isInitializationConfirmed(since start: MonotonicTime) -> Bool {
        declaration.list.names.allSatisfy { name in
            if name == own.peerAddress { return true }
            guard let contact = discovery.contact(named: name), let answered = contact.answered else {
                return false
            }
            return contact.report.mayBootstrap && contact.report.identity.node == declaration.list.founderID(of: name)
                && answered.sentAt >= start && now - answered.sentAt <= Self.maxConfirmationAge
        }
    }

    // MARK: Directories with data

    private func decideWithData() -> Decision {
        let reports = clusterReports
        let mayFollowRestore = leaderless >= AutomationTimes.restoreDelay
        let related = reports.filter {
            $0.cluster == own.cluster || (mayFollowRestore && $0.isFollowed(byNodesOf: own.cluster))
        }
        let working = Self.workingClusters(in: related)
        if working.count == 1, working[0] != own.cluster { return join(working[0], related) }
        switch own.fault {
        case .diverged: return .wait("this node has committed entries that a leader lacked; \(Self.divergenceAdvice)")
        case .rolledBack where working != [own.cluster]:
            return .wait(
                "this node's data directory was rolled back, and the others have no leader; \(Self.restoreAdvice)")
        case .stateDiverged where hasDivergedBefore:
            return .wait("this node's state has diverged for the second time; \(Self.repeatedDivergenceAdvice)")
        case .stateDiverged where working != [own.cluster]:
            return .wait("this node's state has diverged, and the others have no leader")
        case .rolledBack, .stateDiverged: break
        case nil: guard isRemoved(by: related) else { return .stay }
        }
        guard working == [own.cluster] else {
            return .wait("this node was removed from cluster \(own.cluster), and reaches no node of it with a leader")
        }
        return join(own.cluster, related)
    }

    /// Whether the sender of a report is a member of this node's cluster, and may therefore report a rollback.
    func isCurrentMember(_ report: NodeReport) -> Bool {
        guard own.cluster != .uninitialized, report.cluster == own.cluster else { return false }
        func isMember(in view: NodeReport) -> Bool {
            let member = view.membership?.member(report.identity.node)
            return member?.incarnation == report.identity.incarnation && member?.peerAddress == report.peerAddress
        }
        // An old directory may know none of the present members.
        return isMember(in: own) || clusterReports.count(where: isMember) > declaration.list.names.count / 2
    }

    /// Whether a committed membership proves that this directory was removed. IDs are never reused, so that is final.
    private func isRemoved(by reports: [NodeReport]) -> Bool {
        let id = own.identity.node
        func proves(_ report: NodeReport) -> Bool {
            guard report.cluster == own.cluster, let membership = report.membership else { return false }
            return membership.hasRemoved(id)
        }
        // No other node can make a member give up its directory while a leader replicates to it.
        return proves(own) || !own.hasLeader && leaderless >= Self.minLeaderless && reports.contains(where: proves)
    }

    // MARK: Joining

    /// The clusters with a leader. A restored one does not count while its predecessor works: that restore was a mistake.
    private static func workingClusters(in reports: [NodeReport]) -> [ClusterID] {
        let working = reports.filter(\.hasLeader)
        var clusters: [ClusterID] = []
        for report in working where !clusters.contains(report.cluster) {
            guard let membership = report.membership, !working.contains(where: { $0.cluster == membership.predecessor })
            else { continue }
            clusters.append(report.cluster)
        }
        return clusters
    }

    /// Asks to join a cluster, until one of its committed memberships contains the next directory.
    private func join(_ cluster: ClusterID, _ reports: [NodeReport]) -> Decision {
        for report in reports where report.cluster == cluster {
            guard let member = report.membership?.members.first(where: { $0.incarnation == own.process }) else {
                continue
            }
            let identity = NodeIdentity(node: member.id, incarnation: member.incarnation)
            let hasLog = own.newestMembershipIndex > .zero
            return .startOver(NextDirectory(identity: identity, cluster: cluster, keepsCurrent: hasLog))
        }
        return .requestJoin(cluster: cluster)
    }
}
