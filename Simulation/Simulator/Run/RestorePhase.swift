import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// A majority of a healthy cluster of declared nodes loses its disks, and an operator restores a backup on one node.
///
/// The other nodes and the clients must follow by themselves (property 22). Tokens continue above those of the former
/// cluster (13), and the quarantine outlasts the commands that still run under its leases (49).
struct RestorePhase {
    private let world: World
    private let list: [Int]
    private var recovery: RecoveryPhase
    private var random: RandomSource

    /// Returns nil if the plan has no restore.
    init?(_ world: World) {
        guard world.plan.restores == true, !world.isDiskLow() else { return nil }
        (self.world, list, recovery) = (world, world.plan.nodeLists.finalList, RecoveryPhase(world: world))
        random = world.choices.randomSource(.plan, 402)
    }

    /// Runs the phase, and returns what did not happen.
    mutating func run() -> [String] {
        var runners = RunnerPlan()
        runners.ttl = random.integer(in: 2_000...8_000)
        let ttl = Nanoseconds.milliseconds(Int64(runners.ttl))
        for client in world.clients { world.markRepair(of: client) }
        world.cut(world.clients.map(\.processIndex), Array(world.nodes.indices), false)
        for _ in 0..<2 { world.addRunner(runners) }
        // Half of the backups contain claims, and most lack the latest grants.
        if random.chance(1, in: 2) { world.run(for: ttl) }
        do {
            var disk = randomNode().disk.durableCopy(repaired: true)
            let backup = try StoppedNode(recoveredFrom: &disk, seed: 1, knownLevel: world.knownLevel).backup
            let age = random.duration(in: .milliseconds(100)...(ttl * 3))
            world.run(for: age)
            guard !recovery.hasFailed else { return [] }
            try restore(backup, age: age, quarantine: ttl)
            for holder in backup.machine.lease(named: SimulatedRunner.leaseName).holders {
                world.addAndStart(FormerHolder(of: holder.claimID, world))
            }
        } catch {
            world.violate(
                .recoveryLosesNothing, by: "the operator", "cannot restore a backup: \(error)", "no disk is damaged")
        }
        guard !recovery.hasFailed else { return recovery.livenessFailures }
        let base = world.checks.committedIndex
        // A new client uses the restored cluster at once. The others wait until every node has left the former one.
        world.addRunner(runners)
        for _ in 0..<random.integer(in: 0...3) where !recovery.hasFailed { crashNode() }
        recovery.expect("the declared nodes have not joined the restored cluster") { [world, list] in
            world.hasVoters(list) && list.allSatisfy { world.nodes[$0].isUp }
        }
        recovery.expect("a runner gets no lease from the restored cluster") { [world] in
            world.runners.allSatisfy { $0.command?.token.rawValue ?? 0 > base.rawValue } || world.isDiskLow()
        }
        if !world.isDiskLow() { world.findings.countEvaluation(of: .progressAfterRestore) }
        if world.violations.isEmpty { world.stopRunners() }
        if let client = world.probeClient, !recovery.hasFailed {
            world.start(client)
            recovery.probe([client])
            world.crash(client)
        }
        recovery.expectConvergence()
        if !recovery.hasFailed { world.checks.checkAtEnd(of: world) }
        return recovery.livenessFailures
    }

    private mutating func randomNode() -> SimulatedNode { world.nodes[list[random.integer(in: 0...list.count - 1)]] }

    /// Destroys the disks, and does what `leasehold backup restore` does.
    private mutating func restore(_ backup: Backup, age: Nanoseconds, quarantine: Nanoseconds) throws {
        let first = random.integer(in: 0...list.count - 1)
        for offset in 0..<random.integer(in: list.count / 2 + 1...list.count) {
            world.loseDisk(of: world.nodes[list[(first + offset) % list.count]])
        }
        // Clients stay with the former cluster while one of their endpoints belongs to it, even a removed node.
        for node in world.nodes where !list.contains(node.processIndex) {
            world.markFault(of: node, "is stopped")
            world.crash(node, losingPower: false)
        }
        // The command refuses while a node has a leader.
        recovery.expect("a minority still has a leader") { [world] in
            world.nodes.allSatisfy { $0.running?.inPlace { $0.raft.leader == nil } ?? true }
        }
        guard !recovery.hasFailed else { return }
        let node = randomNode()
        world.crash(node, losingPower: false)
        world.markFault(of: node, "restores entry \(backup.header.lastIndex)")
        // The operator corrects a clock that is behind.
        let clock = max(
            node.reading(at: world.now).wall, WallTime(backup.header.wallTime.rawValue + age.rawValue.magnitude))
        let listing = ListedNode(
            id: NodeID(1), peerAddress: node.listing.peerAddress, clientAddress: node.listing.clientAddress)
        var restoration = try Restoration(backup, as: listing, at: clock, quarantine: quarantine, seed: random.next())
        var journal = JournalConfiguration(budgetBytes: world.plan.disk.journalBytes)
        journal.segmentBytes = world.plan.disk.segmentBytes
        let keeps = RestoreTarget(seed: 1, knownLevel: world.knownLevel) { node.disk }.keepsCurrent
        try DirectoryReplacement.stage(on: &node.disk, keepsCurrent: keeps) { (staged) throws(JournalError) in
            try restoration.make(on: &staged, configuration: journal)
        }
        var machine = backup.machine
        _ = try machine.restore(at: clock, quarantine: quarantine)
        world.endedProcessCoverage.machine |= machine.marks.bits
        world.replaceCluster(backup.header.cluster, by: restoration.header, machine)
        for index in list { world.start(world.nodes[index]) }
    }

    private mutating func crashNode() {
        world.run(for: random.duration(in: .zero...(.seconds(15))))
        let node = randomNode()
        world.checks.recordDisturbance(of: [node.processIndex], at: world.now)
        world.markFault(of: node, "crashes")
        world.crash(node, losingPower: random.chance(1, in: 2))
        node.scheduleRestart(world)
    }
}

extension World {
    /// Points all checks at a restored cluster. It reuses node IDs and terms, so they ignore nodes of the former one.
    fileprivate func replaceCluster(_ former: ClusterID, by header: SnapshotHeader, _ machine: StateMachine) {
        statistics.add(clusterStatistics)
        formerCluster = former
        for node in nodes { node.updateCluster(self) }
        let formerChecks = exchange(&checks, with: ClusterChecks(plan))
        checks.begin(at: header, machine, after: formerChecks, &findings)
        (durability, committedLog, retiredImages) = (DurabilityCheck(), CommittedLog(after: header.lastIndex), [:])
    }
}

extension SimulatedNode {
    /// Records whether the node runs with data from before the restore, with a copy, or under an operator who errs.
    func updateCluster(_ world: World) {
        let isFormer = world.formerCluster.map { former in
            running?.inPlace { $0.journal.identity.cluster == former } ?? true
        }
        isOutsideCluster = isFormer == true || declared.runsOnCopy || world.plan.mistakes != nil
        if isOutsideCluster { declared.belongsToCluster = false }
    }
}
