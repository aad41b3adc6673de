package import LeaseholdBase

/// The runner's decisions, without processes, clocks or waiting: what to send to the guardian, when to kill everything
/// itself, and how the run ended.
package struct RunnerState: Sendable {
    /// How the run ended. All processes of the command are gone by then.
    package enum Outcome: Hashable, Sendable {
        /// The command ended with this status.
        case ended(ExitStatus)
        /// The command ended with this status after a requested stop.
        case stopped(ExitStatus)
        /// The command ended with this status after a revocation had given it added time.
        case revoked(ExitStatus, LossReason)
        /// The command exited with 0, but the processes that went on with its work were ended. The lease is still held.
        case cutShort(GuardianState.Cutoff)
        /// The lease was lost, and the command was ended because of it.
        case leaseLost(LossReason?)
        /// The lease was lost before the command was started.
        case leaseLostBeforeStart(LossReason)
        /// The command could not be executed.
        case executionFailed(errno: Int32)

        /// Whether the runner saves the command's record, which it does only after exit status 0. After any other end,
        /// the record's file may be incomplete.
        package var savesRecord: Bool {
            switch self {
            case .ended(let status), .stopped(let status), .revoked(let status, _): status == .exited(0)
            case .cutShort, .leaseLost, .leaseLostBeforeStart, .executionFailed: false
            }
        }
    }

    /// Set once all processes of the command are gone.
    package private(set) var outcome: Outcome?
    /// Whether the guardian exited before it had reported the end of the command.
    package private(set) var hasLostGuardian = false
    /// Whether the command itself has ended, so that it can no longer react to a signal.
    package private(set) var hasCommandEnded = false
    /// Whether the guardian waits for processes that the command has left in its session.
    package private(set) var awaitsProcesses = false
    /// Whether the guardian waits for processes that a stop has spared.
    package private(set) var sparesProcesses = false
    /// Whether a signal has asked the run to end during either wait.
    private var isWaitInterrupted = false
    /// How the command's own process has ended, if the guardian has reported that.
    package private(set) var reportedStatus: ExitStatus?
    /// The command's process ID, once the guardian has reported it.
    package private(set) var commandID: Int32?
    /// Why the lease had not been renewed when the command's TERM deadline passed. It is set once, and later renewals
    /// do not change it.
    package private(set) var lateRenewal: (reason: LossReason, failure: EndpointFailure?)?
    private var previousFailure: EndpointFailure?
    /// For each lease, until when it is held.
    private var leaseEnds: [MonotonicTime]
    private var loss: (reason: LossReason, lease: Int)?
    /// Whether a lease is ending without added time. Renewals no longer postpone the deadlines after that.
    private var isFinal = false
    /// When the runner kills everything after a sudden loss.
    private var lossDeadline = MonotonicTime.never
    /// When the runner kills everything after a requested stop.
    private var stopDeadline = MonotonicTime.never
    /// The deadline that the guardian has missed.
    private var missedDeadline: MonotonicTime?
    private var status: ExitStatus?
    private var hasKilledGroups = false
    private var hasEndedInForeground = false
    private var forwardedSignals: Set<Int32> = []
    private let ttl: Nanoseconds
    private let grace: Nanoseconds

    /// The state of one or more leases that were just granted. The first one to end also ends the command.
    package init(heldUntil: [MonotonicTime], ttl: Nanoseconds, grace: Nanoseconds) {
        leaseEnds = heldUntil
        self.ttl = ttl
        self.grace = grace
    }

    private var heldUntil: MonotonicTime { leaseEnds.min() ?? .zero }

    /// The index of the lease that was lost, or else of the one that ends first.
    package var firstLeaseToEnd: Int { loss?.lease ?? leaseEnds.firstIndex(of: heldUntil) ?? 0 }

    /// When the runner kills everything itself, because the guardian has not done so in time.
    package var killDeadline: MonotonicTime {
        return min(Self.midpoint(deadlines.killAt, heldUntil), lossDeadline, stopDeadline)
    }

    /// Halfway between the guardian's deadline and the end of the lease.
    private static func midpoint(_ killAt: MonotonicTime, _ heldUntil: MonotonicTime) -> MonotonicTime {
        killAt + (heldUntil - killAt) / 2
    }

    /// How long the runner waits after a sudden loss before it kills everything itself. In this time, the guardian can
    /// kill the processes, or report that the command had already ended.
    private static var suddenLossDelay: Nanoseconds { .milliseconds(50) }

    /// How late the guardian may be with a requested stop. The leases are still held, so there is no hurry.
    private static var stopDelay: Nanoseconds { .seconds(1) }

    /// The command's deadlines, which follow from the lease that ends first.
    package var deadlines: CommandDeadlines { CommandDeadlines(heldUntil: heldUntil, ttl: ttl, grace: grace) }

    /// Records a turn of the client, and sets ``lateRenewal`` if the command's TERM deadline has passed. Call this
    /// before handling the lease changes of that turn.
    ///
    /// The guardian ends the command before the client counts the lease as lost. At that time, the client has no reason
    /// for a loss yet, so the runner determines the reason here.
    /// - Parameter dueAt: When the turn was due. A turn that comes much later shows that the process was paused.
    package mutating func recordTurn(dueAt: MonotonicTime, failure: EndpointFailure?, now: MonotonicTime) {
        defer { previousFailure = failure }
        guard lateRenewal == nil, now >= deadlines.terminateAt else { return }
        let wasPaused = now > dueAt && now - dueAt >= ttl / 8
        lateRenewal = wasPaused ? (.processPaused(now - dueAt), nil) : (.expiredLocally, failure ?? previousFailure)
    }

    /// The state of the lease with this index has changed. Returns the message for the guardian.
    package mutating func handleLeaseState(_ state: LeaseState, of lease: Int = 0, now: MonotonicTime)
        -> RunnerMessage?
    {
        guard lossDeadline == .never else { return nil }
        switch state {
        case .held(let until):
            guard !isFinal else { return nil }
            leaseEnds[lease] = until
            return .renewed(deadlines)
        // Renewals are retried. The guardian keeps the deadlines of the last success.
        case .atRisk: return nil
        case .ending(let reason, let until, .some):
            guard !isFinal else { return nil }
            leaseEnds[lease] = until
            loss = loss ?? (reason, lease)
            return .revoked(deadlines)
        case .ending(let reason, let until, nil):
            isFinal = true
            leaseEnds[lease] = until
            loss = loss ?? (reason, lease)
            return .leaseEnds(by: deadlines.killAt)
        case .lost(let reason):
            // End the command at once, because another client may already hold the lease.
            loss = loss ?? (reason, lease)
            lossDeadline = now + Self.suddenLossDelay
            return .leaseEnds(by: .zero)
        }
    }

    /// Schedules a stop of the command while its leases are still renewed. Returns the message for the guardian.
    package mutating func requestStop(at time: MonotonicTime, grace: Nanoseconds) -> RunnerMessage {
        stopDeadline = min(stopDeadline, time + grace + Self.stopDelay)
        return .stop(CommandDeadlines(terminateAt: time, killAt: time + grace))
    }

    /// The runner has received a signal for the command. Returns the message for the guardian.
    package mutating func forward(signal number: Int32) -> RunnerMessage {
        forwardedSignals.insert(number)
        return .signal(number: number)
    }

    /// A signal has asked the run to end. While the guardian awaits or spares processes, call this before handling its
    /// next message: a supervisor signals all processes of a service, so those may die before the guardian hears of the
    /// signal.
    /// - Parameter isNew: False for an earlier signal, which may itself have caused the stop that spares processes.
    package mutating func recordRequestToEnd(isNew: Bool = true) {
        if awaitsProcesses || (sparesProcesses && isNew) { isWaitInterrupted = true }
    }

    /// Whether the command has died of a signal that came from its terminal, as far as the runner can tell.
    package func wasKilledAtTerminal(bySignal number: Int32) -> Bool {
        outcome == .ended(.killed(signal: number)) && hasEndedInForeground && !forwardedSignals.contains(number)
    }

    /// The guardian has sent a message. The caller handles `stopped` and `interrupted`.
    package mutating func handleMessage(_ message: GuardianMessage) {
        if case .ended(let status, _) = message { reportedStatus = status }
        switch message {
        case .started(let id): commandID = id
        case .executionFailed(let code): finish(.executionFailed(errno: code))
        case .stopped, .interrupted: break
        case .commandEnded(let inForeground):
            hasCommandEnded = true
            hasEndedInForeground = inForeground
        case .awaitsProcesses(let isWaiting): awaitsProcesses = isWaiting
        case .sparesProcesses(let isSparing): sparesProcesses = isSparing
        case .cutShort(.lease): finish(.leaseLost(loss?.reason))
        case .cutShort(let cutoff): finish(.cutShort(cutoff))
        case .ended(let status, .finished): finish(isWaitInterrupted ? .cutShort(.signal) : .ended(status))
        case .ended(.exited(0), .stop) where isWaitInterrupted: finish(.cutShort(.signal))
        case .ended(let status, .stop): finish(.stopped(status))
        // Without a process ID, the command never started: the guardian always sends `started` before `ended`.
        case .ended(_, .lease) where commandID == nil: finish(.leaseLostBeforeStart(loss?.reason ?? .expiredLocally))
        case .ended(let status, .revocation) where lossDeadline == .never && !isWaitInterrupted:
            finish(.revoked(status, loss?.reason ?? .expiredLocally))
        case .ended(_, .lease), .ended(_, .runner), .ended(_, .revocation): finish(.leaseLost(loss?.reason))
        }
    }

    /// The guardian has exited, and sends no more messages.
    package mutating func handleGuardianExit() {
        if outcome == nil { hasLostGuardian = true }
    }

    /// Whether the runner must kill all of its descendants now, and repeat that until none is left. This is the case if
    /// the guardian is gone, or has missed its deadline, for example because it is suspended.
    package mutating func mustKillAll(now: MonotonicTime) -> Bool {
        guard outcome == nil else { return false }
        if missedDeadline == nil, now >= killDeadline { missedDeadline = killDeadline }
        return isKilling
    }

    /// Whether the runner has taken over from the guardian.
    package var isKilling: Bool { hasLostGuardian || missedDeadline != nil }

    /// Returns the process groups of the command and the guardian, so that the runner can kill them even if it cannot
    /// list its descendants.
    ///
    /// The groups are returned only once. The runner may wait without limit for processes that it cannot see, and
    /// unrelated processes may reuse these IDs in that time.
    package mutating func takeGroupsToKill(guardian: Int32) -> [Int32] {
        guard isKilling, !hasKilledGroups else { return [] }
        hasKilledGroups = true
        return [commandID, hasLostGuardian ? nil : guardian].compactMap { $0 }
    }

    /// Ends the run before a guardian was started, because the lease is ending or the command is no longer wanted.
    package mutating func cancelStart() { finish(.leaseLostBeforeStart(loss?.reason ?? .cancelled)) }

    /// A child process has ended.
    package mutating func recordExit(of id: Int32, _ status: ExitStatus) {
        // Exit 0 proves nothing here, because the runner kills the processes that would have been awaited.
        if id == commandID, status != .exited(0) { self.status = status }
    }

    /// All processes of the command are gone.
    package mutating func handleAllExited() {
        if loss == nil, missedDeadline == stopDeadline { return finish(.stopped(.forciblyKilled)) }
        if loss != nil || missedDeadline != nil { return finish(.leaseLost(loss?.reason)) }
        finish(.ended(status ?? .forciblyKilled))
    }

    private mutating func finish(_ outcome: Outcome) {
        if self.outcome == nil { self.outcome = outcome }
    }
}
