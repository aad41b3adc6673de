internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// `leasehold run`: acquires leases, starts a guardian that runs the command, and renews the leases. Releases them after
/// all processes of the command have ended, and not before (trap 60).
///
///     shell ── runner ── guardian ── command ── its processes
///              renews,   knows the deadline, and ends everything in time,
///              releases  even if the runner is stopped or killed
///
/// Runner and guardian are both subreapers, so that one of them can end everything if the other is killed or stopped.
/// With the portable backend, both supervise only the command's process group.
struct Runner: ~Copyable {
    let plan: RunOptions
    var session: ClientSession
    let signals: SignalQueue
    /// Whether this process was started at a terminal. HUP then means that the terminal was closed.
    let hadTerminal = ControllingTerminal() != nil
    /// The leases that were granted, in the order of their acquisition.
    var grants: [Grant] = []
    /// Children that this process had before it started the guardian: a shell that replaced itself with this program
    /// may have had jobs.
    private var unrelatedChildren: Set<Int32> = []
    private var sawNoDescendants = false
    /// How often everything was killed. The pause grows with each round.
    private var killRounds = 0
    private var resumeBackoff = ResumeBackoff()
    /// The signal that has asked this run to end. Exit 0 of the command then does not mean that its work is done,
    /// and supervisors kill this process after some seconds (`docker stop` after ten).
    private(set) var terminationSignal: Signal?
    /// A request to end that has arrived during the wait for a ``FinalWrite``.
    var signalDuringFinalWrite: Signal?
    /// Whether INT has arrived after the end of the command. Only this process can then stop a surrounding script.
    private var hasLateInterrupt = false
    /// Set if the command was not run because another client had completed the work.
    private(set) var completion: Completion?

    /// With `--record`, the file that the command gets.
    private(set) var recordFile: RecordFile?

    /// After this many rounds, about five seconds, surviving processes are reported.
    static var reportAfterRounds: Int { 30 }

    /// The time until the next round of killing.
    static func pause(afterKillRounds rounds: Int) -> Nanoseconds {
        .milliseconds(min(1 << Int64(min(rounds, 8)), 200))
    }

    /// Signals that are forwarded to the command, or that end the wait for the lease. Signals that this process ignored
    /// from the start stay ignored, also by the command.
    private static var forwardedSignals: [Signal] {
        [.interrupt, .terminate, .hangUp, .quit, .user1, .user2, .window, .terminalStop]
            .filter { !SignalQueue.isIgnored($0) }
    }

    /// Creates a runner from the command line.
    static func prepare(_ plan: RunOptions, _ arguments: Arguments) throws(CommandError) -> Runner {
        var session = try ClientSession(arguments, waits: plan.wait != .none, stopMargin: plan.stopMargin)
        let signals: SignalQueue
        do throws(SystemError) { signals = try blockSignals(for: &session) } catch {
            throw CommandError(error)
        }
        return Runner(plan: plan, session: session, signals: signals)
    }

    private static func blockSignals(for session: inout ClientSession) throws(SystemError) -> SignalQueue {
        // With the last signal blocked, this process can write to a terminal while the command is in its foreground.
        let signals = try SignalQueue(forwardedSignals + [.child, .continue, .terminalOutput])
        try session.loop.watch(signals)
        return signals
    }

    private init(plan: RunOptions, session: consuming ClientSession, signals: consuming SignalQueue) {
        self.plan = plan
        self.session = session
        self.signals = signals
    }

    /// Whether a signal asks the run to end. Without a terminal, HUP asks a service to reload.
    borrowing func isRequestToEnd(_ signal: Signal) -> Bool {
        if signal == .hangUp { return plan.acquire.job != nil || hadTerminal }
        return signal == .terminate || signal == .interrupt || signal == .quit
    }

