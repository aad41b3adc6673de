internal import DiskSimulator
internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Runs a ``MistakePlan``, and checks that a lease has one holder and that tokens rise (property 54).
///
/// The operator also runs `init` at every empty node, all the time. ``MistakeOracle`` knows what is not guaranteed. The
/// other checks assume one history, and are off.
final class MistakeScene {
    struct Grant {
        let token: FencingToken
        let cluster: ClusterID
    }

    static let property = 54
    private static let samplePeriod = Nanoseconds.milliseconds(50)

    private let world: World
    private let plan: MistakePlan
    private var oracle = MistakeOracle()
    private var clients: [MachineClient] = []
    private var images: [SimulatedDisk] = []
    private var backup: Backup?
    private var random: RandomSource
    /// The ticket that each machine has given to `init`.
    private var initializers: [InitializeRequest] = []
    private(set) var highestGrant: Grant?
    /// The clusters that have granted a lease, in that order.
    private var grantingClusters: [ClusterID] = []
    private var lastGrantAt: UInt64 = 0
    /// The problems that each node has reported last, for the trace.
    private var problems: [[ProblemCode]] = [[], [], [], []]

    private var spare: SimulatedNode { world.nodes[3] }

    init(_ plan: MistakePlan, _ world: World) {
        (self.plan, self.world, random) = (plan, world, world.choices.randomSource(.plan, 430))
        initializers = world.nodes.map { _ in InitializeRequest() }
    }

    func run() {
        setUp()
        world.onStart = { [unowned self] in oracle.recordStart(of: $0, world) }
        defer { world.onStart = nil }
        for step in plan.steps where world.violations.isEmpty {
            run(for: .milliseconds(Int64(step.pause)))
            perform(step.kind, on: world.nodes[step.node])
        }
        run(for: .milliseconds(Int64(plan.watch)))
        if plan.history != .lagging, plan.steps.count == 1, world.plan.faults.isEmpty, oracle.cases.isEmpty,
            plan.watch >= 10_000
        {
            require(
                world.now - lastGrantAt < 2_000_000_000, "grants nothing any more",
                "one mistake leaves a healthy majority")
        }
        world.findings.countEvaluation(of: Self.property)
    }

    /// Founds the cluster, takes the images and the backup, and lets the cluster go on.
    private func setUp() {
        let founders = world.nodes.filter { $0.processIndex < (plan.history == .grown ? 1 : 3) }
        for node in founders { world.start(node) }
        run(for: .seconds(1))
        images = world.nodes.map { $0.disk.durableCopy() }
        for node in world.nodes {
            clients.append(MachineClient(at: node, in: self, world))
            world.addAndStart(clients[node.processIndex])
        }
        run(for: .seconds(4))
        var disk = founders[0].disk.durableCopy()
        backup = try? StoppedNode(recoveredFrom: &disk, seed: 1, includesUncommitted: true).backup
        if !plan.hasEmptyImages { images = world.nodes.map { $0.disk.durableCopy() } }
        tell(
            "the operator saves a backup, and has an image of each disk from \(plan.hasEmptyImages ? "before" : "after") init"
        )
        if plan.history == .lagging { perform(.stop, on: world.nodes[2]) }
        for node in world.nodes.prefix(3) where plan.history == .grown {
            world.declare([0, 1, 2], on: node)
            world.start(node)
        }
        run(for: .milliseconds(Int64(plan.history.duration - 5_000)))
        require(
            backup != nil && lastGrantAt + 1_000_000_000 > world.now && founders[0].facts?.voterCount == 3,
            "is not ready", "the operator has done nothing wrong yet")
        oracle = MistakeOracle()
    }

    // MARK: Steps

    private func perform(_ kind: MistakePlan.Step.Kind, on node: SimulatedNode) {
        switch kind {
        case .rollBack:
            tell("the operator rolls the disk of \(node.label) back")
            world.crash(node, losingPower: false)
            node.disk = images[node.processIndex]
            if let owner = try? JournalDirectory.identity(on: &node.disk) { oracle.recordCopy(of: owner.incarnation) }
            world.start(node)
        case .clone:
            tell("the operator starts a clone of \(node.label) on \(spare.label)")
            world.crash(spare, losingPower: false)
            (spare.disk, spare.listing, spare.declared.list) = (
                node.disk.durableCopy(), node.listing, node.declared.list
            )
            world.start(spare)
            oracle.recordClone(
                isSoleVoter: spare.facts?.voterCount ?? 0 == 1
                    || node.declared.list.count == 1 && spare.facts?.voterCount == 0)
        case .wipe:
            tell("the operator empties the directory of \(node.label)")
            world.crash(node, losingPower: false)
            world.loseDisk(of: node)
            world.start(node)
        case .restore: restore(on: node)
        case .listAlone: world.declare([node.processIndex], on: node)
        case .stop:
            tell("the operator stops \(node.label)")
            world.crash(node, losingPower: false)
        case .start:
            tell("the operator \(node.isUp ? "restarts" : "starts") \(node.label)")
            world.crash(node, losingPower: false)
            world.start(node)
        case .corrupt: corrupt(node)
        }
    }

