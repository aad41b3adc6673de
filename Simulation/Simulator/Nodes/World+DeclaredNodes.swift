import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft

/// The state of a simulated machine that outlasts the directories of its node.
struct DeclaredProcess {
    /// The list in its configuration file.
    var list: [Int] = []
    /// The incarnation of the directory that it has opened last.
    var incarnation = Incarnation.unknown
    /// Whether that directory still exists and has a cluster. Otherwise the node's ID means nothing.
    var belongsToCluster = false
    /// Since when its disk has durably had the data of a cluster, or the record of one.
    var knowsClusterSince: UInt64?
    /// The directory that the node has asked for, until its process has ended.
    var nextDirectory: NextDirectory?
    /// The incarnation of the disk copy that it was given.
    var copiedDirectory: Incarnation?
    var runsOnCopy: Bool { copiedDirectory == incarnation }
    /// Whether it has recorded a fault of its directory.
    var hasWithdrawn = false
    /// When its process ended last.
    var endedAt: UInt64 = 0
    /// Its IP address, if DNS is simulated.
    var host: String?
    var nameIsStaleUntil: UInt64 = 0
    /// Whether it gets another IP address at its next start.
    var isRelocated = false
    /// Where it had seen the others when its process ended.
    var hints: [AddressHint] = []
    /// The IP addresses of connections that it has not seen yet. Never iterated.
    var sourceHosts: [ConnectionID: String] = [:]
    /// The names that it has dialed. Their tags follow all node IDs.
    private var names: [String] = []
    private static let firstNameTag: UInt64 = 1 << 32

    mutating func tag(of target: DialTarget) -> UInt64 {
        switch target {
        case .member(let id): return id.rawValue
        case .declared(let name):
            if !names.contains(name) { names.append(name) }
            return Self.firstNameTag + UInt64(names.firstIndex(of: name) ?? 0)
        }
    }

    func target(of tag: UInt64) -> DialTarget {
        tag < Self.firstNameTag ? .member(NodeID(tag)) : .declared(names[Int(tag - Self.firstNameTag)])
    }
}

/// What operators and machines do to declared nodes.
extension World {
    func schedule(_ plan: DeclaredPlan) {
        for node in nodes { node.declared.list = plan.lists[node.processIndex] }
        if self.plan.mistakes == nil { clusterOperator = SimulatedOperator(self) }
        for change in plan.changes {
            schedule(after: .milliseconds(Int64(change.at))) { [unowned self] in
                // A founder that gets another list before the first entry may give up the directory that the entry names.
                let isInitializing = nodes.contains(where: \.declared.belongsToCluster) && !areFoundersInitialized
                if !faultEngine.hasStopped, !isInitializing { declare(change.list, on: nodes[change.node]) }
            }
        }
        for loss in plan.diskLosses {
            schedule(after: .milliseconds(Int64(loss.at))) { [unowned self] in
                let node = nodes[loss.node]
                guard !faultEngine.hasStopped, mayLoseDisk(node) else { return }
                loseDisk(of: node)
                node.downHoldCount += 1
                schedule(after: .milliseconds(Int64(loss.lasts))) { [unowned self] in
                    if !faultEngine.hasStopped { removeDownHold(node) }
                }
            }
        }
    }

    /// Changes the list in a node's configuration file.
    package func declare(_ list: [Int], on node: SimulatedNode) {
        if checks.automation.cluster == nil { clusterOperator?.cancelCommand() }
        node.declared.list = list
        record(.log, node.processIndex) { "\(node.label) gets the list \(list.map { $0 + 1 })" }
        guard node.isUp else { return }
        deliver(.listChanged, to: node)
    }

    /// Gives all nodes a list. An empty node joins only through a node of its own list. So while the list names no
    /// member with a log, its nodes list all machines, as `status` advises.
    func declareEverywhere(_ list: [Int]) {
        let hasMemberWithLog = list.contains { isMember(nodes[$0]) && isIntact(nodes[$0].id) }
        let lacksMember = checks.automation.cluster != nil && !hasMemberWithLog
        for node in nodes {
            let own = lacksMember && list.contains(node.processIndex) ? Array(nodes.indices) : list
            if node.declared.list != own { declare(own, on: node) }
            // The founders may have had a newer program than a machine that has not restarted since.
            if plan.upgrade != nil, node.isUp, !isMember(node), node.knownLevel < checks.claims.level {
                markFault(of: node, "restarts for an upgrade")
                crash(node, losingPower: false)
                start(node)
            }
        }
        if !hasVoters(list) { schedule(after: .seconds(5)) { [unowned self] in declareEverywhere(list) } }
    }

    func declaration(of node: SimulatedNode) -> Declaration {
        guard let list = NodeList(node.declared.list.map { nodes[$0].listing }) else {
            preconditionFailure("the lists of a plan are validated")
        }
        let plan = plan.nodeLists
        var declaration = Declaration(own: node.listing, list: list)
        declaration.stopWait = .milliseconds(Int64(plan.stopWait))
        // Short runs would spend much of their time without a cluster.
        if !plan.repeatsInit { declaration.initializationDelay = .zero }
        declaration.hints = node.declared.hints
        return declaration
    }

    // MARK: Directories

    /// Whether each founder has stored the first entry.
    var areFoundersInitialized: Bool {
        checks.memberships.changeCount > 1 || checks.memberships.committed?.voters.allSatisfy(isIntact) == true
    }

    private func isIntact(_ id: NodeID) -> Bool { node(id).map { $0.durableImage(plan).lastIndex > .zero } ?? false }

