import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// The phase after healing (property 22).
///
/// A majority is healed and everything else stays broken. Eventually requests must succeed, every lease must be
/// available, and the healed nodes must agree.
struct RecoveryPhase {
    /// The limit for everything that must happen eventually. A step ends as soon as it succeeds, so a generous limit
    /// costs nothing. The times that the manual promises have properties of their own.
    static let timeLimit = Nanoseconds.seconds(600)
    /// A journal looks for free space at least every 32 s.
    private static let spaceTimeLimit = Nanoseconds.seconds(40)
    /// For how long after an unblock a client may still report its earlier refusals, as `security.md` states.
    private static let unblockTime = Nanoseconds.seconds(5)

    let world: World
    /// What did not happen.
    private(set) var livenessFailures: [String] = []

    init(world: World) { self.world = world }

    var hasFailed: Bool { !livenessFailures.isEmpty || !world.violations.isEmpty }
    /// The healed nodes.
    private var healed: [SimulatedNode] { world.nodes.filter { world.core.contains($0.processIndex) } }
    /// The healed nodes that are members of the cluster.
    private var core: [SimulatedNode] { healed.filter(world.isMember) }

    mutating func run() {
        world.heal()
        // If a directory was destroyed before the bootstrap, an operator would start again. After the bootstrap, a
        // majority has it on intact disks, even if nothing is committed.
        guard world.isBootstrapped || world.atlas.entries.isEmpty else { return }
        let (healed, healedAt, probeClient) = (healed, world.now, world.addProbeClient())
        probeClient.startProbe([.readFirst], world)
        expect("a node that was stopped, or whose disk failed, is still running") {
            !healed.contains { $0.isUp && $0.isExiting }
        }
        expect("a client that was stopped is still running") { [world] in
            !world.clients.contains { $0.isUp && $0.isStopping }
        }
        for node in healed { world.start(node) }
        for client in world.clients { world.start(client) }
        settle(world.plan.nodeLists)
        awaitProbes(of: [probeClient]) { false }
        guard !hasFailed, let recoveredAt = probeClient.probe?.succeededAt else { return }
        world.statistics.recoveryTimes = [(recoveredAt - healedAt) / 1_000_000]
        runDegradedPhase(probeClient)
        finishWork()
        guard !hasFailed else { return }
        world.limitClientsToOneNode()
        probe(world.clients + [probeClient])
        let core = core
        // A new leader may have entries that no node has applied yet.
        expect("a claim outlived its TTL") {
            core.allSatisfy {
                // This includes slots blocked by a lock-delay, because their capacity may conflict with later requests.
                $0.running?.inPlace { $0.machine.leaseCount == 0 && $0.appliedIndex == $0.raft.lastIndex } ?? false
            }
        }
        acquireEveryLease()
        saveSnapshot()
        expect("clients do not receive the events that they watch") { [world] in
            world.clients.allSatisfy { $0.hasReceivedAllEvents(world) }
        }
        stopClients()
        world.crash(probeClient)
        expectConvergence()
    }

    /// The probe client succeeds while the other clients are busy and a minority is lost.
    private mutating func runDegradedPhase(_ probeClient: SimulatedClient) {
        let lost = DegradedPhase(world).run()
        // A membership change can turn the lost nodes into a majority.
        let lacksQuorum = { [world] in !world.membership.isQuorum { id in !lost.contains { $0.id == id } } }
        if let operating = world.clients.first {
            expect("changes of settings are still pending") { [world] in
                !world.clients.contains(where: \.isChangingSettings)
            }
            // Limits of the whole cluster also apply to the probe client.
            operating.restoreSettings(world)
            expect("the settings are not restored") { operating.hasRestoredSettings || lacksQuorum() }
        }
        probe([probeClient], without: lost, unless: lacksQuorum)
        if probeClient.probe?.heldClaim != nil { world.findings.countEvaluation(of: .livenessAfterHealing) }
        if !lost.isEmpty, !hasFailed { world.reconnect(lost) }
    }

    /// Clients and operators finish what they have begun.
    private mutating func finishWork() {
        for client in world.clients { client.stopNewWork(world) }
        if let operating = world.clients.first {
            expect("the settings are not restored") { operating.hasRestoredSettings }
        }
        if let operating = world.clients.first, world.plan.identities?.rightsInterval != nil {
            operating.restoreRights(world)
            expect("the rights are not restored") { [world] in world.checks.claims.rights.areRestored }
            world.run(for: Self.unblockTime)
        }
        // The journal asks again for space that it could not allocate, and the repaired disks have it.
        expect("a journal has no space", within: Self.spaceTimeLimit) { [healed] in
            healed.allSatisfy { $0.running?.inPlace { !$0.journal.isOutOfSpace } ?? true }
        }
        if let operating = world.clients.first, world.raisableLevel != nil {
            operating.finishUpgrade(world)
            expect("the level is not raised") { [world] in world.raisableLevel == nil }
        }
        if let group = world.plan.partitionGroup { runPartitionGroup(group) }
        expect("clients are still waiting") { [world] in world.clients.allSatisfy(\.isIdle) }
    }

