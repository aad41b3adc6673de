internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The commands of the partitions that one runner owns. Each command has a separate guardian process.
///
///     runner ─┬─ guardian ── command of partition 0 ── its processes
///             └─ guardian ── command of partition 7 ── its processes
///
/// A guardian is the subreaper of its command, so it ends exactly the processes of one partition. Processes become
/// children of the runner only if their guardian is killed. The runner then kills all its descendants except the healthy
/// guardians and theirs. With the portable backend, it kills the process group of that guardian's command.
struct PartitionCommands {
    /// The command of a partition, from the grant until all its processes have ended.
    struct Command {
        let partition: Int
        let grant: Runner.Grant
        var state: RunnerState
        /// Nil until the command is started.
        var guardian: GuardianProcess?
        var recordFile: RecordFile?
    }

    /// Starting a process takes milliseconds, and renewals must not wait for thousands of them.
    private static var maxStartsPerTurn: Int { 8 }

    private let plan: RunOptions
    /// In the order of the grants.
    private var commands: [Command] = []
    /// Children that this process had from the start: a shell that replaced itself with it may have had jobs.
    private var unrelatedChildren: Set<Int32>
    /// For each partition whose command has ended, the guardian that waits for the release.
    private var idleGuardians: [Int: GuardianProcess] = [:]
    private var isAskedToEnd = false
    private var killRounds = 0
    private var nextKillRound = MonotonicTime.zero

    /// Makes this process a subreaper.
    init(_ plan: RunOptions) throws(SystemError) {
        unrelatedChildren = ProcessTable.ownChildren()
        try Descendants.becomeSubreaper()
        plan.warnOfLimitedSupervision()
        self.plan = plan
    }

    /// When ``start(registration:)`` or ``takeEnded(now:)`` is due without an event.
    var deadline: MonotonicTime {
        commands.reduce(.never) { deadline, command in
            guard command.guardian != nil, command.state.outcome == nil else { return .zero }
            return min(deadline, command.state.isKilling ? nextKillRound : command.state.killDeadline)
        }
    }

    var isEmpty: Bool { commands.isEmpty }

    /// Whether a command without a working guardian may have hidden processes. Its end is certain only when this
    /// process has no children, so all commands must stop.
    var mayHaveHiddenOrphans: Bool { killRounds > 0 && Descendants.canBeSupervised && !plan.seesDescendants }

    // MARK: Events

    /// Records a turn of the client, before its changes of leases.
    mutating func recordTurn(dueAt: MonotonicTime, failure: EndpointFailure?, now: MonotonicTime) {
        for index in commands.indices { commands[index].state.recordTurn(dueAt: dueAt, failure: failure, now: now) }
    }

    /// Queues the start of a command.
    mutating func add(_ partition: Int, _ grant: Runner.Grant) {
        let state = RunnerState(heldUntil: [grant.lease.heldUntil], ttl: grant.lease.ttl, grace: plan.grace)
        commands.append(Command(partition: partition, grant: grant, state: state))
    }

    /// Passes a change of a lease to its guardian.
    mutating func handleLeaseState(_ state: LeaseState, of handle: LeaseHandle, now: MonotonicTime) {
        guard let index = commands.firstIndex(where: { $0.grant.handle == handle }),
            let message = commands[index].state.handleLeaseState(state, now: now)
        else { return }
        switch (commands[index].guardian, message) {
        case (let guardian?, _): guardian.channel.send(message.bytes)
        case (nil, .leaseEnds), (nil, .revoked): commands[index].state.cancelStart()
        case (nil, _): break
        }
    }

    /// Records that a signal has asked the worker to end. A supervisor may have sent it to awaited processes too.
    mutating func recordRequestToEnd() {
        isAskedToEnd = true
        for index in commands.indices { commands[index].state.recordRequestToEnd() }
    }

    /// Asks the command of a partition to stop, if it has not ended yet. Its lease is still renewed.
    mutating func stop(_ partition: Int, now: MonotonicTime) {
        guard let index = commands.firstIndex(where: { $0.partition == partition }) else { return }
        guard let guardian = commands[index].guardian else { return commands[index].state.cancelStart() }
        guardian.channel.send(commands[index].state.requestStop(at: now, grace: plan.stopGrace).bytes)
    }

    /// Sends a signal to all commands.
    func forward(_ signal: Signal) {
        for command in commands { command.guardian?.channel.send(RunnerMessage.signal(number: signal.number).bytes) }
    }

