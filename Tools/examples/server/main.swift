import Foundation
import Hummingbird
import Leasehold
import Logging
import ServiceLifecycle

let port = ProcessInfo.processInfo.environment["PORT"].flatMap { Int($0) } ?? 8080
let address = "127.0.0.1:\(port)"
let logger = Logger(label: "shop")

let client = try LeaseClient.fromEnvironment(
    holder: address, eventHandlers: [LeaseLogger(logger: logger), LeaseMetrics()])

/// The instance that sends invoices, always at hand.
let billing = try client.observe("shop/billing").cached()

/// Sends invoices on one instance at a time.
struct Billing: Service {
    func run() async throws {
        try await client.lead(
            "shop/billing", ttl: .seconds(3), value: address.utf8, onLoss: .exitProcess(after: .seconds(5))
        ) { leadership in
            logger.info("sends the invoices", metadata: ["token": "\(leadership.token)"])
            while !leadership.isStopping {
                try leadership.check()  // then do your work, with the token in every write
                try await leadership.sleep(for: .milliseconds(100))
            }
        }
    }
}

/// Serves requests, and can be found by others while it does.
struct WebServer: Service {
    func run() async throws {
        let router = Router()
        router.get("/") { _, _ in "billing runs on \(billing.leader?.valueString ?? "no instance")\n" }
        // One import at a time, on all instances.
        router.post("/import") { _, _ in
            try await client.withLease("shop/import", ttl: .seconds(3), wait: .upTo(.seconds(20))) { lease in
                try await Task.sleep(for: .seconds(2))  // your work
                return "imported under token \(lease.token)\n"
            }
        }
        let server = Application(
            router: router, configuration: .init(address: .hostname("127.0.0.1", port: port)), logger: logger)
        try await client.register("shop/web", value: address.utf8, ttl: .seconds(3)) { _ in
            try await server.run()
        }
    }
}

let services = LeaseServices([WebServer(), Billing()], client: client, logger: logger)
let group = ServiceGroup(services: [services], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
do { try await group.run() } catch {
    logger.critical("\(error)")
    exit(1)
}