    /// Runs the command, cleans up, and returns how this process must end.
    mutating func run() throws(CommandError) -> ExitStatus {
        guard let order = AcquisitionPlan(plan.names, wait: plan.wait, now: SystemClocks.monotonic) else {
            throw CommandError(
                .usage, "run takes at most \(AcquisitionPlan.maxNames) names; use fewer leases that each protect more")
        }
        switch try acquire(order) {
        case .interrupted(let signal):
            Self.warn("the command was not started, because signal \(signal.number) has ended the wait for the lease")
            return .killed(signal: signal.number)
        case .alreadyDone(let completion):
            self.completion = completion
            return .exited(0)
        case .held:
            defer { recordFile?.remove() }
            var run = RunnerState(heldUntil: grants.map(\.lease.heldUntil), ttl: plan.acquire.ttl, grace: plan.grace)
            let guardian: GuardianProcess
            let outcome: RunnerState.Outcome
            do throws(SystemError) {
                guardian = try begin(&run, order)
                // If this process is killed, the guardian ends the command and releases the leases.
                outcome = try runCommand(&run, guardian.channel, guardian: guardian.id)
            } catch { throw CommandError(error) }
            defer { guardian.dismissAndWait() }
            session.loop.stopWatching(signals)
            // A supervisor signals all processes of a service, and the command may have ended before the next turn.
            receiveLateSignals()
            let lease = grants[run.firstLeaseToEnd].lease
            // After a signal or a stop, the command may have left a checkpoint without finishing its work.
            let jobExitedWithZero = outcome == .ended(.exited(0)) && plan.acquire.job != nil
            let isDone = jobExitedWithZero && terminationSignal == nil
            let wasKilledAtTerminal = run.wasKilledAtTerminal(bySignal: Signal.interrupt.number)
            let request = terminationSignal ?? (wasKilledAtTerminal ? .interrupt : nil)
            let failure = RunFailure(
                outcome, of: plan.acquire.job == nil ? .plain : .job, signal: request?.number,
                hasLostGuardian: run.hasLostGuardian)
            if outcome.savesRecord { try saveRecordAndRelease(recordsSuccess: isDone, failure: failure) }
            releaseAll(recordsSuccess: isDone, failure: failure)
            if let signalDuringFinalWrite { return .killed(signal: signalDuringFinalWrite.number) }
            if jobExitedWithZero, let terminationSignal { return .killed(signal: terminationSignal.number) }
            // Ctrl-C has reached only the command's process group. The shell of a surrounding script is in this one.
            if wasKilledAtTerminal { ProcessGroup.current.send(.interrupt) }
            let status = try exitStatus(for: outcome, of: run, lease: lease)
            receiveLateSignals()
            return hasLateInterrupt ? .killed(signal: Signal.interrupt.number) : status
        }
    }

    /// Reads the signals that have arrived since the end of the command.
    private mutating func receiveLateSignals() {
        while let signal = try? signals.next() {
            if isRequestToEnd(signal) { terminationSignal = signal }
            if signal == .interrupt { hasLateInterrupt = true }
        }
    }

    // MARK: The command

    /// Starts the guardian. If that fails, the leases are released.
    private mutating func begin(_ run: inout RunnerState, _ order: AcquisitionPlan) throws(SystemError)
        -> GuardianProcess
    {
        do throws(SystemError) {
            if plan.acquire.wantsRecord {
                recordFile = try RecordFile()
                try recordFile?.create(grants[0].record)
            }
            plan.warnOfLimitedSupervision()
            try Descendants.becomeSubreaper()
            unrelatedChildren = ProcessTable.ownChildren()
            let leases = grants.map(\.lease)
            return try GuardianProcess(
                plan, &run, claims: leases.map(\.reference),
                environment: plan.environment(order.indices.map { leases[$0] }, recordPath: recordFile?.path))
        } catch {
            session.loop.stopWatching(signals)
            releaseAll(failure: .notStarted)
            throw error
        }
    }

    private mutating func runCommand(
        _ run: inout RunnerState, _ channel: borrowing MessageChannel, guardian: Int32
    ) throws(SystemError) -> RunnerState.Outcome {
        try session.loop.watch(channel)
        while true {
            try receiveMessages(channel, &run)
            if run.mustKillAll(now: SystemClocks.monotonic) { try killAll(&run, guardian: guardian) }
            if let outcome = run.outcome {
                // The command's group still has the terminal if the guardian was killed, or if exec has failed.
                JobControl(runner: .current).reclaimForeground(from: ProcessGroup(id: run.commandID ?? 0))
                // The process may have been paused between two turns.
                recordTurn(in: &run, dueAt: session.loop.cores[session.coreIndex].deadline)
                if run.hasLostGuardian, case .ended = outcome {
                    Self.warn("the guardian was killed, and the command with it")
                }
                return outcome
            }
            if resumeBackoff.nextResume <= SystemClocks.monotonic { resume(over: channel) }
            let pause = SystemClocks.monotonic + Self.pause(afterKillRounds: killRounds)
            let dueAt = session.loop.cores[session.coreIndex].deadline
            try session.loop.runTurn(
                until: min(killRounds > 0 ? pause : max(run.killDeadline, pause), resumeBackoff.nextResume))
            recordTurn(in: &run, dueAt: dueAt)
            for event in session.loop.coreEvents {
                guard case .leaseChanged(let handle, let state) = event.effect,
                    let index = grants.firstIndex(where: { $0.handle == handle }),
                    let order = run.handleLeaseState(state, of: index, now: SystemClocks.monotonic)
                else { continue }
                channel.send(order.bytes)
            }
            // The meaning of a signal depends on whether the command has ended before it.
            try receiveMessages(channel, &run)
            try forwardSignals(to: channel, &run)
        }
    }

