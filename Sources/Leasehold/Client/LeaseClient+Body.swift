internal import LeaseholdBase
internal import LeaseholdClientCore

/// The parameters of all calls that run a body under a lease.
struct WorkOptions: Sendable {
    let grace: Duration
    let progressTimeout: Duration?
    let onLoss: LossPolicy
    /// Limits each request.
    let timeout: Duration?
    /// Runs before each cancellation of the body.
    var onInterruption: (@Sendable () -> Void)?

    init(_ grace: Duration, _ progressTimeout: Duration?, _ onLoss: LossPolicy, _ timeout: Duration?) {
        (self.grace, self.progressTimeout, self.onLoss, self.timeout) = (grace, progressTimeout, onLoss, timeout)
    }

    /// How long a body may use its lease after it was asked to stop.
    static func stopLimit(grace: Duration) -> Duration { grace > .zero ? grace : .seconds(10) }

    /// How long after that request the body is overdue.
    var hangLimit: Duration {
        Self.stopLimit(grace: grace) + (grace > .zero ? Duration(TenureValidity.returnAllowance) : .zero)
    }
}

/// The rules for work, for blocks, leaders, partitions and jobs: the signals of a body, and the release that follows.
extension LeaseClient {
    /// How a body and its tenures ended.
    struct BodyEnd {
        /// False if a lease ended, or the body was asked to stop, before it could start.
        var hasStarted = false
        /// What the body threw.
        var error: (any Error)?
        /// Set if a lease was lost, or if an administrator ended it and that cancelled the body.
        var loss: LeaseLostError?
        /// Whether the stop signal was set before the body returned. Its result may be incomplete.
        var wasStopped = false
        /// Whether the body has released or transferred a lease itself.
        var hasResigned = false

        /// What the ``ErrorPolicy`` applies to: a hang, or an error that no stop or loss explains.
        var failure: (any Error)? {
            if let loss, loss.reason == .hung { return loss }
            return wasStopped ? nil : error
        }
    }

    /// Runs a body under a tenure, and releases the lease. Throws the loss, or else the body's error.
    /// - Parameter recordsSuccess: The body is a job. It fails if it was asked to stop.
    func runScoped<Result: ~Copyable>(
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Result, under tenure: SharedTenure,
        _ options: WorkOptions, recordsSuccess: Bool = false
    ) async throws -> Result {
        var end = BodyEnd()
        let lease = Lease(tenure, thread: thread)
        let result = await runBody(body, with: lease, under: [tenure], options, recordsSuccess: recordsSuccess, &end)
        if let error = end.loss ?? end.error { throw error }
        guard let result, !(recordsSuccess && end.wasStopped) else { throw CancellationError() }
        return result
    }

