internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// Acquiring the leases. No command is running yet.
extension Runner {
    /// A lease that this process has acquired.
    struct Grant: Equatable {
        let handle: LeaseHandle
        var lease: HeldLease
        let record: StoredRecord?
    }

    /// The result of waiting for the leases.
    enum Acquisition {
        /// All leases are in ``grants``.
        case held
        /// Another client has completed the occurrence of the job.
        case alreadyDone(Completion)
        /// A signal ended the wait. No lease is held or requested.
        case interrupted(Signal)
    }

    /// Why an attempt to acquire the leases has ended early.
    private enum Interruption: Error {
        case failed(CommandError)
        case signal(Signal)
        /// A lease that was already granted is lost, or an administrator is ending it.
        case lost(name: String, LossReason)
    }

    /// What all attempts of one wait share.
    private struct WaitState {
        let nameCount: Int
        var standby: Standby
        var line = StatusLine()
    }

    /// Waits for all leases within the requested time. On failure, it releases those that it has.
    mutating func acquire(_ order: AcquisitionPlan) throws(CommandError) -> Acquisition {
        // A mistake in the last name must not show only after the wait for the first.
        for name in order.names {
            if let error = ClientCore.refusal(of: request(for: name)) { throw CommandError(error) }
        }
        let seed = session.loop.cores[session.coreIndex].instance.rawValue
        var wait = WaitState(
            nameCount: order.names.count,
            standby: Standby(
                plan.wait, queuesAgain: plan.acquire.budget?.member == nil, seed: seed, now: SystemClocks.monotonic))
        while true {
            do throws(Interruption) {
                defer { wait.line.clear() }
                return try acquireWithRetries(order, &wait)
            } catch {
                // Nobody reads signals during the release, and each of them would end every wait.
                session.loop.stopWatching(signals)
                // The cluster counts a granted job as a run, even if its command never starts.
                releaseAll(failure: plan.acquire.job == nil ? nil : .notStarted)
                switch error {
                case .failed(let failure): throw failure
                case .signal(let signal):
                    _ = session.waitForCancellations()
                    return .interrupted(signal)
                case .lost(let name, let reason):
                    guard order.allowsRetry(now: SystemClocks.monotonic) else { throw .lostBeforeStart(name, reason) }
                    do throws(SystemError) { try session.loop.watch(signals) } catch { throw CommandError(error) }
                }
            }
        }
    }

    /// Acquires the leases, and tries again for as long as the standby allows.
    private mutating func acquireWithRetries(_ order: AcquisitionPlan, _ wait: inout WaitState) throws(Interruption)
        -> Acquisition
    {
        while true {
            let failure: CommandError
            do throws(Interruption) {
                if grants.isEmpty { try checkOuterLeases(order, &wait) }
                return try acquireRemaining(order, &wait)
            } catch {
                guard case .failed(let cause) = error else { throw error }
                failure = cause
            }
            guard let retry = wait.standby.retry(after: failure.code, failure.errorClass, now: SystemClocks.monotonic)
            else { throw .failed(failure) }
            if retry.isReported {
                wait.line.clear()
                Self.warn("\(printable(failure.message)); waiting")
            }
            while SystemClocks.monotonic < retry.time {
                try turn(until: min(retry.time, wait.line.nextUpdate))
                wait.line.update { "waiting: \(failure.message)" }
            }
        }
    }

    /// Fails if a surrounding runner holds one of the leases. The environment alone does not prove that: it may name
    /// another cluster, and programs such as `at` keep it after that runner has ended.
    private mutating func checkOuterLeases(_ order: AcquisitionPlan, _ wait: inout WaitState) throws(Interruption) {
        for outer in plan.outerLeases where order.names.contains(outer.name) {
            let result = try perform(&wait) { (core, timeout, now) throws(SubmissionError) in
                try core.check(outer.token, of: outer.name, timeout: timeout, now: now)
            }
            if case .notDone(let reason) = result, CommandError(reason).code != .denied {
                throw .failed(CommandError(reason))
            }
            if case .done(.token(let token)) = result, case .notCurrent = token.validity { continue }
            guard session.loop.cores[session.coreIndex].clusterID == outer.cluster else { continue }
            throw .failed(
                CommandError(
                    .deadlock,
                    "a surrounding leasehold run holds \(outer.name), and waits for this command; leave the name "
                        + "out of the inner run", details: [("name", .string(outer.name))]))
        }
    }

    private borrowing func request(for name: String) -> Acquire {
        var request = plan.acquire
        request.name = name
        return request
    }

