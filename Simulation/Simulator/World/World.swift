import DiskSimulator
package import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica

/// A simulated cluster with its clients, in one thread and in virtual time.
///
/// It runs the production ``Replica`` in turns, as the server does: events accumulate while a process is busy, its
/// clock is read once per turn, and its effects are carried out in order. All random choices follow from one seed. Only
/// the world knows true time. Processes know their own clocks.
package final class World {
    /// The plan of the run.
    package let plan: Plan
    /// True time in nanoseconds since the start.
    package internal(set) var now: UInt64 = 0 {
        didSet { findings.now = now }
    }
    /// Number of processed events.
    package private(set) var eventCount: UInt64 = 0 {
        didSet { findings.event = eventCount }
    }
    /// How much happened.
    package internal(set) var statistics = RunStatistics()
    /// The violations. The run stops at the first.
    package var violations: [Violation] { findings.violations }
    /// Collects the violations of all checks.
    var findings = Findings()
    /// Hash of all events, to compare two runs.
    package internal(set) var traceHash: UInt64 = 0
    /// Receives trace events, if set.
    package var recorder: TraceRecorder?

    let choices: SeededChoices
    var eventQueue = EventQueue<SimulationEvent>()
    var processes: [SimulatedProcess] = []
    var network = SimulatedNetwork()
    var balancer = SimulatedBalancer()
    /// The nodes, in the order of their names.
    package internal(set) var nodes: [SimulatedNode] = []
    /// The clients in the order in which they were added.
    package internal(set) var clients: [SimulatedClient] = []
    /// An administrator without a workload. It shows whether the healed cluster makes progress.
    private(set) var probeClient: SimulatedClient?
    /// The client that tries all kinds of credentials, if the plan has them.
    var credentialClient: CredentialClient?
    /// The gateways and their clients, while they run.
    var http: HTTPScene?
    /// The client that floods the nodes, if the plan has one.
    var flooder: Flooder?
    /// The machines with `leasehold run`, while they run.
    var runners: [SimulatedRunner] = []
    /// Initializes the cluster.
    var clusterOperator: SimulatedOperator?
    /// The many clients of a plan with failovers.
    let failover: FailoverScene?
    /// The degradation that is in effect.
    var slowdown: SlowdownPlan?
    var faultEngine: FaultEngine
    /// The damage of disks, and where it is allowed.
    var atlas: FaultAtlas
    /// Duplicated packets of clients, with the time of sending.
    var duplicatePackets: [(client: Int, sentAt: UInt64)] = []
    /// Whether the plan has a fault that repeats earlier packets.
    let keepsPacketsForReplay: Bool
    /// Indices of the nodes that are healed at the end.
    var core: [Int]
    /// Paths that a test has blocked.
    var manualBlocks: [Route] = []
    var checks: ClusterChecks
    var durability = DurabilityCheck()
    var exclusion = ExclusionCheck()
    /// What clients observed.
    package internal(set) var history: History
    /// The committed log.
    package internal(set) var committedLog = CommittedLog()
    /// Samples of the nodes' lease states.
    var nodeLeases: [LogReplayChecker.NodeLeases] = []
    /// Replicated settings that clients have read.
    var settingsRead: [LogReplayChecker.SettingsRead] = []
    /// Other queries of clients.
    var leaseQueries: [LeaseQuery] = []
    /// What clients have learned about records.
    var recordObservations: [RecordObservation] = []
    /// The latest acquire with a key. Its caller repeats it through any client.
    var keyedAcquire: KeyedAcquire?
    /// What clients have learned about rights.
    var rightsObservations: [LogReplayChecker.RightsObservation] = []
    var fencedResources = FencedResources()
    /// The last contents of the directories that declared nodes have lost or set aside.
    var retiredImages: [NodeID: DurableImage] = [:]
    /// The cluster that a restored one has replaced.
    var formerCluster: ClusterID?
    /// Where the run ends early, or nil.
    var abort: Run.Abort?
    /// Called when a node has recovered its disk, before its first turn.
    var onStart: ((SimulatedNode) -> Void)?
    /// Replaces the usual checks of a turn, which assume one history.
    var checkTurnAfterMistakes: ((SimulatedNode) -> Void)?
    /// The gateways in the processes of the nodes, while the run has HTTP clients.
    var httpPorts: [SimulatedGateway] = []
    /// Coverage marks of processes that have ended.
    var endedProcessCoverage = Coverage()

    /// Creates the nodes without starting them, and schedules the faults.
    package init(_ plan: Plan) {
        self.plan = plan
        choices = plan.choices
        history = History(seed: plan.seed)
        checks = ClusterChecks(plan)
        failover = plan.failover.map(FailoverScene.init)
        faultEngine = FaultEngine(plan)
        atlas = FaultAtlas(protecting: plan.core)
        core = plan.core
        keepsPacketsForReplay = plan.faults.contains { $0.kind == .replay }
        exclusion.clockTrust = ClockReliability(nodeCount: plan.nodes, clientCount: plan.clients)
        network.reserve(processes: plan.nodes + plan.clients)
        let all = (1...plan.nodes).map { DeclaredNode(peerAddress: "node\($0):7501", clientAddress: "node\($0):7401") }
        for position in 0..<plan.nodes {
            let node = SimulatedNode(
                processIndex: position, listing: all[position],
                clock: clock(of: position),
                disk: SimulatedDisk(choices: choices, nodeIndex: position))
            node.disk.faults.syncTime = plan.disk.timeRange
            nodes.append(node)
            add(node)
            network.listeners.append(.init(address: all[position].peerAddress, process: position, kind: .peer))
            network.listeners.append(.init(address: all[position].clientAddress, process: position, kind: .client))
        }
        if UInt64(max(0, plan.clocks.ratePartsPerMillion)) > ClaimLedger.maxDriftPPM {
            for index in 0..<plan.nodes + plan.clients { markClockWrong(of: index) }
        }
        for (position, fault) in plan.faults.enumerated() where plan.scenario == nil {
            eventQueue.schedule(.faultBegins(position), at: UInt64(max(0, fault.at)) * 1_000_000)
        }
        schedule(plan.nodeLists)
    }

    package internal(set) var upgrade = UpgradeProgress()

    /// The highest command level that any node's program understands. Operators use that program.
    var knownLevel: UInt64 { nodes.map(\.knownLevel).max() ?? 1 }

    /// The node with an ID.
    func node(_ id: NodeID) -> SimulatedNode? { nodes.first { $0.id == id && $0.declared.belongsToCluster } }

    /// Adds a process that does not run yet.
    func add(_ process: SimulatedProcess, beside host: SimulatedProcess? = nil) {
        processes.append(process)
        network.addProcess(beside: host?.processIndex)
    }

    /// Adds and starts a process that is neither a node nor a client.
    func addAndStart(_ process: SimulatedProcess, beside host: SimulatedProcess? = nil) {
        add(process, beside: host)
        prepareStart(of: process)
        scheduleTurn(process)
    }

    func clock(of index: Int) -> SimulatedClock {
        var random = choices.randomSource(.clock, index)
        let most = plan.clocks.ratePartsPerMillion
        var clock = SimulatedClock(rate: Int64(random.integer(in: -most...most)), initialReading: random.below(1 << 50))
        if let error = plan.clocks.wallError { clock.jumpWall(by: Int64(random.integer(in: -error...error))) }
        return clock
    }

    // MARK: Processes

    /// Adds and starts a client.
    @discardableResult
    package func addClient(_ workload: SimulatedClient.Workload? = nil) -> SimulatedClient {
        let index = processes.count
        let client = SimulatedClient(
            processIndex: index, number: clients.count + 1, workload: workload ?? .init(plan.work),
            choices: choices, clock: clock(of: index))
        client.hasWorkers = plan.partitionGroup != nil
        clients.append(client)
        add(client)
        start(client)
        return client
    }

    /// Adds and starts the probe client, unless there is one.
    func addProbeClient() -> SimulatedClient {
        if let probeClient { return probeClient }
        let index = processes.count
        let client = SimulatedClient(
            processIndex: index, number: index - nodes.count + 1, workload: .init(), choices: choices,
            clock: clock(of: index))
        client.acceptsNewWork = false
        probeClient = client
        add(client)
        start(client)
        return client
    }

    /// Starts a stopped client.
    package func start(_ client: SimulatedClient) {
        guard !client.isUp else { return }
        prepareStart(of: client)
        client.start(in: self)
        scheduleTurn(client)
    }

    /// Ends a client's process. It no longer holds its leases.
    package func crash(_ client: SimulatedClient) {
        guard client.isUp else { return }
        client.isUp = false
        record(.ended, client.processIndex) { "its process ends" }
        endedProcessCoverage.add(client)
        client.terminate(in: self)
        closeConnections(of: client.processIndex, notifiesPeers: true)
    }

    /// Stops a process with a signal for some true time. Its clock keeps running.
    package func pause(_ process: SimulatedProcess, for time: Nanoseconds) {
        let length = UInt64(max(0, time.rawValue))
        process.pausedUntil = max(process.pausedUntil, now + length)
        record(.paused, process.processIndex, value: length)
        httpPort(of: process)?.pausedUntil = process.pausedUntil
    }

    func prepareStart(of process: SimulatedProcess) {
        process.recordStart()
        process.isUp = true
        process.inbox = []
        process.wakeAt = .max
        process.isTurnScheduled = false
        process.isInTurn = false
        (process.stalledUntil, process.busyUntil) = (0, 0)
        // A new process is not paused by the signal, only by a suspended machine.
        process.pausedUntil = process.suspendedUntil
        process.isListening = true
        record(.started, process.processIndex)
        if process.isPoweredOff {
            process.isPoweredOff = false
            releaseBlockedPackets()
        }
    }

    /// Starts all nodes.
    package func startAll() { for node in nodes { start(node) } }

    /// Starts a node with its current disk.
    package func start(_ node: SimulatedNode) {
        guard !node.isUp else { return }
        prepareStart(of: node)
        node.start(in: self)
        // Recovery takes time before the first turn. The kernel accepts connections meanwhile.
        if node.isUp {
            stall(node, for: node.disk.durationOfCalls(at: now))
            onStart?(node)
            httpPort(of: node)?.start()
        } else {
            record(.ended, node.processIndex) { node.exitReason ?? "" }
        }
    }

    /// Ends a node's process. Its machine closes all connections. With a power loss, unsynced data may be lost or torn,
    /// and peers are not notified.
    package func crash(_ node: SimulatedNode, losingPower: Bool) {
        guard node.isUp else {
            if losingPower { losePower(node) }
            return
        }
        node.isUp = false
        node.declared.endedAt = now
        node.declared.hints = node.running?.inPlace { $0.addressHints } ?? []
        record(.ended, node.processIndex) { node.exitReason ?? (losingPower ? "lost its power" : "crashed") }
        endedProcessCoverage.add(node)
        node.terminate()
        finishDirectoryDeletion(of: node)
        closeConnections(of: node.processIndex, notifiesPeers: !losingPower)
        httpPort(of: node)?.stop(notifiesPeers: !losingPower)
        if losingPower { losePower(node) } else { node.disk.endProcess() }
    }

    /// Cuts the power of a stopped node.
    package func losePower(_ node: SimulatedNode) {
        guard !node.isUp else { return }
        node.isPoweredOff = true
        node.disk.losePower()
    }

    /// Stops a node gracefully. It is a violation if this takes too long.
    package func stopGracefully(_ node: SimulatedNode) {
        guard node.isUp, !node.isStopRequested else { return }
        node.isStopRequested = true
        deliver(.stopRequested, to: node)
        let wait = UInt64(plan.declared?.stopWait ?? 0) * 1_010_000
        expectEnd(of: node, startCount: node.startCount, within: 5_000_000_000 + wait)
    }

    /// Expects a node to stop within a time, not counting pauses of the process and its disk.
    /// - Parameter diskStalledUntil: The end of a stall that was seen earlier. Healing cannot shorten a sync that has begun.
    func expectEnd(
        of node: SimulatedNode, startCount: Int, within time: UInt64, diskStalledUntil: UInt64 = 0,
        _ reason: String = "it was asked to stop and had five seconds to do so"
    ) {
        let step: UInt64 = 50_000_000
        schedule(after: .milliseconds(50)) { [unowned self, unowned node] in
            guard node.isUp, node.startCount == startCount else { return }
            let diskEnd = max(diskStalledUntil, node.disk.faults.stalledUntil)
            let still = max(node.pausedUntil, node.stalledUntil, diskEnd)
            let isSlow = node.disk.faults.slowFactor > 1 || node.slowness > 0 || still > now
            guard isSlow || time > step else {
                return violate(.livenessAfterHealing, by: node.label, "has not stopped", reason)
            }
            expectEnd(
                of: node, startCount: startCount, within: isSlow ? time : time - step, diskStalledUntil: diskEnd, reason
            )
        }
    }

    /// Stops a node and empties its directory, as a careless operator might.
    package func wipe(_ node: SimulatedNode) {
        loseDisk(of: node)
        if atlas.mayDamage(node.processIndex) { atlas.recordWipe(of: node.processIndex, at: now) }
    }

    /// Reports a violation: the observed fact, and the fact that it contradicts.
    func violate(
        _ property: Property, by process: @autoclosure () -> String, _ what: @autoclosure () -> String,
        _ against: @autoclosure () -> String
    ) { findings.add(property, by: process(), what(), against()) }

    // MARK: Time

    /// Runs an action after a delay.
    package func schedule(after delay: Nanoseconds, _ action: @escaping () -> Void) {
        eventQueue.schedule(.action(action), at: now + UInt64(max(0, delay.rawValue)))
    }

    /// Removes all scheduled events. A test's actions may retain the world that stores them.
    package func discardEvents() {
        http?.stop()
        eventQueue = EventQueue()
    }

    /// Runs for some true time, or until a violation.
    package func run(for time: Nanoseconds) { run(until: now + UInt64(time.rawValue)) { false } }

    /// Runs until the condition holds or the time is up. Returns whether it holds.
    @discardableResult
    package func run(for time: Nanoseconds, until condition: () -> Bool) -> Bool {
        run(until: now + UInt64(time.rawValue), condition)
        return condition()
    }

    private func run(until end: UInt64, _ condition: () -> Bool) {
        while findings.isEmpty, let next = eventQueue.nextTime, next <= end, !condition() {
            guard let (time, dueEvent) = eventQueue.next() else { return }
            now = max(now, time)
            eventCount += 1
            if let abort, eventCount >= abort.event { return findings.abort(abort.reason) }
            recorder?.beforeEvent?(eventCount)
            mixIntoHash(dueEvent.hashWord ^ now)
            handle(dueEvent)
            recorder?.recordHash(traceHash)
        }
        if violations.isEmpty, !condition() { now = max(now, end) }
    }

    private func handle(_ dueEvent: SimulationEvent) {
        switch dueEvent {
        case .turn(let index, let startCount, let number):
            let process = processes[index]
            guard process.isUp, process.startCount == startCount, process.turnNumber == number else { return }
            runTurn(process)
        case .wake(let index, let startCount):
            let process = processes[index]
            guard process.isUp, process.startCount == startCount, process.wakeAt <= now else { return }
            process.wakeAt = .max
            scheduleTurn(process)
        case .arrival(let link, let toward, let bytes): handlePacketArrival(link, toward: toward, bytes)
        case .dial(let number, let attempt): handleDial(number, attempt: attempt)
        case .dialAnswer(let link, let number): handleDialAnswer(link, number)
        case .dialTimeout(let number): handleDialFailure(number)
        case .writable(let link, let side): handleWritable(link, side)
        case .ended(let link, let toward): handleClose(link, toward: toward)
        case .disk(let index, let startCount, let effect):
            guard nodes[index].isUp, nodes[index].startCount == startCount else { return }
            nodes[index].handleThreadCompletion(effect, self)
        case .faultBegins(let position): beginFault(position)
        case .faultEnds(let position): endFaultIfActive(position)
        case .faultToggles(let position): toggleFault(position)
        case .action(let action): action()
        }
    }

    /// Adds input for a process.
    func deliver(_ input: ProcessInput, to process: SimulatedProcess) {
        process.inbox.append(input)
        scheduleTurn(process)
    }

    func scheduleTurn(_ process: SimulatedProcess) {
        guard !process.isTurnScheduled else { return }
        process.turnCount += 1
        let most = UInt64(plan.process.turnDelayAtMost + process.slowness) * 1_000 + 1
        let delay = choices.below(most, .turn, process.processIndex, process.choiceKey, process.turnCount)
        enqueueTurn(of: process, at: max(now, process.pausedUntil, process.busyUntil) + delay)
    }

    /// Schedules the next turn or step of a process, and cancels an earlier one.
    private func enqueueTurn(of process: SimulatedProcess, at time: UInt64) {
        process.isTurnScheduled = true
        process.turnNumber += 1
        eventQueue.schedule(
            .turn(process.processIndex, startCount: process.startCount, number: process.turnNumber), at: time)
    }

    /// A node may stand still for this many nanoseconds without counting as inattentive: two heartbeats, which the
    /// leader's log clock allows for.
    var maxUnnoticedStall: UInt64 { UInt64(max(0, plan.process.heartbeat)) * 2_000_000 }

    /// Interrupts a process in the middle of a turn or before the next one.
    func stall(_ process: SimulatedProcess, for time: UInt64) {
        process.stalledUntil = max(process.stalledUntil, now + time)
        if time > maxUnnoticedStall {
            checks.recordDisturbance(of: [process.processIndex], at: now)
            record(.paused, process.processIndex, value: time)
        }
        enqueueTurn(of: process, at: now + time)
    }

    /// Chooses before which effect of its turn a process is interrupted, or nil.
    func randomStallPoint(of process: SimulatedProcess, among effects: Int) -> Int? {
        let probability = UInt64(plan.process.stumblePerTenThousand)
        guard probability > 0, effects > 0, !faultEngine.hasStopped else { return nil }
        let draw = choices.bits(.stumble, process.processIndex, process.choiceKey, process.turnCount)
        guard draw % 10_000 < probability else { return nil }
        return Int(draw >> 32) % effects
    }

    /// Chooses the duration of an interruption.
    func randomStallDuration(of process: SimulatedProcess) -> UInt64 {
        let draw = mix64(choices.bits(.stumble, process.processIndex, process.choiceKey, process.turnCount))
        return draw % (UInt64(max(0, plan.process.stumble)) * 1_000_000 + 1)
    }

    private func runTurn(_ process: SimulatedProcess) {
        if now < process.pausedUntil { return enqueueTurn(of: process, at: process.pausedUntil + 1) }
        process.isTurnScheduled = false
        if process.isInTurn { process.resumeTurn(self) } else { process.beginTurn(self) }
        if recorder != nil { recordState(of: process) }
        guard process.isUp, !process.isInTurn else { return }
        if !process.inbox.isEmpty { return scheduleTurn(process) }
        let due = process.clock.trueTime(of: process.deadline, after: now)
        if due <= now { return scheduleTurn(process) }
        if due < process.wakeAt {
            process.wakeAt = due
            eventQueue.schedule(.wake(process.processIndex, startCount: process.startCount), at: due)
        }
    }

    // MARK: Reports

    /// All coverage marks reached so far.
    package var coverage: Coverage {
        var all = endedProcessCoverage
        for node in nodes { all.add(node) }
        for client in clients { all.add(client) }
        for client in failover?.clients ?? [] { all.client |= client.marks.bits }
        return all
    }

    /// The latest 100 log lines of all nodes.
    package private(set) var logLines: [String] = []

    func recordLogLine(_ node: SimulatedNode, _ line: LogLine) {
        let text = "\(line.level.rawValue) \(line.event) \(line.message)"
        record(.log, node.processIndex) { text }
        if logLines.count >= 100 { logLines.removeFirst() }
        logLines.append("\(now / 1_000_000) ms \(node.label): \(text)")
    }

    func mixIntoHash(_ word: UInt64) { traceHash = mix64(traceHash ^ word) }

    func record(
        _ kind: TraceEvent.Kind, _ index: Int, _ other: Int = -1, _ value: UInt64 = 0,
        _ text: () -> String = { "" }
    ) {
        guard let recorder else { return }
        recorder.record(
            TraceEvent(at: now, event: eventCount, kind, process: index, peer: other, value: value, text: text()))
    }

    func record(_ kind: TraceEvent.Kind, _ index: Int, value: UInt64, _ text: () -> String = { "" }) {
        record(kind, index, -1, value, text)
    }
}
