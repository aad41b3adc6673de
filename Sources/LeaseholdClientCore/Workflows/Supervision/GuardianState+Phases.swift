package import LeaseholdBase

/// The states of the guardian. ``GuardianState`` has their diagrams.
extension GuardianState {
    enum Phase: Hashable {
        /// The command's own process runs.
        case running(Interruption)
        /// The command has exited with 0, and the run lasts until no process is left in its session.
        case awaiting(Exit, ProcessWait)
        /// The command has exited, and no process is awaited. The remaining ones run until the next stop, which ends
        /// their grace period unless it comes before `until`.
        case lingering(Exit, until: MonotonicTime, Cutoff?)
        /// The guardian ends all processes.
        case ending(Ending, Step)

        /// Why the processes are ended if a trigger ends this phase. Only the first trigger counts.
        func ending(by trigger: Cause) -> Ending {
            switch self {
            case .running: Ending(trigger: trigger, exit: nil, cutoff: nil)
            case .awaiting(let exit, _): Ending(trigger: trigger, exit: exit, cutoff: trigger == .stop ? .stop : .lease)
            case .lingering(let exit, _, let cutoff): Ending(trigger: trigger, exit: exit, cutoff: cutoff)
            case .ending(let ending, _): ending
            }
        }
    }

    /// Whether a signal has asked the running command to end.
    enum Interruption: Hashable {
        case none
        /// The guardian itself was asked to end. A supervisor signals all processes at once, so the command may exit
        /// because of that signal before the runner has reported it.
        case expected
        /// The signal went to the command's own process.
        case received
        /// The signal went to the command's process group.
        case receivedByGroup
    }

    /// How the command has exited, before the guardian began to end it.
    struct Exit: Hashable {
        let hasSucceeded: Bool
        /// Whether a revocation had given the command added time.
        let wasRevoked: Bool
    }

    /// The wait for the processes of the command's session.
    struct ProcessWait: Hashable {
        /// When a warning names the processes.
        var nameAt: MonotonicTime
        var giveUpAt: MonotonicTime
        /// Whether the command has exited after ``Interruption/expected``.
        let expectsInterruption: Bool
    }

    /// Why the guardian ends the processes.
    struct Ending: Hashable {
        /// The event that has begun the end. It is `finished` if the grace period after the command's exit was over.
        let trigger: Cause
        /// Nil if the command still ran then.
        let exit: Exit?
        /// Set if awaited or spared processes are ended, so that the command's work is unfinished.
        var cutoff: Cutoff?
        /// Nil if no process is spared.
        var sparing: Sparing?
    }

    /// When the spared processes get TERM.
    enum Sparing: Hashable {
        case until(MonotonicTime)
        /// A process that loses its parent from now on runs until KILL.
        case over
    }

    /// How far the guardian is with ending the processes. The deadline of the lease can bring KILL forward.
    enum Step: Hashable {
        case terminateDue(killAt: MonotonicTime)
        case terminated(killAt: MonotonicTime)
        case killing(KillRounds)
    }

    /// KILL is repeated, because new processes may have started during the previous round.
    struct KillRounds: Hashable {
        private(set) var next: MonotonicTime
        /// Doubles with each round.
        private var pause = Nanoseconds.milliseconds(1)
        /// When to report that processes have survived.
        private var reportAt: MonotonicTime

        private static var maxPause: Nanoseconds { .milliseconds(100) }
        private static var reportDelay: Nanoseconds { .seconds(5) }

        init(now: MonotonicTime) {
            next = now
            reportAt = now + Self.reportDelay
        }

        mutating func takeAction(now: MonotonicTime) -> Action {
            if now >= reportAt {
                reportAt = .never
                return .report
            }
            next = now + pause
            pause = min(pause * 2, Self.maxPause)
            return .kill
        }
    }

    /// Whether an administrator has revoked the lease, and has given the command added time.
    enum Revocation: Hashable {
        case none
        /// The processes have yet to learn of the revocation.
        case unannounced
        /// `nextSearch` is when to look again for other processes of the command.
        case announced(nextSearch: MonotonicTime)
    }

    enum LeaseDeadlines: Hashable {
        case renewable(CommandDeadlines)
        /// The runner has announced the end of the lease.
        case final(CommandDeadlines)
    }
}

/// What the states mean for the guardian's process and for the runner.
extension GuardianState {
    /// Why the processes are ended, or nil while there is no reason to end them. Only the first cause is kept.
    package var cause: Cause? {
        switch phase {
        case .running: nil
        case .awaiting, .lingering: .finished
        case .ending(let ending, _): ending.exit == nil ? ending.trigger : .finished
        }
    }

    /// After the command has exited, the guardian waits for the processes that it left behind. This is the event that
    /// cut that wait short, or nil if no event did.
    package var causeOfShortWait: Cause? {
        guard case .ending(let ending, _) = phase, ending.exit != nil, ending.trigger != .finished else { return nil }
        return ending.trigger
    }

    /// Whether a stop spares processes. If any of them gets a signal, the caller must call ``sparedProcessSignalled()``.
    package var sparesProcesses: Bool {
        if case .ending(let ending, _) = phase { ending.sparing != nil } else { false }
    }

    /// Set if awaited or spared processes are ended, so that the command's work is unfinished.
    package var cutoff: Cutoff? {
        switch phase {
        case .running, .awaiting: nil
        case .lingering(_, _, let cutoff): cutoff
        case .ending(let ending, _): ending.cutoff
        }
    }

    /// Whether the run lasts until no process is left in the command's session.
    package var awaitsProcesses: Bool {
        if case .awaiting = phase { true } else { false }
    }

    /// Whether processes are awaited, but a supervisor's signal to all processes has probably caused the command's exit.
    package var expectsInterruption: Bool {
        if case .awaiting(_, let wait) = phase { wait.expectsInterruption } else { false }
    }

    /// Whether a revocation has given the command added time.
    package var isRevoked: Bool { revocation != .none }

    private var exit: Exit? {
        switch phase {
        case .running: nil
        case .awaiting(let exit, _), .lingering(let exit, _, _): exit
        case .ending(let ending, _): ending.exit
        }
    }

    /// The message for the runner, once all processes of a command with this status have ended.
    package func finalMessage(_ status: ExitStatus) -> GuardianMessage {
        if let cutoff, status == .exited(0) { return .cutShort(cutoff) }
        return .ended(status, exit?.wasRevoked == true ? .revocation : cause ?? .finished)
    }
}
