package import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// Releasing the leases, and reporting a loss.
extension Runner {
    /// Longer than a failover. Without a release, the lease becomes free at its deadline.
    static var shortReleaseTimeout: Nanoseconds { .seconds(2) }

    /// Releases the leases after all processes of the command have ended. The cluster may still count a lost lease as
    /// held, so it is released too, with a short timeout.
    /// - Parameter recordsSuccess: Also record that the command succeeded, for other clients that wait to run the same
    ///   work.
    /// - Parameter failure: Why the work has failed, for the history.
    mutating func releaseAll(recordsSuccess: Bool = false, failure: RunFailure?) {
        guard !grants.isEmpty else { return }
        defer { grants = [] }
        session.resetDeadline()
        let isManaged = grants.map { session.loop.cores[session.coreIndex].lease($0.handle) != nil }
        let limit = terminationSignal != nil ? Self.shortReleaseTimeout : session.remaining
        let timeout = min(limit, isManaged.contains(true) ? plan.acquire.ttl : .seconds(1))
        let claims = grants.map(\.lease.reference)
        let answers =
            recordsSuccess
            ? performFinalWrite(claims.map { .complete($0) }, atLeast: timeout)
            : session.release(claims.map { ($0, failure.reason) }, timeout: timeout)
        let cause = session.loop.cores[session.coreIndex].lastFailure.map { " (\(printable("\($0)")))" } ?? ""
        for (index, answer) in answers.enumerated() {
            let lease = grants[index].lease
            if recordsSuccess, answer != .done(.outcome(.released(claim: lease.claim, .released))) {
                Self.warn(
                    "the command has succeeded, but this could not be recorded for \(printable(lease.name)); another "
                        + "machine may run it again\(cause)")
            } else if isManaged[index], ReleaseFailure(answer) != nil {
                Self.warn("\(printable(lease.name)) could not be released; it becomes free when its TTL has passed")
            }
        }
    }

    /// Saves the record and releases the lease in one log entry, so that the next holder finds both or neither. If there
    /// is nothing to save, the lease stays in ``grants``.
    /// - Throws: If the record may not have been saved, unless a signal has ended the wait. The lease is then released
    ///   without a success.
    mutating func saveRecordAndRelease(recordsSuccess: Bool, failure: RunFailure?) throws(CommandError) {
        let (lease, record) = (grants[0].lease, grants[0].record)
        let action: RecordWrite.ClaimAction = recordsSuccess ? .complete(lease.claim) : .release(lease.claim)
        do throws(CommandError) {
            guard var write = try recordFile?.change(of: lease.name, claim: action) else { return }
            // Another holder may have written since the grant.
            if plan.acquire.capacity != 1 { write.version = record?.version ?? 0 }
            session.resetDeadline()
            switch performFinalWrite([.writeRecord(write)], atLeast: session.remaining, failure: failure)[0] {
            case .done(.outcome(.recordWritten)): grants = []
            case .done(let answer): throw ClientSession.unexpectedAnswerError(answer)
            case .notDone(let reason): throw CommandError(reason)
            case .unknown: throw CommandError.unknownOutcome(shownBy: "leasehold record get")
            }
        } catch {
            let result = error.code == .outcomeUnknown ? "was not confirmed; see leasehold record get" : "failed"
            Self.warn("the command has succeeded, but saving the record of \(printable(lease.name)) \(result)")
            // The process must end now, so the lease is left to expire.
            if signalDuringFinalWrite != nil { return grants = [] }
            releaseAll(failure: failure ?? .recordNotSaved)
            throw error
        }
    }

    /// Records the finished work of the command, with one operation for each lease. Returns their results.
    ///
    /// See ``FinalWrite``. A process that was already asked to stop keeps the usual timeout, because its supervisor will
    /// soon kill it.
    private mutating func performFinalWrite(
        _ operations: [Command.Operation], atLeast usual: Nanoseconds, failure: RunFailure? = nil
    ) -> [RequestResult] {
        let now = SystemClocks.monotonic
        let coreIndex = session.coreIndex
        let heldUntil = grants.compactMap { session.loop.cores[coreIndex].lease($0.handle)?.heldUntil }.max() ?? now
        let timeout =
            terminationSignal == nil ? FinalWrite.timeout(atLeast: usual, heldUntil: heldUntil, now: now) : usual
        let requests = operations.map { operation -> RequestHandle? in
            guard case .writeRecord(let write) = operation else {
                return try? session.loop.cores[coreIndex].submit(operation, timeout: timeout, now: now)
            }
            return try? session.loop.cores[coreIndex].writeRecord(
                write, failureReason: failure.reason, timeout: timeout, now: now)
        }
        session.loop.scheduleTurn(of: coreIndex)
        var results: [RequestResult?] = requests.map { $0 == nil ? .unknown : nil }
        var write = FinalWrite(now: now)
        try? session.loop.watch(signals)
        defer { session.loop.stopWatching(signals) }
        while results.contains(nil), (try? session.loop.runTurn(until: write.deadline)) != nil {
            for index in requests.indices where results[index] == nil {
                results[index] = requests[index].flatMap { session.result(of: $0) }
            }
            guard results.contains(nil), continuesWait(for: &write) else { break }
        }
        return results.map { $0 ?? .unknown }
    }

