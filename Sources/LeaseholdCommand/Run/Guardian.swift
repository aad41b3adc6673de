internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The process between a runner and its command.
///
/// The guardian is the command's parent and the subreaper of all its descendants, so no process of the command escapes.
/// It knows how long the lease is held, and ends the command in time even if the runner is stopped or killed (trap 56).
/// ``GuardianState`` makes its decisions.
///
/// The guardian has one thread, because the kernel kills the command when the thread that started it ends. It has its
/// own process group, so signals from the terminal or to the runner's group do not reach it; only KILL and STOP affect
/// it. The runner, its parent, watches over it in the same way. On Linux, the kernel covers a failure of both: it kills
/// the command's process group when the guardian dies, and resumes a stopped guardian when an action is due.
///
/// The portable backend has no subreaper. There, the processes of the command are the members of its process group.
struct Guardian: ~Copyable {
    let plan: GuardianPlan
    private let channel: MessageChannel
    private let signals: SignalQueue
    private let timer: MonotonicTimer
    private var loop: ConnectionLoop
    private var events: [LoopEvent] = []
    var state: GuardianState
    private var jobControl: JobControl
    private(set) var command = ProcessGroup(id: 0)
    private(set) var status: ExitStatus?
    /// A process in the command's group, until the command has ended. Only at a terminal, and if it matters whether the
    /// command was interrupted.
    private var signalProbe: SignalProbe?
    /// The ID of that process. It may outlast the command while it is being killed, but no warning should name it.
    private(set) var signalProbeID: Int32?
    /// Kills the command's process group when this process ends.
    private var killSwitch: KillSwitch?
    /// Whether the command's process group was seen empty. Its ID may be reused from then on.
    private var isGroupEmpty = false
    /// Whether the runner knows that processes are awaited.
    private var hasAnnouncedWait = false
    /// The processes that had outlasted the command, and got a signal.
    private(set) var stoppedProcesses: [String]?
    var spared = SparedProcesses()
    /// Whether the command's own process has got a TERM that was sent to the runner.
    private(set) var hasForwardedTerminate = false
    private var hasRunner = true
    /// Signals that arrived before the command was started.
    private var earlySignals: [Signal] = []

    /// How often to check a process group whose members are not children. No signal reports their end.
    private static var groupCheckInterval: Nanoseconds { .milliseconds(10) }
    /// How often to look for awaited processes. No signal reports that one has left the session or its parent.
    private static var sessionCheckInterval: Nanoseconds { .milliseconds(100) }

    /// A stopped process cannot react to TERM before it continues.
    static var terminationSignals: [Signal] { [.terminate, .continue] }

    /// Signals that are blocked, so that none of them ends or stops this process. Ignored signals are left out, because
    /// the portable backend would install a handler, and the command would no longer ignore them.
    private static var blockedSignals: [Signal] {
        [
            .child, .terminate, .interrupt, .hangUp, .quit, .user1, .user2, .window, .terminalStop, .terminalInput,
            .terminalOutput, .continue,
        ].filter { $0 == .child || !SignalQueue.isIgnored($0) }
    }

    /// Prepares to run the plan's command.
    static func prepare(_ plan: GuardianPlan, channel: Int32) throws(SystemError) -> Guardian {
        CurrentProcess.setName(GuardianPlan.processName)
        let channel = MessageChannel(owning: channel)
        let signals = try SignalQueue(blockedSignals)
        let timer = try MonotonicTimer()
        var loop = try ConnectionLoop(maxConnections: 1)
        try loop.watch(channel, tag: 0)
        try loop.watch(signals, tag: 1)
        try loop.watch(timer, tag: 2)
        try Descendants.becomeSubreaper()
        return Guardian(plan: plan, channel: channel, signals: signals, timer: timer, loop: loop)
    }

    private init(
        plan: GuardianPlan, channel: consuming MessageChannel, signals: consuming SignalQueue,
        timer: consuming MonotonicTimer, loop: consuming ConnectionLoop
    ) {
        self.plan = plan
        self.channel = channel
        self.signals = signals
        self.timer = timer
        self.loop = loop
        state = GuardianState(
            plan.deadlines, grace: plan.grace, sendsTerminateFirst: plan.sendsTerminateFirst, maxWait: plan.maxWait,
            savesRecord: plan.savesRecord)
        jobControl = JobControl(runner: plan.runnerGroup)
    }

