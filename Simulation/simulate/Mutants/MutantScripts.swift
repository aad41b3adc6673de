#if PLANTED_BUGS
import DiskSimulator
import LeaseholdBase
import Simulator

extension PlantedBug {
    /// Changes the plan of a seed so that it triggers this bug. Returns nil if random plans trigger it often enough.
    func script(_ plan: Plan) -> Plan? {
        switch self {
        case .readIdReused: Self.delayedResponses(plan)
        case .tiesByInsertion: Self.equalDeadlines(plan)
        case .transferNeverEnds: Self.lostTransfer(plan)
        case .deviatingClockKeepsLeading: Self.deviatingClock(plan)
        case .backupTakesUncommitted: Self.deposedLeader(plan)
        case .transferForgetsQueue: Self.queuedDrains(plan)
        case .readerJoinsWriter, .writerJoinsReaders, .readerOvertakesWriter, .transferIgnoresHolders,
            .transferOvertakesWriter, .lockDelayForgetsCapacity:
            Self.readersAndWriters(plan)
        case .partialSnapshotKept: Self.interruptedSnapshot(plan)
        case .removalWithoutMajority: Self.listOfDeadNodes(plan)
        case .stoppingVoterCounted: Self.simultaneousStops(plan)
        case .leaderWithoutCommitsStays: Self.hungLeaderWithoutALink(plan)
        case .fullLeaderRefuses: Self.fullDiskOfLeader(plan)
        case .waiterExtendedByRetry: Self.lostAnswersOfWaiters(plan)
        case .validityFromForwarding: Self.lateForwardedAnswers(plan)
        case .applyTrustsValidation, .rightsDependOnNode, .waiterWithoutRightGranted, .blockedConnectionStays,
            .watchDeniedByOldRules:
            Self.changingRights(plan)
        case .newCredentialRefused, .forwardedCredentialTrusted, .revokedCredentialStays:
            Self.changingCredentials(plan)
        case .recordWrittenWithoutVersion: Self.lateWrites(plan)
        case .watchConfirmedByOthers: Self.fewWatches(plan)
        case .foreignRenewalsNotUrgent: Self.noRoomForReads(plan)
        case .deletionKeepsOwnLease, .followedClaimNotAnnounced, .sessionChecksIgnored: Self.directAndCalm(plan)
        case .noticesInOneTurn: Self.manyIdleClients(plan)
        case .dialTimeoutFixed: Self.twoQuickKills(plan)
        case .loneEndpointHasOneConnection, .nameKeepsItsAddress, .stopMarginIgnored:
            Plan(failureOfOneNode: plan.seed)
        default: nil
        }
    }

    /// Properties of progress that the program does not promise under the plan of this bug.
    var unpromisedProperties: [Property] {
        switch self {
        // The second leader is killed while the nodes are overloaded.
        case .dialTimeoutFixed: [.oneElectionPerFailover]
        default: []
        }
    }

    /// Whether the bug needs such a plan.
    var hasScript: Bool { script(Plan(profile: .swarm, seed: 1)) != nil }

    /// A node is isolated while it receives a snapshot. Turns are slow, because the bug makes that node spin.
    private static func interruptedSnapshot(_ plan: Plan) -> Plan {
        var (plan, snapshots) = (plain(plan, nodes: 3), SnapshotPlan())
        (snapshots.logBytes, snapshots.chunkBytes, snapshots.bytesPerSecond) = (4_096, 128, 512)
        (plan.snapshots, plan.disk.segmentBytes) = (snapshots, 4_096)
        (plan.core, plan.process.turnDelayAtMost) = ([0, 1], 5_000)
        plan.faults.append(fault(plan, .crash, at: 3_000, lasts: 55_000, .processIndices([2])))
        return plan
    }