    /// Does what `leasehold backup restore --force` does, with a quarantine of one TTL.
    private func restore(on node: SimulatedNode) {
        guard let backup else { return }
        tell("the operator restores the backup on \(node.label)")
        world.crash(node, losingPower: false)
        var journal = JournalConfiguration(budgetBytes: world.plan.disk.journalBytes)
        journal.segmentBytes = world.plan.disk.segmentBytes
        do {
            var restoration = try Restoration(
                backup, as: node.listing.listed(as: NodeID(1)), at: node.reading(at: world.now).wall,
                quarantine: MachineClient.ttl, seed: random.next())
            try DirectoryReplacement.complete(on: &node.disk)
            let hasData = JournalDirectory.mayHaveData(on: &node.disk)
            try DirectoryReplacement.stage(on: &node.disk, keepsCurrent: hasData) { (staged) throws(JournalError) in
                try restoration.make(on: &staged, configuration: journal)
            }
            oracle.recordRestore(restoration.header.cluster)
        } catch {
            require(false, "cannot be restored: \(error)", "no disk is damaged")
        }
        world.start(node)
    }

    private func corrupt(_ node: SimulatedNode) {
        guard let running = node.running, running.replica.appliedIndex > .zero else { return }
        tell("the memory of \(node.label) is damaged")
        let old = running.replica.machine
        var (empty, output) = (StateMachine(settings: old.settings), ApplyOutput())
        empty.applyEmpty(
            at: EntryStamp(index: old.appliedIndex, logTime: old.logTime, wallTime: old.wallTime), into: &output)
        running.replica.machine = empty
        oracle.recordDamage(of: node, world)
        let administrator = OperatorClient(label: "the operator", world)
        world.addAndStart(administrator)
        world.schedule(after: Nanoseconds(Int64(MistakeOracle.comparisonTime)) + Self.samplePeriod * 2) {
            [unowned world] in
            administrator.begin(LastingPlan.Command(kind: .transfer, at: 0, nodes: [node.processIndex]), world)
        }
    }

    /// One round of `leasehold init` at each empty node.
    private func initialize() {
        for node in world.nodes
        where node.facts?.cluster == .uninitialized && !node.isPaused(at: world.now) && !node.isInTurn {
            let request = exchange(&initializers[node.processIndex], with: InitializeRequest())
            switch node.running?.replica.initialize(request, now: node.reading(at: world.now)) {
            case .confirm(let ticket): initializers[node.processIndex] = InitializeRequest(ticket: ticket)
            case .founding:
                tell("the operator's init founds a cluster at \(node.label)")
                oracle.recordFounding(at: node, world)
            default: continue
            }
            world.scheduleTurn(node)
        }
    }

    // MARK: Checks

    private func run(for time: Nanoseconds) {
        let end = world.now + UInt64(time.rawValue)
        while world.now < end, world.violations.isEmpty {
            world.run(for: min(Self.samplePeriod, Nanoseconds(Int64(end - world.now))))
            oracle.sample(grantingClusters: grantingClusters, world)
            initialize()
            for client in clients where client.isStranded && client.holding(at: world.now) == nil {
                client.restart(world)
            }
            checkWithdrawals()
            if world.recorder != nil { traceProblems() }
        }
    }

    /// A false alarm must not cost a node.
    private func checkWithdrawals() {
        for node in world.nodes.prefix(3) where oracle.cases.isEmpty {
            guard let facts = node.facts, facts.hasFault, node.declared.hasWithdrawn else { continue }
            let isFaulty = oracle.copies.contains(facts.directory) || oracle.damaged.contains(facts.directory)
            require(isFaulty, "has lost \(node.label), which withdraws", "its disk and its memory are intact")
        }
    }

    /// Checks a grant.
    /// - Parameter floor: The highest grant before the request.
    func record(_ grant: Grant, above floor: Grant?, isShared: Bool, by client: MachineClient) {
        oracle.sample(grantingClusters: grantingClusters, world)
        lastGrantAt = world.now
        if !grantingClusters.contains(grant.cluster) { grantingClusters.append(grant.cluster) }
        if grant.token > highestGrant?.token ?? FencingToken(0) { highestGrant = grant }
        if let floor, grant.token <= floor.token {
            check(
                grant, against: floor, by: client, "gets token \(grant.token)",
                "token \(floor.token) was granted before")
        }
        guard isShared else { return }
        world.record(.log, client.processIndex) { "\(client.label) holds the lease" }
        for other in clients {
            guard let held = other.holding(at: world.now) else { continue }
            check(grant, against: held, by: client, "gets the lease", "\(other.label) holds it")
        }
    }

    private func check(
        _ grant: Grant, against other: Grant, by client: MachineClient, _ what: String, _ against: String
    ) {
        // A damaged node may also have forgotten its quarantine.
        let excuse = oracle.cases.first {
            $0.concernsTwoClusters == (grant.cluster != other.cluster) || $0 == .unseenDamage
        }
        guard let excuse else { return world.violate(Self.property, by: client.label, what, against) }
        if !exchange(&isExcused, with: true) {
            tell("not guaranteed, after \(excuse.rawValue): \(client.label) \(what), but \(against)")
        }
    }

    /// Whether something has happened that is not guaranteed.
    private(set) var isExcused = false

    private func require(_ condition: Bool, _ what: @autoclosure () -> String, _ against: String) {
        if !condition, world.violations.isEmpty { world.violate(Self.property, by: "the cluster", what(), against) }
    }

    // MARK: The trace

    private func tell(_ text: @autoclosure () -> String) { world.record(.log, 0) { "\(text())" } }

    /// Records what `status` says at a node about that node, when it changes.
    private func traceProblems() {
        for node in world.nodes {
            guard let replica = node.replica else { continue }
            let own =
                SelfCheck.diagnosis(by: replica, now: node.reading(at: world.now)).condition(of: node.id)?.problems
                ?? []
            let new = own.filter { !problems[node.processIndex].contains($0.code) && $0.code != .automationWaiting }
            for problem in new {
                world.record(.log, node.processIndex) { "status \(problem.code.rawValue) \(problem.cause)" }
            }
            problems[node.processIndex] = own.map(\.code)
        }
    }
}