    private borrowing func recordTurn(in run: inout RunnerState, dueAt: MonotonicTime) {
        let failure = session.loop.cores[session.coreIndex].lastFailure
        run.recordTurn(dueAt: dueAt, failure: failure, now: SystemClocks.monotonic)
    }

    private mutating func receiveMessages(_ channel: borrowing MessageChannel, _ run: inout RunnerState)
        throws(SystemError)
    {
        while !run.hasLostGuardian {
            switch channel.receive() {
            case .wouldBlock: return
            case .closed:
                run.handleGuardianExit()
                session.loop.stopWatching(channel)
                if !run.hasLostGuardian { return }
            case .message(let bytes):
                guard let event = GuardianMessage(bytes) else { continue }
                // The awaited processes may have died of a signal that this process has not read yet.
                if run.awaitsProcesses || run.sparesProcesses { try forwardSignals(to: channel, &run) }
                run.handleMessage(event)
                if event == .interrupted { terminationSignal = terminationSignal ?? .interrupt }
                guard event == .stopped else { continue }
                ProcessGroup.stopCurrent()
                // A signal resumed this process. It is forwarded in this turn.
                resumeBackoff.commandStopped(now: SystemClocks.monotonic)
            }
        }
    }

    private mutating func resume(over channel: borrowing MessageChannel) {
        channel.send(RunnerMessage.resume.bytes)
        resumeBackoff.commandResumed(now: SystemClocks.monotonic)
    }

    private mutating func forwardSignals(to channel: borrowing MessageChannel, _ run: inout RunnerState)
        throws(SystemError)
    {
        while let signal = try signals.next() {
            switch signal {
            case .child, .terminalOutput: break
            case .continue: resume(over: channel)
            default:
                if isRequestToEnd(signal) {
                    terminationSignal = signal
                    run.recordRequestToEnd()
                }
                if signal == .interrupt, run.hasCommandEnded { hasLateInterrupt = true }
                channel.send(run.forward(signal: signal.number).bytes)
            }
        }
    }

    /// Reports processes that survived KILL. Does not wait for a slow reader.
    static func reportSurvivingProcesses(_ count: Int) {
        let which = count > 0 ? "\(count)" : "hidden"
        StandardStream.error.writeNonblocking(
            "leasehold: \(which) processes of the command are still running after KILL; waiting for them\n")
    }

    static func warn(_ text: String) { StandardStream.error.writeNonblocking("leasehold: \(text)\n") }

    // MARK: Without a guardian

    /// Kills the process groups of a command and of its guardian. This needs no list of processes.
    ///
    /// Without a subreaper, this also ends the run once the command's group is empty.
    static func killGroups(of run: inout RunnerState, guardian: Int32) {
        for id in run.takeGroupsToKill(guardian: guardian) { ProcessGroup(id: id).send(.kill) }
        // Until the guardian's last message has been read, it may have started a command that is not known here.
        guard !Descendants.canBeSupervised, run.hasLostGuardian else { return }
        guard let group = run.commandID.map(ProcessGroup.init), group.exists else { return run.handleAllExited() }
        group.send(.kill)
    }

    /// Kills all descendants of this process, including the guardian, and reaps them.
    private mutating func killAll(_ run: inout RunnerState, guardian: Int32) throws(SystemError) {
        if !plan.seesDescendants { Self.killGroups(of: &run, guardian: guardian) }
        let seen = Descendants.send([.kill], excluding: unrelatedChildren)
        killRounds += 1
        if killRounds == Self.reportAfterRounds {
            Self.reportSurvivingProcesses(seen ?? 0)
        }
        while true {
            switch try Descendants.nextChange() {
            case .ended(let id, let status):
                unrelatedChildren.remove(id)
                run.recordExit(of: id, status)
            case .stopped: break
            case .noChildren:
                if Descendants.canBeSupervised { run.handleAllExited() }
                return
            case .noChange:
                // The other children were there before. One look may miss a process whose parent has
                // just ended.
                let isQuiet = seen == 0 && !unrelatedChildren.isEmpty && plan.seesDescendants
                if isQuiet, sawNoDescendants { run.handleAllExited() }
                sawNoDescendants = isQuiet
                return
            }
        }
    }
}