    /// Two of five nodes are down. Then the list shrinks to these two and one other.
    private static func listOfDeadNodes(_ plan: Plan) -> Plan {
        var (plan, declared) = (plain(plan, nodes: 5), DeclaredPlan(list: Array(0..<5), nodes: 5))
        declared.changes = (0..<5).map { DeclaredPlan.ListChange(at: 30_000, node: $0, list: [2, 3, 4]) }
        plan.declared = declared
        plan.faults.append(fault(plan, .crash, at: 10_000, lasts: 45_000, .processIndices([3, 4])))
        return plan
    }

    /// The leader loses one link, and then its disk hangs. Few cases of the enumeration have these faults in this order.
    private static func hungLeaderWithoutALink(_ plan: Plan) -> Plan {
        var plan = plan
        (plan.nodes, plan.core, plan.faults, plan.faultDuration) = (3, [0, 1, 2], [], 9_501)
        plan.declared = DeclaredPlan(list: plan.core, nodes: 3)
        plan.lasting?.command = nil
        plan.faults.append(fault(plan, .split, at: 9_000, lasts: 600_000, .processIndices([0]), from: [1]))
        plan.faults.append(fault(plan, .stalledDisk, at: 9_500, lasts: 600_000, .processIndices([0])))
        return plan
    }

    /// All voters are asked to stop at once.
    private static func simultaneousStops(_ plan: Plan) -> Plan {
        var (plan, declared) = (plain(plan, nodes: 3), DeclaredPlan(list: Array(0..<3), nodes: 3))
        declared.stopWait = 5_000
        (plan.declared, plan.faultDuration) = (declared, 20_000)
        (plan.network.latencyAtLeast, plan.network.latencyAtMost) = (2_000, 4_000)
        plan.faults.append(fault(plan, .gracefulStop, at: 10_000, lasts: 8_000, .processIndices([0, 1, 2])))
        return plan
    }

    /// A write to every client of a node takes longer than an election timeout.
    private static func manyIdleClients(_ plan: Plan) -> Plan {
        var plan = slowCluster(plan, percent: 25, clientWeight: 300, ttl: 120_000)
        plan.killLeaders([.crash], every: 10_000, downtime: 5_000)
        return plan
    }

    /// The second kill leaves many clients without a connection, and their handshakes wait for more than a second.
    private static func twoQuickKills(_ plan: Plan) -> Plan {
        var plan = slowCluster(plan, percent: 10, clientWeight: 52, ttl: 60_000)
        plan.killLeaders([.crash, .crash], every: 4_000, downtime: 2_000)
        // A client connects again only for its next renewal.
        plan.faultDuration += 46_000
        return plan
    }

    /// Three nodes with a hundred TLS clients.
    private static func slowCluster(_ plan: Plan, percent: Int, clientWeight: Int, ttl: Int) -> Plan {
        var processor = ProcessorPlan()
        (processor.percent, processor.clientWeight, processor.usesTLS) = (percent, clientWeight, true)
        var plan = Plan(seed: plan.seed, nodes: 3, failoverClients: 100, processor)
        plan.failover?.ttl = ttl
        return plan
    }

    /// Each node in turn is paused, while a proxy keeps the requests that their callers have given up.
    private static func lateWrites(_ plan: Plan) -> Plan {
        var plan = plan
        plan.http?.hasProxies = true
        plan.http?.triesUnsafeRequests = true
        plan.http?.checksProgress = false
        plan.faults = []
        for number in 0..<8 {
            let node = Fault.Target.processIndices([number % plan.nodes])
            plan.faults.append(fault(plan, .pause, at: 5_000 + number * 7_000, lasts: 6_000, node))
        }
        return plan
    }

    /// Nothing fails and no proxy is in between, so every lease must be handed over at once.
    private static func directAndCalm(_ plan: Plan) -> Plan {
        var (plan, http) = (plan, HTTPPlan())
        (http.checksProgress, http.triesUnsafeRequests, http.electors) = (true, true, .deleting)
        (plan.http, plan.faults, plan.changes) = (http, [], [])
        (plan.network, plan.disk, plan.process) = (NetworkPlan(), DiskPlan(), ProcessPlan())
        return plan
    }

