import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// The phase after healing (property 22).
///
/// A majority is healed and everything else stays broken. Within a limited time there must be a leader, requests must
/// succeed, every lease must be available, and the healed nodes must agree.
struct RecoveryPhase {
    let world: World
    let stepTimeout: Nanoseconds
    /// What did not happen in time.
    private(set) var livenessFailures: [String] = []

    /// How often a moved learner reports its address. A request can fail while the leader changes.
    private static let maxAnnouncements = 5

    init(world: World, stepTimeout: Nanoseconds) {
        self.world = world
        self.stepTimeout = stepTimeout
    }

    /// The healed nodes.
    private var healed: [SimulatedNode] { world.nodes.filter { world.core.contains($0.processIndex) } }
    /// The healed nodes that are members of the cluster.
    private var core: [SimulatedNode] { healed.filter(world.isMember) }

    mutating func run() {
        world.heal()
        // If a directory was destroyed before the bootstrap, an operator would start again. After the bootstrap, a
        // majority has it on intact disks, even if nothing is committed.
        guard world.isBootstrapped || world.atlas.entries.isEmpty else { return }
        let healed = healed
        // Nodes that are stopping may finish first.
        expect(
            "a node that was stopped, or whose disk failed, is still running",
            within: .seconds(30 + Int64(world.plan.declared?.stopWait ?? 0) / 1_000)
        ) {
            !healed.contains { $0.isUp && $0.isExiting }
        }
        expect("a client that was stopped is still running", within: .seconds(30)) { [world] in
            !world.clients.contains { $0.isUp && $0.isStopping }
        }
        for node in healed { world.start(node) }
        for client in world.clients { world.start(client) }
        if let declared = world.plan.declared { settle(declared) }
        // A leader with a stalled disk may continue while there is nothing to write. The requests of clients show that
        // it does not.
        expect("no leader") { [world] in world.nodes.contains { $0.running?.replica.isLeader == true } }
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        if !DegradedPhase(world).run(), world.violations.isEmpty {
            livenessFailures.append(
                "no command succeeded for \(DegradedPhase.finalPeriod), although a majority was healthy")
            livenessFailures += StallDiagnosis.lines(for: world)
        }
        for client in world.clients { client.stopNewWork(world) }
        if let operating = world.clients.first {
            // Later requests would queue behind them.
            expect("changes of settings are still pending") { [world] in
                !world.clients.contains(where: \.isChangingSettings)
            }
            operating.restoreSettings(world)
            expect("the settings are not restored") { operating.hasRestoredSettings }
            operating.restoreRights(world)
            expect("the rights are not restored") { [world] in world.checks.claims.rights.areRestored }
        }
        announceMovedLearners()
        // A client that stopped working loses its lease after one TTL.
        let work = SimulatedClient.Workload(world.plan.work)
        let longest = stepTimeout + work.hold.upperBound + work.ttl.upperBound
        // The journal asks again for space that it could not allocate, and the repaired disks have it.
        expect("a journal has no space", within: .seconds(40)) {
            healed.allSatisfy { $0.running?.inPlace { !$0.journal.isOutOfSpace } ?? true }
        }
        if let operating = world.clients.first, world.raisableLevel != nil {
            operating.finishUpgrade(world)
            expect("the level is not raised") { [world] in world.raisableLevel == nil }
        }
        if world.plan.partitionGroup != nil {
            // Outsiders may still hold partitions, and workers that have failed wait up to 5 s.
            let phase = self
            expect("the partition group does not settle", within: longest + .seconds(10)) { [world] in
                world.isGroupSettled || phase.isDiskLow
            }
            for client in world.clients { client.stopWorkers(world) }
        }
        expect("clients are still waiting", within: longest) { [world] in world.clients.allSatisfy(\.isIdle) }
        if livenessFailures.isEmpty { world.limitClientsToOneNode() }
        runProbes()
        let core = core
        // A probe that ended early for lack of space leaves a lease of one minute.
        let isCutShort = world.clients.contains { $0.probe?.failure(isDiskLow: false) != nil }
        // So may a session of Consul with its lock-delay.
        let leaseTime: Nanoseconds = isCutShort || world.plan.http != nil ? .seconds(60) : .zero
        // This is the first step that waits for nodes which need a snapshot.
        let transferTime = world.plan.transferTime(snapshotBytes: world.checks.snapshots.largestByteCount)
        // A new leader may have entries that no node has applied yet.
        expect("a claim outlived its TTL", within: stepTimeout + leaseTime + transferTime) {
            core.allSatisfy {
                // This includes slots blocked by a lock-delay, because their capacity may conflict with later requests.
                ($0.running?.replica.machine.leaseCount ?? 1) == 0
                    && $0.running?.replica.appliedIndex == $0.running?.replica.raft.lastIndex
            }
        }
        acquireEveryLease()
        saveSnapshot()
        // Clients also try removed nodes, which takes longer the more of them there are.
        expect("clients do not receive the events that they watch", within: .seconds(60)) { [world] in
            world.clients.allSatisfy { $0.hasReceivedAllEvents(world) }
        }
        stopClients()
        expect("the nodes do not agree") { [world] in
            let first = core.first?.running
            guard let applied = first?.replica.appliedIndex, applied >= world.checks.committedIndex else {
                return false
            }
            return core.allSatisfy {
                $0.running?.replica.appliedIndex == applied
                    && $0.running?.replica.machine.digest == first?.replica.machine.digest
            }
        }
        expect("a healed voter is not ready") { [world] in
            core.allSatisfy { !world.membership.isVoter($0.id) || $0.isReady(at: world.now) }
        }
        checkNothingInFlight()
        guard world.violations.isEmpty else { return }
        for node in core {
            if let ending = node.exitReason { livenessFailures.append("\(node.label) ended: \(ending)") }
            for violation in node.replica?.machine.violations() ?? [] {
                livenessFailures.append("\(node.label): \(violation)")
            }
        }
    }

