import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// `leasehold run --wait forever`, restarted whenever it exits. It drives the production client core and ``RunnerState``
/// like the program's `Runner.runCommand()`.
final class SimulatedRunner: CoreProcess {
    private enum Phase: Equatable {
        case acquireDue(at: MonotonicTime)
        case acquiring(RequestHandle)
        case running, releaseDue
        case releasing(RequestHandle)
        case exiting
    }

    static let leaseName = "commands/exclusive"

    let ttl: Nanoseconds
    let guardian: SimulatedGuardian
    /// The latest command, dead or alive.
    private(set) var command: SimulatedCommand?
    /// Unread messages of the guardian.
    var messages: [GuardianMessage] = []
    var random: RandomSource
    /// Whether runner and guardian are paused and killed at random, and administrators end the lease.
    var hasFaults = true
    /// Whether the current run has `--record`.
    private(set) var savesRecord = false
    /// Whether the latest revocation has given its command added time. Nil before the first one.
    private(set) var hasAddedTime: Bool?
    private var phase = Phase.acquireDue(at: .zero)
    private var state = RunnerState(heldUntil: [], ttl: .zero, grace: .zero)
    private var claim = ClaimReference(id: ClaimID(0))
    private var token = FencingToken(0)
    private var standby: Standby
    /// Requests of an administrator, who shares this client.
    private var operations: [Command.Operation] = []

    init(_ plan: RunnerPlan, _ world: World) {
        let (index, number) = (world.processes.count, world.runners.count + 1)
        ttl = .milliseconds(Int64(plan.ttl))
        random = world.choices.randomSource(.work, index << 8 | 0xFE)
        guardian = SimulatedGuardian(
            processIndex: index + 1, label: "guardian \(number)", clock: world.clock(of: index))
        standby = Standby(.forever, queuesAgain: true, seed: UInt64(index), now: .zero)
        super.init(label: "runner \(number)", world)
    }

    override var deadline: MonotonicTime {
        switch phase {
        case .acquireDue(let time): min(core.deadline, time)
        case .running where !state.isKilling: min(core.deadline, state.killDeadline)
        case .releaseDue: .zero
        default: core.deadline
        }
    }

    override func beginTurn(_ world: World) {
        super.beginTurn(world)
        let now = reading(at: world.now).monotonic
        if phase == .running { supervise(now, world) }
        guard phase == .exiting else { return }
        guardian.terminate(world)
        phase = .acquireDue(at: now + random.duration(in: .zero...pace))
        restart(world)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        for operation in exchange(&operations, with: []) { _ = try core.submit(operation, now: now) }
        if phase == .releaseDue { phase = .releasing(try core.release(claim, timeout: ttl, now: now)) }
        guard case .acquireDue(let time) = phase, time <= now else { return }
        let acquire = Acquire(name: Self.leaseName, holder: label, ttl: ttl, wait: .forever)
        phase = .acquiring(try core.acquire(acquire, isManaged: true, now: now))
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        switch (phase, effect) {
        case (.acquiring(let acquire), .completed(let request, let result)) where request == acquire:
            if case .done(.acquired(let acquired)) = result,
                case .held(_, let lease) = AcquireOutcome(acquired, in: core)
            {
                startGuardian(for: lease, now, world)
            } else {
                let code = Self.errorCode(of: result)
                // Without a retry, the program exits, and is restarted.
                phase = .acquireDue(at: standby.retry(after: code, code.errorClass, now: now)?.time ?? now + ttl)
            }
        case (.running, .leaseChanged(_, let change)):
            if case .ending(_, _, let addedTime) = change { hasAddedTime = addedTime != nil }
            if let message = state.handleLeaseState(change, now: now) { guardian.send(message, world) }
        case (.releasing(let release), .completed(let request, _)) where request == release: phase = .exiting
        default: break
        }
    }

    private static func errorCode(of result: RequestResult) -> ErrorCode {
        switch result {
        case .done(.outcome(.refused(let error))), .notDone(.declined(let error)): error.errorCode
        case .done: .lost
        case .notDone: .unreachable
        case .unknown: .outcomeUnknown
        }
    }

    private func startGuardian(for lease: HeldLease, _ now: MonotonicTime, _ world: World) {
        let grace = random.duration(in: .zero...CommandDeadlines.maxGrace(ttl: ttl))
        (phase, messages) = (.running, [])
        (claim, token) = (ClaimReference(id: lease.claim, name: lease.name), lease.token)
        state = RunnerState(heldUntil: [lease.heldUntil], ttl: ttl, grace: grace)
        // A periodic job and a partition with a record limit the wait for the worker.
        let maxWait: Wait = random.chance(1, in: 4) ? .upTo(random.duration(in: .zero...ttl)) : .forever
        savesRecord = random.chance(1, in: 2)
        let initial = GuardianState(
            state.deadlines, grace: grace, sendsTerminateFirst: random.chance(3, in: 4), maxWait: maxWait,
            savesRecord: savesRecord)
        guardian.start(initial, under: self, world)
        if random.chance(1, in: 4) {
            let maxHold = random.duration(in: .zero...(ttl * 2))
            guardian.send(state.requestStop(at: now + maxHold, grace: grace), world)
        }
        // Some faults come before the start of the command.
        scheduleFault(after: random.chance(1, in: 8) ? .zero : random.duration(in: .zero...(pace * 2)), world)
    }

