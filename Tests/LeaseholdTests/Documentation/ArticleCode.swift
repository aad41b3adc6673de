import Leasehold

/// The code in the articles of the documentation. It is compiled, so that the articles stay correct, and never run.
enum ArticleCode {
    static let endpoints = ["127.0.0.1:7401"]
    static let logger = Logger(label: "server")

    static func front(database: Ledger, report: String, client: LeaseClient) async throws -> Int {
        try await client.withLease("jobs/nightly-billing", ttl: .seconds(15), wait: .upTo(.seconds(30))) { lease in
            try lease.check()
            return try await database.write(report, fencedBy: lease.token)
        }
    }

    static func draining(client: LeaseClient) async throws {
        @Sendable func upgrade(_ member: LeaseHolder) async throws {}
        for member in try await client.members(of: "services/web") {
            let budget = DisruptionBudget.maxUnavailable(.count(1), of: "services/web", member: member.claimID)
            try await client.withLease(
                "drains/\(member.claimID)", ttl: .seconds(30), wait: .forever, budget: budget
            ) { _ in
                try await upgrade(member)
            }
        }
    }

    static func fencing(client: LeaseClient) async throws {
        let ledger = FencedResource([String]())

        try await client.withLease("ledger/writer", ttl: .seconds(15)) { lease in
            try ledger.withState(fencedBy: lease.token) { lines in lines.append("paid") }
        }
    }

    static func security() throws {
        let client = try LeaseClient(endpoints: endpoints, tls: .folder("certs/client-worker"))
        print(client.holder)
    }

    static func credentials() throws {
        let client = try LeaseClient(
            endpoints: endpoints, tls: .folder("trust"), credential: .file("worker.credential"))
        print(client.holder)
    }

    static func handlingEvents() async throws {
        let client = try LeaseClient(
            endpoints: endpoints, eventHandlers: [LeaseLogger(logger: logger), LeaseMetrics()])
        print(client)
    }
}
