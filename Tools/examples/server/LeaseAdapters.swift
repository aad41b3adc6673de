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
struct LeaseServices: Service {
    let client: LeaseClient
    private let group: ServiceGroup

    init(_ services: [any Service], client: LeaseClient, logger: Logger) {
        self.client = client
        group = ServiceGroup(services: services.map { InTurn(service: $0, client: client) }, logger: logger)
    }

    func run() async throws {
        // The services run in a detached task, which inherits no task-local values.
        let logger = Logger.current
        try await client.serve(until: gracefulShutdown, stop: group.triggerGracefulShutdown) {
            try await withLogger(logger) { _ in try await group.run() }
        }
    }
}

/// A service whose leases end before its turn. It waits, because a group fails if a service returns earlier.
private struct InTurn: Service {
    let service: any Service
    let client: LeaseClient

    func run() async throws {
        try await client.runService { try await service.run() }
        if client.isDraining { try await gracefulShutdown() }
    }
}
