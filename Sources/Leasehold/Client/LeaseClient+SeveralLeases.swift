internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseClient {
    /// Holds several leases while a body runs.
    ///
    /// The leases are acquired one after the other, in the byte order of their names. So calls cannot deadlock each
    /// other, in whichever order they list the names. If one lease is not granted, the others are released. If one is
    /// lost during the wait for another, all are released, and the call starts again while its wait lasts.
    ///
    /// The loss of any lease cancels the body. Otherwise the body runs as in
    /// ``withLease(_:ttl:value:wait:lockDelay:budget:grace:progressTimeout:onLoss:timeout:_:)``.
    ///
    /// ```swift
    /// try await client.withLeases([source, target], ttl: .seconds(15), wait: .upTo(.seconds(30))) { leases in
    ///     try await copy(from: leases[0], to: leases[1])
    /// }
    /// ```
    /// - Parameters:
    ///   - names: At most 100 names. A name that is listed twice is acquired once.
    ///   - ttl: How long each lease lasts after its last renewal.
    ///   - value: Data about the holder that others can read, at most 4 KiB.
    ///   - wait: How long to wait for all leases together.
    ///   - lockDelay: How long a lease stays unavailable after a loss.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - timeout: Limits each acquire, without the time in the queue, and the release.
    ///   - body: The work. It gets one lease for each name, in the order of `names`.
    /// - Returns: The result of the body.
    /// - Throws: ``LeaseholdError`` if the body did not run; ``LeaseLostError`` if a lease was lost before the body
    ///   returned; `CancellationError` if the task was cancelled; otherwise what the body threw.
    public func withLeases<Result: ~Copyable>(
        _ names: [String], ttl: Duration = .seconds(15), value: some Sequence<UInt8> = [UInt8](),
        wait: LeaseWait = .none,
        lockDelay: Duration = .zero, grace: Duration = .zero, progressTimeout: Duration? = nil,
        onLoss: LossPolicy = .waitForBody, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ leases: [Lease]) async throws -> Result
    ) async throws -> Result {
        guard let plan = AcquisitionPlan(names, wait: wait.core, now: thread.now) else {
            throw LeaseholdError.notDone(.tooManyNames)
        }
        let value = [UInt8](value)
        func options(for name: String) -> AcquireOptions {
            let wait = LeaseWait(plan.remainingWait(now: thread.now))
            return AcquireOptions(name, ttl, value, wait, for: .scoped, lockDelay: lockDelay)
        }
        // A mistake in the last name must not show only after the wait for the first.
        for name in plan.names {
            if let error = ClientCore.refusal(of: options(for: name).acquire(holder: holder)) {
                throw LeaseholdError(error)
            }
            if wait != .none, HeldLeases.includes(name, of: thread) { throw LeaseholdError.notDone(.deadlock) }
        }
        while true {
            let (tenures, failure) = await acquireInOrder(plan.names, options, timeout)
            var end = BodyEnd()
            if failure == nil {
                let leases = tenures.map { Lease($0, thread: thread, among: tenures) }
                let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
                let result = await runBody(body, with: plan.indices.map { leases[$0] }, under: tenures, work, &end)
                if end.hasStarted, let error = end.loss ?? end.error { throw error }
                if let result { return result }
            } else {
                await finishWork(under: tenures, timeout, &end)
            }
            try Task.checkCancellation()
            if let failure, !(failure is CancellationError) { throw failure }
            guard let loss = end.loss, !isDraining else { throw LeaseholdError.notDone(.stopped) }
            guard plan.allowsRetry(now: thread.now) else { throw LeaseholdError.notDone(.leaseLost(loss.reason)) }
        }
    }

    /// Acquires leases until one fails. The end of a lease that is already held cancels the wait for the next.
    private func acquireInOrder(
        _ names: [String], _ options: (String) -> AcquireOptions, _ timeout: Duration?
    ) async -> (tenures: [SharedTenure], failure: (any Error)?) {
        let task = BodyTask()
        let work = SharedTenure.Work(cancel: { task.cancel() })
        var tenures: [SharedTenure] = []
        do {
            try await task.run(
                { names in
                    for name in names {
                        let tenure = try await acquireForCaller(options(name), timeout)
                        tenures.append(tenure)
                        if tenure.beginWork(work) { throw CancellationError() }
                    }
                }, with: names, holding: .ofCaller, isolation: #isolation, onCancel: work.cancel)
            return (tenures, nil)
        } catch { return (tenures, error) }
    }
}
