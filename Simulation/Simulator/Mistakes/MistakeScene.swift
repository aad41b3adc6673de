internal import DiskSimulator
internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire
internal import Raft

/// Runs a ``MistakePlan``, and checks that a lease has one holder, that tokens rise, and that service returns (property
/// 54).
///
/// Besides the steps of the plan, the operator keeps running `init` at every empty node. ``MistakeOracle`` recognizes
/// the cases that the manual does not guarantee. ``ServiceOracle`` decides when a cluster must grant leases. The other
/// properties assume that the log has only one history, so they are disabled, except for the module invariants.
final class MistakeScene {
    struct Grant {
        let token: FencingToken
        let cluster: ClusterID
        let receivedAt: UInt64
    }

    private static let samplePeriod = Nanoseconds.milliseconds(50)

    private let world: World
    private let plan: MistakePlan
    private var oracle = MistakeOracle()
    private var service = ServiceOracle()
    private var clients: [MachineClient] = []
    private var cronClients: [CronClient] = []
    private var images: [SimulatedDisk] = []
    private var backup: Backup?
    private var random: RandomSource
    /// The next `init` request for each machine. It contains the machine's ticket, if the last round returned one.
    private var initializers: [InitializeRequest] = []
    private(set) var highestGrant: Grant?
    private var lastGrantAt: UInt64 = 0
    /// The problems that each node reported at the last sample. The trace shows only new problems.
    private var problems: [[ProblemCode]] = [[], [], [], [], []]
    /// Whether the run had a second holder or a token that did not rise, in a case that the manual does not guarantee.
    private(set) var isExcused = false

    /// Whether some cluster was required to grant leases at the end of the run.
    var hasCheckedService: Bool { service.hasPromises }

    init(_ plan: MistakePlan, _ world: World) {
        (self.plan, self.world, random) = (plan, world, world.choices.randomSource(.plan, 430))
        initializers = world.nodes.map { _ in InitializeRequest() }
    }

    func run() {
        world.checkTurnAfterMistakes = { [unowned self] in checkInvariants(of: $0) }
        setUp()
        world.onStart = { [unowned self] in oracle.recordStart(of: $0, world) }
        defer {
            world.onStart = nil
            world.checkTurnAfterMistakes = { _ in }
            for port in exchange(&world.httpPorts, with: []) { port.stop() }
        }
        for step in plan.steps where world.violations.isEmpty {
            run(for: .milliseconds(Int64(step.pause)))
            perform(step.kind, on: world.nodes[step.node])
            service.recordDisturbance()
        }
        run(for: .milliseconds(Int64(plan.watch)))
        // Continue until each required route has granted a lease recently, or has missed its deadline. Give up after 30
        // s, because a cluster that keeps changing gets new deadlines.
        let recently = world.now - 2_000_000_000
        for _ in 0..<60 where !service.arePromisesKept(since: recently) { run(for: .milliseconds(500)) }
        world.findings.countEvaluation(of: .mistakesGiveNoSecondHolder)
    }

    /// Initializes the cluster, and takes the disk images and the backup. Then runs the cluster, so that they become
    /// stale.
    private func setUp() {
        let founders = world.nodes.filter { $0.processIndex < (plan.history.beginsWithOneNode ? 1 : 3) }
        for node in founders { world.start(node) }
        if plan.steps.contains(where: { $0.kind == .listStranger }) { world.start(world.stranger) }
        run(for: .seconds(1))
        images = world.nodes.map { $0.disk.durableCopy() }
        startClients()
        run(for: .seconds(4))
        saveBackup(of: founders[0])
        if plan.history == .restored {
            restore(on: founders[0])
            run(for: .seconds(6))
            saveBackup(of: founders[0])
        }
        if !plan.hasEmptyImages { images = world.nodes.map { $0.disk.durableCopy() } }
        tell(
            "the operator saves a backup, and has an image of each disk from \(plan.hasEmptyImages ? "before" : "after") init"
        )
        if plan.history == .lagging { perform(.stop, on: world.nodes[2]) }
        for node in world.nodes.prefix(3) where plan.history.beginsWithOneNode {
            world.declare([0, 1, 2], on: node)
            world.start(node)
        }
        run(for: .milliseconds(Int64(plan.history.duration)) - Nanoseconds(Int64(world.now)))
        require(
            backup != nil && lastGrantAt + 1_000_000_000 > world.now && founders[0].facts?.voterCount == 3,
            "is not ready", "the operator has done nothing wrong yet")
        oracle.endSetUp(of: founders[0].facts?.cluster ?? .uninitialized)
    }

