import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// Runs all checks that concern the whole cluster, after every turn of a node.
///
/// The individual checks do not know the simulated world. They receive facts and report contradictions to ``Findings``.
/// This class provides the facts.
final class ClusterChecks {
    private(set) var leaders = TermLeaders()
    private(set) var logTable: LogTable
    private(set) var commitLedger = CommitLedger()
    private(set) var nodeHistories: NodeHistoryCheck
    let claims: ClaimLedger
    private(set) var watchLedger = WatchLedger()
    private(set) var health: MajorityHealth
    var snapshots: SnapshotLedger
    private(set) var memberships: MembershipLedger
    var audit: AuditLedger
    var readiness: ReadinessCheck
    var automation = AutomationCheck()
    /// True if every node is a member for the whole run.
    let hasFixedMembership: Bool
    private var logClocks: LogClockCheck
    private let nodeCount: Int
    private var leadershipTransfers: LeadershipTransferCheck
    private(set) var clockEvidence: ClockEvidenceCheck
    private(set) var clockDrift = ClockDriftCheck()
    private var lowDisk = LowDiskCheck()
    private var termGrowth = TermGrowthCheck()
    private var healthyPeriodStart: HealthyPeriodStart?
    private var electionTimes = ElectionTimes(samplePeriod: ClusterChecks.samplePeriod)
    private var lastHealthSampleAt: UInt64 = 0
    /// When a fault last affected a node or a link between nodes, and when the last such fault began.
    private var lastFaultAt: UInt64?
    private var lastNewFaultAt: UInt64 = 0
    /// When a healthy node last received a snapshot.
    private var lastCatchUpAt: UInt64?
    /// For how long delays (property 16) and term growth (23) were checked, in nanoseconds. Both need a majority that
    /// has been healthy for a while.
    private(set) var checkedTime: (delays: UInt64, terms: UInt64) = (0, 0)
    private var lastSampleAt: UInt64 = 0
    private var sampleCount: UInt64 = 0
    /// Commits that were compared with all disks.
    private(set) var comparedCommits: UInt64 = 0
    private var commitCount: UInt64 = 0
    /// One commit in this many is compared with all disks.
    static let commitSamplingInterval: UInt64 = 61
    /// See ``Plan/samplingFactor``.
    let samplingFactor: UInt64
    /// Interval of the sampled checks, in nanoseconds of true time.
    static let samplePeriod: UInt64 = 100_000_000

    private struct HealthyPeriodStart {
        /// Identifies the healthy period.
        var since: UInt64
        /// When it became the current one: later than `since` if another majority was healthy before. The log time
        /// belongs to this moment.
        var observedAt: UInt64
        var logTime: UInt64
        /// The nanoseconds that the log clock has skipped since then, in the long turns of overloaded leaders.
        var uncountedTime: UInt64 = 0
    }

    init(_ plan: Plan) {
        nodeCount = plan.nodes
        samplingFactor = plan.samplingFactor
        logTable = LogTable(nodeCount: plan.nodes)
        nodeHistories = NodeHistoryCheck(nodeCount: plan.nodes)
        snapshots = SnapshotLedger(nodeCount: plan.nodes)
        memberships = MembershipLedger(nodeCount: plan.nodes)
        audit = AuditLedger(nodeCount: plan.nodes)
        readiness = ReadinessCheck(nodeCount: plan.nodes)
        hasFixedMembership = !plan.hasChangingVoters
        claims = ClaimLedger()
        health = MajorityHealth(nodeCount: plan.nodes)
        clockEvidence = ClockEvidenceCheck(nodeCount: plan.nodes)
        leadershipTransfers = LeadershipTransferCheck(nodeCount: plan.nodes)
        logClocks = LogClockCheck(nodeCount: plan.nodes, heartbeat: .milliseconds(Int64(plan.process.heartbeat)))
    }

