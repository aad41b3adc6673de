internal import LeaseholdSystem

/// The shutdown of a server. <doc:SwiftServer> connects it to ServiceLifecycle.
extension LeaseClient {
    /// Runs the services of a server, and shuts down in order: first others stop finding this process (``drain()``), then
    /// the services end, and at last the client closes.
    /// - Parameters:
    ///   - limit: Services that still run this long after the request to shut down are cancelled.
    ///   - shutdown: Returns when the process is asked to shut down. It must end when it is cancelled.
    ///   - stop: Asks the services to end.
    ///   - services: Runs in a detached task, so that the request to shut down does not reach it before its turn.
    ///     It therefore inherits no task-local values.
    /// - Throws: What `services` has thrown. The client is closed in any case.
    public func serve(
        shutdownLimit limit: Duration = .seconds(20), until shutdown: @escaping @Sendable () async throws -> Void,
        stop: @escaping @Sendable () async -> Void, services: @escaping @Sendable () async throws -> Void
    ) async throws {
        let running = Task.detached { try await services() }
        let result = await withDiscardingTaskGroup { group in
            group.addTask {
                guard (try? await shutdown()) != nil else { return }
                await withDiscardingTaskGroup { steps in
                    steps.addTask {
                        guard (try? await Task.sleep(for: limit)) != nil else { return }
                        StandardStream.error.writeNonblocking(
                            "leasehold: cancelling the services, which still run at the shutdown limit of \(limit)\n")
                        running.cancel()
                    }
                    await self.drain()
                    await stop()
                }
            }
            defer { group.cancelAll() }
            return await withTaskCancellationHandler {
                await running.result
            } onCancel: {
                running.cancel()
            }
        }
        // In a task of its own, because a cancelled task would not wait for the releases.
        await Task { await close() }.value
        try result.get()
    }

    /// Runs one service of ``serve(shutdownLimit:until:stop:services:)``. It is no error if ``drain()`` ends it.
    ///
    /// A cancellation closes the client within a second. Work that ignores it is then overdue, and its
    /// ``LossPolicy`` applies.
    public func runService(_ service: nonisolated(nonsending) () async throws -> Void) async throws {
        do {
            try await runClosingOnCancellation(service, isolation: #isolation)
        } catch  where isDraining {
            guard error is CancellationError || error as? LeaseholdError == .notDone(.stopped) else { throw error }
        }
    }

    /// The closure must capture `isolation`. Otherwise it leaves the caller's actor, and the compiler reports no error.
    private func runClosingOnCancellation(
        _ service: nonisolated(nonsending) () async throws -> Void, isolation: isolated (any Actor)?
    ) async throws {
        try await withTaskCancellationHandler {
            _ = isolation
            try await service()
        } onCancel: { [thread] in
            thread.stop(within: .seconds(1), isGiven: false)
        }
    }
}
