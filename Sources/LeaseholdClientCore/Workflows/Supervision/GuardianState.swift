package import LeaseholdBase

/// The guardian's decisions, without processes or clocks: when to end the processes that run under a lease.
///
/// It receives events, and ``nextAction(now:)`` returns the next action until there is none. ``nextActionTime`` says
/// when to ask again. An action applies to all processes of the command.
///
///     running ──(deadline, stop, or end of the lease)────▶ terminating ──(grace is over)──▶ killing, repeatedly
///        └──────────────────────────(runner is gone)────────────────────────────────────────────▲
package struct GuardianState: Hashable, Sendable {
    /// What to do with every process.
    package enum Action: Hashable, Sendable {
        /// Send TERM.
        case terminate
        /// Send KILL.
        case kill
        /// Report, once, that some processes survived KILL.
        case report
    }

    /// Why the processes are ended.
    package enum Cause: UInt8, Hashable, Sendable {
        /// The command ended by itself. Its status counts, whatever then ends the processes that it left behind.
        case finished
        /// The lease was not renewed in time, or has ended.
        case lease
        /// The runner is gone.
        case runner
        /// The time of a requested stop has come. The lease is still held.
        case stop
    }

    private enum Phase: Hashable {
        case running
        /// TERM is due, and KILL at that time.
        case terminateDue(by: MonotonicTime)
        case terminated(by: MonotonicTime)
        /// The next round of KILL is due at `next`. The pause grows with each round.
        case killing(since: MonotonicTime, next: MonotonicTime, pause: Nanoseconds)
    }

    /// The first cause. Later events do not change it.
    package private(set) var cause: Cause?
    /// What has ended the wait for the processes that outlasted their command. Nil unless it has ended early.
    package private(set) var causeOfShortWait: Cause?
    /// The regular end of that wait.
    private var endOfWait = MonotonicTime.never
    /// Whether the runner no longer needs the guardian. Until then it stays, also after the command, to release the
    /// leases if the runner dies.
    package private(set) var isDismissed = false
    private var deadlines: CommandDeadlines
    private var stop = CommandDeadlines.never
    /// Whether the end is final, so that a renewal no longer postpones it.
    private var isFinal = false
    /// Whether a signal has asked the command to end.
    private var isInterrupted = false
    private var phase = Phase.running
    private var hasReportedSurvivors = false
    private let grace: Nanoseconds
    private let sendsTerminateFirst: Bool

    /// How long killed processes may take to end before they are reported.
    private static var reportDelay: Nanoseconds { .seconds(5) }
    /// The pause between two rounds of KILL. New processes may have started during the last round.
    private static var pauseRange: ClosedRange<Nanoseconds> { .milliseconds(1)...(.milliseconds(100)) }

    /// Starts with the deadlines of the granted lease.
    /// - Parameters:
    ///   - grace: How long processes may outlast the command before they get TERM, and then before they get KILL.
    ///   - sendsTerminateFirst: Whether to send TERM at all when the lease ends.
    package init(_ deadlines: CommandDeadlines, grace: Nanoseconds, sendsTerminateFirst: Bool) {
        self.deadlines = deadlines
        self.grace = grace
        self.sendsTerminateFirst = sendsTerminateFirst
    }

    /// The runner has sent a message. The caller handles `signal` and `resume`.
    package mutating func handleMessage(_ message: RunnerMessage) {
        switch message {
        case .renewed(let deadlines): leaseRenewed(deadlines)
        case .leaseEnds(let end): leaseEnds(by: end)
        case .stop(let deadlines): requestStop(deadlines)
        case .dismiss: isDismissed = true
        case .signal, .resume: break
        }
    }

    /// The lease was renewed. That does not save a command that got TERM, which may have aborted its work.
    package mutating func leaseRenewed(_ deadlines: CommandDeadlines) {
        #if PLANTED_BUGS
        if planted(.graceAfterDeadline) {
            return self.deadlines = CommandDeadlines(terminateAt: deadlines.killAt, killAt: deadlines.killAt + grace)
        }
        #endif
        if !isFinal { self.deadlines = deadlines }
    }

    /// The lease ends at that time at the latest. Later renewals are ignored.
    package mutating func leaseEnds(by end: MonotonicTime) {
        isFinal = true
        deadlines = CommandDeadlines(terminateAt: end, killAt: min(end, deadlines.killAt))
        beginEndOfLease()
    }

    /// The command must stop, although the lease is renewed. It always gets TERM first. The earliest request applies.
    package mutating func requestStop(_ stop: CommandDeadlines) {
        if stop.terminateAt < self.stop.terminateAt { self.stop = stop }
    }

    /// The command itself has ended. Processes that it started get the grace period to finish: bash does not wait for
    /// `>(gzip > file)`, and TERM would cut that file off.
    package mutating func commandExited(now: MonotonicTime) {
        if cause == nil { cause = .finished }
        endOfWait = min(endOfWait, now + grace)
        stopRemainingProcesses(at: isInterrupted ? now : endOfWait)
    }

    /// A signal has asked the command to end. Processes that outlast it get no time to finish.
    package mutating func commandInterrupted(now: MonotonicTime) {
        isInterrupted = true
        if cause == .finished { stopRemainingProcesses(at: now) }
    }

    private mutating func stopRemainingProcesses(at time: MonotonicTime) {
        requestStop(CommandDeadlines(terminateAt: time, killAt: time + grace))
    }

    /// The runner is gone, so nobody renews the lease or reports the command's status.
    package mutating func runnerExited(now: MonotonicTime) {
        if cause == nil { cause = .runner }
        if cause == .finished, phase == .running { causeOfShortWait = .runner }
        if case .killing = phase { return }
        phase = .killing(since: now, next: now, pause: Self.pauseRange.lowerBound)
    }

    private mutating func beginEndOfLease() {
        guard phase == .running else { return }
        if cause == nil { cause = .lease }
        if cause == .finished { causeOfShortWait = .lease }
        // A revoked lease can last for hours, but processes that have outlasted their command must not.
        let end = cause == .finished ? min(deadlines.killAt, stop.killAt) : deadlines.killAt
        phase = sendsTerminateFirst ? .terminateDue(by: end) : .terminated(by: end)
    }

    /// The next action, or nil if none is due.
    package mutating func nextAction(now: MonotonicTime) -> Action? {
        switch phase {
        case .running:
            if now < nextActionTime { return nil }
            if stop.terminateAt < min(deadlines.terminateAt, deadlines.killAt) {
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

    /// When to ask for the next action if no event comes before.
    package var nextActionTime: MonotonicTime {
        switch phase {
        case .running: min(deadlines.terminateAt, deadlines.killAt, stop.terminateAt)
        case .terminateDue: .zero
        case .terminated(let end): min(end, deadlines.killAt)
        case .killing(_, let next, _): next
        }
    }
}
