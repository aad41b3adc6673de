internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The state of one tenure, shared by the client's thread and the tasks that use the lease.
///
/// The client's thread reports until when the lease is held, and why it ended. Tasks read this together with the clock.
/// A tenure that was once seen as expired is never held again, whatever answer arrives later, and its end is reported
/// once (trap 59).
final class SharedTenure: Sendable {
    /// The lease as of its grant.
    let details: HeldLease
    /// The core's handle.
    let lease: LeaseHandle
    let use: LeaseUse
    let occurrence: String?
    private let state: Monitor<State>
    /// A simulated clock, if the client has one.
    private let environment: (any ClientEnvironment)?

    private struct State {
        var validity: TenureValidity
        var work: Work?
        /// The newest known record, or its absence, with the version of that knowledge.
        var record: (value: LeaseRecord?, version: UInt64) = (nil, 0)
        var saves = SaveSequence()
        var isLeaving = false
        /// The transfer that the holder has begun.
        var transfer: Task<Lease.Token, any Error>?
        var lastFailure: EndpointFailure?
        var waiters: [Waiter] = []
        var lastWaiterID: UInt64 = 0

        mutating func hasFired(_ signal: Signal, now: MonotonicTime) -> Bool {
            switch signal {
            case .stop: validity.isStopping(now: now)
            case .endOfUse: validity.endReasonForWork != nil || validity.isWorkLate
            case .end: validity.endReasonForWork != nil
            case .endOfRenewals: validity.endReason != nil
            }
        }

        /// Removes the tasks whose signal has fired, and returns them.
        mutating func takeWaiters(now: MonotonicTime) -> [Waiter] {
            var fired: [Waiter] = []
            for waiter in exchange(&waiters, with: []) {
                if hasFired(waiter.signal, now: now) { fired.append(waiter) } else { waiters.append(waiter) }
            }
            return fired
        }
    }

    /// What a task can wait for. Each signal includes the ones below it.
    private enum Signal {
        /// The work should finish.
        case stop
        /// The grace of the work has ended.
        case endOfUse
        /// The tenure has ended, or its work is overdue.
        case end
        /// The tenure has ended, even if its work is overdue.
        case endOfRenewals
    }

    /// A task that waits for a signal. The ID identifies it if it is cancelled.
    private typealias Waiter = (id: UInt64, signal: Signal, continuation: CheckedContinuation<Bool, Never>)

    /// The body that runs under a lease.
    struct Work: Sendable {
        /// Cancels the body. This runs code of the user.
        let cancel: @Sendable () -> Void
        var onLoss = LossHandler(.waitForBody)
        /// Cancels only the task of the body, and starts no grace.
        var cancelTask: @Sendable () -> Void = {}
        /// All tenures of the body.
        var tenures: [SharedTenure] = []
    }

    enum Status {
        case held(until: MonotonicTime)
        case ended(TenureEndReason)

        init(_ status: TenureValidity.Status) {
            switch status {
            case .held(let until): self = .held(until: until)
            case .ended(let reason): self = .ended(TenureEndReason(reason))
            }
        }
    }

    init(
        _ details: HeldLease, lease: LeaseHandle, for use: LeaseUse, now: MonotonicTime,
        clock environment: (any ClientEnvironment)? = nil, occurrence: String? = nil
    ) {
        self.use = use
        self.occurrence = occurrence
        self.environment = environment
        self.details = details
        self.lease = lease
        let validity = TenureValidity(heldUntil: details.heldUntil, isScoped: use.hasBody, now: now)
        state = Monitor(State(validity: validity))
    }

    private var now: MonotonicTime { environment?.now ?? SystemClocks.monotonic }

    var record: LeaseRecord? { state.withLock { $0.record.value } }

    /// The version of the last known write, also if that was a deletion.
    var recordVersion: UInt64 { state.withLock { $0.record.version } }

    /// Remembers a record, unless a newer one is known. Concurrent writes can return in any order.
    func setRecord(_ record: LeaseRecord?, version: UInt64) {
        state.withLock { if version > $0.record.version { $0.record = (record, version) } }
    }

    /// See ``SaveSequence/finish(_:)``.
    func finishSave(_ request: RequestHandle) -> Bool { state.withLock { $0.saves.finish(request) } }

    /// Whether the call that runs the body ends: it was cancelled, or its worker leaves the group.
    var isLeaving: Bool {
        get { state.withLock { $0.isLeaving } }
        set { state.withLock { $0.isLeaving = newValue } }
    }