    private func supervise(_ now: MonotonicTime, _ world: World) {
        for message in exchange(&messages, with: []) { state.handleMessage(message) }
        if !guardian.isUp { state.handleGuardianExit() }
        if state.mustKillAll(now: now) {
            guardian.terminate(world)
            if let status = guardian.unreapedStatus { state.recordExit(of: 1, status) }
            if let command, command.isAlive { command.kill(world) } else { state.handleAllExited() }
        }
        guard let outcome = state.outcome else { return }
        if let command, command.token == token { command.checkOutcome(outcome, world) }
        phase = .releaseDue
    }

    // MARK: Calls of the guardian

    func startCommand(_ world: World) -> SimulatedCommand? {
        command = SimulatedCommand(token: token, under: self, world)
        return command
    }

    /// The guardian of a killed runner releases the lease with a new client.
    func releaseForGuardian(_ world: World) {
        phase = .releaseDue
        restart(world)
    }

    // MARK: Faults

    /// The time scale of faults. It follows the TTL, but a long TTL must still see faults before the run ends.
    private var pace: Nanoseconds { min(ttl, .seconds(20)) }

    func revoke(grace: Nanoseconds, _ world: World) {
        operations.append(.forceEnd(ForcedEnd(claim: claim, mode: .afterGrace(grace), by: "operator")))
        world.scheduleTurn(self)
    }

    func stopWithGuardian(for time: Nanoseconds, _ world: World) {
        world.pause(self, for: time)
        guardian.stop(for: time, world)
    }

    /// Nothing releases the lease, so the restarted runner waits for its expiration.
    private func killWithGuardian(_ world: World) {
        terminate(world)
        guardian.terminate(world)
        phase = .acquireDue(at: .zero)
        restart(world)
    }

    /// Runner and guardian protect against each other's failure, so only one of them hangs at a time. The kernel helps
    /// if both are stopped, or if both are killed and the command has no daemon.
    private func scheduleFault(after delay: Nanoseconds, _ world: World) {
        world.schedule(after: delay) { [unowned self, unowned world, token] in
            guard hasFaults, isUp, guardian.isUp, token == self.token else { return }
            if random.chance(1, in: 3) {
                // A long grace gives the command added time.
                let grace = random.duration(in: .zero...(ttl + pace + .seconds(2)))
                revoke(grace: random.chance(1, in: 2) ? .zero : grace, world)
            }
            let time = random.duration(in: .zero...(pace * 2))
            switch random.below(10) {
            case 0:
                world.markFault(of: guardian, "is killed")
                return guardian.terminate(world)
            case 1:
                world.markFault(of: self, "is killed")
                terminate(world)
                return world.scheduleTurn(guardian)
            case 2, 3:
                world.markFault(of: self, "is paused")
                world.pause(self, for: time)
            case 4, 5:
                world.markFault(of: guardian, "is paused")
                world.pause(guardian, for: time)
            case 6:
                state.recordRequestToEnd()
                let signal: SimulatedSignal = random.chance(1, in: 3) ? .interrupt : .terminate
                guardian.send(state.forward(signal: signal.rawValue), world)
            case 7:
                world.markFault(of: self, "is stopped with its guardian")
                stopWithGuardian(for: time, world)
            case 8 where command?.hasDaemon != true:
                world.markFault(of: self, "is killed with its guardian")
                return killWithGuardian(world)
            default: break
            }
            scheduleFault(after: time + random.duration(in: .milliseconds(20)...pace), world)
        }
    }
}

extension World {
    /// Adds and starts a runner. It shares the machine of a client, and thus its network faults.
    @discardableResult
    func addRunner(_ plan: RunnerPlan) -> SimulatedRunner {
        let runner = SimulatedRunner(plan, self)
        addAndStart(runner, beside: clients.isEmpty ? nil : clients[runners.count % clients.count])
        add(runner.guardian, beside: runner)
        runners.append(runner)
        // Traces number these processes like clients.
        for process in [runner, runner.guardian] { record(.log, process.processIndex) { "is \(process.label)" } }
        return runner
    }

    /// Ends all runners with their guardians and commands. Their claims must expire.
    func stopRunners() {
        for runner in exchange(&runners, with: []) {
            runner.terminate(self)
            runner.guardian.terminate(self)
        }
    }
}
