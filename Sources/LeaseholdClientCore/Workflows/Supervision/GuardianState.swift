package import LeaseModel
package import LeaseholdBase

/// The guardian's decisions, without processes or clocks: when to end the processes that run under a lease.
///
/// It receives events, and ``nextAction(now:)`` returns the next action until there is none. ``nextActionTime`` says
/// when to ask again. Unless it says otherwise, an action applies to all processes of the command.
///
///     running ──(exit 0 before any stop)──▶ awaiting ──(session is empty, signal, or limit)──┐
///      │   │                                   │                                             ▼
///      │   └──(any other exit)─────────────────│───────────────────────────────────────▶ lingering
///      │                                       │                                             │
///      └────────(stop, end of the lease)───────┴──────┬───────(the same, or grace is over)───┘
///                                                     ▼
///                                     ending:   terminateDue ──▶ terminated ──▶ killing, repeatedly
///
/// Without TERM, the end of the lease leads directly to `terminated`. The exit of the runner leads from every phase to
/// `killing`.
///
/// A command that exits with 0 before any stop may not have finished its work: bash does not wait for `>(gzip > file)`,
/// for example. So the guardian *awaits* the processes that are still in the command's session. If it has to end them, the
/// run fails (trap 60). Daemons have left the session, and are not part of the work.
///
/// A command can also exit with 0 because of a stop, and leave a record that counts on such processes. So a stop *spares*
/// the processes of the session that no longer descend from the command. If one needs a signal, the run fails too:
///
///     until(half the grace) ──(that time, the command fails, or the lease ends: TERM for them)──▶ over
///
/// A revocation with added time has states of its own, and does not change the phase:
///
///     none ──(first message)──▶ unannounced ──(TERM for the command)──▶ announced
///                                    ▲─────────(the command exits)──────────┘
///
/// Only the command's own process gets that TERM, so that it can end its pipelines in order. The renewals still move the
/// deadlines. At the deadline for TERM, the other processes get their TERM as for any lease that ends. A command without
/// other processes may use the time until KILL.
package struct GuardianState: Sendable {
    /// What to do with the processes.
    package enum Action: Hashable, Sendable {
        /// Send TERM to the command's own process only.
        case terminateCommand
        /// Send TERM.
        case terminate
        /// Send TERM to all but the spared processes.
        case terminateUnspared
        /// Send TERM to the spared processes.
        case terminateSpared
        /// Send KILL.
        case kill
        /// Report, once, that some processes survived KILL.
        case report
        /// Name, once, the processes that are still awaited after the grace period.
        case nameAwaited
        /// Call ``GuardianState/otherProcessesFound()`` if the command has any process beside its own.
        case findOtherProcesses
    }

    /// Why the processes are ended.
    package enum Cause: UInt8, Hashable, Sendable {
        /// The command ended by itself. Its own status is the result of the run, unless the guardian later has to end
        /// awaited processes.
        case finished
        /// The lease was not renewed in time, or has ended.
        case lease
        /// The runner is gone.
        case runner
        /// The time of a requested stop has come. The lease is still held.
        case stop
        /// The command ended by itself, after a revocation had given it added time.
        case revocation
    }

    /// What has cut the wait for the awaited processes short.
    package enum Cutoff: UInt8, Hashable, Sendable {
        /// The lease was not renewed in time, has ended, or has no runner any more.
        case lease
        /// A signal has asked the run to end.
        case signal
        /// The time of a requested stop has come.
        case stop
        /// The wait has reached its limit.
        case limit
    }

    var phase = Phase.running(.none)
    var revocation = Revocation.none
    private var lease: LeaseDeadlines
    /// The earliest stop, whether the runner has requested it or the command's exit has caused it.
    private(set) var stop = CommandDeadlines.never
    /// The earliest KILL of the stops that the runner has requested.
    private(set) var requestedKillAt = MonotonicTime.never
    /// Whether the runner no longer needs the guardian. Until then, the guardian keeps running even after the command
    /// has ended, so that it can release the leases if the runner dies.
    package private(set) var isDismissed = false
    let grace: Nanoseconds
    let sendsTerminateFirst: Bool
    private let maxWait: Wait
    private let savesRecord: Bool

    /// Starts with the deadlines of the granted lease.
    /// - Parameters:
    ///   - grace: How long processes that the command leaves behind may run before they get TERM, unless they are
    ///     awaited. They get KILL after the same time again.
    ///   - sendsTerminateFirst: Whether to send TERM at all when the lease ends.
    ///   - maxWait: How long processes are awaited after the command has exited with 0.
    ///   - savesRecord: Whether the runner saves a record after exit 0, even if a stop has caused that exit.
    package init(
        _ deadlines: CommandDeadlines, grace: Nanoseconds, sendsTerminateFirst: Bool, maxWait: Wait,
        savesRecord: Bool = false
    ) {
        lease = .renewable(deadlines)
        self.grace = grace
        self.sendsTerminateFirst = sendsTerminateFirst
        self.maxWait = maxWait
        self.savesRecord = savesRecord
    }

    /// Whether a stop spares the processes that would be awaited without it.
    var stopSparesProcesses: Bool { savesRecord && maxWait != .none }

    /// The deadlines that follow from the lease.
    var deadlines: CommandDeadlines {
        switch lease {
        case .renewable(let deadlines), .final(let deadlines): deadlines
        }
    }

    // MARK: The runner

    /// The runner has sent a message. The caller handles `signal` and `resume`.
    package mutating func handleMessage(_ message: RunnerMessage) {
        switch message {
        case .renewed(let deadlines): leaseRenewed(deadlines)
        case .leaseEnds(let end): leaseEnds(by: end)
        case .revoked(let deadlines):
            // Without TERM, the processes never learn of the revocation.
            if !isRevoked { revocation = sendsTerminateFirst ? .unannounced : .announced(nextSearch: .zero) }
            leaseRenewed(deadlines)
        case .stop(let deadlines): handleStop(deadlines)
        case .dismiss: isDismissed = true
        case .signal, .resume: break
        }
    }

    /// Moves the deadlines after a renewal. A command that has already got TERM is still ended, because it may have
    /// aborted its work.
    package mutating func leaseRenewed(_ deadlines: CommandDeadlines) {
        if case .renewable = lease { lease = .renewable(deadlines) }
    }

    /// The lease ends at that time at the latest. Later renewals are ignored.
    package mutating func leaseEnds(by end: MonotonicTime) {
        lease = .final(CommandDeadlines(terminateAt: end, killAt: min(end, deadlines.killAt)))
        if sendsTerminateFirst { endSparing() }
        beginEndOfLease()
    }

    private mutating func handleStop(_ stop: CommandDeadlines) {
        requestStop(stop)
        requestedKillAt = min(requestedKillAt, stop.killAt)
        // A supervisor has signalled all processes of a partition's worker, so that stop has caused the command's exit.
        if case .awaiting(let exit, let wait) = phase, wait.expectsInterruption {
            phase = .lingering(exit, until: .never, nil)
            spareRemainingProcesses()
        }
        shortenAddedTime(to: stop.killAt)
    }

    /// Schedules a stop of the command while the lease is still renewed. The command always gets TERM first. Of several
    /// requests, the one with the earliest TERM applies.
    package mutating func requestStop(_ stop: CommandDeadlines) {
        if stop.terminateAt < self.stop.terminateAt { self.stop = stop }
    }

    /// Records that the runner is gone. All processes are killed at once, because nothing renews the lease or reports
    /// the command's status any more.
    package mutating func runnerExited(now: MonotonicTime) {
        if case .ending(_, .killing) = phase { return }
        phase = .ending(phase.ending(by: .runner), .killing(KillRounds(now: now)))
    }

    // MARK: The processes

    /// Records that the command's own process has ended. If the guardian then ``awaitsProcesses``, the caller must look
    /// for them before each further event. Otherwise the remaining processes get the grace period to finish.
    package mutating func commandExited(_ status: ExitStatus, now: MonotonicTime) {
        guard case .running(let interruption) = phase else {
            // No record is saved, so nothing is gained by waiting.
            if status != .exited(0) { endSparing() }
            return
        }
        let exit = Exit(hasSucceeded: status == .exited(0), wasRevoked: isRevoked)
        let isStoppedBySupervisor = interruption == .expected && now >= stop.terminateAt
        let isInterrupted = interruption == .received || interruption == .receivedByGroup
        if exit.hasSucceeded, !isInterrupted, !isStoppedBySupervisor, let giveUpAt = endOfWait(from: now) {
            let wait = ProcessWait(
                nameAt: now + grace, giveUpAt: giveUpAt, expectsInterruption: interruption == .expected)
            phase = .awaiting(exit, wait)
        } else {
            beginGracePeriod(after: exit, now: now)
            if isInterrupted { stopRemainingProcesses(at: now) }
            if exit.hasSucceeded, interruption != .receivedByGroup { spareRemainingProcesses() }
        }
        // The rest of the work, such as the program behind a wrapper, has not heard of the revocation yet.
        if isRevoked, sendsTerminateFirst { revocation = .unannounced }
    }

    /// When a wait for processes reaches its limit. Nil if no process is awaited.
    private func endOfWait(from start: MonotonicTime) -> MonotonicTime? {
        switch maxWait {
        case .none: nil
        case .upTo(let limit): start + limit
        case .forever: .never
        }
    }

    /// Records that no process is left in the command's session. The others get the grace period to finish.
    package mutating func awaitedProcessesEnded(now: MonotonicTime) {
        if case .awaiting(let exit, _) = phase { beginGracePeriod(after: exit, now: now) }
    }

    /// Records that a revoked command has other processes at its deadline for TERM. They have had no TERM yet, and some need
    /// it: the client of a container passes on TERM, but cannot pass on KILL.
    package mutating func otherProcessesFound() { beginEndOfLease() }

    /// Records that a spared process has got a signal, from the guardian or from a supervisor. Its work is unfinished.
    package mutating func sparedProcessSignalled() {
        guard case .ending(var ending, let step) = phase, ending.sparing != nil else { return }
        ending.cutoff = ending.exit == nil ? .stop : .signal
        phase = .ending(ending, step)
    }

    // MARK: Signals

    /// Records that a signal has asked the command to end. Processes that the command leaves behind then get TERM
    /// without waiting for the grace period.
    /// - Parameter reachesGroup: Whether the signal goes to the command's whole process group, as Ctrl-C does. No process
    ///   is spared then, because the signal has already reached them.
    package mutating func commandInterrupted(reachesGroup: Bool = false, now: MonotonicTime) {
        switch phase {
        case .running(.received): break
        case .running: phase = .running(reachesGroup ? .receivedByGroup : .received)
        case .awaiting(let exit, let wait):
            phase = .lingering(exit, until: .never, wait.expectsInterruption ? nil : .signal)
            stopRemainingProcesses(at: now)
            if wait.expectsInterruption, !reachesGroup { spareRemainingProcesses() }
        case .lingering: stopRemainingProcesses(at: now)
        case .ending(let ending, _): if ending.exit != nil { shortenAddedTime(to: now + grace) }
        }
    }

    /// Records that a signal has asked the guardian itself to end. That alone ends nothing.
    package mutating func guardianSignalled() {
        if phase == .running(.none) { phase = .running(.expected) }
    }

    // MARK: Transitions

    private mutating func beginGracePeriod(after exit: Exit, now: MonotonicTime) {
        phase = .lingering(exit, until: now + grace, nil)
        stopRemainingProcesses(at: now + grace)
    }

    mutating func stopRemainingProcesses(at time: MonotonicTime) {
        requestStop(CommandDeadlines(terminateAt: time, killAt: time + grace))
    }

    /// Begins the stop that is due after a stopped command has exited with 0, if that stop spares processes. It must not
    /// wait for the next action, because an end of the lease before that would spare none, and still allow the save.
    private mutating func spareRemainingProcesses() {
        if stopSparesProcesses { beginStop(sparesProcesses: true) }
    }

    /// Makes TERM due for the spared processes, including those that have appeared since an earlier TERM.
    private mutating func endSparing() {
        guard case .ending(var ending, let step) = phase, ending.sparing != nil else { return }
        ending.sparing = .until(.zero)
        phase = .ending(ending, step)
    }

    /// The added time of a revocation must not delay a rebalance or a shutdown.
    private mutating func shortenAddedTime(to limit: MonotonicTime) {
        guard isRevoked, case .ending(let ending, .terminated(let killAt)) = phase else { return }
        phase = .ending(ending, .terminated(killAt: min(killAt, limit)))
    }

    mutating func beginEndOfLease() {
        var killAt = deadlines.killAt
        // If the command has already exited, keep the earlier deadline of the processes that it left behind. A revoked
        // lease can last for hours, and those processes must not run for that long.
        switch phase {
        case .running: break
        case .awaiting(_, let wait):
            stopRemainingProcesses(at: wait.giveUpAt)
            killAt = min(killAt, stop.killAt)
        case .lingering: killAt = min(killAt, stop.killAt)
        case .ending: return
        }
        let step: Step = sendsTerminateFirst ? .terminateDue(killAt: killAt) : .terminated(killAt: killAt)
        phase = .ending(phase.ending(by: .lease), step)
    }
}