    /// Handles signals and warnings. Returns false if the write must be given up.
    private mutating func continuesWait(for write: inout FinalWrite) -> Bool {
        while let signal = try? signals.next() {
            if signal == .terminalStop { ProcessGroup.stopCurrent() }
            guard isRequestToEnd(signal) else { continue }
            signalDuringFinalWrite = signal
            write.stop(now: SystemClocks.monotonic)
        }
        let action = write.nextAction(now: SystemClocks.monotonic)
        if action == .warn { Self.warnOfDelayedWrite(for: grants[0].lease.name) }
        return action != .giveUp
    }

    static func warnOfDelayedWrite(for name: String) {
        warn("the command of \(printable(name)) has succeeded, but the cluster has not recorded that yet; still trying")
    }

    /// How `leasehold run` ends.
    borrowing func exitStatus(for outcome: RunnerState.Outcome, of run: RunnerState, lease: HeldLease)
        throws(CommandError) -> ExitStatus
    {
        if case .leaseLost = outcome, run.reportedStatus == .exited(0), plan.acquire.wantsRecord {
            Self.warn("the record of \(printable(lease.name)) is not saved, because its lease was lost or revoked")
        }
        switch outcome {
        case .ended(let status): return status
        case .cutShort(.signal):
            // The guardian has seen all processes end, so it has given no warning.
            if run.reportedStatus != nil, plan.acquire.wantsRecord {
                Self.warn(
                    "the record of \(printable(lease.name)) is not saved, because a signal has arrived during the wait "
                        + "for background processes, and may have ended them")
            }
            return .killed(signal: (terminationSignal ?? .terminate).number)
        case .cutShort(.limit):
            throw CommandError(
                .maxHoldExceeded,
                "the run of \(lease.name) has failed, because processes of its command were still running one period "
                    + "after the command had exited; if they are not part of the work, add --kill-background")
        case .stopped, .cutShort(.stop):
            throw CommandError(
                .maxHoldExceeded,
                "the command was ended because it held \(plan.names.joined(separator: ", ")) for the "
                    + "\(formatDuration(plan.maxHold ?? .zero)) of --max-hold; find out why it took so long, or raise "
                    + "the limit")
        case .cutShort(.lease): throw Self.lost(lease, nil, run)
        case .revoked(_, let reason): throw Self.lost(lease, reason, run)
        case .leaseLost(let reason): throw Self.lost(lease, reason, run)
        case .leaseLostBeforeStart(let reason): throw CommandError.lostBeforeStart(lease.name, reason)
        case .executionFailed(let code): throw plan.executionError(Errno(rawValue: code))
        }
    }

    /// The error for a command that was ended by the loss of a lease.
    static func lost(_ lease: HeldLease, _ reason: LossReason?, _ run: RunnerState) -> CommandError {
        let reason = reason ?? run.lateRenewal?.reason ?? .expiredLocally
        let failure = reason == .expiredLocally ? run.lateRenewal?.failure : nil
        let (by, note) = reason.administrator ?? ("", "")
        let who = (by.isEmpty ? "" : " by \(printable(by))") + (note.isEmpty ? "" : ": \(printable(note))")
        let cause =
            switch reason {
            case .expiredLocally: "was not renewed in time" + (failure.map { ": \($0)" } ?? "")
            case .processPaused(let time):
                "was not renewed in time: this process was paused for \(formatRemaining(time))"
            default: "was lost (\(reason.code)\(who))"
            }
        let attempt = failure.map {
            JSON.object([
                ("cause", .string($0.lossCode)), ("node", .string($0.address)), ("error", .string($0.detail)),
            ])
        }
        let result =
            switch (reason, run.reportedStatus) {
            case (.revoked, .exited(0)?) where run.outcome?.savesRecord == true: "has finished, after"
            case (.revoked, .exited(let code)?): "has exited with status \(code), after"
            case (.revoked, .killed(let signal)?): "was killed by \(Signal.name(ofNumber: signal)), because"
            default: "was ended because"
            }
        return CommandError(
            .lost, "the command \(result) \(lease.name), held under token \(lease.token), \(cause)",
            details: [
                ("reason", .string(reason.code)), ("by", by.isEmpty ? .null : .string(by)),
                ("note", note.isEmpty ? .null : .string(note)), ("last_attempt", attempt ?? .null),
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

extension LossReason {
    /// The administrator who ended the lease, and their note.
    var administrator: (by: String, note: String)? {
        switch self {
        case .revoked(let by, let note): (by, note)
        default: nil
        }
    }
}

extension HeldLease {
    /// Names the claim in a command.
    var reference: ClaimReference { ClaimReference(id: claim, name: name) }
}