    /// A node has room for the first watch of a gateway, and rarely for another one.
    private static func fewWatches(_ plan: Plan) -> Plan {
        var plan = plan
        plan.http?.watches = 1
        plan.watching?.watches = 0
        return plan
    }

    /// Other reads have used up all room that is not reserved.
    private static func noRoomForReads(_ plan: Plan) -> Plan {
        var plan = plan
        plan.http?.pendingReads = 0
        return plan
    }

    /// A leader transfers leadership and learns late about its successor. Packets from the other
    /// nodes are blocked after it has told another node to campaign. The successor has time to commit between two
    /// heartbeats. Some clients also miss the leader change and continue to read.
    private static func delayedResponses(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        plan.clients = 9
        plan.network.latencyAtLeast = 8_000
        plan.network.latencyAtMost = 16_000
        plan.process.electionTimeout = 1_000
        plan.process.heartbeat = 400
        for cycle in 0..<plan.faultDuration / 5_000 {
            // The leader is not known in advance, so every node is affected in turn.
            let (index, at) = (cycle % plan.nodes, 3_000 + 5_000 * cycle)
            let others = (0..<plan.nodes).filter { $0 != index }
            let offset = 4 + (cycle * 7 + Int(plan.seed % 24)) % 24
            let transfer = MemberChange(at: at, client: 0, kind: .transfer, node: (index + 1) % plan.nodes)
            plan.members = (plan.members ?? []) + [transfer]
            plan.faults.append(
                fault(
                    plan, .oneWay, at: at + 12 + offset, lasts: 400,
                    .processIndices(others), from: [index], isOdd: true))
            plan.faults.append(
                fault(
                    plan, .split, at: at - 50, lasts: 450,
                    .processIndices(Array(plan.nodes + 2..<plan.nodes + plan.clients)), from: others, isOdd: true))
        }
        return plan
    }

