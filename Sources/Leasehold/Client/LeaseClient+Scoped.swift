extension LeaseClient {
    /// Holds a lease while a body runs: acquires it, runs the body, and releases the lease when the body has returned.
    ///
    /// The body runs on the actor of the caller, in a task of its own. It can use the state of the actor and local
    /// variables, and return any value. A long computation in the body blocks the actor. To run the body elsewhere,
    /// begin it with `{ @concurrent lease in`.
    ///
    /// The task of the body is cancelled if the lease is lost, if an administrator ends it, and if the calling task is
    /// cancelled. <doc:StoppingWork> has the rules. A cancelled call waits one second for the answer to its release,
    /// and the release then continues in the background.
    ///
    /// ```swift
    /// let rows = try await client.withLease("jobs/nightly", ttl: .seconds(15), wait: .upTo(.seconds(30))) { lease in
    ///     try lease.check()
    ///     return try await database.write(report, fencedBy: lease.token)
    /// }
    /// ```
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - ttl: How long the lease lasts after its last renewal. From 500 ms to one day, unless the cluster is
    ///     configured otherwise.
    ///   - value: Data about the holder that others can read, at most 4 KiB.
    ///   - wait: Whether to wait in the queue if others hold the lease. The position survives failovers.
    ///   - lockDelay: How long the lease stays unavailable after a loss, for resources that cannot check tokens; at
    ///     most one day. It does not apply after a release.
    ///   - budget: How many members of a service may be unavailable when the lease is granted.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - timeout: Limits the acquire, without the time in the queue, and the release. The default is
    ///     ``Configuration/requestTimeout``.
    ///   - body: The work under the lease.
    /// - Returns: The result of the body.
    /// - Throws: ``LeaseholdError`` if the lease was not granted, and the body did not run; ``LeaseLostError`` if the
    ///   lease was lost, or an administrator began to end it, before the body returned; `CancellationError` if the task
    ///   was cancelled; otherwise what the body threw. A failed release is only reported as an event.
    public func withLease<Result: ~Copyable>(
        _ name: String, ttl: Duration = .seconds(15), value: some Sequence<UInt8> = [UInt8](), wait: LeaseWait = .none,
        lockDelay: Duration = .zero, budget: DisruptionBudget? = nil, grace: Duration = .zero,
        progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Result
    ) async throws -> Result {
        let options = AcquireOptions(name, ttl, value, wait, for: .scoped, lockDelay: lockDelay, budget: budget)
        let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
        return try await runScoped(body, under: acquireForCaller(options, timeout), work)
    }

    /// Holds a lease as a reader while a body runs: beside other readers, but never beside a writer.
    ///
    /// ```swift
    /// let price = try await client.withSharedLease("catalog", ttl: .seconds(15), wait: .forever) { lease in
    ///     try catalog.read(fencedBy: lease.token) { prices in prices["tea"] }
    /// }
    /// ```
    /// A writer uses ``withLease(_:ttl:value:wait:lockDelay:budget:grace:progressTimeout:onLoss:timeout:_:)`` with the same name.
    /// Readers and writers share one queue, so a waiting writer holds back later readers and is never starved.
    ///
    /// A reader cannot become a writer: inside the body, a wait for the same lease throws `.notDone(.deadlock)`.
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - ttl: How long the lease lasts after its last renewal.
    ///   - value: Data about the holder that others can read, at most 4 KiB.
    ///   - wait: Whether to wait in the queue while a writer holds the lease or waits for it.
    ///   - lockDelay: How long writers stay blocked after a loss, for resources that cannot check tokens; at most one
    ///     day. It does not apply after a release.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - timeout: Limits the acquire, without the time in the queue, and the release.
    ///   - body: The work under the lease.
    /// - Returns: The result of the body.
    /// - Throws: The errors of ``withLease(_:ttl:value:wait:lockDelay:budget:grace:progressTimeout:onLoss:timeout:_:)``.
    public func withSharedLease<Result: ~Copyable>(
        _ name: String, ttl: Duration = .seconds(15), value: some Sequence<UInt8> = [UInt8](), wait: LeaseWait = .none,
        lockDelay: Duration = .zero, grace: Duration = .zero, progressTimeout: Duration? = nil,
        onLoss: LossPolicy = .waitForBody,
        timeout: Duration? = nil, _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Result
    ) async throws -> Result {
        let options = AcquireOptions(name, ttl, value, wait, for: .scoped, capacity: Lease.shared, lockDelay: lockDelay)
        let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
        return try await runScoped(body, under: acquireForCaller(options, timeout), work)
    }

    /// Holds one of several permits while a body runs: a semaphore for all clients of the cluster.
    ///
    /// ```swift
    /// try await client.withPermit("databases/orders", of: 5, ttl: .seconds(15), wait: .forever) { permit in
    ///     try await migrate(permit)   // at most five at the same time, on all machines
    /// }
    /// ```
    /// A permit is a lease with a capacity: up to `count` clients hold the same name. If clients use different counts,
    /// the smallest count among the holders applies. So a rolling deployment can change the size of the semaphore.
    ///
    /// Several holders have different tokens at the same time, so a resource cannot reject all but the highest one. Use
    /// ``check(_:token:timeout:)`` instead.
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - count: The number of permits.
    ///   - ttl: How long a permit lasts after its last renewal.
    ///   - wait: Whether to wait in the queue if all permits are taken.
    ///   - budget: How many members of a service may be unavailable when the permit is granted.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - timeout: Limits the acquire, without the time in the queue, and the release.
    ///   - body: The work under the permit.
    /// - Returns: The result of the body.
    /// - Throws: The errors of ``withLease(_:ttl:value:wait:lockDelay:budget:grace:progressTimeout:onLoss:timeout:_:)``.
    public func withPermit<Result: ~Copyable>(
        _ name: String, of count: Int, ttl: Duration = .seconds(15), wait: LeaseWait = .none,
        budget: DisruptionBudget? = nil,
        grace: Duration = .zero, progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody,
        timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ permit: Lease) async throws -> Result
    ) async throws -> Result {
        let options = AcquireOptions(name, ttl, [], wait, for: .scoped, capacity: count, budget: budget)
        let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
        return try await runScoped(body, under: acquireForCaller(options, timeout), work)
    }
}
