internal import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseClient {
    /// Runs a body on one client at a time: acquires the lease, runs the body while it is held, and campaigns again
    /// after every loss.
    ///
    /// Use this for a singleton: work that must run exactly once, on any host that is alive. A candidate waits as long
    /// as necessary, through failovers and outages.
    ///
    /// The call ends when the body returns while the lease is held, or has transferred it. It also ends when its task is
    /// cancelled, and when the client is drained or closed. After a loss (trap 61), an error or a hang, it campaigns
    /// again. <doc:StoppingWork> has the rules.
    ///
    /// The body runs on the actor of the caller. It can use the actor's state and local variables.
    ///
    /// ```swift
    /// try await client.lead("services/scheduler", ttl: .seconds(10), value: "10.0.0.1:80".utf8) { leadership in
    ///     while true {
    ///         try leadership.check()
    ///         try await schedule(fencedBy: leadership.token)
    ///     }
    /// }
    /// ```
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - ttl: How long others wait for a leader that has died.
    ///   - value: Data about the leader that others can read, for example its address; at most 4 KiB.
    ///   - lockDelay: How long the lease stays unavailable after a loss, for resources that cannot check tokens.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body. The next campaign begins when
    ///     the body has returned.
    ///   - onError: Whether an error or a hang of the body ends the call, or lets it become a candidate again.
    ///   - timeout: Limits each request, without the time in the queue. The default is
    ///     ``Configuration/requestTimeout``.
    ///   - body: The work of the leader. It runs again for each tenure.
    /// - Returns: The result of the body; nil if the client was drained or stopped before the body returned.
    /// - Throws: With ``ErrorPolicy/stop``, the failure of the body; `CancellationError` if the task was cancelled;
    ///   ``LeaseholdError`` of the class `final`, for example because the name is too long, or of the class `access`
    ///   if the cluster has never accepted a claim of this call.
    @discardableResult
    public func lead<Result: ~Copyable>(
        _ name: String, ttl: Duration = .seconds(15), value: some Sequence<UInt8> = [UInt8](),
        lockDelay: Duration = .zero, grace: Duration = .zero, progressTimeout: Duration? = nil,
        onLoss: LossPolicy = .waitForBody, onError: ErrorPolicy = .retry, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ leadership: Lease) async throws -> Result
    ) async throws -> Result? {
        var options = AcquireOptions(name, ttl, value, .forever, for: .leadership, lockDelay: lockDelay)
        var pacer = RetryPacer(seed: .random(in: 0...UInt64.max))
        var backoff = WorkBackoff()
        var random = RandomSource(seed: .random(in: 0...UInt64.max))
        let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
        while let tenure = try await campaign(options, timeout) {
            options.wasAccepted = true
            pacer.recordSuccess()
            let startedAt = thread.now
            var end = BodyEnd()
            let result = await runBody(body, with: Lease(tenure, thread: thread), under: [tenure], work, &end)
            if end.failure == nil, !end.wasStopped || end.hasResigned { return result }
            var delay = Duration(pacer.nextDelay())
            if let failure = end.failure {
                let isEnding = isDraining || Task.isCancelled
                if onError == .stop, !isEnding { throw failure }
                delay = Duration(backoff.recordFailure(after: thread.now - startedAt, &random))
                reportFailure(failure, under: tenure, retryAfter: isEnding ? nil : delay)
            }
            try Task.checkCancellation()
            try await thread.pause(for: delay)
        }
        return nil
    }

    /// Waits for the lease. Returns nil if the client was drained or closed.
    private func campaign(_ options: AcquireOptions, _ timeout: Duration?) async throws -> SharedTenure? {
        do throws(LeaseholdError) { return try await acquire(options, timeout) } catch {
            try Task.checkCancellation()
            if error.isStop { return nil }
            throw error.forCaller
        }
    }
}

extension ClientThread {
    /// Reports that an acquire failed, and waits before the next one.
    func pause(
        after error: LeaseholdError, acquiring name: String, _ pacer: inout RetryPacer
    ) async throws(CancellationError) {
        let minimum = error.retryAfter.map { Nanoseconds($0) } ?? .zero
        let delay = Duration(
            error.errorCode == .paused ? pacer.nextDelayDuringPause() : pacer.nextDelay(atLeast: minimum))
        callbackQueue.warn(ofFailedAcquire: name, error, retryAfter: delay, now: now)
        try await pause(for: delay)
    }
}