    /// Many claims with the same TTL, granted in the same turn. They expire together, and only the latest ends are
    /// remembered.
    private static func equalDeadlines(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: plan.nodes)
        plan.clients = 8
        plan.process.turnDelayAtMost = 30_000
        plan.work.names = 40
        plan.work.ttlAtLeast = 1_000
        plan.work.ttlAtMost = 1_000
        plan.work.holdAtLeast = 2_000
        plan.work.restAtMost = 60
        plan.changes = [.limitingEndedClaims(to: 2, at: 500, client: 0)]
        return plan
    }

    /// The leader's clock is far too fast or too slow. There are no other faults.
    private static func deviatingClock(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        let strength = 150_000 + 50_000 * Int(plan.seed % 8)
        plan.faults.append(
            fault(plan, .rate, at: 5_000, lasts: 50_000, strength: plan.seed % 2 == 0 ? strength : -strength, .leader))
        return plan
    }

    /// At the end of the fault phase, a backup is taken from one of three nodes. If it was the leader until three
    /// seconds before, its log ends with entries that were replaced on the other nodes.
    private static func deposedLeader(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        plan.faultDuration = 20_000
        plan.faults.append(
            fault(plan, .split, at: 17_000, lasts: 5_000, .leader, from: Array(0..<plan.nodes), isOdd: false))
        return plan
    }

    /// A leadership transfer fails, and nothing else happens. The chosen node is paused until the end, in some seeds
    /// between the leader's check of the voters and the transfer.
    private static func lostTransfer(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        plan.core = [1, 2]
        plan.network.latencyAtLeast = 8_000
        plan.network.latencyAtMost = 16_000
        plan.faultDuration = 20_000
        plan.members = [MemberChange(at: 15_000, client: 0, kind: .transfer, node: 0)]
        let pause = 15_020 + Int(plan.seed % 5) * 10
        plan.faults.append(fault(plan, .pause, at: pause, lasts: 60_000, .processIndices([0])))
        return plan
    }

    /// A lease has a free slot, but the first waiter's drain budget is exhausted. A holder then transfers its slot to
    /// that waiter, and the next one may take the free slot.
    private static func queuedDrains(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        plan.clients = 10
        plan.work.names = 2
        plan.work.restAtMost = 100
        plan.work.holdAtMost = 1_000
        var contention = ContentionPlan()
        contention.waits = 90
        contention.capacities = [3, 2]
        contention.budgets = 40
        contention.transfers = 90
        plan.work.contention = contention
        return plan
    }

    /// Readers, writers and semaphores queue for the same leases, transfer them, and let some of them expire.
    private static func readersAndWriters(_ plan: Plan) -> Plan {
        var plan = queuedDrains(plan)
        plan.work.contention?.budgets = 0
        plan.work.contention?.capacities = [1]
        plan.work.contention?.mixedCapacities = 90
        plan.work.contention?.lockDelays = 50
        return plan
    }

    /// All clients except one use a load balancer, and packets between clients and nodes are slow. Followers therefore
    /// forward answers late.
    private static func lateForwardedAnswers(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        plan.clients = 8
        plan.work.names = 1
        plan.work.restAtMost = 100
        var access = AccessPlan()
        access.balanced = 7
        plan.access = access
        plan.faults.append(
            fault(
                plan, .delay, at: 1_000, lasts: 58_000, strength: 400, .processIndices(Array(3..<3 + plan.clients)),
                from: [0, 1, 2]))
        return plan
    }

    /// Few clients queue for one lease, and often repeat their acquires. Some then hold it until it expires.
    private static func lostAnswersOfWaiters(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        (plan.clients, plan.work.names, plan.work.contention) = (2, 1, ContentionPlan())
        plan.work.contention?.waits = 50
        (plan.work.ttlAtLeast, plan.work.restAtMost, plan.faultDuration) = (3_000, 2_000, 240_000)
        plan.faults.append(
            fault(plan, .loss, at: 1_000, lasts: 239_000, strength: 2_000, .processIndices([3, 4]), from: [0, 1, 2]))
        return plan
    }

    /// The leader cannot allocate another segment, and its last one lasts for a while.
    private static func fullDiskOfLeader(_ plan: Plan) -> Plan {
        var plan = plain(plan, nodes: 3)
        (plan.faultDuration, plan.disk.segmentBytes, plan.snapshots) = (180_000, 256 << 10, nil)
        plan.faults.append(fault(plan, .fullDisk, at: 5_000, lasts: 175_000, .leader))
        return plan
    }

    /// Rules and blocks change twice per second. Most random plans have none.
    private static func changingRights(_ plan: Plan) -> Plan {
        var plan = plan
        var identities = IdentityPlan()
        identities.rightsInterval = 500
        plan.identities = identities
        plan.upgrade = nil
        return plan
    }

    /// An administrator creates and revokes credentials all the time.
    private static func changingCredentials(_ plan: Plan) -> Plan {
        var plan = changingRights(plan)
        plan.identities?.credentialInterval = 500
        return plan
    }

    /// A plan without faults and changes, with good clocks and fast processes.
    private static func plain(_ plan: Plan, nodes: Int) -> Plan {
        var plain = Plan(seed: plan.seed)
        plain.profile = plan.profile
        plain.nodes = nodes
        plain.core = Array(0..<nodes)
        plain.clients = max(4, plan.clients)
        return plain
    }

    /// Creates a fault. An odd or even number selects its variant.
    private static func fault(
        _ plan: Plan, _ kind: FaultKind, at: Int, lasts: Int, strength: Int = 0, _ target: Fault.Target,
        from others: [Int] = [], isOdd: Bool? = nil
    ) -> Fault {
        var number = (plan.faults.map(\.number).max() ?? 0) + 1
        if let isOdd, isOdd != (number % 2 == 1) { number += 1 }
        return Fault(
            number: number, kind: kind, at: at, lasts: lasts, target: target, others: others, strength: strength)
    }
}
#endif
