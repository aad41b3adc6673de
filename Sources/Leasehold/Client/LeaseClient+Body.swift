internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The body of a scoped lease: its task, its cancellation, and the release that follows.
extension LeaseClient {
    /// How the body of a lease and its tenure ended.
    struct BodyEnd {
        /// What the body threw.
        var error: (any Error)?
        /// Set if the lease was lost, or if an administrator ended it and that cancelled the body.
        var loss: LeaseLostError?
        /// Whether the lease was lost, transferred, or ended by an administrator before the body returned. A leader
        /// then campaigns again (trap 61).
        var hasTenureEnded = false
        /// Whether the client was drained or stopped before the body returned.
        var wasDrained = false

        /// What the caller gets. The body's own error takes precedence over the loss, unless it only reports the
        /// cancellation.
        var errorForCaller: (any Error)? {
            guard let loss, let error else { return loss ?? error }
            return error is CancellationError || error is LeaseLostError ? loss : error
        }
    }

    /// The task of a body. It can be cancelled before it has started.
    final class BodyTask: Sendable {
        private let state = Monitor<(task: Task<Void, any Error>?, isCancelled: Bool)>((nil, false))

        func attach(_ task: Task<Void, any Error>) {
            let isCancelled = state.withLock { state in
                state.task = task
                return state.isCancelled
            }
            if isCancelled { task.cancel() }
        }

        var isCancelled: Bool { state.withLock { state in state.isCancelled } }

        func cancel() {
            // Outside of the lock, because this runs cancellation handlers of the user.
            let task = state.withLock { state in
                state.isCancelled = true
                return state.task
            }
            task?.cancel()
        }
    }

    /// Runs a body under a tenure, and releases the lease. Throws the body's error, or the loss.
    func runScoped<Result: ~Copyable>(
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Result, under tenure: SharedTenure,
        _ onLoss: LossPolicy, _ timeout: Duration?, recordsSuccess: Bool = false
    ) async throws -> Result {
        var end = BodyEnd()
        guard let result = await runBody(body, under: tenure, onLoss, timeout, recordsSuccess: recordsSuccess, &end),
            end.errorForCaller == nil
        else { throw end.errorForCaller ?? CancellationError() }
        return result
    }

    /// Runs a body under a tenure, and releases the lease when the body has returned. Returns nil if the body threw, or
    /// did not run.
    func runBody<Result: ~Copyable>(
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Result, under tenure: SharedTenure,
        _ onLoss: LossPolicy, _ timeout: Duration?, recordsSuccess: Bool = false, _ end: inout BodyEnd
    ) async -> Result? {
        // The client's thread cancels the task, even if all threads of the pool are blocked (trap 65).
        let task = BodyTask()
        var result: Result?
        if tenure.beginWork(SharedTenure.Work(cancel: { task.cancel() }, policy: onLoss)) {
            // The lease ended, or the client was stopped, before the body could start.
            var isStopping = false
            if case .held = tenure.status { isStopping = tenure.pendingEndReason == nil }
            end.error = isStopping ? LeaseholdError.notDone(.stopped) : CancellationError()
        } else {
            thread.environment?.beginWait()
            defer { thread.environment?.endWait() }
            let (lease, held) = (Lease(tenure, thread: thread), HeldLeases.adding(tenure, of: thread))
            do { result = try await run(body, with: lease, holding: held, in: task, isolation: #isolation) } catch {
                end.error = error
            }
        }
        let lostReason = tenure.finishWork()
        end.wasDrained = isDraining
        end.hasTenureEnded = lostReason != nil || tenure.isTransferred || tenure.pendingEndReason != nil
        // A cancelled body may have returned before its work was done.
        if recordsSuccess, lostReason == nil, end.error == nil, !task.isCancelled {
            tenure.withValidity { validity, _ in validity.recordsSuccess = true }
        }
        // An administrator may have ended the lease. That has cancelled the body, so its result may be incomplete.
        if lostReason == nil, !Task.isCancelled {
            end.loss = tenure.pendingEndReason.map(tenure.lostError)
        }
        let endReason = await releaseAfterBody(tenure, timeout)
        // Only the client's thread knows why a lease expired.
        if let lostReason { end.loss = tenure.lostError(endReason ?? lostReason) }
        return result
    }

    /// Runs a body in a task of its own on the caller's actor, so that the body can be cancelled without the caller.
    ///
    /// The caller waits until the body has returned, and both run on the same actor. So the body is never concurrent
    /// with the caller's code: it can use the state of the actor, local variables, and values that are not `Sendable`.
    /// The compiler cannot see this, hence `nonisolated(unsafe)`. It holds only if
    /// - this function never returns before the body has, and
    /// - every closure between the task and the body captures `isolation`. Without it, the body would run outside of
    ///   the actor, and the compiler reports no error.
    func run<Argument: Sendable, Result: ~Copyable>(
        _ body: nonisolated(nonsending) (Argument) async throws -> Result, with argument: Argument,
        holding held: HeldLeases, in bodyTask: BodyTask, isolation: isolated (any Actor)?
    ) async throws -> Result {
        let executor = Self.preferredExecutor()
        nonisolated(unsafe) var result: Result?
        try await withoutActuallyEscaping(body) { body in
            nonisolated(unsafe) let body = body
            let task = Task {
                _ = isolation
                try await HeldLeases.$current.withValue(held.ofThisTask()) {
                    _ = isolation
                    if let executor {
                        try await withTaskExecutorPreference(executor) {
                            _ = isolation
                            unsafe result = try await body(argument)
                        }
                    } else {
                        unsafe result = try await body(argument)
                    }
                }
            }
            bodyTask.attach(task)
            try await withTaskCancellationHandler {
                try await task.value
            } onCancel: {
                // This also records the cancellation: a cancelled body does not count as a success.
                bodyTask.cancel()
            }
        }
        guard let value = unsafe result.take() else { preconditionFailure("a body returns a result, or throws") }
        return value
    }

    /// The caller's task executor preference. Only child tasks inherit it by themselves.
    private static func preferredExecutor() -> (any TaskExecutor)? {
        guard #available(macOS 26.4, iOS 26.4, watchOS 26.4, tvOS 26.4, visionOS 26.4, *) else { return nil }
        return unsafe withUnsafeCurrentTask { task in unsafe task?.unownedTaskExecutor?.asTaskExecutor() }
    }

    /// Releases a lease, even if the calling task is cancelled. Returns why its tenure ended; nil if the release failed.
    ///
    /// The call waits for the cluster's answer, but not beyond the deadline of the lease. For a lease that is lost it
    /// does not wait at all. After a cancellation or a drain, it waits about a second.
    @discardableResult
    func releaseAfterBody(_ tenure: SharedTenure, _ timeout: Duration?) async -> TenureEndReason? {
        let limit = min(timeout ?? thread.configuration.requestTimeout, tenure.remaining)
        // A body that has released the lease itself knows the result. The claim may have expired since.
        let wasReleased = tenure.isReleased
        do throws(LeaseholdError) {
            return try await thread.releaseAfterBody(tenure, timeout: limit)
        } catch {
            // A release that nobody waits for any more continues. The client's thread reports its failure.
            if !wasReleased, error != .unknown(.cancelled), error != .notDone(.cancelled) {
                thread.callbackQueue.notify(.releaseFailed(name: tenure.name, token: tenure.token, error))
            }
            return nil
        }
    }
}
