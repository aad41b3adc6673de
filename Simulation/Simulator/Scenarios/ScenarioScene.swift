import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// Runs a ``Scenario``, and writes its story. The checks of every run apply, but no phase adds faults or demands a recovery.
final class ScenarioScene {
    /// The story looks at the cluster at this interval, in milliseconds.
    private static let sampleInterval = 10
    /// While a claim exists, a working cluster commits several entries in this many milliseconds.
    private static let minOutage = 2_000

    private(set) var story = ScenarioStory()
    private let scenario: Scenario
    private let world: World
    private var clients: [ScenarioClient] = []
    /// The term in which each node leads, as last told.
    private var leaderTerms: [Term?]
    private var hasFullDisk: [Bool]
    private var lastCommit = (index: LogIndex.zero, at: 0)
    private var isInOutage = false
    /// The nodes that have lost their data, and do not vote again yet.
    private var emptiedNodes: [Int] = []

    init(_ scenario: Scenario, _ world: World) {
        self.scenario = scenario
        self.world = world
        leaderTerms = world.nodes.map { _ in nil }
        hasFullDisk = world.nodes.map { _ in false }
        story.targets = scenario.steps.map { _ in [] }
        for plan in scenario.clients {
            let client = ScenarioClient(plan, in: self, world)
            clients.append(client)
            world.add(client)
            if !story.leases.contains(where: { $0.name == plan.lease }) { story.leases.append(.init(name: plan.lease)) }
        }
    }

    private var now: Int { Int(world.now / 1_000_000) }

    func run() {
        setUp()
        let order = scenario.steps.indices.sorted { (scenario.steps[$0].at, $0) < (scenario.steps[$1].at, $1) }
        for position in order {
            run(until: scenario.steps[position].at)
            guard isRunning else { return }
            do { try beginFault(position) } catch {
                story.obstacle = "faults[\(position)] cannot begin at \(roundedSeconds(now)): \(error.reason)"
            }
        }
        run(until: scenario.duration)
    }

    private var isRunning: Bool { world.violations.isEmpty && story.obstacle == nil }

    /// Starts the clients in their order, so that the first client of each lease is its first holder.
    private func setUp() {
        func wait(until condition: () -> Bool) {
            while !condition(), now < Scenario.setupTime, isRunning { run(until: now + Self.sampleInterval) }
        }
        wait { world.checks.committedIndex > .zero && leader != nil }
        for client in clients {
            client.restart(world)
            wait { !holders(of: client.plan.lease).isEmpty }
        }
        guard isRunning, let free = story.leases.first(where: { holders(of: $0.name).isEmpty }) else { return }
        story.obstacle = "the lease \(free.name) was not granted before the first fault; is its name valid?"
    }

    private func run(until end: Int) {
        while now < end, isRunning {
            let interval = min(Self.sampleInterval, end - now)
            world.run(for: .milliseconds(Int64(interval)))
            observeDisks()
            observeNodes()
            observeCommits()
            if now > Scenario.setupTime { observeLeases(for: interval) }
        }
    }

    // MARK: Faults

    private struct Obstacle: Error {
        let reason: String
    }

    private func beginFault(_ position: Int) throws(Obstacle) {
        let step = scenario.steps[position]
        let (targets, others) = try findSides(of: step)
        for target in targets where !step.kind.isOfNetwork {
            try checkIsUnaffected(world.processes[target], by: step.kind)
        }

        let otherSide = step.others.isEmpty ? nil : others == targets ? "each other" : names(of: others)
        let beginning = step.sentences(about: names(of: targets, withRoles: true), others: otherSide).beginning
        let end = step.sentences(about: names(of: targets), others: otherSide).end
        tell(beginning, isFault: true)
        story.targets[position] = targets
        world.beginFault(position, targets: targets, others: others) { "\(step.kind.rawValue) (\(beginning))" }
        checkAssumptions(world.plan.faults[position], targets)
        let affectedClients = clients.filter { targets.contains($0.processIndex) }
        for client in affectedClients {
            if step.kind == .crash { client.terminate(world) } else { client.traceValidity(world) }
        }
        guard let until = step.until else { return }
        world.schedule(after: .milliseconds(Int64(until - step.at))) { [unowned self] in
            let alike = targets.flatMap(activeFaults).first { scenario.steps[$0].kind == step.kind }
            tell(end + (alike.map { ", but faults[\($0)] still applies" } ?? ""), isFault: true)
            for client in affectedClients {
                if step.kind == .crash { client.restart(world) } else { client.traceValidity(world) }
            }
        }
    }

