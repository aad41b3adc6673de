import LeaseholdBase

/// The processes of a command under `leasehold run`: the command itself, and perhaps a child that outlives it.
///
/// None of them may be alive when the next grant of the lease is committed (property 49).
final class SimulatedCommand {
    let token: FencingToken
    /// The status of the command itself, once it has ended.
    private(set) var status: ExitStatus?
    private var hasChild: Bool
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
        hasChild = random.chance(1, in: 2)
        world.record(.client, runner.processIndex) { "starts its command with token \(token)" }
        end(.exited(0), within: runner.ttl * 4, includingChild: false, world)
        checkExclusion(world)
    }

    var isAlive: Bool { status == nil || hasChild }

    /// Sends TERM. Half of the commands ignore it.
    func terminate(_ world: World) {
        if random.chance(1, in: 2) { end(.exited(1), within: runner.ttl / 2, includingChild: true, world) }
    }

    func kill(includingChild: Bool = true, _ world: World) {
        end(.forciblyKilled, within: Self.maxKillDelay, includingChild: includingChild, world)
    }

    private func end(_ status: ExitStatus, within time: Nanoseconds, includingChild: Bool, _ world: World) {
        world.schedule(after: random.duration(in: .zero...time)) { [self, unowned world] in
            guard isAlive else { return }
            self.status = self.status ?? status
            if includingChild { hasChild = false }
            if !isAlive { world.record(.client, runner.processIndex) { "its command with token \(token) is dead" } }
            for parent in [runner, runner.guardian] where parent.isUp { world.scheduleTurn(parent) }
        }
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
