package import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
internal import Leasehold
internal import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// Acquiring the lease, releasing it, and reporting its loss.
extension Runner {
    /// The result of waiting for the lease.
    enum Acquisition {
        case held(LeaseHandle, HeldLease, StoredRecord?)
        /// Another client has completed the work within its period.
        case alreadyDone(Completion)
        /// A signal ended the wait. No lease is held or requested.
        case interrupted(Signal)
    }

    /// Waits for the lease within the requested time. Outages are waited out within the same time, with random pauses
    /// so that clients do not retry together (trap 57).
    mutating func acquire() throws(CommandError) -> Acquisition {
        let end: MonotonicTime =
            switch plan.waitLimit {
            case .none: SystemClocks.monotonic
            case .upTo(let time): SystemClocks.monotonic + time
            case .forever: .never
            }
        let backoff = Backoff(shortest: .milliseconds(100), longest: .seconds(1))
        var failures = 0
        var random = RandomSource(seed: session.loop.cores[session.coreIndex].instance.rawValue)
        var line = StatusLine()
        defer { line.clear() }
        while true {
            let failure: CommandError
            do throws(CommandError) { return try attemptAcquire(until: end, &line) } catch { failure = error }
            guard failure.code.isTransient, SystemClocks.monotonic < end else { throw failure }
            failures += 1
            let next = min(SystemClocks.monotonic + backoff.delay(afterFailures: failures, &random), end)
            while SystemClocks.monotonic < next {
                if let signal = try turn(until: min(next, line.nextUpdate)) { return .interrupted(signal) }
                line.update { "waiting: \(failure.message)" }
            }
        }
    }

    /// Requests the lease, and waits in the queue until `end`.
    private mutating func attemptAcquire(
        until end: MonotonicTime, _ line: inout StatusLine
    ) throws(CommandError) -> Acquisition {
        session.resetDeadline()
        let (coreIndex, timeout, now) = (session.coreIndex, session.remaining, SystemClocks.monotonic)
        var acquireRequest = plan.acquire
        acquireRequest.wait = end == .never ? .forever : end > now ? .upTo(end - now) : .none
        let request: RequestHandle
        do throws(SubmissionError) {
            request = try session.loop.cores[coreIndex].acquire(
                acquireRequest, isManaged: true, timeout: timeout, now: now)
        } catch { throw CommandError(error) }
        session.loop.scheduleTurn(of: coreIndex)
        while true {
            if let signal = try turn(until: line.nextUpdate) {
                // Nobody reads further signals, and each of them would end every wait.
                session.loop.stopWatching(signals)
                // The lease may have been granted in this turn.
                for event in session.loop.coreEvents {
                    guard case .completed(request, .done(.acquired(let acquired))) = event.effect,
                        case .held(let handle, let lease) = AcquireOutcome(acquired, in: session.loop.cores[coreIndex])
                    else { continue }
                    release(handle, lease)
                }
                session.loop.cores[coreIndex].abandon(request, now: SystemClocks.monotonic)
                session.loop.scheduleTurn(of: coreIndex)
                _ = session.waitForCancellations()
                return .interrupted(signal)
            }
            for event in session.loop.coreEvents {
                guard case .completed(request, let result) = event.effect else { continue }
                return try acquisition(result)
            }
            line.update { session.waitStatus(of: request) }
        }
    }

    private mutating func acquisition(_ result: RequestResult) throws(CommandError) -> Acquisition {
        switch result {
        case .notDone(let reason): throw session.notDoneError(reason)
        case .unknown: throw session.unknownAcquireError(plan.acquire.name)
        case .done(.acquired(let acquired)):
            switch AcquireOutcome(acquired, in: session.loop.cores[session.coreIndex]) {
            case .held(let handle, let lease): return .held(handle, lease, acquired.record)
            case .ended(let reason): throw CommandError.lostBeforeStart(plan.acquire.name, reason)
            case .unknown: throw CommandError.lostBeforeStart(plan.acquire.name, .claimUnknown)
            case .waiting: throw CommandError(ErrorReport.unexpectedAnswer)
            }
        case .done(.outcome(.refused(.alreadyDone(let completion)))): return .alreadyDone(completion)
        case .done(let answer): throw ClientSession.unexpectedAnswerError(answer)
        }
    }

    /// Runs the client until a deadline. Returns a signal that ends the program; no command is running yet.
    private mutating func turn(until time: MonotonicTime) throws(CommandError) -> Signal? {
        do throws(SystemError) {
            try session.loop.runTurn(until: time)
            while let signal = try signals.next() {
                switch signal {
                case .child, .continue, .window, .terminalOutput: break
                case .terminalStop: ProcessGroup.stopCurrent()
                default: return signal
                }
            }
            return nil
        } catch { throw CommandError(error) }
    }