    /// With the same list on all nodes, its nodes become the voters. Before that, different lists must not make leaders
    /// add and remove the same node in turn (property 45).
    private mutating func settle(_ declared: DeclaredPlan) {
        if declared.keepsLists, world.isBootstrapped {
            let before = world.checks.automation.additions
            for _ in 0..<8 {
                world.run(for: .seconds(12))
                guard let leader = world.nodes.first(where: { $0.running?.replica.isLeader == true }) else { continue }
                world.checks.recordDisturbance(of: [leader.processIndex], at: world.now)
                world.pause(leader, for: .seconds(2))
            }
            for name in world.nodes.map(\.listing.peerAddress) {
                let count = world.checks.automation.additions[name, default: 0] - before[name, default: 0]
                if count > 2 {
                    world.violate(
                        45, by: "the cluster", "has added \(name) \(count) times", "no list or disk has changed")
                }
            }
        }
        // Empty nodes follow only declared ones. So an operator does not drop the only founder with the first entry from
        // the list, but lets it pass the entry on.
        if !world.isBootstrapped, world.nodes.contains(where: \.declared.belongsToCluster) {
            world.run(for: .seconds(60)) { [world] in world.areFoundersInitialized }
        }
        for node in world.nodes { world.declare(declared.finalList, on: node) }
        // A lost learner is removed after 30 s, and its successor replaces a lost voter after another 10 s. A new leader
        // begins these times again.
        expect("the declared nodes are not the voters", within: .seconds(150)) { [world] in
            world.hasVoters(declared.finalList)
        }
    }

    /// Whether new leases may be refused because no quorum of the healed nodes has free disk space. Everything else
    /// must work.
    private var isDiskLow: Bool {
        !world.membership.isQuorum { voter in
            guard let node = world.node(voter), world.core.contains(node.processIndex), let running = node.running
            else {
                return false
            }
            return !running.inPlace { $0.journal.isDiskLow }
        }
    }

    /// Reports the addresses of new members that no other member can find, as `leasehold serve --join` does.
    private mutating func announceMovedLearners() {
        guard let client = world.clients.first else { return }
        for node in core {
            let isReachable = { [world] in !world.hasMovedBeforeFirstContact(node) }
            for _ in 0..<Self.maxAnnouncements where !isReachable() && world.violations.isEmpty {
                client.announceAddresses(of: node, world)
                _ = world.run(for: .seconds(6), until: isReachable)
            }
            expect("the new address of \(node.label) is not recorded", isReachable)
        }
    }

    /// Every client performs one operation of each kind, all at the same time.
    private mutating func runProbes() {
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        for client in world.clients {
            client.startProbe(RecoveryProbe(of: client.label, allowsGrants: !isDiskLow), world)
        }
        expect(
            "requests of clients did not succeed",
            within: RecoveryProbe.requestTimeout * Int64(RecoveryProbe.Step.allCases.count + 1)
        ) {
            [world] in world.clients.allSatisfy { $0.probe?.isFinished ?? true }
        }
        // The journal may have reached its size limit meanwhile.
        let isLowNow = isDiskLow
        let failures = world.clients.compactMap { $0.probe?.failure(isDiskLow: isLowNow) }
        guard let failure = failures.first else { return }
        livenessFailures.append("\(failure), which must succeed within \(RecoveryProbe.requestTimeout)")
        livenessFailures += StallDiagnosis.lines(for: world)
    }