    /// Reads what the guardians have sent. They announce the end of a command with SIGCHLD.
    /// - Complexity: O(commands).
    mutating func receiveMessages() { for index in commands.indices { receiveMessages(index) } }

    /// Lets the guardian of an ended command exit, because the claim of its partition has ended.
    mutating func dismissGuardian(of partition: Int) { idleGuardians.removeValue(forKey: partition)?.dismiss() }

    /// Lets the guardians of all ended commands exit.
    mutating func dismissGuardians() { for partition in idleGuardians.keys { dismissGuardian(of: partition) } }

    // MARK: Processes

    /// Starts some of the queued commands.
    /// - Parameter registration: The worker's registration. If this process is killed, the guardians release it too, so
    ///   that other workers take over without waiting for its TTL.
    mutating func start(registration: ClaimReference?) throws(SystemError) {
        let queued = commands.indices.filter { commands[$0].guardian == nil && commands[$0].state.outcome == nil }
        for index in queued.prefix(Self.maxStartsPerTurn) {
            let grant = commands[index].grant
            if plan.acquire.wantsRecord {
                commands[index].recordFile = try RecordFile()
                try commands[index].recordFile?.create(grant.record)
            }
            let environment = plan.environment(
                [grant.lease], recordPath: commands[index].recordFile?.path, partition: commands[index].partition)
            let claims = [registration, grant.lease.reference].compactMap { $0 }
            commands[index].guardian = try GuardianProcess(
                plan, &commands[index].state, claims: claims, environment: environment)
        }
    }

    /// Removes the commands whose processes have all ended, and returns them.
    mutating func takeEnded(now: MonotonicTime) throws(SystemError) -> [Command] {
        let hasChildren = try reapChildren()
        // A guardian may have been stopped between its report and its signal.
        for index in commands.indices where now >= commands[index].state.killDeadline { receiveMessages(index) }
        killUnguardedProcesses(hasChildren: hasChildren, now: now)
        let ended = commands.filter { $0.state.outcome != nil }
        commands.removeAll { $0.state.outcome != nil }
        for command in ended { idleGuardians[command.partition] = command.guardian }
        return ended
    }

    /// Returns whether children are left.
    private mutating func reapChildren() throws(SystemError) -> Bool {
        while true {
            switch try Descendants.nextChange() {
            case .noChange: return true
            case .noChildren: return false
            case .stopped: break
            case .ended(let id, _):
                unrelatedChildren.remove(id)
                guard let index = commands.firstIndex(where: { $0.guardian?.id == id }) else { break }
                receiveMessages(index)
                // A child of the guardian may keep the channel open for a moment.
                commands[index].state.handleGuardianExit()
            }
        }
    }

    private mutating func receiveMessages(_ index: Int) {
        while let guardian = commands[index].guardian {
            switch guardian.channel.receive() {
            case .wouldBlock: return
            case .closed: return commands[index].state.handleGuardianExit()
            case .message(let bytes):
                if let message = GuardianMessage(bytes) { commands[index].state.handleMessage(message) }
                // Messages are read late, so a wait that is reported now may have begun before the signal.
                if isAskedToEnd { commands[index].state.recordRequestToEnd(isNew: false) }
            }
        }
    }

    /// Kills the processes of commands whose guardian is gone or has missed its deadline.
    ///
    /// Orphans of two guardians cannot be told apart, so those commands end together, when none is left. One look at the
    /// process table proves that: each orphan descends from a child of this process, and a child stays listed until
    /// this process reaps it.
    private mutating func killUnguardedProcesses(hasChildren: Bool, now: MonotonicTime) {
        var (unguarded, spared): ([Int], Set<Int32>) = ([], unrelatedChildren)
        for index in commands.indices {
            guard let guardian = commands[index].guardian else { continue }
            if commands[index].state.mustKillAll(now: now) {
                unguarded.append(index)
                if !plan.seesDescendants { Runner.killGroups(of: &commands[index].state, guardian: guardian.id) }
            } else {
                spared.insert(guardian.id)
            }
        }
        guard !unguarded.isEmpty else { return killRounds = 0 }
        let found = Descendants.send([.kill], excluding: spared)
        let hasReapedAll = Descendants.canBeSupervised && !hasChildren
        let seesNoOrphan = plan.seesDescendants && found == 0
        if hasReapedAll || seesNoOrphan {
            for index in unguarded { commands[index].state.handleAllExited() }
        }
        killRounds += 1
        nextKillRound = now + Runner.pause(afterKillRounds: killRounds)
        if killRounds == Runner.reportAfterRounds { Runner.reportSurvivingProcesses(found ?? 0) }
    }
}
