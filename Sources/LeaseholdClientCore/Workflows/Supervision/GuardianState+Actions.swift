package import LeaseholdBase

/// What the guardian does when a time has come.
extension GuardianState {
    /// How often to look for other processes of a revoked command, from its deadline for TERM on.
    private static var searchInterval: Nanoseconds { .milliseconds(100) }

    /// The next action, or nil if none is due.
    package mutating func nextAction(now: MonotonicTime) -> Action? {
        while now >= nextActionTime {
            if let action = advance(now: now) { return action }
        }
        return nil
    }

    /// When to ask for the next action if no event comes before.
    package var nextActionTime: MonotonicTime {
        switch (phase, revocation) {
        case (.ending(_, .terminateDue), _): .zero
        case (.ending(let ending, .terminated(let killAt)), _): min(killAt, deadlines.killAt, endOfSparing(ending))
        case (.ending(_, .killing(let rounds)), _): rounds.next
        case (_, .unannounced): .zero
        case (.running, .announced(let nextSearch)): min(startOfEnding, max(deadlines.terminateAt, nextSearch))
        case (.awaiting(_, let wait), _): min(startOfEnding, wait.nameAt, wait.giveUpAt)
        case (.running, .none), (.lingering, _): startOfEnding
        }
    }

    /// When the lease ends the processes. A command in the added time of a revocation has already had its TERM.
    private var endOfLease: MonotonicTime {
        if case .running = phase, isRevoked { return deadlines.killAt }
        return min(deadlines.terminateAt, deadlines.killAt)
    }

    /// When the spared processes get TERM. A lease that is not renewed leaves them the usual time before KILL.
    private func endOfSparing(_ ending: Ending) -> MonotonicTime {
        if case .until(let time) = ending.sparing { min(time, deadlines.terminateAt) } else { .never }
    }

    /// When the lease or a stop ends the processes.
    private var startOfEnding: MonotonicTime { min(endOfLease, stop.terminateAt) }

    /// Makes the one transition that is due. Returns its action, if it has one.
    private mutating func advance(now: MonotonicTime) -> Action? {
        switch (phase, revocation) {
        case (.ending(let ending, let step), _): return continueEnding(ending, after: step, now: now)
        case (_, .unannounced): return announceRevocation(now: now)
        case (.running, .announced) where now < startOfEnding:
            revocation = .announced(nextSearch: now + Self.searchInterval)
            return .findOtherProcesses
        case (.awaiting(let exit, let wait), _) where now < startOfEnding:
            return continueWait(wait, after: exit, now: now)
        case (.running, _), (.awaiting, _), (.lingering, _):
            if stop.terminateAt < endOfLease {
                beginStop(sparesProcesses: stopSparesProcesses && cause == nil)
            } else {
                beginEndOfLease()
            }
            return nil
        }
    }

    private mutating func announceRevocation(now: MonotonicTime) -> Action? {
        revocation = .announced(nextSearch: .zero)
        switch phase {
        case .running where now < startOfEnding: return .terminateCommand
        // Awaited processes first get the grace period, because a compressor only needs a moment to finish.
        case .awaiting(let exit, var wait):
            wait.nameAt = .never
            wait.giveUpAt = min(wait.giveUpAt, now + grace)
            phase = .awaiting(exit, wait)
        case .lingering(let exit, _, _) where exit.wasRevoked && !exit.hasSucceeded: terminateRevokedProcesses()
        case .running, .lingering, .ending: break
        }
        return nil
    }

    /// Names the awaited processes, or gives them up.
    private mutating func continueWait(_ wait: ProcessWait, after exit: Exit, now: MonotonicTime) -> Action? {
        guard now >= wait.giveUpAt else {
            var wait = wait
            wait.nameAt = .never
            phase = .awaiting(exit, wait)
            return .nameAwaited
        }
        if isRevoked, sendsTerminateFirst {
            terminateRevokedProcesses()
        } else {
            phase = .lingering(exit, until: .never, .limit)
            stopRemainingProcesses(at: now)
        }
        return nil
    }

    /// Sends TERM. KILL follows at the deadline that the renewals move, unless the runner has requested an earlier one.
    private mutating func terminateRevokedProcesses() {
        phase = .ending(phase.ending(by: .lease), .terminateDue(killAt: requestedKillAt))
    }

    mutating func beginStop(sparesProcesses: Bool) {
        let isGraceOver = if case .lingering(_, let graceEnd, _) = phase { stop.terminateAt >= graceEnd } else { false }
        var ending = phase.ending(by: isGraceOver ? .finished : .stop)
        if sparesProcesses { ending.sparing = .until(stop.terminateAt + (stop.killAt - stop.terminateAt) / 2) }
        phase = .ending(ending, .terminateDue(killAt: stop.killAt))
    }

    private mutating func continueEnding(_ ending: Ending, after step: Step, now: MonotonicTime) -> Action? {
        switch step {
        case .terminateDue(let killAt):
            phase = .ending(ending, .terminated(killAt: killAt))
            guard now < min(killAt, deadlines.killAt) else { return nil }
            return ending.sparing == nil ? .terminate : .terminateUnspared
        case .terminated(let killAt) where now < min(killAt, deadlines.killAt):
            var ending = ending
            ending.sparing = .over
            phase = .ending(ending, step)
            return .terminateSpared
        case .terminated:
            phase = .ending(ending, .killing(KillRounds(now: now)))
            return nil
        case .killing(var rounds):
            let action = rounds.takeAction(now: now)
            phase = .ending(ending, .killing(rounds))
            return action
        }
    }
}
