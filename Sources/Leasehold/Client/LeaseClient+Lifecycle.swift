internal import LeaseholdSystem

extension LeaseClient {
    /// Runs the client until it is closed, for use in a task group or with a service runner. A client also works
    /// without this call.
    ///
    /// ```swift
    /// try await withThrowingTaskGroup { group in
    ///     group.addTask { try await client.run() }
    ///     group.addTask { try await serve(with: client) }
    ///     try await group.next()
    ///     await client.close()
    /// }
    /// ```
    /// Call ``close(within:)`` for a graceful end: then this returns. If the task is cancelled instead, leases are also
    /// released, but the client waits only until one second has passed without a successful release.
    /// - Throws: `CancellationError` after a cancellation; ``LeaseholdError`` if the system provides no thread.
    public func run() async throws {
        if let reason = thread.start() { throw LeaseholdError.notDone(reason) }
        let reason = await withTaskCancellationHandler {
            await thread.waitForEnd()
        } onCancel: {
            thread.stop(within: .seconds(1), isGiven: false)
        }
        if case .system = reason { throw LeaseholdError.notDone(reason) }
        try Task.checkCancellation()
    }

    /// Whether ``drain()`` or ``close(within:)`` was called.
    public var isDraining: Bool { thread.isDraining }

    /// Ends everything of this client that would never end by itself. Call this when the process shuts down, before
    /// servers and other services stop, and ``close(within:)`` after them.
    ///
    /// | What | Ends |
    /// |---|---|
    /// | `register` | The member disappears. The body continues |
    /// | `lead`, `runPartitions` | The body is asked to stop. The lease is released when it has returned |
    /// | `watch`, `observe` | The sequences end |
    /// | acquires that wait forever | They fail with `.notDone(.stopped)` |
    ///
    /// Everything else works until the client is stopped: requests that a server still handles can use leases.
    ///
    /// The call returns when other clients no longer find the members that this client had registered. If the
    /// cluster does not answer, it returns after one second, and the members expire. It does not wait for the bodies of
    /// `lead`.
    public func drain() async { await thread.drain() }

    /// Stops all work in order, and returns when the client has ended.
    ///
    /// The client is drained (``drain()``), and new acquires fail from now on. All bodies are asked to stop
    /// (``Lease/isStopping``), and their leases are released when they have returned. Calls in flight are completed. A
    /// body is cancelled at the end of its grace. If it still runs a second
    /// later, it is overdue: the call does not wait for it, but its lease is renewed until it returns, and then released.
    ///
    /// A lease from `acquire` is neither released nor awaited, because its work may still run. It gets
    /// ``Lease/isStopping``, and is no longer renewed. Its `check`, `save` and `release` work until its validity ends.
    ///
    /// A body that calls this cannot wait for itself: the call then returns at once.
    ///
    /// Until the client has ended, it still accepts other calls, such as reads, so that work in progress can finish.
    /// After that, every other call fails with `.notDone(.stopped)`.
    ///
    /// Without a limit, the call goes on while releases succeed. If the cluster does not answer, it returns one second after
    /// the last body, and the leases expire. Cancelled calls, registrations that end, ``drain()`` and this call share
    /// that second.
    ///
    /// If the calling task is cancelled, the limit becomes zero. Further calls have no effect. A closed client cannot
    /// be started again.
    /// - Parameter limit: After this time, the remaining bodies are overdue, and see a loss with
    ///   ``TenureEndReason/stopped``. By default, each body gets its whole grace and that second, or ten seconds
    ///   without a grace.
    public func close(within limit: Duration? = nil) async {
        thread.stop(within: limit)
        if HeldLeases.isInBody(of: thread) { return }
        _ = await withTaskCancellationHandler {
            await thread.waitForEnd()
        } onCancel: {
            thread.stop(within: .zero)
        }
    }

    /// Closes the client when the process receives SIGTERM or SIGINT, as ``close(within:)`` does.
    ///
    /// These signals then no longer end the process, except for a second SIGINT. Instead, `lead`, `runPartitions` and
    /// ``run()`` return, and the program has to end by itself. Call this once, and not in a program that handles the
    /// signals in another way: it replaces the handlers of the whole process.
    ///
    /// ```swift
    /// try client.closeOnTerminationSignal()
    /// ```
    /// - Parameter limit: How long the bodies and the releases may take after the signal. By default, the bodies get their
    ///   grace, or ten seconds without one.
    /// - Throws: `.notDone(.system)` if the system provides no thread or file descriptor.
    public func closeOnTerminationSignal(within limit: Duration? = nil) throws(LeaseholdError) {
        do throws(SystemError) { try onTerminationSignal { [thread] in thread.stop(within: limit) } } catch {
            throw .notDone(.system("\(error)"))
        }
    }

    /// Waits until the event handlers have handled all events so far. It cannot be cancelled.
    ///
    /// ``close(within:)`` does not wait for handlers, because they may block. Call this after it, so that a process that
    /// exits does not lose its last events, such as a failed release.
    public func flushEvents() async { await thread.callbackQueue.flush() }
}