    /// Begins with the snapshot of a restored cluster instead of an empty log.
    func begin(
        at header: SnapshotHeader, _ machine: StateMachine, after former: ClusterChecks, _ findings: inout Findings
    ) {
        audit = former.audit
        claims.begin(with: machine, after: former.claims)
        logTable.begin(at: header.lastIndex, header.lastTerm, logTime: header.logTime, now: findings.now)
        commitLedger.begin(at: header.lastIndex, header.lastTerm, digest: claims.digest)
        let membership = header.membership
        unsafe memberships.recordCommitted(membership.span.bytes, at: header.lastIndex, &findings)
    }

    /// The highest index that any node knows to be committed.
    var committedIndex: LogIndex { commitLedger.lastIndex }
    /// Number of terms with a leader.
    var electionCount: Int { leaders.count }

    /// Digest of the state after a committed entry, with its lowest bit set. Nil if unknown.
    func committedDigest(at index: LogIndex) -> UInt64? { commitLedger.digest(at: index) }

    /// An operator requested a change that may replace the leader.
    func recordRequestedLeaderChange() { termGrowth.requestedLeaderChanges += 1 }

    /// True once every node has had a durable log. Until then, the bootstrap needs every directory.
    var areFoundersInitialized: Bool { nodeHistories.areFoundersInitialized }

    /// A node was started and has recovered its disk.
    func recordStart(of node: SimulatedNode, _ world: World) {
        guard !node.isOutsideCluster, let replica = node.replica else { return }
        let log = replica.raft.log
        nodeHistories.checkStart(
            NodeObservation(of: node, replica), node.label, start: log.compactedPosition.index,
            termAt: { log.term(at: $0) },
            &world.findings)
    }

    /// A node's directory was emptied.
    func recordWipe(of node: SimulatedNode) { nodeHistories.recordWipe(of: node.processIndex) }

    /// A fault affected these processes, or their connections with the others.
    func recordDisturbance(of processIndices: [Int], from others: [Int]? = nil, at now: UInt64) {
        health.recordDisturbance(of: processIndices, from: others, at: now)
        if processIndices.contains(where: { $0 < nodeCount }) {
            (lowDisk, lastFaultAt, lastNewFaultAt) = (LowDiskCheck(), now, now)
        }
        clockDrift.recordDisturbance(of: processIndices, nodeCount: nodeCount)
    }

    /// A turn of the leader has taken this many nanoseconds longer than the log clock counts.
    func recordBusyLeader(for time: UInt64) { healthyPeriodStart?.uncountedTime += time }

    /// Some node's clock was wrong until the given time; `.max` while it still is.
    func markClocksWrong(until time: UInt64) {
        logTable.clocksWrongUntil = time
        claims.clocksWrongUntil = time
    }

    func checkAppendSender(_ term: Term, _ node: SimulatedNode, _ world: World) {
        leaders.checkAppendSender(term, node.id, node.label, &world.findings)
    }

    func checkTurn(of node: SimulatedNode, _ world: World) {
        if let check = world.checkTurnAfterMistakes { return check(node) }
        if !node.isOutsideCluster { node.running?.inPlace { checkTurn(of: $0, on: node, world) } }
        if world.now >= lastSampleAt + Self.samplePeriod { sample(world) }
    }

