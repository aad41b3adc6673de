internal import DiskSimulator
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Runs a ``LastingPlan``, and checks that a healthy majority serves (property 53).
///
/// Wherever healthy nodes form a majority of the voters and reach each other:
///
/// - A new lease is granted within 10 s of the last fault, and of the lease before it.
/// - Holders with the default TTL keep their leases.
/// - Both also hold with a lone endpoint: a name for all nodes, or a balancer that drops failed nodes after 2 s.
///   The manual promises this for one failure. If faults begin at different times, the balancer offers all nodes until the last
///   one. It then offers only failed nodes until 2 s after the first fault, if that time has not passed yet.
/// - If only one node fails, runners keep their commands, with the default grace and with a long one.
/// - After those 10 s, no leader is elected, and `status` neither overstates what is tolerated nor passes its check.
/// - An operator's command is refused, or leaves all that true. A backup succeeds, and without faults any command does.
final class LastingScene {
    /// The time that the manual promises, in nanoseconds.
    private static let bound: UInt64 = 10_000_000_000
    /// For how long a balancer may go on offering a failed node, in nanoseconds.
    private static let balancerDelay: UInt64 = 2_000_000_000
    /// For how long the cluster is watched after the last event: longer than the holders' TTL, and in one run of 32 longer
    /// than any backoff of a leader.
    private var watchTime: UInt64 { world.choices.below(32, .plan, 420) == 0 ? 80_000_000_000 : 16_000_000_000 }

    private let world: World
    private let holders = FailoverScene(FailoverPlan(clients: 3))
    private var holderCount = 0
    private let newcomers: [AcquiringClient]
    private let administrator: OperatorClient
    /// The last fault, or the end of the operator's command.
    private var lastEventAt: UInt64 = 0
    private var longestWait: UInt64 = 0

    init(_ world: World) {
        self.world = world
        func addNewcomer(_ label: String, _ loneEndpoint: LoneEndpoint?) -> AcquiringClient {
            let newcomer = AcquiringClient(label: label, loneEndpoint: loneEndpoint, world)
            world.addAndStart(newcomer)
            return newcomer
        }
        let withList = addNewcomer("the newcomer", nil)
        let withOneAddress = world.plan.lasting?.loneEndpoint.map { addNewcomer("the newcomer with one address", $0) }
        newcomers = [withList, withOneAddress].compactMap { $0 }
        administrator = OperatorClient(label: "the operator", world)
        world.addAndStart(administrator)
    }

    func run(_ plan: LastingPlan) {
        guard setUp(plan) else { return }
        let founders = voters(of: world.membership)
        let lastFault = world.plan.faults.map { UInt64($0.at) * 1_000_000 }.max() ?? world.now
        run(until: lastFault + 1)
        // A plan that was written by hand may leave no majority, or have faults that end.
        guard damage.leavesMajority(of: founders), world.plan.faults.allSatisfy({ $0.lasts >= 120_000 }) else { return }
        lastEventAt = lastFault
        let firstFault = world.plan.faults.map { UInt64($0.at) * 1_000_000 }.min() ?? lastFault
        world.balancer = SimulatedBalancer(
            failedNodes: damage.failedNodes(of: founders), dropsAt: firstFault + Self.balancerDelay)
        if let command = plan.command { perform(command, lastFault: lastFault) }
        watch(until: lastEventAt + Self.bound, lastFault: lastFault)
        let (elections, grants) = (world.checks.electionCount, newcomers.map(\.grantCount))
        watch(until: lastEventAt + watchTime, lastFault: lastFault) { checkStatus() }
        require(world.checks.electionCount == elections, "still elects leaders after 10 s")
        require(zip(newcomers, grants).allSatisfy { $0.grantCount > $1 }, "has stopped granting leases")
        require(
            !world.membership.isJoint || world.run(for: .seconds(1)) { !world.membership.isJoint },
            "does not finish a change")
        if world.plan.faults.isEmpty, let command = plan.command { checkSuccess(of: command) }
        world.statistics.recoveryTimes = [longestWait / 1_000_000]
        world.findings.countEvaluation(of: .healthyMajorityServes)
    }

    /// Starts the holders, whose renewals are spread over their interval, and makes the first node the leader.
    private func setUp(_ plan: LastingPlan) -> Bool {
        for time: UInt64 in [2_000, 3_700, 5_400] {
            run(until: time * 1_000_000)
            addHolders(plan)
        }
        func isReady() -> Bool {
            world.nodes[0].running?.inPlace { $0.isLeader } == true && holders.everGranted == holderCount
        }
        if !isReady() { administrator.begin(LastingPlan.Command(kind: .transfer, at: 0, nodes: [0]), world) }
        run(until: UInt64(LastingPlan.setupTime) * 1_000_000 - 1)
        require(isReady(), "is not led by its first node, or has not granted all leases, before any fault")
        return world.violations.isEmpty
    }