    /// Runs the command, and reports its end. If the runner dies before it has released the leases, releases them.
    mutating func run() throws(SystemError) {
        let end = try runCommand()
        reportAtOnce(end)
        try timer.set(.never)
        try CurrentProcess.resume(at: .never)
        while hasRunner, !state.isDismissed {
            try loop.wait(until: .never, into: &events)
            while try signals.next() != nil {}
            receiveMessages()
        }
        if !state.isDismissed { releaseClaims(after: end) }
    }

    /// Runs the command until it ends, and ends all processes that it leaves behind.
    private mutating func runCommand() throws(SystemError) -> GuardianMessage {
        // The runner may already have sent a renewal or the end of the lease.
        receiveMessages()
        try CurrentProcess.resume(at: state.nextActionTime)
        // The lease may have expired while this process was starting.
        guard !state.isRevoked, state.nextAction(now: SystemClocks.monotonic) == nil else {
            return .ended(.forciblyKilled, state.cause ?? .lease)
        }
        do throws(SystemError) { try start() } catch { return .executionFailed(errno: error.code.rawValue) }
        while try reapChildren() || hasOrphans {
            if state.awaitsProcesses { checkAwaitedProcesses() }
            receiveMessages()
            // One action a turn: a round of killing may take longer than the pause before the next one, and the
            // processes that ended must be reaped in between (trap 56).
            if let order = state.nextAction(now: SystemClocks.monotonic) {
                perform(order)
            } else if state.sparesProcesses {
                checkSparedProcesses()
            }
            try timer.set(min(state.nextActionTime, nextCheck))
            try CurrentProcess.resume(at: state.nextActionTime)
            try loop.wait(until: .never, into: &events)
            try readSignals()
        }
        jobControl.reclaimForeground(from: command)
        explainEnd()
        return state.finalMessage(status ?? .forciblyKilled)
    }

    private mutating func readSignals() throws(SystemError) {
        while let signal = try signals.next() {
            guard isRequestToEnd(signal) else { continue }
            state.guardianSignalled()
            // A supervisor signals all processes at once, including the spared ones.
            if state.sparesProcesses { recordSignalToSparedProcesses(in: .ownTree()) }
        }
    }

    /// When to look for changes of processes that no signal reports.
    private var nextCheck: MonotonicTime {
        if mustPollGroup { return SystemClocks.monotonic + Self.groupCheckInterval }
        return state.awaitsProcesses || state.sparesProcesses
            ? SystemClocks.monotonic + Self.sessionCheckInterval : .never
    }

    /// Ends the wait if no process is left in the command's session, and keeps the runner informed.
    private mutating func checkAwaitedProcesses() {
        let isWaiting = findAwaitedProcesses()
        let expectsInterruption = state.expectsInterruption
        if !isWaiting { state.awaitedProcessesEnded(now: SystemClocks.monotonic) }
        // The runner would take its own copy of that signal for the end of the wait.
        guard !expectsInterruption else { return }
        if isWaiting != hasAnnouncedWait { report(.awaitsProcesses(isWaiting)) }
        hasAnnouncedWait = isWaiting
    }

    /// Returns whether a process may be left in the command's session, which is also the guardian's.
    private mutating func findAwaitedProcesses() -> Bool {
        guard Descendants.canBeSupervised else { return command.exists }
        let table = ProcessTable.ownTree()
        if !command.exists { isGroupEmpty = true }
        let hasHiddenMember = !isGroupEmpty && !table.entries.contains { $0.group == command.id }
        if !table.isComplete || hasHiddenMember { return true }
        return table.descendantsInSession(of: CurrentProcess.id).contains { isAwaited($0) }
    }

    /// A `sleep` whose parent has exited does no work, and no step follows it. A script leaves such a process behind when
    /// it kills its watchdog, `(sleep 3600; kill $$) &`.
    borrowing func isAwaited(_ process: ProcessTable.Entry) -> Bool {
        let isOrphanedSleep = process.parent == CurrentProcess.id && process.readName() == "sleep"
        return process.id != signalProbeID && !isOrphanedSleep
    }

    /// Whether the command may have a process beside its own.
    private var mayHaveOtherProcesses: Bool {
        guard Descendants.canBeSupervised else { return true }
        let table = ProcessTable.ownTree()
        let others = table.descendants(of: CurrentProcess.id).filter { $0.id != command.id && $0.id != signalProbeID }
        return !table.isComplete || others.contains { !$0.isZombie }
    }