    private func startClients() {
        for node in world.ownMachines {
            clients.append(MachineClient(at: node, in: self, world))
            world.addAndStart(clients[node.processIndex])
        }
        for node in world.nodes.prefix(3) {
            let port = SimulatedGateway(beside: node, in: world)
            world.httpPorts.append(port)
            if node.isUp { port.start() }
            PortClient(of: port, in: self).start()
        }
        startCronClient(at: Array(world.nodes.prefix(3)))
    }

    private func startCronClient(at machines: [SimulatedNode]) {
        let client = CronClient(at: machines, in: self, world)
        cronClients.append(client)
        world.addAndStart(client)
    }

    private func saveBackup(of node: SimulatedNode) {
        var disk = node.disk.durableCopy()
        backup = try? StoppedNode(recoveredFrom: &disk, seed: 1, includesUncommitted: true).backup
    }

    // MARK: Steps

    private func perform(_ kind: MistakePlan.Step.Kind, on node: SimulatedNode) {
        if kind != .wipe { world.markFault(of: node, "is changed by the operator: \(kind)") }
        switch kind {
        case .rollBack:
            tell("the operator rolls the disk of \(node.label) back")
            world.crash(node, losingPower: false)
            node.disk = images[node.processIndex]
            if let owner = try? JournalDirectory.identity(on: &node.disk) { oracle.recordCopy(of: owner.incarnation) }
            world.start(node)
        case .clone: clone(node)
        case .wipe:
            tell("the operator empties the directory of \(node.label)")
            world.crash(node, losingPower: false)
            world.loseDisk(of: node)
            world.start(node)
        case .restore: restore(on: node)
        case .listAlone: world.declare([node.processIndex], on: node)
        case .listStranger:
            guard !node.lists(world.stranger) else { return }
            world.declare(node.declared.list + [world.stranger.processIndex], on: node)
            startCronClient(at: world.nodes.prefix(3).map { $0 === node ? world.stranger : $0 })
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

    private func clone(_ node: SimulatedNode) {
        let spare = world.spare
        tell("the operator starts a clone of \(node.label) on \(spare.label)")
        world.crash(spare, losingPower: false)
        spare.disk = node.disk.durableCopy()
        spare.listing = node.listing
        spare.declared.list = node.declared.list
        world.start(spare)
        if let facts = spare.facts, facts.voterCount == 1 { oracle.recordCloneOfSoleVoter(of: facts.cluster, world) }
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
            let keeps = RestoreTarget(seed: 1, knownLevel: world.knownLevel) { node.disk }.keepsCurrent
            try DirectoryReplacement.stage(on: &node.disk, keepsCurrent: keeps) { (staged) throws(JournalError) in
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

    /// Runs one round of `leasehold init` at each empty node.
    private func initialize() {
        for node in world.nodes
        where node.facts?.cluster == .uninitialized && !node.isPaused(at: world.now) && !node.isInTurn {
            let request = exchange(&initializers[node.processIndex], with: InitializeRequest())
            switch node.running?.replica.initialize(request, now: node.reading(at: world.now)) {
            case .confirm(let ticket): initializers[node.processIndex] = InitializeRequest(ticket: ticket)
            case .initializing(let cluster):
                tell("the operator's init initializes a cluster at \(node.label)")
                if node !== world.stranger { oracle.recordInitialization(of: cluster, at: node, world) }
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
            oracle.sample(world)
            service.check(oracle, clients: clients, world)
            for client in cronClients { client.restartIfDue(world) }
            initialize()
            for client in clients where client.isStranded && client.holding(at: world.now) == nil {
                client.restart(world)
            }
            checkWithdrawals()
            if world.recorder != nil { traceProblems() }
        }
    }

    /// Checks the module invariants of a node. Those of Raft are skipped after a rollback that no node sees.
    ///
    /// Raft's invariants assume that no term is used twice. After such a rollback, a majority can use a term again, and
    /// a follower's log then has entries of two histories.
    private func checkInvariants(of node: SimulatedNode) {
        node.running?.inPlace { replica in
            let mayReuseTerms = oracle.excuses.contains(.unseenRollback(replica.cluster))
            for broken in replica.violations() where !(mayReuseTerms && replica.raft.violations().contains(broken)) {
                world.violate(.moduleInvariants, by: node.label, broken, "")
            }
        }
    }

    /// Checks that a node withdraws only if its directory is not intact, or if its cluster may have two histories. A
    /// false alarm must not take a healthy node out of the cluster.
    private func checkWithdrawals() {
        for node in world.nodes.prefix(3) {
            guard let facts = node.facts, facts.hasFault, exchange(&node.declared.hasWithdrawn, with: false) else {
                continue
            }
            let hasReason = !oracle.isIntact(facts.directory) || oracle.mayHaveTwoHistories(facts.cluster)
            require(hasReason, "has lost \(node.label), which withdraws", "its disk and its memory are intact")
            oracle.recordWithdrawal(of: facts.directory)
        }
    }

    /// Records a grant, and checks that its token is higher than that of `floor`.
    /// - Parameter floor: The grant with the highest token at the time when the client made its request.
    func record(_ grant: Grant, above floor: Grant?, through route: ServiceOracle.Route, by client: SimulatedProcess) {
        lastGrantAt = world.now
        oracle.recordGrant(of: grant.cluster)
        service.recordGrant(of: grant.cluster, through: route, at: world.now)
        if let highest = highestGrant, highest.receivedAt < oracle.settledAt { highestGrant = nil }
        if grant.token > highestGrant?.token ?? FencingToken(0) { highestGrant = grant }
        if let floor, floor.receivedAt >= oracle.settledAt, grant.token <= floor.token {
            check(
                grant, against: floor, by: client, "gets token \(grant.token)",
                "token \(floor.token) was granted before")
        }
    }

    /// Checks that no client still holds the shared lease when `client` is granted it.
    func checkExclusion(of grant: Grant, by client: MachineClient) {
        world.record(.log, client.processIndex) { "\(client.label) holds the lease" }
        for other in clients {
            guard let held = other.holding(at: world.now) else { continue }
            check(grant, against: held, by: client, "gets the lease", "\(other.label) holds it")
        }
    }

    private func check(
        _ grant: Grant, against other: Grant, by client: SimulatedProcess, _ what: String, _ against: String
    ) {
        // Look for excuses again, because one may have arisen since the last sample.
        oracle.sampleExcuses(world)
        guard let excuse = oracle.excuses.first(where: { $0.covers(grant.cluster, other.cluster) }) else {
            return world.violate(.mistakesGiveNoSecondHolder, by: client.label, what, against)
        }
        if !exchange(&isExcused, with: true) {
            tell("not guaranteed, after \(excuse): \(client.label) \(what), but \(against)")
        }
    }

    private func require(_ condition: Bool, _ what: @autoclosure () -> String, _ against: String) {
        if !condition, world.violations.isEmpty {
            world.violate(.mistakesGiveNoSecondHolder, by: "the cluster", what(), against)
        }
    }

    // MARK: The trace

    private func tell(_ text: @autoclosure () -> String) { world.record(.log, 0) { "\(text())" } }

    /// Adds to the trace each new problem that `leasehold status` would show for a node, if it asked that node.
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