    var name: String { details.name }
    var token: Lease.Token { Lease.Token(details.token) }
    var claimID: Lease.ClaimID { Lease.ClaimID(details.claim) }

    func lostError(_ reason: TenureEndReason) -> LeaseLostError {
        let failure = reason == .expiredLocally ? state.withLock { $0.lastFailure } : nil
        return LeaseLostError(name: name, token: token, reason: reason, lastAttempt: failure.map { .init($0) })
    }

    // MARK: For tasks

    var status: Status {
        environment?.recordPoll()
        return withValidity { validity, now in Status(validity.statusForWork(now: now)) }
    }

    /// The error of every call, once the work can no longer use the lease. Reading it is no progress.
    var loss: LeaseLostError? {
        guard case .ended(let reason) = status else { return nil }
        return lostError(reason)
    }

    /// Whether no end was reported yet. The deadline may have passed.
    var isOpen: Bool { endReason == nil }

    /// Why the tenure ended, after its end was reported.
    var endReason: TenureEndReason? {
        state.withLock { state in state.validity.endReason.map(TenureEndReason.init) }
    }

    /// The end that was signalled to the work. For overdue work, it precedes the end of the tenure.
    var endReasonForWork: TenureEndReason? {
        state.withLock { state in state.validity.endReasonForWork.map(TenureEndReason.init) }
    }

    /// How long the lease is held unless it is renewed; zero after the deadline. A release does not change this.
    var remaining: Duration { withValidity { validity, now in max(.zero, Duration(validity.heldUntil - now)) } }

    /// Records that the work continues. Returns the status, and whether the client's thread needs to know.
    func recordCheck() -> (Status, mustReport: Bool) {
        environment?.recordPoll()
        return withValidity { validity, now in
            let (status, mustReport) = validity.recordCheck(now: now)
            return (Status(status), mustReport)
        }
    }

    /// Waits for the end of the tenure. Returns nil if the calling task is cancelled.
    /// - Parameter isInBackground: The wait is not one of the program.
    func waitForEnd(isInBackground: Bool = false) async -> TenureEndReason? {
        await wait(for: .end, isInBackground: isInBackground) ? endReasonForWork : nil
    }

    /// Waits in the background until the tenure or the grace of its work ends. Returns false if the calling task is
    /// cancelled.
    /// - Parameter isLate: The grace has already ended, so only the end of the tenure counts.
    func waitForEndOfUse(isLate: Bool) async -> Bool {
        await wait(for: isLate ? .endOfRenewals : .endOfUse, isInBackground: true)
    }

    /// Waits for the stop signal. Returns false if the calling task is cancelled.
    func waitForStop() async -> Bool { await wait(for: .stop, isInBackground: false) }

    /// Sleeps on the client's clock, until the time has passed or the calling task is cancelled.
    func sleep(for duration: Duration) async {
        if let environment { await environment.sleep(for: duration) } else { try? await Task.sleep(for: duration) }
    }