    /// Whether the cluster survives the loss: no other name lacks the data of its member. A leader may count on a node
    /// that it has just heard from, so two losses at once can end any cluster.
    private func mayLoseDisk(_ victim: SimulatedNode) -> Bool {
        guard let committed = checks.memberships.committed else { return false }
        let memberships = [committed] + checks.memberships.newestMemberships
        // Fewer than three voters tolerate no loss. An operator's command in flight may lead to that.
        let current = [committed, membership]
        guard current.allSatisfy({ $0.voters.count >= 3 && (!$0.isJoint || $0.outgoing.count >= 3) }),
            !clients.contains(where: \.isChangingMembers)
        else { return false }
        return memberships.flatMap(\.members).allSatisfy { member in
            let wasRemoved = member.id <= committed.highestID && committed.member(member.id) == nil
            return wasRemoved || member.peerAddress == victim.listing.peerAddress || isIntact(member.id)
        }
    }

    /// Stops a node, and gives it an empty disk.
    package func loseDisk(of node: SimulatedNode) {
        // A scenario has marked all its faults itself.
        if plan.scenario == nil { markFault(of: node, "loses its disk") }
        crash(node, losingPower: true)
        forgetDirectory(of: node)
        node.disk.wipe()
    }

    /// Records that a node's directory is lost, before its contents are removed.
    func forgetDirectory(of node: SimulatedNode) {
        retireDirectory(of: node)
        (node.declared.hints, node.declared.knowsClusterSince) = ([], nil)
        checks.recordDisturbance(of: [node.processIndex], at: now)
    }

    private func retireDirectory(of node: SimulatedNode) {
        guard node.declared.belongsToCluster else { return }
        retiredImages[node.id] = DurableImage(of: node, plan)
        node.declared.belongsToCluster = false
    }

    /// Writes the record as the server does. The node ends if its disk fails.
    func recordSeenCluster(_ cluster: ClusterID, on node: SimulatedNode) {
        do throws(JournalError) { try SeenCluster.record(cluster, on: &node.disk) } catch {
            crash(node, losingPower: node.disk.isPowerLossDue)
            return node.scheduleRestart(self)
        }
        node.declared.knowsClusterSince = node.declared.knowsClusterSince ?? now
    }

    /// Does what the server does when a node withdraws. Crashes and delayed messages are no reason for that (property 52).
    func withdraw(_ node: SimulatedNode, for fault: DirectoryFault, of incarnation: Incarnation) {
        if fault != .rolledBack || !node.declared.runsOnCopy && !atlas.isDamaged(node.processIndex) {
            violate(.diskCopiesDoNotVote, by: node.label, "withdraws as \(fault)", "its disk has lost no synced write")
        }
        // Damage to the last batch is a rollback too. Such a node is outside the core, so it stays down.
        guard node.declared.runsOnCopy || plan.mistakes != nil else { return statistics.detectedDamage += 1 }
        node.declared.hasWithdrawn = (try? fault.record(for: incarnation, on: &node.disk)) != nil
        node.scheduleRestart(self)
    }

    /// Does what the server does when a node starts over. The disk may fail at each step.
    func startOver(_ node: SimulatedNode, with next: NextDirectory, _ configuration: ReplicaConfiguration) {
        checks.automation.checkStartOver(of: node, with: next, self)
        retireDirectory(of: node)
        do throws(JournalError) {
            try Replica.stage(next, on: &node.disk, configuration, seed: next.identity.incarnation.rawValue)
        } catch {
            if node.disk.isPowerLossDue { losePower(node) } else { node.disk.endProcess() }
            return node.scheduleRestart(self)
        }
        // A signal stays pending across the restart.
        if node.isStopRequested { node.scheduleRestart(self) } else { start(node) }
    }

    func recordDeclaredStart(of node: SimulatedNode, _ replica: Replica) {
        let incarnation = replica.directory.incarnation
        if incarnation != node.declared.incarnation { checks.recordWipe(of: node) }
        node.declared.incarnation = incarnation
        node.declared.belongsToCluster = replica.isInitialized
        (node.declared.sourceHosts, node.declared.nextDirectory) = ([:], nil)
        let isRelocated = exchange(&node.declared.isRelocated, with: false)
        let cache = max(plan.declared?.dnsCache ?? 0, isRelocated ? 10_000 : 0)
        guard cache > 0 || node.declared.host == nil && plan.faults.contains(where: { $0.kind == .relocation }) else {
            return
        }
        let host = "10.\(node.processIndex).0.\(node.startCount)"
        if let old = node.declared.host {
            network.listeners.removeAll { $0.address == "\(old):7501" }
            if !faultEngine.hasStopped { node.declared.nameIsStaleUntil = now + UInt64(cache) * 1_000_000 }
        }
        node.declared.host = host
        network.listeners.append(.init(address: "\(host):7501", process: node.processIndex, kind: .peer))
    }

    /// Whether the committed voters are these nodes with their present directories, and there is no other member.
    ///
    /// A machine outside the core stays broken, so it may lack a voter or have a learner.
    package func hasVoters(_ list: [Int]) -> Bool {
        guard let committed = checks.memberships.committed, !committed.isJoint, committed == membership else {
            return false
        }
        let broken = nodes.filter { !core.contains($0.processIndex) }.map(\.listing.peerAddress)
        let members = committed.members.filter { !broken.contains($0.peerAddress) }
        return members.allSatisfy { committed.isVoter($0.id) }
            && members.map { node($0.id)?.processIndex ?? -1 }.sorted() == list.filter(core.contains).sorted()
    }
}