    /// Throws if an earlier fault would hide this one, or would end it early.
    private func checkIsUnaffected(_ process: SimulatedProcess, by kind: Scenario.Kind) throws(Obstacle) {
        if !process.isUp, kind.stopsProcess {
            throw Obstacle(reason: "\(process.label) is not running")
        }
        for earlier in activeFaults(of: process.processIndex) {
            let other = scenario.steps[earlier].kind
            guard other == kind || (other.stopsProcess && kind.stopsProcess) else { continue }
            throw Obstacle(
                reason: "\(process.label) still has the \(other.rawValue) of faults[\(earlier)]; end that first")
        }
    }

    private func activeFaults(of process: Int) -> [Int] {
        world.faultEngine.active.filter { story.targets[$0].contains(process) }
    }

    private func checkAssumptions(_ fault: Fault, _ targets: [Int]) {
        func breach(_ text: String) {
            if !story.breachedAssumptions.contains(text) { story.breachedAssumptions.append(text) }
        }
        if fault.disturbsClock { breach("a clock's speed is wrong by more than 1 %") }
        guard fault.kind == .wipe else { return }
        emptiedNodes += targets.filter { !emptiedNodes.contains($0) }
        if emptiedNodes.count * 2 >= scenario.nodes { breach("no majority has its data, so only a restore helps") }
    }

    // MARK: Targets

    /// The node that leads in the newest term.
    private var leader: Int? {
        world.nodes.indices.compactMap { node in leaderTerms[node].map { (node, $0) } }.max { $0.1 < $1.1 }?.0
    }

    /// The holder of the first client's lease. Of several holders, it is the newest.
    private var holder: Int? { holders(of: story.leases[0].name).max { $0.token < $1.token }?.client.processIndex }

    private func holders(of lease: String) -> [(client: ScenarioClient, token: FencingToken)] {
        clients.filter { $0.plan.lease == lease }.compactMap { client in
            client.token(at: world.now).map { (client, $0) }
        }
    }

    /// The targets of a fault, and the other side if it is a fault of the network.
    ///
    /// Losses and delays affect each link between a target and another process of the other side, so a process can be
    /// on both sides. In a partition, a process that one side names alone leaves the group on the other side. If
    /// both sides are the same group, the fault affects all links within it.
    private func findSides(of step: Scenario.Step) throws(Obstacle) -> (targets: [Int], others: [Int]) {
        let namedOthers = try find(step.others.filter { !$0.isGroup && $0 != .follower }, besides: [])
        var targets = try find(step.targets, besides: namedOthers)
        guard step.kind.isOfNetwork else { return (targets, []) }
        let singleTargets = try find(step.targets.filter { !$0.isGroup }, besides: namedOthers)
        let singleOthers = try find(step.others.filter { !$0.isGroup }, besides: singleTargets)
        var others = try find(step.others, besides: singleTargets)
        if others == targets, targets.count > 1 { return (targets, others) }
        if step.others.isEmpty { others = Array(world.processes.indices) }
        if step.kind.isPartition { targets.removeAll { singleOthers.contains($0) && !singleTargets.contains($0) } }
        if step.kind.isPartition || targets.count == 1 { others.removeAll(where: targets.contains) }
        guard !targets.isEmpty, !others.isEmpty else { throw Obstacle(reason: "no process is left for the other side") }
        return (targets, others)
    }

    private func find(_ targets: [Scenario.Target], besides taken: [Int]) throws(Obstacle) -> [Int] {
        var found: [Int] = []
        // Followers come last, so that they differ from the nodes that are named.
        for target in targets.filter({ $0 != .follower }) + targets.filter({ $0 == .follower }) {
            found += try find(target, besides: taken + found).filter { !found.contains($0) }
        }
        return found
    }

