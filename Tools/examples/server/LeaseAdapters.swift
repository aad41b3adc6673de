import Leasehold
import Logging
import Metrics
import ServiceLifecycle

/// Writes the events of a client to swift-log.
struct LeaseLogger: LeaseClient.EventHandler {
    let logger: Logger

    func handle(_ event: LeaseClient.Event) {
        let level = Logger.Level(rawValue: event.level.rawValue) ?? .info
        logger.log(level: level, "\(event)", metadata: event.metadata.mapValues { .string($0) })
    }
}

/// Counts the events of a client with swift-metrics, and measures its requests.
struct LeaseMetrics: LeaseClient.EventHandler {
    func handle(_ event: LeaseClient.Event) {
        Counter(label: "leasehold_events", dimensions: event.dimensions).increment()
        guard let duration = event.duration else { return }
        Metrics.Timer(label: "leasehold_requests", dimensions: event.dimensions).record(duration: duration)
    }
}

/// Runs services that use leases, in any order.
///
/// When the process shuts down, others first stop finding it. Then the services end, and at last the client. Services
/// that still run after the grace period are cancelled.
struct LeaseServices: Service {
    let client: LeaseClient
    let gracePeriod: Duration
    private let group: ServiceGroup

    init(_ services: [any Service], client: LeaseClient, gracePeriod: Duration = .seconds(20), logger: Logger) {
        self.client = client
        self.gracePeriod = gracePeriod
        group = ServiceGroup(services: services.map { InTurn(service: $0, client: client) }, logger: logger)
    }

    func run() async throws {
        // Detached, because a child task would shut down at once, together with this one.
        let services = Task.detached { [group] in try await group.run() }
        let result = await withTaskCancellationHandler {
            await withGracefulShutdownHandler {
                await services.result
            } onGracefulShutdown: {
                Task {
                    await client.drain()
                    await group.triggerGracefulShutdown()
                }
                Task {
                    try? await Task.sleep(for: gracePeriod)
                    services.cancel()
                }
            }
        } onCancel: {
            services.cancel()
        }
        // In a task of its own, because a cancelled task would not wait for the releases.
        await Task { await client.close() }.value
        try result.get()
    }
}

/// A service whose leases end before its turn. It waits, because a group fails if a service returns earlier.
private struct InTurn: Service {
    let service: any Service
    let client: LeaseClient

    func run() async throws {
        do {
            try await withTaskCancellationHandler {
                try await service.run()
            } onCancel: {
                // Work that ignores its cancellation loses its lease, and then its loss policy applies.
                Task { await client.close(within: .seconds(1)) }
            }
        } catch  where client.isDraining {
            guard error is CancellationError || error as? LeaseholdError == .notDone(.stopped) else { throw error }
        }
        if client.isDraining { try await gracefulShutdown() }
    }
}
