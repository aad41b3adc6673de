internal import LeaseholdSystem

extension LeaseClient {
    /// Runs the client until it is stopped, for use in a task group or with a service runner. A client also works
    /// without this call.
    ///
    /// ```swift
    /// try await withThrowingTaskGroup { group in
    ///     group.addTask { try await client.run() }
    ///     group.addTask { try await serve(with: client) }
    ///     try await group.next()
    ///     await client.stop()
    /// }
    /// ```
    /// Call ``stop(within:)`` for a graceful end: then this returns. If the task is cancelled instead, leases are also
    /// released, but the client waits at most one second.
    /// - Throws: `CancellationError` after a cancellation; ``LeaseholdError`` if the system provides no thread.
    public func run() async throws {
        if let reason = thread.start() { throw LeaseholdError.notDone(reason) }
        let reason = await withTaskCancellationHandler {
            await thread.waitForEnd()
        } onCancel: {
            thread.stop(within: .seconds(1))
        }
        if case .system = reason { throw LeaseholdError.notDone(reason) }
        try Task.checkCancellation()
    }

    /// Whether ``drain()`` or ``stop(within:)`` was called.
    public var isDraining: Bool { thread.isDraining }

    /// Ends everything of this client that would never end by itself. Call this when the process shuts down, before
    /// servers and other services stop, and ``stop(within:)`` after them.
    ///
    /// | What | Ends |
    /// |---|---|
    /// | `register` | The member disappears. The body continues |
    /// | `lead` | The body is cancelled. The lease is released when it has returned, and the call returns nil |
    /// | `watch`, `leaderChanges` | The sequences end |
    /// | acquires that wait forever | They fail with `.notDone(.stopped)` |
    ///
    /// Everything else works until the client is stopped: requests that a server still handles can use leases.
    ///
    /// The call returns when other clients no longer find the members that this client had registered. If the
    /// cluster does not answer, it returns after one second, and the members expire. It does not wait for the bodies of
    /// `lead`.
    public func drain() async { await thread.drain() }

    /// Stops the client gracefully, and returns when it has ended.
    ///
    /// The client is drained (``drain()``), and new acquires fail from now on. The bodies of `withLease` are cancelled,
    /// and their leases are released when they have returned. All other leases are released at once, and calls in flight
    /// are completed. If this takes longer than the limit, the remaining leases are lost with
    /// ``TenureEndReason/stopped``, and others get them when they expire. A ``Lease`` that the program dropped
    /// without a release is left to expire, and the call does not wait for that.
    ///
    /// Until the client has ended, it still accepts other calls, such as reads, so that work in progress can finish.
    /// After that, every call fails with `.notDone(.stopped)`.
    ///
    /// If the cluster does not answer, the call returns one second after the last body, and the leases expire. Cancelled
    /// calls, registrations that end, ``drain()`` and this call share that second.
    ///
    /// If the calling task is cancelled, the limit becomes zero. Further calls have no effect. A stopped client cannot
    /// be started again.
    public func stop(within limit: Duration = .seconds(10)) async {
        thread.stop(within: limit)
        _ = await withTaskCancellationHandler {
            await thread.waitForEnd()
        } onCancel: {
            thread.stop(within: .zero)
        }
    }

    /// Stops the client when the process receives SIGTERM or SIGINT, as ``stop(within:)`` does.
    ///
    /// These signals then no longer end the process, except for a second SIGINT. Instead, `lead`, `withPartitions` and
    /// ``run()`` return, and the program has to end by itself. Call this once, and not in a program that handles the
    /// signals in another way: it replaces the handlers of the whole process.
    ///
    /// ```swift
    /// try client.stopOnTerminationSignal()
    /// ```
    /// - Parameter limit: How long the bodies may take to return after the signal.
    /// - Throws: `.notDone(.system)` if the system provides no thread or file descriptor.
    public func stopOnTerminationSignal(within limit: Duration = .seconds(10)) throws(LeaseholdError) {
        do throws(SystemError) { try onTerminationSignal { [thread] in thread.stop(within: limit) } } catch {
            throw .notDone(.system("\(error)"))
        }
    }

    /// Waits until the event handlers have handled all events so far. It cannot be cancelled.
    ///
    /// ``stop(within:)`` does not wait for handlers, because they may block. Call this after it, so that a process that
    /// exits does not lose its last events, such as a failed release.
    public func flushEvents() async { await thread.callbackQueue.flush() }
}