    /// Without a subreaper, the processes that outlast the command do not become children of this process.
    private var mustPollGroup: Bool { status != nil && !Descendants.canBeSupervised }

    private var hasOrphans: Bool { mustPollGroup && command.exists }

    /// Without a terminal, HUP asks a service to reload.
    private borrowing func isRequestToEnd(_ signal: Signal?) -> Bool {
        if signal == .hangUp { return plan.isJob || jobControl.hasTerminal }
        return signal == .terminate || signal == .interrupt || signal == .quit
    }

    private mutating func start() throws(SystemError) {
        for (name, value) in plan.environment { CurrentProcess.setEnvironment(name, value) }
        var options = ChildProcess.Options(arguments: [])
        options.rawArguments = plan.command
        options.hasOwnGroup = true
        // The portable backend would add a child to the command, and a program may wait for all its children.
        options.diesWithParent = Descendants.canBeSupervised
        options.inheritsIgnoredSignals = true
        options.foregroundTerminal = jobControl.terminalForStart()
        if plan.isJob || plan.maxWait != .none, jobControl.hasTerminal, Descendants.canBeSupervised {
            signalProbe = try SignalProbe()
        }
        signalProbeID = signalProbe?.process.id
        // After the probe was started, because it would keep a copy of the switch.
        if Descendants.canBeSupervised { killSwitch = try KillSwitch() }
        var switchFailure: SystemError?
        let child = try ChildProcess.spawn(options) { id in
            do throws(SystemError) { try killSwitch?.arm(for: ProcessGroup(id: id)) } catch {
                switchFailure = error
                CurrentProcess.send(.kill, to: id)
            }
            signalProbe?.join(ProcessGroup(id: id))
            // If this process is killed, the runner must know which group to end.
            report(.started(id))
        }
        if let switchFailure { throw switchFailure }
        command = ProcessGroup(id: child.id)
        for signal in earlySignals { forward(signal) }
    }

    /// Delivers a signal as it would arrive without a runner. A terminal signals the whole group. A supervisor signals
    /// only the command, which then stops or reloads its own workers in order.
    private mutating func forward(_ signal: Signal) {
        if signal == .terminate { hasForwardedTerminate = true }
        if Self.reachesGroup(signal) { command.send(signal) } else { CurrentProcess.send(signal, to: command.id) }
    }

    private static func reachesGroup(_ signal: Signal) -> Bool {
        ![.terminate, .hangUp, .user1, .user2].contains(signal)
    }

    private borrowing func report(_ message: GuardianMessage) { channel.send(message.bytes) }

    /// A runner of partitions reads its channels only after SIGCHLD.
    borrowing func reportAtOnce(_ message: GuardianMessage) {
        report(message)
        if hasRunner { CurrentProcess.send(.child, to: CurrentProcess.parentID) }
    }

    /// Reaps children. Returns false if there are none left.
    private mutating func reapChildren() throws(SystemError) -> Bool {
        while true {
            switch try Descendants.nextChange() {
            case .noChildren: return false
            case .noChange: return true
            case .ended(let id, let status):
                if id == signalProbeID {
                    signalProbe = nil
                    signalProbeID = nil
                }
                guard id == command.id, self.status == nil else { continue }
                report(.commandEnded(inForeground: jobControl.isInForeground(command)))
                endSignalProbe()
                self.status = status
                if case .killed(let number) = status, isRequestToEnd(Signal(number: number)) {
                    state.commandInterrupted(now: SystemClocks.monotonic)
                }
                // The command may have exited because of a signal that is still unread here.
                try readSignals()
                receiveMessages()
                state.commandExited(status, now: SystemClocks.monotonic)
                // Ctrl-C must end the wait for the remaining processes, and they may ignore it.
                jobControl.reclaimForeground(from: command)
            case .stopped(let id, let signal):
                if id == command.id, jobControl.commandStopped(command, by: Signal(number: signal)) { report(.stopped) }
            }
        }
    }

    /// Reports a signal of the terminal. TERM does not count, because scripts clean up with `kill 0`.
    private mutating func endSignalProbe() {
        guard let signalProbe = signalProbe.take() else { return }
        let ending: [Signal] = [.interrupt, .quit, .hangUp]
        if ending.contains(where: { !SignalQueue.isIgnored($0) && signalProbe.hasReceived($0) }) {
            report(.interrupted)
            state.commandInterrupted(reachesGroup: true, now: SystemClocks.monotonic)
        }
        try? signalProbe.process.send(.kill)
    }

