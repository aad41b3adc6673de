import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// A request to end that a runner forwards.
enum SimulatedSignal: Int32 {
    case interrupt = 2
    case terminate = 15
}

/// The guardian of a command: the production ``GuardianState``, in the loop of the program's `Guardian.run()`.
final class SimulatedGuardian: SimulatedProcess {
    private unowned var runner: SimulatedRunner?
    private var state = GuardianState(.never, grace: .zero, sendsTerminateFirst: false, maxWait: .none)
    private var messages: [RunnerMessage] = []
    private var command: SimulatedCommand?
    private var hasReported = false
    private var hasReapedCommand = false
    private var hasAnnouncedWait = false
    private var hasAnnouncedSparing = false
    /// Signals that have arrived before the command was started.
    private var earlySignals: [SimulatedSignal] = []

    override var deadline: MonotonicTime { hasReported ? .never : state.nextActionTime }

    func start(_ state: GuardianState, under runner: SimulatedRunner, _ world: World) {
        (self.state, self.runner, messages, command, hasReported) = (state, runner, [], nil, false)
        hasReapedCommand = false
        hasAnnouncedWait = false
        hasAnnouncedSparing = false
        earlySignals = []
        world.prepareStart(of: self)
        world.scheduleTurn(self)
    }

    func send(_ message: RunnerMessage, _ world: World) {
        messages.append(message)
        if isUp { world.scheduleTurn(self) }
    }

    /// Forwards a signal that asks the command to end.
    private func interruptCommand(by signal: SimulatedSignal, now: MonotonicTime, _ world: World) {
        state.commandInterrupted(reachesGroup: signal == .interrupt, now: now)
        guard let command else { return earlySignals.append(signal) }
        if command.status == nil { command.interrupt(reachesGroup: signal == .interrupt, world) }
    }

    /// Ends the process. The kernel then kills the command's process group, but not its daemon.
    func terminate(_ world: World) {
        guard exchange(&isUp, with: false) else { return }
        world.record(.ended, processIndex) { "its process ends" }
        command?.killGroup(world)
        if let runner, runner.isUp { world.scheduleTurn(runner) }
    }

    /// Sends STOP, and CONT after a time. The guardian's timer resumes it earlier if an action is due.
    func stop(for time: Nanoseconds, _ world: World) {
        let untilDue = max(clock.trueTime(of: deadline, after: world.now), world.now) - world.now
        world.pause(self, for: min(time, Nanoseconds(Int64(clamping: untilDue))))
    }

    /// The status of a command that has ended and was not reaped. If the guardian dies, the runner reaps it.
    var unreapedStatus: ExitStatus? { hasReapedCommand ? nil : command?.status }

    private func checkAwaitedProcesses(_ runner: SimulatedRunner, now: MonotonicTime) {
        let isWaiting = command?.hasWorker == true
        if !isWaiting { state.awaitedProcessesEnded(now: now) }
        guard exchange(&hasAnnouncedWait, with: isWaiting) != isWaiting else { return }
        runner.messages.append(.awaitsProcesses(isWaiting))
    }

    override func beginTurn(_ world: World) {
        guard let runner else { return }
        let now = reading(at: world.now).monotonic
        if let status = unreapedStatus {
            hasReapedCommand = true
            state.commandExited(status, now: now)
        }
        if state.awaitsProcesses { checkAwaitedProcesses(runner, now: now) }
        for message in exchange(&messages, with: []) {
            if case .signal(let number) = message, let signal = SimulatedSignal(rawValue: number) {
                interruptCommand(by: signal, now: now, world)
            } else {
                state.handleMessage(message)
            }
        }
        if !runner.isUp { state.runnerExited(now: now) }
        if hasReported { return finish(runner, world) }
        guard let command else {
            guard !state.isRevoked, state.nextAction(now: now) == nil else { return finish(runner, world) }
            command = runner.startCommand(world)
            for signal in earlySignals { command?.interrupt(reachesGroup: signal == .interrupt, world) }
            return runner.messages.append(.started(1))
        }
        guard command.isAlive else { return finish(runner, world) }
        switch state.nextAction(now: now) {
        case .terminateCommand: command.terminateOwnProcess(world)
        case .terminate: command.terminate(world)
        case .terminateUnspared: command.terminateUnspared(world)
        case .terminateSpared:
            guard command.hasSparedWorker else { break }
            state.sparedProcessSignalled()
            command.terminateWorker(world)
        case .findOtherProcesses: if command.hasWorker || command.hasDaemon { state.otherProcessesFound() }
        case .kill:
            if command.hasSparedWorker { state.sparedProcessSignalled() }
            command.kill(world)
        case .report, .nameAwaited, nil: break
        }
        let isSparing = state.sparesProcesses && command.hasSparedWorker
        if exchange(&hasAnnouncedSparing, with: isSparing) != isSparing {
            runner.messages.append(.sparesProcesses(isSparing))
        }
    }

    private func finish(_ runner: SimulatedRunner, _ world: World) {
        if !exchange(&hasReported, with: true) {
            runner.messages.append(state.finalMessage(command?.status ?? .forciblyKilled))
            if runner.isUp { world.scheduleTurn(runner) }
        }
        // A runner that lives ends this process after its release.
        guard !runner.isUp else { return }
        terminate(world)
        runner.releaseForGuardian(world)
    }
}