    /// Longer than a failover. Without a release, the lease becomes free at its deadline.
    private static var shortReleaseTimeout: Nanoseconds { .seconds(2) }

    /// Releases the lease after all processes of the command have ended. The cluster may still count a lost lease as
    /// held, so it is released too, with a short timeout.
    /// - Parameter recordsSuccess: Also record that the command succeeded, for other clients that wait to run the same
    ///   work.
    mutating func release(_ handle: LeaseHandle, _ lease: HeldLease, recordsSuccess: Bool = false) {
        session.resetDeadline()
        let isManaged = session.loop.cores[session.coreIndex].lease(handle) != nil
        let limit = hasTerminationSignal ? Self.shortReleaseTimeout : session.remaining
        let timeout = min(limit, isManaged ? lease.ttl : .seconds(1))
        let answer = try? session.submitAndWait { (core, now) throws(SubmissionError) in
            try core.release(
                ClaimReference(id: lease.claim, name: lease.name), hasSucceeded: recordsSuccess, timeout: timeout,
                now: now)
        }
        if recordsSuccess, answer != .done(.outcome(.released(claim: lease.claim, .released))) {
            return Self.warn(
                "the command has succeeded, but this could not be recorded for \(printable(lease.name)); another "
                    + "machine may run it again")
        }
        if isManaged, ReleaseFailure(answer ?? .unknown) != nil {
            Self.warn("\(printable(lease.name)) could not be released; it becomes free when its TTL has passed")
        }
    }

    /// Saves the record and releases the lease in one log entry, so that the next holder finds both or neither.
    /// - Returns: False if there is nothing to save. The lease is then still held.
    /// - Throws: If the record may not have been saved. The lease is then released without a success.
    mutating func saveRecordAndRelease(_ handle: LeaseHandle, _ lease: HeldLease, recordsSuccess: Bool)
        throws(CommandError) -> Bool
    {
        let action: RecordWrite.ClaimAction = recordsSuccess ? .complete(lease.claim) : .release(lease.claim)
        do throws(CommandError) {
            guard let write = try recordFile?.change(of: lease.name, claim: action) else { return false }
            session.resetDeadline()
            _ = try session.write(write)
            return true
        } catch {
            release(handle, lease)
            Self.warn("the command has succeeded, but saving the record of \(printable(lease.name)) failed")
            throw error
        }
    }

    /// The exit status of `leasehold run`.
    borrowing func exitStatus(for outcome: RunnerState.Outcome, lease: HeldLease) throws(CommandError) -> Int32 {
        switch outcome {
        case .ended(.exited(let code)): return code
        case .ended(.killed(let signal)): return 128 + signal
        case .leaseLost(let reason): throw Self.lost(lease.name, lease.token, reason)
        case .leaseLostBeforeStart(let reason): throw CommandError.lostBeforeStart(lease.name, reason)
        case .executionFailed(let code):
            let message = "\(String(decoding: plan.command[0], as: UTF8.self)) cannot be run: \(code)"
            throw CommandError(code == .notFound ? .commandNotFound : .commandNotRunnable, message)
        }
    }

    private static func lost(_ name: String, _ token: FencingToken, _ reason: LossReason?) -> CommandError {
        let word = reason?.code ?? LossReason.expiredLocally.code
        let (by, note) = reason?.administrator ?? ("", "")
        let who = (by.isEmpty ? "" : " by \(printable(by))") + (note.isEmpty ? "" : ": \(printable(note))")
        let cause = reason == nil ? "was not renewed in time" : "was lost (\(word)\(who))"
        return CommandError(
            .ended, "the command was ended because \(name), held under token \(token), \(cause)",
            details: [
                ("reason", .string(word)), ("by", by.isEmpty ? .null : .string(by)),
                ("note", note.isEmpty ? .null : .string(note)),
            ])
    }
}

extension CommandError {
    /// The lease was lost before the command was started. Nothing ran, so scripts can treat it like a lease that
    /// another client holds.
    package static func lostBeforeStart(_ name: String, _ reason: LossReason) -> CommandError {
        CommandError(
            .held, "the command was not started because \(name) was lost before (\(reason.code)); try again later",
            details: noHolderDetails(name: name) + [("reason", .string(reason.code))])
    }
}

extension CommandErrorCode {
    /// Whether waiting may help.
    var isTransient: Bool {
        switch self {
        case .held, .budgetExceeded, .quarantined, .unreachable, .overloaded, .diskLow, .outcomeUnknown, .ended: true
        default: false
        }
    }
}

extension LossReason {
    /// The administrator who ended the lease, and their note.
    var administrator: (by: String, note: String)? {
        switch self {
        case .revoked(let by, let note), .broken(let by, let note): (by, note)
        default: nil
        }
    }
}