    private func find(_ target: Scenario.Target, besides taken: [Int]) throws(Obstacle) -> [Int] {
        switch target {
        case .processes(let indices): return indices
        case .leader:
            guard let leader else { throw Obstacle(reason: "no node leads; choose a later time, or name a node") }
            return [leader]
        case .holder:
            guard let holder else {
                throw Obstacle(reason: "there is no holder; choose a later time, or name a client")
            }
            return [holder]
        case .follower:
            let followers = world.nodes.indices.filter { world.nodes[$0].isUp && $0 != leader && !taken.contains($0) }
            guard let follower = followers.first(where: { activeFaults(of: $0).isEmpty }) ?? followers.first else {
                throw Obstacle(reason: "too few followers are running")
            }
            return [follower]
        }
    }

    private func names(of processes: [Int], withRoles: Bool = false) -> String {
        let names = processes.map { process in
            let label = world.processes[process].label
            if withRoles, process == leader { return "\(label) (the leader)" }
            return withRoles && process == holder ? "\(label) (the holder)" : label
        }
        guard let last = names.last, names.count > 1 else { return names.joined() }
        return names.dropLast().joined(separator: ", ") + " and " + last
    }

    // MARK: The story

    func tell(_ text: String, isFault: Bool = false) {
        story.lines.append(ScenarioStory.Line(at: now, text: text, isFault: isFault))
    }

    func recordGrant(to client: ScenarioClient, _ token: FencingToken) {
        // An election since the last sample comes first in the story.
        observeNodes()
        observeCommits()
        tell("\(client.label) holds \(client.plan.lease) with token \(token)")
        for other in holders(of: client.plan.lease) where other.client !== client {
            tell("TWO HOLDERS: by its own clock, \(other.client.label) still holds it with token \(other.token)")
        }
    }

    func countRefusedWrite(to lease: String) {
        if let index = story.leases.firstIndex(where: { $0.name == lease }) { story.leases[index].refusedWrites += 1 }
    }

    private func observeNodes() {
        let terms = world.nodes.map { $0.running?.inPlace { $0.isLeader ? $0.raft.term : nil } ?? nil }
        let changed = world.nodes.filter { terms[$0.processIndex] != leaderTerms[$0.processIndex] }
        for node in changed where terms[node.processIndex] == nil && node.isUp { tell("\(node.label) steps down") }
        for node in changed where terms[node.processIndex] != nil { tell("\(node.label) is elected leader") }
        leaderTerms = terms
        for node in emptiedNodes.map({ world.nodes[$0] }) where node.declared.belongsToCluster {
            guard let membership = world.checks.memberships.committed, !membership.isJoint, membership.isVoter(node.id)
            else { continue }
            emptiedNodes.removeAll { $0 == node.processIndex }
            tell("\(node.label) has copied the data of the others, and votes again")
        }
    }

    /// A journal notices a full disk only when it allocates its next segment.
    private func observeDisks() {
        for node in world.nodes {
            guard let isFull = node.running?.inPlace({ $0.journal.isOutOfSpace }),
                exchange(&hasFullDisk[node.processIndex], with: isFull) != isFull
            else { continue }
            tell(
                "\(node.label) \(isFull ? "notices its full disk, and keeps its reserve for renewals" : "finds space")")
        }
    }

    private func observeCommits() {
        let hasHealthyClient = clients.contains { isHealthy(client: $0.processIndex) }
        let isIdle = leader != nil && !hasHealthyClient && world.checks.claims.activeClaimCount == 0
        if world.checks.committedIndex > lastCommit.index || isIdle {
            if isInOutage { tell("the outage ends, \(roundedSeconds(now - lastCommit.at)) after the last commit") }
            isInOutage = false
            lastCommit = (world.checks.committedIndex, now)
        } else if !isInOutage, now - lastCommit.at >= Self.minOutage {
            isInOutage = true
            tell("outage: the cluster has committed nothing since \(roundedSeconds(lastCommit.at))")
        }
    }

    /// A fault whose targets are the nodes can cut a client off too.
    private func isHealthy(client: Int) -> Bool {
        let reachesANode = world.nodes.indices.contains { node in
            !world.isBlocked(from: client, to: node) && !world.isBlocked(from: node, to: client)
        }
        return reachesANode && activeFaults(of: client).isEmpty
    }

    private func observeLeases(for interval: Int) {
        for index in story.leases.indices {
            let holders = holders(of: story.leases[index].name)
            if holders.count > 1 { story.leases[index].timeWithTwoHolders += interval }
            let isWorkedOn = holders.contains { !$0.client.isPaused(at: world.now) }
            if !isWorkedOn { story.leases[index].timeWithoutHolder += interval }
        }
    }
}
