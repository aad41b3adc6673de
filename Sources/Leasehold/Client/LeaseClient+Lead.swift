internal import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseClient {
    /// Runs a body on one client at a time: acquires the lease, runs the body while it is held, and campaigns again
    /// after every loss.
    ///
    /// Use this for a singleton: work that must run exactly once, on any host that is alive. A candidate waits as long
    /// as necessary, through failovers and outages.
    ///
    /// The call ends when the body returns or throws while the lease is held, when its task is cancelled, or when the
    /// client is drained or stopped. It never ends because of a loss (trap 61). After a loss, or when an administrator
    /// ends the lease, the body is cancelled, and its result is ignored.
    ///
    /// The body runs on the actor of the caller. It can use the actor's state and local variables.
    ///
    /// ```swift
    /// try await client.lead("services/scheduler", ttl: .seconds(10), value: "10.0.0.1:80".utf8) { leadership in
    ///     while true {
    ///         try leadership.ensureHeld()
    ///         try await schedule(fencedBy: leadership.token)
    ///     }
    /// }
    /// ```
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - ttl: How long others wait for a leader that has died.
    ///   - value: Data about the leader that others can read, for example its address; at most 4 KiB.
    ///   - renewal: Whether the lease is renewed always, or only while the body calls ``Lease/ensureHeld()``.
    ///   - onLoss: What happens if the body does not return after a loss. The next campaign begins when it has
    ///     returned.
    ///   - onError: Whether an error of the body ends the call, or lets it become a candidate again.
    ///   - timeout: Limits each request, without the time in the queue. The default is
    ///     ``Configuration/requestTimeout``.
    ///   - body: The work of the leader. It runs again for each tenure.
    /// - Returns: The result of the body; nil if the client was drained or stopped before the body returned.
    /// - Throws: What the body threw while the lease was held; `CancellationError` if the task was cancelled;
    ///   ``LeaseholdError`` if no cluster would grant the lease, for example because its name is too long, or if all
    ///   endpoints refuse the client's TLS settings or identity, and none has ever accepted them.
    @discardableResult
    public func lead<Result: ~Copyable>(
        _ name: String, ttl: Duration, value: some Sequence<UInt8> = [UInt8](), renewal: Lease.Renewal = .always,
        onLoss: LossPolicy = .waitForBody, onError: ErrorPolicy = .throwError, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ leadership: Lease) async throws -> Result
    ) async throws -> Result? {
        let options = AcquireOptions(name, ttl, value, .forever, for: .leadership, renewal: renewal)
        var pacer = RetryPacer(seed: .random(in: 0...UInt64.max))
        var failures = ErrorPolicy.Failures(onError)
        while let tenure = try await acquireWithRetries(options, timeout, &pacer) {
            let startedAt = thread.now
            var end = BodyEnd()
            let result = await runBody(body, under: tenure, onLoss, timeout, &end)
            var delay = Duration(pacer.nextDelay())
            if !end.hasTenureEnded, end.loss == nil {
                // A drain cancels the body, so its result may be incomplete.
                guard let error = end.error else { return end.wasDrained ? nil : result }
                guard !isDraining else {
                    reportErrorAtEnd(error, of: tenure)
                    return nil
                }
                guard !Task.isCancelled, let retryDelay = failures.record(after: Duration(thread.now - startedAt))
                else { throw error }
                delay = retryDelay
                thread.callbackQueue.notify(
                    .bodyFailed(name: name, token: tenure.token, error: "\(error)", retryAfter: delay))
            }
            try Task.checkCancellation()
            try await thread.pause(for: delay)
        }
        return nil
    }

    /// Reports what a body threw after the client had cancelled it, unless it only reports that.
    func reportErrorAtEnd(_ error: any Error, of tenure: SharedTenure) {
        if error is CancellationError || (error as? LeaseholdError)?.isStop == true { return }
        thread.callbackQueue.notify(
            .bodyFailed(name: tenure.name, token: tenure.token, error: "\(error)", retryAfter: nil))
    }

    /// Retries an acquire until it is granted, as long as the obstacle may be temporary. Returns nil if the client was
    /// drained or stopped.
    private func acquireWithRetries(
        _ options: AcquireOptions, _ timeout: Duration?, _ pacer: inout RetryPacer
    ) async throws -> SharedTenure? {
        while true {
            do throws(LeaseholdError) {
                let tenure = try await acquire(options, timeout)
                pacer.recordSuccess()
                return tenure
            } catch {
                try Task.checkCancellation()
                if error.isStop { return nil }
                guard error.isTransient, !thread.isMisconfiguration(error) else { throw error.forCaller }
                try await thread.pause(after: error, acquiring: options.name, &pacer)
            }
        }
    }
}

extension ClientThread {
    /// Reports that an acquire failed, and waits before the next one.
    func pause(
        after error: LeaseholdError, acquiring name: String, _ pacer: inout RetryPacer
    ) async throws(CancellationError) {
        let delay = Duration(pacer.nextDelay(atLeast: error.retryAfter.map { Nanoseconds($0) } ?? .zero))
        callbackQueue.notify(.acquireFailed(name: name, error, retryAfter: delay))
        try await pause(for: delay)
    }
}