    func checkTurn(of replica: Replica, on node: SimulatedNode, _ world: World) {
        let log = replica.raft.log
        world.findings.countEvaluation(of: .moduleInvariants)
        for broken in replica.violations() { world.violate(.moduleInvariants, by: node.label, broken, "") }
        automation.checkTurn(of: replica, on: node, before: memberships.newestMemberships[node.processIndex], world)
        let facts = NodeObservation(of: node, replica)
        if facts.term >= SimulatedNode.forgedTerm {
            world.violate(
                .removedNodesChangeNothing, by: node.label, "is in term \(facts.term)",
                "only a node that was removed has sent such a term")
        }

        let before = nodeHistories.lastObservation(of: node.processIndex)
        nodeHistories.checkTurn(facts, node.label, &world.findings)
        leadershipTransfers.check(
            replica, startCount: node.startCount, of: node.processIndex, node.label, &world.findings)
        logClocks.check(
            LogClockSample(of: replica, startCount: node.startCount), of: node.processIndex, node.label, &world.findings
        )
        clockEvidence.check(
            replica.clockEvidence, of: node.processIndex, node.label,
            indexOf: { world.node($0)?.processIndex }, clocks: { $0 < world.nodes.count ? world.nodes[$0].clock : nil },
            &world.findings)
        logTable.readNewEntries(
            node.processIndex, startCount: node.startCount, node.label, log, commit: facts.commitIndex, &world.findings)
        func termAt(_ index: LogIndex) -> Term? { log.term(at: index) }
        if facts.isLeader, leaders.recordLeader(facts.term, node.id, node.label, &world.findings) {
            commitLedger.checkLeader(facts.term, node.label, &logTable, termAt: termAt, &world.findings)
            let deciding = memberships.decidingMemberships(of: node.processIndex, now: replica.raft.membershipInLog)
            let votes = QuorumDurability.votes(for: node.id, in: facts.term, by: deciding, world)
            if !votes.holds {
                ElectionCheck.check(facts.term, votes: votes.count, of: votes.of, by: node.label, &world.findings)
            }
        }
        if let snapshot = replica.journal.snapshot?.id {
            snapshots.checkInstalled(snapshot, of: node.processIndex, node.label, &world.findings)
        }
        watchLedger.recordCompaction(through: replica.oldestWatchPosition)
        let isNew = before.startCount != facts.startCount
        if facts.isLeader, facts.commitIndex > (isNew ? .zero : before.commitIndex) {
            let deciding = memberships.decidingMemberships(of: node.processIndex, now: replica.raft.membershipInLog)
            checkCommit(facts, termAt(facts.commitIndex), node, by: deciding, world)
        }
        if isNew || facts.commitIndex != before.commitIndex {
            commitLedger.recordBase(log.baseIndex)
            recordCommits(facts, node, world, termAt: termAt)
        }
        if isNew || facts.appliedIndex != before.appliedIndex {
            world.sampleLeases(of: node, replica, after: isNew ? .zero : before.appliedIndex)
            commitLedger.checkApplied(
                through: facts.appliedIndex, ClaimLedger.digest64(replica.machine.digest), by: node.label, &logTable,
                termAt: termAt,
                &world.findings)
        }
        memberships.check(replica.raft, node.processIndex, last: commitLedger.lastIndex, node.label, &world.findings)
        world.mixIntoHash(facts.term.rawValue ^ facts.commitIndex.rawValue << 20 ^ facts.appliedIndex.rawValue << 40)
    }

    // MARK: Commits

    /// Checks an entry that a leader considers committed (property 7). The nodes' own claims are checked at each
    /// commit. The disks are read for a sample, and whenever the claims do not suffice.
    private func checkCommit(
        _ facts: NodeObservation, _ term: Term?, _ node: SimulatedNode, by deciding: [Membership], _ world: World
    ) {
        CommitCheck.checkTerm(facts.commitIndex, term, leaderTerm: facts.term, by: node.label, &world.findings)
        guard let term else { return }
        commitCount += 1
        let isSampled = commitCount % (Self.commitSamplingInterval * samplingFactor) == 0
        if !isSampled {
            let holding = deciding.checkQuorum { id in
                // The leader's replica is in use by the caller.
                if id == node.id { return facts.durableIndex >= facts.commitIndex }
                return world.node(id)?.reportsDurable(facts.commitIndex, term) ?? false
            }
            if holding.holds { return }
        }
        world.findings.countEvaluation(of: .commitsAreDurable)
        comparedCommits += 1
        let holding = QuorumDurability.quorumHolding(facts.commitIndex, term, by: deciding, world)
        if holding.holds { return }
        CommitCheck.checkQuorum(
            facts.commitIndex, term, holding: holding.count, of: holding.of, by: node.label, &world.findings)
    }