    private func wait(for signal: Signal, isInBackground: Bool) async -> Bool {
        if !isInBackground { environment?.beginWait() }
        defer { if !isInBackground { environment?.endWait() } }
        let id = state.withLock { state in
            state.lastWaiterID += 1
            return state.lastWaiterID
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let result = state.withLock { state -> Bool? in
                    if state.hasFired(signal, now: now) { return true }
                    if Task.isCancelled { return false }
                    state.waiters.append((id, signal, continuation))
                    return nil
                }
                if let result { continuation.resume(returning: result) }
            }
        } onCancel: {
            let waiter = state.withLock { state -> CheckedContinuation<Bool, Never>? in
                guard let index = state.waiters.firstIndex(where: { $0.id == id }) else { return nil }
                return state.waiters.remove(at: index).continuation
            }
            waiter?.resume(returning: false)
        }
    }

    /// Records that a body begins. Returns true if it must be cancelled at once.
    func beginWork(_ work: Work) -> Bool {
        state.withLock { state in
            state.work = work
            return state.validity.beginWork(now: now)
        }
    }

    /// Records that the body has returned. Returns why the lease was lost before, if it was.
    func finishWork() -> TenureEndReason? {
        let (reason, waiters) = state.withLock { state in
            state.work = nil
            return (state.validity.finishWork(now: now), state.takeWaiters(now: now))
        }
        Self.resume(waiters)
        return reason.map(TenureEndReason.init)
    }

    /// The stop signal.
    var isStopping: Bool { withValidity { validity, now in validity.isStopping(now: now) } }

    /// Sets the stop signal, and starts the grace. Returns the body if it must be cancelled now.
    func stop() -> Work? {
        let (work, waiters) = state.withLock { state in
            (state.validity.stop(now: now) == .cancelWork ? state.work : nil, state.takeWaiters(now: now))
        }
        Self.resume(waiters)
        return work
    }

    /// Sets the stop signal without starting the grace, because an administrator is ending a lease of the same work.
    func announceEnd() {
        let waiters = state.withLock { state in
            state.validity.isOtherLeaseEnding = state.validity.pendingEndReason == nil
            return state.takeWaiters(now: now)
        }
        Self.resume(waiters)
    }

    /// Starts the task of a transfer. Returns nil if the lease is unusable, or if another transfer has begun.
    func beginTransfer(_ operation: @escaping @Sendable () async throws -> Lease.Token) -> Task<Lease.Token, any Error>?
    {
        state.withLock { state -> Task<Lease.Token, any Error>? in
            guard state.transfer == nil, case .held = state.validity.statusForWork(now: now) else { return nil }
            state.transfer = Task { try await operation() }
            return state.transfer
        }
    }

    /// Forgets a transfer that was never sent, so that another one can begin.
    func abandonTransfer() { state.withLock { $0.transfer = nil } }

    /// Waits for the result of a transfer, if one has begun. A release that overtook it would choose another successor.
    func waitForTransfer() async { _ = await state.withLock { $0.transfer }?.result }

    /// Why an administrator is ending the lease, if one is.
    var pendingEndReason: TenureEndReason? {
        state.withLock { state in state.validity.pendingEndReason.map(TenureEndReason.init) }
    }

    /// Whether this client has released the lease.
    var isReleased: Bool { state.withLock { state in state.validity.isReleased } }

    /// Whether the release records the success of a job.
    var recordsSuccess: Bool { state.withLock { state in state.validity.recordsSuccess } }

    /// Whether a body is running under the lease.
    var isWorking: Bool { state.withLock { state in state.validity.isWorking } }

    // MARK: For the client's thread

    var work: Work? { state.withLock { state in state.work } }

    /// See ``SaveSequence/submit(_:timeout:_:now:)``.
    func submitSave(
        _ write: RecordWrite, timeout: Nanoseconds, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> (request: RequestHandle, ttl: Nanoseconds?) {
        try state.withLock { state in
            Result { () throws(SubmissionError) in try state.saves.submit(write, timeout: timeout, &core, now: now) }
        }.get()
    }

    /// Resumes the tasks that wait for the end of the grace, or for a loss of overdue work. Returns the body to cancel.
    func handleInterruption() -> Work? {
        let (work, waiters) = state.withLock { state in (state.work, state.takeWaiters(now: now)) }
        Self.resume(waiters)
        return work
    }

    /// The result of ending a tenure.
    struct Ended {
        /// The body to cancel, if there is one.
        let work: Work?
    }

    /// Ends the tenure because the client releases the lease. Returns false if it has ended before, or if its deadline
    /// has passed: then the client's thread finds the reason.
    func release() -> Bool {
        let waiters = state.withLock { state -> [Waiter]? in
            state.validity.release(now: now) ? state.takeWaiters(now: now) : nil
        }
        Self.resume(waiters ?? [])
        return waiters != nil
    }

    /// Ends the tenure and resumes the tasks that wait for its end. Returns nil if it has already ended.
    func end(_ reason: LossReason, after failure: EndpointFailure? = nil) -> Ended? {
        let ended = state.withLock { state -> (Ended, [Waiter])? in
            guard state.validity.finish(reason) else { return nil }
            state.lastFailure = failure
            return (Ended(work: state.validity.isReleased ? nil : state.work), state.takeWaiters(now: now))
        }
        Self.resume(ended?.1 ?? [])
        return ended?.0
    }

    /// Resumes tasks outside of the lock: they may run here at once.
    private static func resume(_ waiters: [Waiter]) {
        for waiter in waiters { waiter.continuation.resume(returning: true) }
    }
}

extension SharedTenure: ManagedTenure {
    /// Reads or changes the validity under the lock. The clock is read under the lock too, so that an extension is
    /// never checked against an older time.
    func withValidity<Answer>(_ body: (inout TenureValidity, MonotonicTime) -> Answer) -> Answer {
        state.withLock { state in body(&state.validity, now) }
    }
}