    /// The healed members reach one state, become ready, and have nothing in flight.
    mutating func expectConvergence() {
        let core = core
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
                world.markFault(of: leader, "is paused")
                world.pause(leader, for: .seconds(2))
            }
            for name in world.nodes.map(\.listing.peerAddress) {
                let count = world.checks.automation.additions[name, default: 0] - before[name, default: 0]
                if count > 2 {
                    world.violate(
                        .membersAreNotExchangedWithoutCause, by: "the cluster", "has added \(name) \(count) times",
                        "no list or disk has changed")
                }
            }
        }
        // Empty nodes follow only declared ones. So an operator does not drop the only founder with the first entry from
        // the list, but lets it pass the entry on.
        if !world.isBootstrapped, world.nodes.contains(where: \.declared.belongsToCluster) {
            world.run(for: Self.timeLimit) { [world] in world.areFoundersInitialized }
        }
        expect("the command of an operator has no result") { [world] in
            !world.clients.contains(where: \.isChangingMembers)
        }
        world.declareEverywhere(declared.finalList)
        expect("the declared nodes are not the voters") { [world] in world.hasVoters(declared.finalList) }
    }

    /// The clients perform one operation of each kind, all at the same time.
    mutating func probe(
        _ clients: [SimulatedClient], without lost: [SimulatedNode] = [], unless isImpossible: () -> Bool = { false }
    ) {
        for client in clients { client.startProbe(RecoveryProbe.Step.allCases, world) }
        awaitProbes(of: clients) { [world] in isImpossible() || world.isDiskLow(without: lost) }
        let refused = clients.filter { $0.probe?.isFinished == false }
        for client in refused { client.startProbe(RecoveryProbe.stepsWithoutGrants, world) }
        awaitProbes(of: refused, unless: isImpossible)
    }

    private mutating func awaitProbes(of clients: [SimulatedClient], unless isImpossible: () -> Bool) {
        guard !hasFailed else { return }
        let isOver = world.run(for: Self.timeLimit) {
            clients.allSatisfy { $0.probe?.isFinished == true } || isImpossible()
        }
        for client in clients {
            if let failure = client.probe?.failure { fail(failure) }
            guard !isOver, let step = client.probe?.remainingSteps.first else { continue }
            fail("the probe of \(client.label) is still at the step \(step) after \(Self.timeLimit)")
        }
    }

    /// Every lease can be acquired.
    private mutating func acquireEveryLease() {
        guard let client = world.clients.first else { return }
        let (count, batch) = (client.workload.names, SimulatedClient.minConcurrentRequests / 2)
        for first in stride(from: 0, to: count, by: batch) where !hasFailed && !world.isDiskLow() {
            let numbers = first..<min(first + batch, count)
            let expected = client.counters.granted + numbers.count
            client.acquireNames(numbers, world)
            expect("free leases are not granted") { [world] in client.counters.granted >= expected || world.isDiskLow()
            }
            client.stopNewWork(world)
            expect("clients cannot release their leases") { client.isIdle }
        }
    }

    /// A client can save a snapshot of the cluster.
    private mutating func saveSnapshot() {
        guard let client = world.clients.first, !hasFailed, !world.isDiskLow() else { return }
        let before = client.counters.saves
        client.beginSnapshotSave(world, mustComplete: true)
        expect("no snapshot of the cluster can be saved") { [world] in
            client.counters.saves > before || world.isDiskLow()
        }
    }

    /// Clients stop gracefully. The cluster must answer all their releases, so that no lease remains.
    private mutating func stopClients() {
        guard !hasFailed else { return }
        let clients = world.clients
        if !world.isDiskLow() {
            let before = clients.map(\.counters.granted)
            for client in clients { client.acquireUntilStopped(world) }
            // The disk may become full meanwhile.
            expect("clients cannot acquire new leases") { [world] in
                world.isDiskLow() || !zip(clients, before).contains { $0.counters.granted == $1 }
            }
        }
        guard !hasFailed else { return }
        let failed = clients.map(\.counters.failedReleases)
        for client in clients { client.stop(world) }
        expect("clients do not stop") { !clients.contains { $0.isUp } }
        for (client, before) in zip(clients, failed) where client.counters.failedReleases > before {
            let cause = client.lastReleaseFailure.map { ": \($0)" } ?? ""
            livenessFailures.append("\(client.label) could not release its leases when it was stopped\(cause)")
        }
        // Without disk space, an acquire may still have been in flight.
        guard !world.isDiskLow() else { return }
        let ledger = world.checks.claims
        for client in clients {
            let lease = ledger.leaseIndex(of: client.lastLeaseName)
            if !ledger.leases[lease].claims.isEmpty { fail("\(client.label) has stopped, and its lease is still held") }
        }
    }

    /// No request or connection is left (property 24).
    private func checkNothingInFlight() {
        guard !hasFailed else { return }
        // All healed nodes must also apply what is committed only now, such as a new leader's first entry.
        let core = core
        let isQuiet = world.run(for: Self.timeLimit) {
            core.allSatisfy { $0.running?.replica.appliedIndex == world.checks.committedIndex }
                && world.workInFlight.isEmpty
        }
        guard !isQuiet, !hasFailed else { return }
        let unfinishedWork =
            world.workInFlight.isEmpty ? "the nodes have different states" : world.workInFlight.joined(separator: ", ")
        world.violate(.limitsHold, by: "the cluster", unfinishedWork, "there were no requests for \(Self.timeLimit)")
    }

    /// Runs until the condition holds. Does nothing after a failure.
    mutating func expect(_ failure: String, within limit: Nanoseconds = timeLimit, _ condition: () -> Bool) {
        guard !hasFailed, !world.run(for: limit, until: condition) else { return }
        fail("\(failure) after \(limit)")
    }

    mutating func fail(_ message: String) {
        if !hasFailed { livenessFailures = [message] + StallDiagnosis.lines(for: world) }
    }
}

extension World {
    /// Whether new leases may be refused because no quorum of the healed nodes has free disk space. Everything else
    /// must work.
    func isDiskLow(without lost: [SimulatedNode] = []) -> Bool {
        !membership.isQuorum { voter in
            guard let node = node(voter), core.contains(node.processIndex) else { return false }
            return !lost.contains { $0 === node } && node.running?.inPlace { $0.journal.isDiskLow } != true
        }
    }
}
