import LeaseholdBase
import LeaseholdClientCore

/// The processes of a command under `leasehold run`: the command itself, perhaps a worker in its process group, and
/// perhaps a daemon in another session. Both can outlive the command, but only the worker ends by itself.
///
/// None of them may be alive when the next grant of the lease is committed (property 49). The run must not succeed if a
/// signal has ended the worker of a command that had exited with 0, or a worker that a stop had to spare (property 56).
final class SimulatedCommand {
    let token: FencingToken
    /// The status of the command itself, once it has ended.
    private(set) var status: ExitStatus?
    private(set) var hasWorker: Bool
    private(set) var hasDaemon: Bool
    /// Whether the command itself was asked to stop before it ended.
    private var wasStopped = false
    /// Whether the worker has lost its parent while the command runs, like the `>(gzip …)` of a finished pipeline.
    private let isWorkerOrphaned: Bool
    /// Whether the worker has got a signal together with the command. The command is then responsible for its result.
    private var wasWorkerStoppedWithCommand = false
    /// Whether a signal has ended the worker.
    private var isWorkerCutOff = false
    private var hasSuccessor = false
    private var random: RandomSource
    private let startedAt: UInt64
    private unowned let runner: SimulatedRunner

    /// The longest time that a process survives KILL. With the shortest TTL, the runner allows 25 ms.
    private static let maxKillDelay = Nanoseconds.milliseconds(10)

    /// Starts the command.
    init(token: FencingToken, under runner: SimulatedRunner, _ world: World) {
        (self.token, self.runner, startedAt) = (token, runner, world.now)
        random = runner.random.fork()
        hasWorker = random.chance(1, in: 2)
        hasDaemon = random.chance(1, in: 2)
        isWorkerOrphaned = random.chance(1, in: 2)
        world.record(.client, runner.processIndex) { "starts its command with token \(token)" }
        let ownStatus = ExitStatus.exited(random.chance(1, in: 8) ? 1 : 0)
        change(within: runner.ttl * 4, world) { $0.status = $0.status ?? ownStatus }
        change(within: runner.ttl * 4, world) { $0.hasWorker = false }
        checkExclusion(world)
    }

    var isAlive: Bool { status == nil || hasWorker || hasDaemon }

    /// Whether a stop that spares processes finds one.
    var hasSparedWorker: Bool { hasWorker && !wasWorkerStoppedWithCommand && (isWorkerOrphaned || status != nil) }

    /// Forwards a signal of the runner, to the command itself or to its whole group.
    func interrupt(reachesGroup: Bool, _ world: World) {
        wasStopped = true
        guard reachesGroup else { return terminateOwnProcess(world) }
        wasWorkerStoppedWithCommand = true
        terminate(world)
    }

    /// Sends TERM to all processes but a spared worker.
    func terminateUnspared(_ world: World) {
        if status == nil { terminateOwnProcess(world) }
        if random.chance(1, in: 2) { change(within: runner.ttl / 2, world) { $0.hasDaemon = false } }
        guard !hasSparedWorker else { return }
        wasWorkerStoppedWithCommand = true
        terminateWorker(world)
    }

    /// Sends TERM to the worker. Half of the workers ignore it.
    func terminateWorker(_ world: World) {
        if random.chance(1, in: 2) { change(within: runner.ttl / 8, world) { $0.cutOffWorker() } }
    }

    /// Sends TERM. Half of the commands ignore it.
    func terminate(_ world: World) {
        if status == nil { wasStopped = true }
        if random.chance(1, in: 2) { end(.exited(1), within: runner.ttl / 2, includingDaemon: true, world) }
    }

    /// Sends TERM to the command itself, which may ignore it, die of it, or exit with 0 before its worker has finished.
    func terminateOwnProcess(_ world: World) {
        guard random.chance(2, in: 3) else { return }
        let status = ExitStatus.exited(random.chance(1, in: 3) ? 1 : 0)
        change(within: runner.ttl, world) { $0.status = $0.status ?? status }
    }

    /// Sends KILL to all processes.
    func kill(_ world: World) {
        if status == nil { wasStopped = true }
        end(.forciblyKilled, within: Self.maxKillDelay, includingDaemon: true, world)
    }

    /// Sends KILL to the process group, as the kernel does when the guardian dies.
    func killGroup(_ world: World) { end(.forciblyKilled, within: Self.maxKillDelay, includingDaemon: false, world) }

    private func end(_ status: ExitStatus, within time: Nanoseconds, includingDaemon: Bool, _ world: World) {
        change(within: time, world) { command in
            command.status = command.status ?? status
            command.cutOffWorker()
            if includingDaemon { command.hasDaemon = false }
        }
    }

    private func cutOffWorker() {
        if exchange(&hasWorker, with: false) { isWorkerCutOff = true }
    }

    private func change(within time: Nanoseconds, _ world: World, _ body: @escaping (SimulatedCommand) -> Void) {
        world.schedule(after: random.duration(in: .zero...time)) { [self, unowned world] in
            guard isAlive else { return }
            body(self)
            if !isAlive { world.record(.client, runner.processIndex) { "its command with token \(token) is dead" } }
            for parent in [runner, runner.guardian] where parent.isUp { world.scheduleTurn(parent) }
        }
    }

    /// Called with the outcome of the run. Every outcome that counts as a success also saves the record.
    func checkOutcome(_ outcome: RunnerState.Outcome, _ world: World) {
        let mayCutOffWorker = runner.savesRecord ? wasWorkerStoppedWithCommand : wasStopped
        guard status == .exited(0), isWorkerCutOff, !mayCutOffWorker else { return }
        world.findings.countEvaluation(of: .onlyFinishedWorkSucceeds)
        guard outcome.savesRecord else { return }
        world.violate(
            .onlyFinishedWorkSucceeds, by: runner.label, "reports a success of its command with token \(token)",
            "a signal has ended the command's worker")
    }

    /// Called at the start of the command, and after each committed entry.
    func checkExclusion(_ world: World) {
        let newest = world.checks.claims.highestToken(of: SimulatedRunner.leaseName)
        guard newest > token, !exchange(&hasSuccessor, with: true),
            world.exclusion.clockTrust.isReliable(runner.processIndex, confirmedAt: startedAt)
        else { return }
        world.findings.countEvaluation(of: .commandIsDeadBeforeNextGrant)
        guard isAlive else { return }
        world.violate(
            .commandIsDeadBeforeNextGrant, by: runner.label, "still runs its command with token \(token)",
            "token \(newest) was granted")
    }
}