    /// Every lease can be acquired.
    private mutating func acquireEveryLease() {
        guard let client = world.clients.first, livenessFailures.isEmpty, world.violations.isEmpty else { return }
        guard !isDiskLow else { return }
        let before = client.counters.granted
        let count = client.acquireEveryName(world)
        expect("free leases are not granted") { client.counters.granted >= before + count }
        expect("clients cannot release their leases") { client.isIdle }
    }

    /// A client can save a snapshot of the cluster.
    private mutating func saveSnapshot() {
        guard let client = world.clients.first, livenessFailures.isEmpty, world.violations.isEmpty, !isDiskLow else {
            return
        }
        let before = client.counters.saves
        client.beginSnapshotSave(world, mustComplete: true)
        let phase = self
        expect("no snapshot of the cluster can be saved", within: .seconds(90)) {
            client.counters.saves > before || phase.isDiskLow
        }
    }

    /// Clients stop gracefully. The cluster must answer all their releases, so that no lease remains.
    private mutating func stopClients() {
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        let clients = world.clients
        if !isDiskLow {
            let before = clients.map(\.counters.granted)
            for client in clients { client.acquireUntilStopped(world) }
            // The disk may become full meanwhile.
            let phase = self
            expect("clients cannot acquire new leases") {
                phase.isDiskLow || !zip(clients, before).contains { $0.counters.granted == $1 }
            }
        }
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        let failed = clients.map(\.counters.failedReleases)
        for client in clients { client.stop(world) }
        expect("clients do not stop") { !clients.contains { $0.isUp } }
        for (client, before) in zip(clients, failed) where client.counters.failedReleases > before {
            let cause = client.lastReleaseFailure.map { ": \($0)" } ?? ""
            livenessFailures.append("\(client.label) could not release its leases when it was stopped\(cause)")
        }
        let core = core
        expect("leases of stopped clients are still held") {
            core.allSatisfy { ($0.running?.replica.machine.claimCount ?? 1) == 0 }
        }
    }

    /// No request or connection is left (property 24).
    func checkNothingInFlight() {
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        // All healed nodes must also apply what is committed only now, such as a new leader's first entry.
        let core = core
        let isApplied = { [world] in core.allSatisfy { $0.running?.replica.appliedIndex == world.checks.committedIndex }
        }
        let isQuiet = { [world] in world.workInFlight.isEmpty && isApplied() }
        guard !world.run(for: stepTimeout, until: isQuiet), world.violations.isEmpty else { return }
        var waited = stepTimeout
        if areOnlyLostRequestsInFlight {
            // A pulse may be on its way, but a node that lags behind gets no more time than that takes.
            if world.run(for: .seconds(1), until: isApplied) {
                waited = waited + ReplicaLimits.forwardingTimeout
                if world.run(for: ReplicaLimits.forwardingTimeout, until: isQuiet) { return }
            }
            guard world.violations.isEmpty else { return }
        }
        let unfinishedWork =
            world.workInFlight.isEmpty ? "the nodes have different states" : world.workInFlight.joined(separator: ", ")
        world.violate(24, by: "the cluster", unfinishedWork, "there were no requests for \(waited)")
    }

    /// Unlike TCP, a simulated connection can lose a frame and stay open. If that was a forwarded request or its
    /// response, the follower waits for the timeout of the request.
    private var areOnlyLostRequestsInFlight: Bool {
        let waitingNodes = core.count {
            let count = $0.running?.replica.forwardedRequestCount ?? 0
            return count > 0 && count <= $0.lostRequestCount
        }
        return waitingNodes > 0 && waitingNodes == world.workInFlight.count
    }

    private mutating func expect(_ what: String, within time: Nanoseconds? = nil, _ condition: () -> Bool) {
        guard livenessFailures.isEmpty, world.violations.isEmpty else { return }
        guard !world.run(for: time ?? stepTimeout, until: condition), world.violations.isEmpty else { return }
        livenessFailures.append("\(what), \(time ?? stepTimeout) after healing")
        livenessFailures += StallDiagnosis.lines(for: world)
    }
}