    /// Starts one holder of each kind.
    private func addHolders(_ plan: LastingPlan) {
        func add(_ loneEndpoint: LoneEndpoint?, grace: Nanoseconds? = nil) {
            world.addAndStart(HoldingClient(holderCount, in: holders, loneEndpoint: loneEndpoint, grace: grace, world))
            holderCount += 1
        }
        add(nil)
        if let loneEndpoint = plan.loneEndpoint { add(loneEndpoint) }
        guard plan.hasRunners == true else { return }
        add(plan.loneEndpoint, grace: CommandDeadlines.defaultGrace(ttl: .milliseconds(Int64(holders.plan.ttl))))
        add(nil, grace: .seconds(7))
    }

    private func perform(_ command: LastingPlan.Command, lastFault: UInt64) {
        watch(until: UInt64(command.at) * 1_000_000, lastFault: lastFault)
        administrator.begin(command, world)
        let limit = world.now + 3 * Self.bound
        while administrator.isBusy, world.now < limit, world.violations.isEmpty {
            watch(until: world.now + 1, lastFault: lastFault)
        }
        require(!administrator.isBusy, "has not ended the command \(command.kind.rawValue) within 30 s")
        require(administrator.backupFailure == nil, "has failed a backup: \(administrator.backupFailure ?? "")")
        lastEventAt = world.now
    }

    private func checkSuccess(of command: LastingPlan.Command) {
        require(administrator.refusal == nil, "has refused a command without any fault: \(administrator.refusal ?? "")")
        // The automation keeps three voters.
        let list = world.nodes.indices.filter { !command.nodes.contains($0) }
        require(command.kind != .shortenList || list.count < 3 || world.hasVoters(list), "ignores its shorter list")
    }

    /// Runs in steps, and checks the service after each.
    private func watch(until end: UInt64, lastFault: UInt64, _ check: () -> Void = {}) {
        while world.now < end, world.violations.isEmpty {
            run(until: world.now + 250_000_000)
            for newcomer in newcomers {
                let wait = newcomer.takeWaits(since: lastFault, now: world.now)
                longestWait = max(longestWait, wait)
                require(wait <= Self.bound, "has granted \(newcomer.label) no lease for \(seconds(wait))")
            }
            require(holders.figures.losses == 0, "has cost \(holders.figures.losses) holders their leases or commands")
            let committed = world.checks.memberships.committed ?? .none
            require(
                damage.leavesMajority(of: voters(of: committed)),
                "has changed its voters to \(committed.voters), which have no healthy majority")
            check()
        }
    }

    /// Checks what `status` shows at each member that can answer.
    private func checkStatus() {
        for node in world.nodes where !node.isPaused(at: world.now) {
            let now = node.reading(at: world.now)
            guard let replica = node.replica, replica.raft.membership.member(node.id) != nil else { continue }
            let (diagnosis, voters) = (SelfCheck.diagnosis(by: replica, now: now), voters(of: replica.raft.membership))
            let tolerated = damage.failuresTolerated(by: voters)
            require(
                diagnosis.failuresTolerated <= tolerated,
                "tolerates \(tolerated) failures, but \(node.label) reports \(diagnosis.failuresTolerated)")
            require(!damage.affects(voters) || !diagnosis.problems.isEmpty, "has no problem according to \(node.label)")
            let isUndisturbed = world.plan.faults.isEmpty && world.plan.lasting?.command == nil
            require(
                !isUndisturbed || diagnosis.problems.isEmpty && diagnosis.failuresTolerated == tolerated,
                "has no fault, but \(node.label) reports \(diagnosis.problems)")
        }
    }

    /// What the active faults have done. A voter whose directory is gone counts as one more machine, which is sick.
    private var damage: Damage {
        let count = world.nodes.count
        let subjects = world.faultEngine.active.flatMap { position in
            let (state, kind) = (world.faultEngine[position], world.plan.faults[position].kind)
            let isOfLinks = kind.category == "partitions" || kind.category == "packets"
            return state.targets.filter { $0 < count }.flatMap { one in
                isOfLinks ? state.peers.filter { $0 < count }.map { 1 << one | 1 << $0 } : [1 << one]
            }
        }
        return Damage(subjects: subjects + [1 << count])
    }

    private func voters(of membership: Membership) -> Int {
        membership.voters.reduce(0) { $0 | 1 << (world.node($1)?.processIndex ?? world.nodes.count) }
    }

    private func run(until time: UInt64) { world.run(for: Nanoseconds(Int64(time - min(time, world.now)))) }

    private func require(_ condition: Bool, _ failure: @autoclosure () -> String) {
        guard !condition, world.violations.isEmpty else { return }
        world.violate(
            .healthyMajorityServes, by: "the cluster", failure(), "its faults leave a healthy, connected majority")
    }
}