    /// Passes newly committed entries to the ledgers, in order.
    private func recordCommits(
        _ facts: NodeObservation, _ node: SimulatedNode, _ world: World, termAt: (LogIndex) -> Term?
    ) {
        var fresh: [(LogIndex, Term)] = []
        commitLedger.recordCommit(
            through: facts.commitIndex, in: facts.term, by: node.label, &logTable, termAt: termAt, &world.findings
        ) { fresh.append(($0, $1)) }
        for (index, term) in fresh {
            guard let entry = logTable.takeEntry(index, term) else {
                world.committedLog.recordApplied(through: index, at: world.now)
                watchLedger.markIncomplete()
                continue
            }
            unsafe world.committedLog.record(entry.header, payload: entry.payload.span.bytes, at: world.now)
            if entry.header.kind == .membership {
                unsafe memberships.recordCommitted(entry.payload.span.bytes, at: index, &world.findings)
            }
            unsafe claims.apply(
                entry.header, entry.payload.span.bytes, stampedAt: entry.mark.createdAt, &world.findings)
            if world.plan.watching != nil { watchLedger.recordEvents(claims.output, of: entry.header, &world.findings) }
            for runner in world.runners { runner.command?.checkExclusion(world) }
            for revoked in claims.revokedNow {
                world.exclusion.recordRevocation(of: revoked.token, leaseName: revoked.name)
            }
            claims.revokedNow.removeAll()
            if claims.credentials.hasChanged {
                claims.credentials.hasChanged = false
                world.credentialClient?.handleCredentialChange(world)
            }
            commitLedger.setExpectedDigest(claims.digest, at: index)
        }
    }

    // MARK: Periodic checks

    private func sample(_ world: World) {
        lastSampleAt = world.now
        sampleCount += 1
        sampleHealth(world)
        readiness.sample(world)
        guard sampleCount % samplingFactor == 0 else { return }
        let round = sampleCount / samplingFactor
        let node = world.nodes[Int(round % UInt64(world.nodes.count))]
        if let running = node.running {
            let gauges = running.inPlace { ResourceLimits.gauges(of: $0) } + world.connectionGauges(of: node)
            for gauge in gauges { ResourceLimits.check(gauge, of: node.label, &world.findings) }
            if round % 8 == 0 {
                let broken = running.inPlace { $0.machine.violations() }
                for broken in broken { world.violate(.stateMachineSafety, by: node.label, broken, "") }
            }
        }
        if !world.clients.isEmpty {
            let client = world.clients[Int(round % UInt64(world.clients.count))]
            if let own = client.core?.mutate({ ResourceLimits.gauges(of: $0) }) {
                let gauges = own + world.connectionGauges(of: client)
                for gauge in gauges { ResourceLimits.check(gauge, of: client.label, &world.findings) }
            }
        }
    }