    private mutating func receiveMessages() {
        while hasRunner {
            switch channel.receive() {
            case .wouldBlock: return
            case .closed:
                hasRunner = false
                loop.unwatch(channel)
                state.runnerExited(now: SystemClocks.monotonic)
            case .message(let bytes):
                switch RunnerMessage(bytes) {
                // A process group ID can be reused once the command has ended.
                case .signal(let number):
                    guard let signal = Signal(number: number) else { break }
                    if isRequestToEnd(signal) {
                        state.commandInterrupted(reachesGroup: Self.reachesGroup(signal), now: SystemClocks.monotonic)
                    }
                    if command.id == 0 {
                        if earlySignals.count < 64 { earlySignals.append(signal) }
                    } else if status == nil {
                        forward(signal)
                    }
                case .resume: if command.id != 0, status == nil { jobControl.resume(command) }
                case let message?: state.handleMessage(message)
                case nil: break
                }
            }
        }
    }

    private mutating func perform(_ order: GuardianState.Action) {
        // Without a list of processes, all that remain are spared, and they get a warning of their own.
        let sparesAll = state.sparesProcesses && !Descendants.canBeSupervised
        if order != .nameAwaited, state.cause == .finished, !sparesAll, case .none = stoppedProcesses {
            // There is no time to look for names before KILL.
            let canName = [.terminate, .terminateUnspared].contains(order) && Descendants.canBeSupervised
            stoppedProcesses = canName ? describe(findNotableProcesses()) : ["all processes"]
        }
        switch order {
        case .terminateCommand:
            CurrentProcess.send(.terminate, to: command.id)
            command.send(.continue)
        case .terminate: Descendants.send(Self.terminationSignals, group: command.id, in: .ownTree())
        case .terminateUnspared: terminateUnsparedProcesses()
        case .terminateSpared: terminateSparedProcesses()
        case .kill:
            // The lease is about to end, and finding all descendants takes long if there are thousands of processes.
            // The process group ID can be reused once the command has been reaped.
            if status == nil { command.send(.kill) }
            let table = ProcessTable.ownTree()
            Descendants.send([.kill], group: command.id, in: table)
            recordKill(of: table)
        case .findOtherProcesses: if mayHaveOtherProcesses { state.otherProcessesFound() }
        case .nameAwaited: nameAwaitedProcesses()
        case .report: Runner.reportSurvivingProcesses(Descendants.send([], group: command.id) ?? 0)
        }
    }

    /// Releases the leases. The runner was killed and the command has ended, so nobody needs to wait for the deadline
    /// (trap 63).
    private borrowing func releaseClaims(after end: GuardianMessage) {
        let list = plan.environment.first { $0.name == "LEASEHOLD_ENDPOINTS" }?.value ?? ""
        guard let endpoints = try? parseEndpoints(list), var session = try? ClientSession(endpoints, .seconds(5))
        else { return }
        let reason = RunFailure(withoutRunner: end, of: plan.kind).reason
        // The worker's registration precedes the claim of a partition, and no command runs under it.
        let claims = plan.claims.map { ($0, plan.kind != .partition || $0 == plan.claims.last ? reason : "") }
        _ = session.release(claims, timeout: session.remaining)
    }

    /// Runs this process as a guardian if its arguments say so. Returns the exit status, or nil for any other process.
    static func runIfGuardian(_ words: [[UInt8]]) -> Int32? {
        guard words.count == 3, words[0] == Array(GuardianPlan.subcommand.utf8) else { return nil }
        // The standard streams have the descriptors up to 2.
        let descriptors = words[1...].compactMap { Int32(String(decoding: $0, as: UTF8.self)) }.filter { $0 > 2 }
        guard descriptors.count == 2, let plan = GuardianPlan(File(owning: descriptors[1])) else { return nil }
        do throws(SystemError) {
            var guardian = try Guardian.prepare(plan, channel: descriptors[0])
            try guardian.run()
            return 0
        } catch {
            // The runner sees that the channel is closed, and kills the command.
            Runner.warn("the guardian of the command has failed: \(error)")
            return 1
        }
    }
}