    /// Runs a body under tenures, and releases them when it has returned. Returns nil if it threw, or did not run.
    func runBody<Argument: Sendable, Result: ~Copyable>(
        _ body: nonisolated(nonsending) (Argument) async throws -> Result, with argument: Argument,
        under tenures: [SharedTenure], _ options: WorkOptions, recordsSuccess: Bool = false, _ end: inout BodyEnd
    ) async -> Result? {
        // The client's thread cancels the task, even if all threads of the pool are blocked (trap 65).
        let task = BodyTask()
        let interrupt: @Sendable () -> Void = { [thread] in
            for tenure in tenures { _ = thread.stopWork(under: tenure) }
            options.onInterruption?()
            task.cancel()
        }
        for tenure in tenures { thread.limitWork(under: tenure, options.grace, options.progressTimeout) }
        let work = SharedTenure.Work(
            cancel: interrupt, onLoss: LossHandler(options.onLoss), cancelTask: task.cancel, tenures: tenures)
        end.hasStarted = !tenures.contains { $0.beginWork(work) }
        var result: Result?
        if end.hasStarted {
            thread.environment?.beginWait()
            defer { thread.environment?.endWait() }
            let held = HeldLeases.adding(tenures, of: thread)
            do {
                result = try await task.run(body, with: argument, holding: held, isolation: #isolation) { [thread] in
                    for tenure in tenures where tenure.use != .partition { tenure.isLeaving = true }
                    // A block is part of its caller's code. Leaders and partitions stop in order.
                    guard let tenure = tenures.first, tenure.use != .scoped else { return interrupt() }
                    thread.stopWork(under: tenure)?.cancel()
                }
            } catch { end.error = error }
        } else {
            end.error = LeaseholdError.notDone(.stopped)
        }
        await finishWork(
            under: tenures, recordsSuccess: recordsSuccess, onLoss: end.hasStarted ? work.onLoss : nil, options.timeout,
            &end)
        // The body may have noticed the loss before the client's thread, or only the release has revealed it.
        if end.hasStarted, let loss = end.loss { work.onLoss.handleLoss(loss, thread.callbackQueue) }
        // The body has returned in time after its grace. So the error of its last check is no loss.
        if end.loss == nil, let error = end.error as? LeaseLostError, error.reason == .hung,
            tenures.contains(where: { $0.token == error.token })
        {
            end.error = CancellationError()
        }
        // No caller gets these errors.
        if let tenure = tenures.first, let error = end.error, !Self.reportsInterruption(error),
            end.loss != nil || end.wasStopped && tenure.use != .scoped
        {
            reportFailure(error, under: tenure, retryAfter: nil)
        }
        return result
    }

    /// Sets the stop signals, and then releases all leases at the same time.
    func finishWork(
        under tenures: [SharedTenure], recordsSuccess: Bool = false, onLoss: LossHandler? = nil, _ timeout: Duration?,
        _ end: inout BodyEnd
    ) async {
        end.wasStopped = tenures.contains { $0.isStopping }
        let lost = tenures.compactMap { tenure in tenure.finishWork().map { (tenure: tenure, reason: $0) } }
        end.hasResigned = tenures.contains { $0.withValidity { validity, _ in validity.resignation != nil } }
        // An administrator may have ended a lease. That has cancelled the body, so its result may be incomplete.
        let ending = tenures.compactMap { $0.pendingEndReason.map($0.lostError) }.first
        if !lost.isEmpty || ending != nil { end.wasStopped = true }
        if end.wasStopped || end.error != nil {
            recordIncompleteWork(under: tenures, end, isJob: recordsSuccess)
        } else if recordsSuccess {
            for tenure in tenures { tenure.withValidity { validity, _ in validity.recordsSuccess = true } }
        }
        if !Task.isCancelled { end.loss = ending }
        if let loss = lost.first.map({ $0.tenure.lostError($0.reason) }) ?? ending { onLoss?.exitAtOnce(after: loss) }
        let revoked = await releaseAll(tenures, timeout)
        if let revoked, end.loss == nil, ending == nil, !end.hasResigned {
            end.loss = revoked
            end.wasStopped = true
            thread.callbackQueue.reportEnd(revoked)
        }
        // A hang can follow from the loss of another lease.
        guard let (tenure, reason) = lost.first(where: { $0.reason != .hung }) ?? lost.first else { return }
        // Only the client's thread knows why a lease expired.
        end.loss = tenure.lostError(tenure.endReasonForWork ?? reason)
    }

    /// Gives the releases their reason, if the body has failed.
    private func recordIncompleteWork(under tenures: [SharedTenure], _ end: BodyEnd, isJob: Bool) {
        let error = end.error.map {
            WorkError(typeName: String(describing: type(of: $0)), reportsInterruption: Self.reportsInterruption($0))
        }
        for tenure in tenures {
            tenure.withValidity { validity, _ in
                validity.recordEndOfWork(error: error, wasStopped: end.wasStopped, isJob: isJob)
            }
        }
    }