    private func sampleHealth(_ world: World) {
        let clusterHealth = world.clusterHealth
        if !clusterHealth.isFlawless { lastFaultAt = world.now }
        if clusterHealth.isHealthyNodeCatchingUp { lastCatchUpAt = world.now }
        health.sample(
            at: world.now, healthyNodes: clusterHealth.healthyNodes, reachableNodes: clusterHealth.reachableNodes,
            voterGroups: clusterHealth.voterGroups)
        clockDrift.sample(world.driftingLeader, &world.findings)
        let catchUpTime = world.plan.transferTime(snapshotBytes: snapshots.largestByteCount)
        lowDisk.sample(world.termOfLeaderWithLowDisk(clusterHealth), catchUpTime: catchUpTime, &world.findings)
        let settledSince = health.healthySince.map { max($0, lastNewFaultAt) }
        termGrowth.sample(
            healthySince: settledSince, newestTerm: clusterHealth.newestTerm,
            leaderWithLowDisk: world.leaderWithLowDisk(clusterHealth), &world.findings)
        let passed = min(world.now - lastHealthSampleAt, MajorityHealth.maxSampleGap)
        lastHealthSampleAt = world.now
        electionTimes.recordElectionCount(leaders.count, by: world.now)
        guard let since = health.healthySince else {
            healthyPeriodStart = nil
            claims.stopDelayChecks()
            return
        }
        if world.now >= max(since, lastNewFaultAt) + TermGrowthCheck.settlingTime { checkedTime.terms += passed }
        if healthyPeriodStart?.since != since {
            healthyPeriodStart = HealthyPeriodStart(
                since: since, observedAt: world.now, logTime: claims.logTime)
        }
        guard let began = healthyPeriodStart else { return }
        var bounds = ClaimLedger.DelayBounds(world.plan, snapshotBytes: snapshots.largestByteCount)
        bounds.commitAllowance += began.uncountedTime
        // A slow transfer starts again with each new snapshot. So a member of the majority may still need one long after
        // the period has begun, if other nodes have committed the entries until then.
        if let lastCatchUpAt, !clusterHealth.isFlawless, world.now < lastCatchUpAt + bounds.electionAllowance {
            bounds.commitAllowance += UInt64(catchUpTime.rawValue)
        }
        if claims.activeClaimCount > 0, world.now >= began.observedAt + bounds.electionAllowance {
            checkedTime.delays += passed
        }
        guard sampleCount % samplingFactor == 0 else { return }
        let elections = electionTimes
        claims.checkExpirationDelays(
            healthySince: began.observedAt, logTimeAtStart: began.logTime, bounds: bounds, &world.findings
        ) {
            // The fault may have hit the leader, whose successor is not elected yet.
            [lastFaultAt] since in elections.count(since: since) + (lastFaultAt.map { $0 >= since } == true ? 1 : 0)
        }
    }

    // MARK: End of the run

    /// Checks the healed cluster at the end of the run: every core node has applied everything that was ever committed
    /// (property 10), and all limits hold (24).
    func checkAtEnd(of world: World) {
        for node in world.nodes where world.core.contains(node.processIndex) && world.isMember(node) {
            guard let replica = node.replica else { continue }
            if replica.appliedIndex < commitLedger.lastIndex {
                world.violate(
                    .committedEntriesAreNeverLost, by: node.label, "has applied \(replica.appliedIndex) at the end",
                    "\(commitLedger.lastIndex) was committed"
                )
            }
            let log = replica.raft.log
            if let mark = logTable.record(at: commitLedger.lastIndex, log.term(at: commitLedger.lastIndex)),
                mark.chainHash != 0,
                commitLedger.chainHash(at: commitLedger.lastIndex) != 0,
                mark.chainHash != commitLedger.chainHash(at: commitLedger.lastIndex)
            {
                world.violate(
                    .committedEntriesAreNeverLost, by: node.label,
                    "ends with a different entry at or below \(commitLedger.lastIndex)",
                    "the committed entry there has term \(commitLedger.term(at: commitLedger.lastIndex) ?? .zero)")
            }
            for gauge in ResourceLimits.gauges(of: replica) {
                ResourceLimits.check(gauge, of: node.label, &world.findings)
            }
            for broken in replica.machine.violations() {
                world.violate(.stateMachineSafety, by: node.label, broken, "")
            }
        }
    }
}

extension SimulatedNode {
    /// True if the node reports that the entry is durable on its disk.
    fileprivate func reportsDurable(_ index: LogIndex, _ term: Term) -> Bool {
        running?.inPlace {
            $0.raft.durableIndex >= index
                && (index < $0.raft.log.compactedPosition.index || $0.raft.log.term(at: index) == term)
        } ?? false
    }
}
