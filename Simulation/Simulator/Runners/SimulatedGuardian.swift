import LeaseholdBase
import LeaseholdClientCore

/// The guardian of a command: the production ``GuardianState``, in the loop of the program's `Guardian.run()`.
final class SimulatedGuardian: SimulatedProcess {
    private unowned var runner: SimulatedRunner?
    private var state = GuardianState(.never, grace: .zero, sendsTerminateFirst: false)
    private var messages: [RunnerMessage] = []
    private var command: SimulatedCommand?
    private var hasReported = false

    override var deadline: MonotonicTime { hasReported ? .never : state.nextActionTime }

    func start(_ state: GuardianState, under runner: SimulatedRunner, _ world: World) {
        (self.state, self.runner, messages, command, hasReported) = (state, runner, [], nil, false)
        world.prepareStart(of: self)
        world.scheduleTurn(self)
    }

    func send(_ message: RunnerMessage, _ world: World) {
        messages.append(message)
        if isUp { world.scheduleTurn(self) }
    }

    /// Forwards a signal that asks the command to end.
    private func interruptCommand(now: MonotonicTime, _ world: World) {
        state.commandInterrupted(now: now)
        if command?.status == nil { command?.terminate(world) }
    }

    /// Ends the process. The kernel then kills the command, but not its child.
    func terminate(_ world: World) {
        guard exchange(&isUp, with: false) else { return }
        world.record(.ended, processIndex) { "its process ends" }
        command?.kill(includingChild: false, world)
        if let runner, runner.isUp { world.scheduleTurn(runner) }
    }

    override func beginTurn(_ world: World) {
        guard let runner else { return }
        let now = reading(at: world.now).monotonic
        if command?.status != nil { state.commandExited(now: now) }
        for message in exchange(&messages, with: []) {
            if case .signal = message { interruptCommand(now: now, world) } else { state.handleMessage(message) }
        }
        if !runner.isUp { state.runnerExited(now: now) }
        if hasReported { return finish(runner, world) }
        guard let command else {
            guard state.nextAction(now: now) == nil else { return finish(runner, world) }
            command = runner.startCommand(world)
            return runner.messages.append(.started(1))
        }
        guard command.isAlive else { return finish(runner, world) }
        switch state.nextAction(now: now) {
        case .terminate: command.terminate(world)
        case .kill: command.kill(world)
        case .report, nil: break
        }
    }

    private func finish(_ runner: SimulatedRunner, _ world: World) {
        if !exchange(&hasReported, with: true) {
            runner.messages.append(.ended(command?.status ?? .forciblyKilled, state.cause ?? .finished))
            if runner.isUp { world.scheduleTurn(runner) }
        }
        // A runner that lives ends this process after its release.
        guard !runner.isUp else { return }
        terminate(world)
        runner.releaseForGuardian(world)
    }
}
