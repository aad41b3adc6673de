import LeaseholdBase
import LeaseholdClientCore

/// The guardian of a command: the production ``GuardianState``, in the loop of the program's `Guardian.run()`.
final class SimulatedGuardian: SimulatedProcess {
    private unowned var runner: SimulatedRunner?
    private var state = GuardianState(.never, grace: .zero, sendsTerminateFirst: false)
    private var messages: [RunnerMessage] = []
    private var command: SimulatedCommand?

    override var deadline: MonotonicTime { state.nextActionTime }

    func start(_ state: GuardianState, under runner: SimulatedRunner, _ world: World) {
        (self.state, self.runner, messages, command) = (state, runner, [], nil)
        world.prepareStart(of: self)
        world.scheduleTurn(self)
    }

    func send(_ message: RunnerMessage, _ world: World) {
        messages.append(message)
        if isUp { world.scheduleTurn(self) }
    }

    /// Ends the process. The kernel then kills the command, but not its child.
    func terminate(_ world: World) {
        guard exchange(&isUp, with: false) else { return }
        world.record(.ended, processIndex)
        command?.kill(includingChild: false, world)
        if let runner, runner.isUp { world.scheduleTurn(runner) }
    }

    override func beginTurn(_ world: World) {
        guard let runner else { return }
        let now = reading(at: world.now).monotonic
        if command?.status != nil { state.commandExited(now: now) }
        for message in exchange(&messages, with: []) { state.handleMessage(message) }
        if !runner.isUp { state.runnerExited(now: now) }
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
        runner.messages.append(.ended(command?.status ?? .forciblyKilled, state.cause ?? .finished))
        terminate(world)
        if !runner.isUp { runner.releaseForGuardian(world) }
    }
}