    /// Releases leases at the same time. Returns the loss of one that an administrator had already ended.
    private func releaseAll(_ tenures: [SharedTenure], _ timeout: Duration?) async -> LeaseLostError? {
        @Sendable func release(_ tenure: SharedTenure) async -> LeaseLostError? {
            // A lease that has expired during a slow release was held throughout the work.
            guard let reason = await releaseAfterBody(tenure, timeout), case .revoked = reason else { return nil }
            return tenure.lostError(reason)
        }
        if tenures.count == 1 { return await release(tenures[0]) }
        return await withTaskGroup { group in
            for tenure in tenures { group.addTask { await release(tenure) } }
            var first: LeaseLostError?
            for await loss in group { first = first ?? loss }
            return first
        }
    }

    /// Whether an error of a body only says that it was interrupted.
    private static func reportsInterruption(_ error: any Error) -> Bool {
        switch error {
        case is CancellationError, is LeaseLostError: true
        default: (error as? LeaseholdError)?.isStop == true
        }
    }

    /// Reports an error of a body that no caller gets.
    func reportFailure(_ error: any Error, under tenure: SharedTenure, retryAfter delay: Duration?) {
        thread.callbackQueue.warn(
            .bodyFailed(name: tenure.name, token: tenure.token, error: "\(error)", retryAfter: delay))
    }

    /// Releases a lease, even if the calling task is cancelled. Returns why its tenure ended; nil if the release failed.
    ///
    /// The call waits for the cluster's answer, but not beyond the deadline of the lease. For a lease that is lost it
    /// does not wait at all. After a cancellation or a drain, it waits about a second.
    @discardableResult
    func releaseAfterBody(_ tenure: SharedTenure, _ timeout: Duration?) async -> TenureEndReason? {
        await tenure.waitForTransfer()
        var usual = thread.configuration.requestTimeout
        if thread.isDraining, !tenure.recordsSuccess { usual = max(usual, Duration(CleanupTimer.releaseTimeout)) }
        let limit = min(timeout ?? usual, tenure.remaining)
        // A body that has released the lease itself knows the result. The claim may have expired since.
        let wasReleased = tenure.isReleased
        do throws(LeaseholdError) {
            let reason = try await thread.releaseAfterBody(tenure, timeout: limit)
            if tenure.recordsSuccess, reason != .released {
                await reportUnrecordedSuccess(of: tenure, .refused(.ended(reason)))
            }
            return reason
        } catch {
            if tenure.recordsSuccess {
                await reportUnrecordedSuccess(of: tenure, error)
                return nil
            }
            // A release that nobody waits for any more continues. The client's thread reports its failure.
            if !wasReleased, error != .unknown(.cancelled), error != .notDone(.cancelled) {
                thread.callbackQueue.warn(.releaseFailed(name: tenure.name, token: tenure.token, error))
            }
            return nil
        }
    }

    private func reportUnrecordedSuccess(of tenure: SharedTenure, _ error: LeaseholdError) async {
        await thread.callbackQueue.warnAndFlush(.successNotRecorded(name: tenure.name, token: tenure.token, error))
    }
}

extension ClientThread {
    /// Sets the limits after which the work under a tenure is overdue or hangs.
    /// - Parameter grace: Nil for a lease without a body.
    func limitWork(under tenure: SharedTenure, _ grace: Duration?, _ progressTimeout: Duration?) {
        let limit = grace.map { Nanoseconds(WorkOptions.stopLimit(grace: $0)) }
        tenure.withValidity { validity, now in
            validity.finishesInGrace = grace ?? .zero > .zero
            validity.limitWork(grace: limit, progressTimeout: progressTimeout.map { Nanoseconds($0) }, now: now)
        }
        if progressTimeout != nil { enqueue(.workDeadlineChanged(tenure)) }
    }

    /// Begins an orderly stop. Returns the body if it must be cancelled now.
    func stopWork(under tenure: SharedTenure) -> SharedTenure.Work? {
        defer { enqueue(.workDeadlineChanged(tenure)) }
        return tenure.stop()
    }
}
