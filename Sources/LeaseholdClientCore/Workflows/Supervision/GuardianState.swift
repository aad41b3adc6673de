package import LeaseModel
package import LeaseholdBase

/// The guardian's decisions, without processes or clocks: when to end the processes that run under a lease.
///
/// It receives events, and ``nextAction(now:)`` returns the next action until there is none. ``nextActionTime`` says
/// when to ask again. Unless it says otherwise, an action applies to all processes of the command.
///
///     running ──(deadline, stop, or end of the lease)────▶ terminating ──(grace is over)──▶ killing, repeatedly
///        └──────────────────────────(runner is gone)────────────────────────────────────────────▲
///
/// A command that exits with 0 before any stop may not have finished its work: bash does not wait for `>(gzip > file)`,
/// for example. So the guardian *awaits* the processes that are still in the command's session. If it has to end them, the
/// run fails (trap 60). Daemons have left the session, and are not part of the work.
///
/// In the added time of a revocation, only the command's own process gets TERM, so that it can end its pipelines in order.
/// The guardian stays in `running`, and the renewals move its deadlines. At the deadline for TERM, the other processes get
/// their TERM as for any lease that ends. A command without other processes may use the time until KILL.
package struct GuardianState: Sendable {
    /// What to do with the processes.
    package enum Action: Hashable, Sendable {
        /// Send TERM to the command's own process only.
        case terminateCommand
        /// Send TERM.
        case terminate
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

    private enum Phase: Hashable {
        case running
        /// TERM is due, and KILL at that time.
        case terminateDue(by: MonotonicTime)
        case terminated(by: MonotonicTime)
        /// The next round of KILL is due at `next`. The pause grows with each round.
        case killing(since: MonotonicTime, next: MonotonicTime, pause: Nanoseconds)
    }

    /// Why the processes are ended, or nil while there is no reason to end them. Only the first cause is kept.
    package private(set) var cause: Cause?
    /// After the command has exited, the guardian waits for the processes that it left behind. This is the event that
    /// cut that wait short, or nil if no event did.
    package private(set) var causeOfShortWait: Cause?
    /// While processes are awaited: when to name them, and when to give them up.
    private var awaited: (nameAt: MonotonicTime, giveUpAt: MonotonicTime)?
    /// Set if awaited processes are ended, so that the command's work is unfinished.
    package private(set) var cutoff: Cutoff?
    /// When the grace period ends for the remaining processes that are not awaited, unless an event cuts it short.
    private var endOfWait = MonotonicTime.never
    /// Whether the runner no longer needs the guardian. Until then, the guardian keeps running even after the command
    /// has ended, so that it can release the leases if the runner dies.
    package private(set) var isDismissed = false
    private var deadlines: CommandDeadlines
    private var stop = CommandDeadlines.never
    /// The earliest KILL of the stops that the runner has requested.
    private var requestedKillAt = MonotonicTime.never
    /// Whether the command has ended with another status than 0.
    private var hasFailed = false
    /// Whether the runner has announced the end of the lease. Renewals no longer postpone the deadlines after that.
    private var isFinal = false
    /// Whether a revocation has given the command added time.
    package private(set) var isRevoked = false
    /// When to look again for other processes of a revoked command.
    private var nextSearch = MonotonicTime.zero
    /// Whether the processes have yet to learn of that revocation. Without TERM, they never do.
    private var mustAnnounceRevocation = false
    /// Whether the command has exited by itself after that revocation.
    private var hasFinishedRevoked = false
    /// Whether a signal has asked the command to end.
    private var isInterrupted = false
    /// Whether the guardian itself was asked to end while the command ran. A supervisor signals all processes at once, so
    /// the command may exit because of that signal before the runner has reported it.
    package private(set) var expectsInterruption = false
    private var phase = Phase.running
    private var hasReportedSurvivors = false
    private let grace: Nanoseconds
    private let sendsTerminateFirst: Bool
    private let maxWait: Wait

    /// How long killed processes may take to end before they are reported.
    private static var reportDelay: Nanoseconds { .seconds(5) }
    /// The shortest and the longest pause between two rounds of KILL. KILL is repeated because new processes may have
    /// started during the previous round.
    private static var pauseRange: ClosedRange<Nanoseconds> { .milliseconds(1)...(.milliseconds(100)) }
    /// How often to look for other processes of a revoked command, from its deadline for TERM on.
    private static var searchInterval: Nanoseconds { .milliseconds(100) }

    /// Starts with the deadlines of the granted lease.
    /// - Parameters:
    ///   - grace: How long processes that the command leaves behind may run before they get TERM, unless they are
    ///     awaited. They get KILL after the same time again.
    ///   - sendsTerminateFirst: Whether to send TERM at all when the lease ends.
    ///   - maxWait: How long processes are awaited after the command has exited with 0.
    package init(_ deadlines: CommandDeadlines, grace: Nanoseconds, sendsTerminateFirst: Bool, maxWait: Wait) {
        self.deadlines = deadlines
        self.grace = grace
        self.sendsTerminateFirst = sendsTerminateFirst
        self.maxWait = maxWait
    }

    /// The runner has sent a message. The caller handles `signal` and `resume`.
    package mutating func handleMessage(_ message: RunnerMessage) {
        switch message {
        case .renewed(let deadlines): leaseRenewed(deadlines)
        case .leaseEnds(let end): leaseEnds(by: end)
        case .revoked(let deadlines):
            if !exchange(&isRevoked, with: true) { mustAnnounceRevocation = sendsTerminateFirst }
            leaseRenewed(deadlines)
        case .stop(let deadlines): handleStop(deadlines)
        case .dismiss: isDismissed = true
        case .signal, .resume: break
        }
    }

    /// Moves the deadlines after a renewal. A command that has already got TERM is still ended, because it may have
    /// aborted its work.
    package mutating func leaseRenewed(_ deadlines: CommandDeadlines) {
        if !isFinal { self.deadlines = deadlines }
    }

    /// The lease ends at that time at the latest. Later renewals are ignored.
    package mutating func leaseEnds(by end: MonotonicTime) {
        isFinal = true
        deadlines = CommandDeadlines(terminateAt: end, killAt: min(end, deadlines.killAt))
        beginEndOfLease()
    }

    private mutating func handleStop(_ stop: CommandDeadlines) {
        requestStop(stop)
        requestedKillAt = min(requestedKillAt, stop.killAt)
        // A supervisor has signalled all processes of a partition's worker, so that stop has caused the command's exit.
        if expectsInterruption { awaited = nil }
        shortenAddedTime(to: stop.killAt)
    }

    /// The added time of a revocation must not delay a rebalance or a shutdown.
    private mutating func shortenAddedTime(to killAt: MonotonicTime) {
        if isRevoked, case .terminated(let end) = phase { phase = .terminated(by: min(end, killAt)) }
    }

    /// Records that a revoked command has other processes at its deadline for TERM. They have had no TERM yet, and some need
    /// it: the client of a container passes on TERM, but cannot pass on KILL.
    package mutating func otherProcessesFound() { beginEndOfLease() }

    /// Schedules a stop of the command while the lease is still renewed. The command always gets TERM first. Of several
    /// requests, the one with the earliest TERM applies.
    package mutating func requestStop(_ stop: CommandDeadlines) {
        if stop.terminateAt < self.stop.terminateAt { self.stop = stop }
    }

    /// Records that the command's own process has ended. If the guardian then ``awaitsProcesses``, the caller must look
    /// for them before each further event. Otherwise the remaining processes get the grace period to finish.
    package mutating func commandExited(_ status: ExitStatus, now: MonotonicTime) {
        let isStoppedBySupervisor = expectsInterruption && now >= stop.terminateAt
        let hasSucceededBeforeAnyStop = status == .exited(0) && cause == nil && !isInterrupted && !isStoppedBySupervisor
        if cause == nil {
            cause = .finished
            hasFinishedRevoked = isRevoked
        }
        switch maxWait {
        case .upTo(let limit) where hasSucceededBeforeAnyStop: awaited = (nameAt: now + grace, giveUpAt: now + limit)
        case .forever where hasSucceededBeforeAnyStop: awaited = (nameAt: now + grace, giveUpAt: .never)
        default: beginGracePeriod(now: now)
        }
        // The rest of the work, such as the program behind a wrapper, has not heard of the revocation yet.
        if hasFinishedRevoked, sendsTerminateFirst { mustAnnounceRevocation = true }
        hasFailed = status != .exited(0)
    }

    /// Whether the run lasts until no process is left in the command's session.
    package var awaitsProcesses: Bool { awaited != nil }

    /// Records that no process is left in the command's session. The others get the grace period to finish.
    package mutating func awaitedProcessesEnded(now: MonotonicTime) {
        if awaited.take() != nil { beginGracePeriod(now: now) }
    }

    /// Records that a signal has asked the command to end. Processes that the command leaves behind then get TERM
    /// without waiting for the grace period.
    package mutating func commandInterrupted(now: MonotonicTime) {
        isInterrupted = true
        if expectsInterruption { awaited = nil } else { cutWaitShort(by: .signal) }
        guard cause == .finished else { return }
        stopRemainingProcesses(at: now)
        shortenAddedTime(to: now + grace)
    }

    /// Records that a signal has asked the guardian itself to end. That alone ends nothing.
    package mutating func guardianSignalled() {
        if cause == nil { expectsInterruption = true }
    }

    private mutating func cutWaitShort(by cutoff: Cutoff) {
        if awaited.take() != nil { self.cutoff = cutoff }
    }

    private mutating func beginGracePeriod(now: MonotonicTime) {
        endOfWait = min(endOfWait, now + grace)
        stopRemainingProcesses(at: isInterrupted ? now : endOfWait)
    }

    private mutating func stopRemainingProcesses(at time: MonotonicTime) {
        requestStop(CommandDeadlines(terminateAt: time, killAt: time + grace))
    }

    /// Records that the runner is gone. All processes are killed at once, because nothing renews the lease or reports
    /// the command's status any more.
    package mutating func runnerExited(now: MonotonicTime) {
        cutWaitShort(by: .lease)
        if cause == nil { cause = .runner }
        if cause == .finished, phase == .running { causeOfShortWait = .runner }
        if case .killing = phase { return }
        phase = .killing(since: now, next: now, pause: Self.pauseRange.lowerBound)
    }

    private mutating func beginEndOfLease() {
        guard phase == .running else { return }
        if let awaited { stopRemainingProcesses(at: awaited.giveUpAt) }
        cutWaitShort(by: .lease)
        if cause == nil { cause = .lease }
        if cause == .finished { causeOfShortWait = .lease }
        // If the command has already exited, keep the earlier deadline of the processes that it left behind. A revoked
        // lease can last for hours, and those processes must not run for that long.
        let end = cause == .finished ? min(deadlines.killAt, stop.killAt) : deadlines.killAt
        phase = sendsTerminateFirst ? .terminateDue(by: end) : .terminated(by: end)
    }

    /// Passes a revocation on to the processes that the command has left behind. Awaited ones first get the grace period,
    /// because a compressor only needs a moment to finish.
    private mutating func announceRevocationAfterExit(now: MonotonicTime) {
        if let awaited {
            self.awaited = (nameAt: .never, giveUpAt: min(awaited.giveUpAt, now + grace))
        } else if hasFailed, hasFinishedRevoked {
            terminateRevokedProcesses()
        }
    }

    /// Sends TERM. KILL follows at the deadline that the renewals move, unless the runner has requested an earlier one.
    private mutating func terminateRevokedProcesses() {
        cutWaitShort(by: .lease)
        causeOfShortWait = .lease
        phase = .terminateDue(by: requestedKillAt)
    }

    /// The next action, or nil if none is due.
    package mutating func nextAction(now: MonotonicTime) -> Action? {
        switch phase {
        case .running:
            if now < nextActionTime { return nil }
            if mustAnnounceRevocation {
                mustAnnounceRevocation = false
                guard cause == nil else {
                    announceRevocationAfterExit(now: now)
                    return nextAction(now: now)
                }
                return now < endOfRunning ? .terminateCommand : nextAction(now: now)
            } else if isCommandFinishing, now < endOfRunning {
                nextSearch = now + Self.searchInterval
                return .findOtherProcesses
            } else if let awaited, now < endOfRunning {
                guard now >= awaited.giveUpAt else {
                    self.awaited?.nameAt = .never
                    return .nameAwaited
                }
                if isRevoked, sendsTerminateFirst {
                    terminateRevokedProcesses()
                } else {
                    cutWaitShort(by: .limit)
                    stopRemainingProcesses(at: now)
                }
            } else if stop.terminateAt < endOfLease {
                cutWaitShort(by: .stop)
                if cause == nil { cause = .stop }
                if cause == .finished, stop.terminateAt < endOfWait { causeOfShortWait = .stop }
                phase = .terminateDue(by: stop.killAt)
            } else {
                beginEndOfLease()
            }
            return nextAction(now: now)
        case .terminateDue(let end):
            phase = .terminated(by: end)
            return now < min(end, deadlines.killAt) ? .terminate : nextAction(now: now)
        case .terminated(let end):
            if now < min(end, deadlines.killAt) { return nil }
            phase = .killing(since: now, next: now + Self.pauseRange.lowerBound, pause: Self.pauseRange.lowerBound * 2)
            return .kill
        case .killing(let since, let next, let pause):
            if now < next { return nil }
            if !hasReportedSurvivors, now - since >= Self.reportDelay {
                hasReportedSurvivors = true
                return .report
            }
            phase = .killing(since: since, next: now + pause, pause: min(pause * 2, Self.pauseRange.upperBound))
            return .kill
        }
    }

    /// Whether the command's own process still runs in the added time of a revocation.
    private var isCommandFinishing: Bool { isRevoked && cause == nil }

    /// When the lease ends the processes.
    private var endOfLease: MonotonicTime {
        isCommandFinishing ? deadlines.killAt : min(deadlines.terminateAt, deadlines.killAt)
    }

    /// When the lease or a requested stop ends the processes.
    private var endOfRunning: MonotonicTime { min(endOfLease, stop.terminateAt) }

    /// The message for the runner, once all processes of a command with this status have ended.
    package func finalMessage(_ status: ExitStatus) -> GuardianMessage {
        if let cutoff { return .cutShort(cutoff) }
        return .ended(status, hasFinishedRevoked ? .revocation : cause ?? .finished)
    }

    /// When to ask for the next action if no event comes before.
    package var nextActionTime: MonotonicTime {
        switch phase {
        case .running where mustAnnounceRevocation: .zero
        case .running where isCommandFinishing: min(endOfRunning, max(deadlines.terminateAt, nextSearch))
        case .running: min(endOfRunning, awaited?.nameAt ?? .never, awaited?.giveUpAt ?? .never)
        case .terminateDue: .zero
        case .terminated(let end): min(end, deadlines.killAt)
        case .killing(_, let next, _): next
        }
    }
}