    /// Requests the leases that are not granted yet, and waits in their queues.
    private mutating func acquireRemaining(
        _ order: AcquisitionPlan, _ wait: inout WaitState
    ) throws(Interruption) -> Acquisition {
        for name in order.names.dropFirst(grants.count) {
            var request = request(for: name)
            request.wait = wait.standby.beginAcquire(now: SystemClocks.monotonic)
            let nextRunAt = plan.nextRunAt
            let result = try perform(&wait) { (core, timeout, now) throws(SubmissionError) in
                try core.acquire(request, isManaged: true, nextRunAt: nextRunAt, timeout: timeout, now: now)
            }
            if case .done(.outcome(.refused(.alreadyDone(let completion)))) = result { return .alreadyDone(completion) }
            do throws(CommandError) { grants.append(try grant(of: name, in: result)) } catch { throw .failed(error) }
            try updateGrants()
        }
        return .held
    }

    private mutating func grant(of name: String, in result: RequestResult) throws(CommandError) -> Grant {
        switch result {
        case .notDone(let reason): throw CommandError(reason)
        case .unknown: throw session.unknownAcquireError(name)
        case .done(.acquired(let acquired)):
            switch AcquireOutcome(acquired, in: session.loop.cores[session.coreIndex]) {
            case .held(let handle, let lease): return Grant(handle: handle, lease: lease, record: acquired.record)
            case .ended(let reason): throw CommandError.lostBeforeStart(name, reason)
            case .unknown: throw CommandError.lostBeforeStart(name, .claimUnknown)
            case .waiting: throw CommandError(ErrorReport.unexpectedAnswer)
            }
        case .done(let answer): throw session.acquireError(answer)
        }
    }

    /// Sends a request and waits for its result. After an interruption, the request is abandoned.
    private mutating func perform(
        _ wait: inout WaitState,
        _ submit: (inout ClientCore, Nanoseconds, MonotonicTime) throws(SubmissionError) -> RequestHandle
    ) throws(Interruption) -> RequestResult {
        session.resetDeadline()
        let coreIndex = session.coreIndex
        let timeout = wait.standby.timeout(limit: session.remaining, now: SystemClocks.monotonic)
        let request: RequestHandle
        do throws(SubmissionError) {
            request = try submit(&session.loop.cores[coreIndex], timeout, SystemClocks.monotonic)
        } catch { throw .failed(CommandError(error)) }
        session.loop.scheduleTurn(of: coreIndex)
        var report = WaitReport(of: request)
        defer { report.finish(&session) }
        while true {
            do throws(Interruption) { try turn(until: wait.line.nextUpdate) } catch {
                // A lease may have been granted in this turn.
                if let result = session.result(of: request), case .done = result,
                    let grant = try? grant(of: "", in: result)
                {
                    grants.append(grant)
                }
                session.loop.cores[coreIndex].abandon(request, now: SystemClocks.monotonic)
                session.loop.scheduleTurn(of: coreIndex)
                throw error
            }
            if let result = session.result(of: request) { return result }
            // Only a claim on the last name shows that no right is missing.
            if grants.count == wait.nameCount - 1, session.loop.cores[coreIndex].queuedClaim(of: request) != nil {
                wait.standby.recordAcceptance()
            }
            report.update(&wait.line, &session)
        }
    }

    /// Runs the client until an event or a deadline.
    private mutating func turn(until time: MonotonicTime) throws(Interruption) {
        var ending: Signal?
        do throws(SystemError) {
            try session.loop.runTurn(until: time)
            while ending == nil, let signal = try signals.next() {
                switch signal {
                case .child, .continue, .window, .terminalOutput: break
                // A reload or a log rotation goes to all instances, and its sender cannot know which ones wait.
                case .user1, .user2: break
                case .hangUp where !hadTerminal: break
                case .terminalStop: ProcessGroup.stopCurrent()
                default: ending = signal
                }
            }
        } catch { throw .failed(CommandError(error)) }
        if let ending { throw .signal(ending) }
        try updateGrants()
    }

    /// Applies the renewals of the last turn to the granted leases. Throws if one of them ends.
    private mutating func updateGrants() throws(Interruption) {
        for index in grants.indices {
            let (handle, name) = (grants[index].handle, grants[index].lease.name)
            for case .leaseChanged(handle, let state) in session.loop.coreEvents.map(\.effect) {
                switch state {
                case .held, .atRisk: break
                case .ending(let reason, _, _), .lost(let reason): throw .lost(name: name, reason)
                }
            }
            // The wait for a cancellation runs turns too, and drops their events.
            guard let lease = session.loop.cores[session.coreIndex].lease(handle) else {
                throw .lost(name: name, .expiredLocally)
            }
            grants[index].lease = lease
        }
    }
}
