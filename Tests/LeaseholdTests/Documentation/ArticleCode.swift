import Leasehold

/// The code in the articles of the documentation. It is compiled, so that the articles stay correct, and never run.
enum ArticleCode {
    static let endpoints = ["127.0.0.1:7401"]
    static let (server, logger) = (Server(), Logger(label: "server"))

    static func gettingStarted() async throws {
        let client = try LeaseClient(endpoints: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"])

        try await client.withLease("jobs/billing", ttl: .seconds(15), wait: .forever) { lease in
            for invoice in 1...100 {
                try lease.check()
                print("sending invoice \(invoice) under token \(lease.token)")
                try await Task.sleep(for: .seconds(1))
            }
        }
        await client.close()
    }

    static func front(database: Ledger, report: String, client: LeaseClient) async throws -> Int {
        try await client.withLease("jobs/nightly-billing", ttl: .seconds(15), wait: .upTo(.seconds(30))) { lease in
            try lease.check()
            return try await database.write(report, fencedBy: lease.token)
        }
    }

    static func choosingATTL(client: LeaseClient, queue: Queue) async throws {
        @Sendable func load(_ batch: String, under token: Lease.Token) async throws {}
        try await client.withLease(
            "jobs/import", ttl: .seconds(15), progressTimeout: .seconds(60)
        ) { lease in
            while let batch = try await queue.next() {
                try lease.check()
                try await load(batch, under: lease.token)
            }
        }
    }

    static func leaderElection(client: LeaseClient) async throws {
        @Sendable func schedule(under token: Lease.Token) async throws {}
        try await client.lead("services/scheduler", ttl: .seconds(10), value: "10.0.0.7:8080".utf8) { leadership in
            while true {
                try leadership.check()
                try await schedule(under: leadership.token)
            }
        }
    }

    static func findingTheLeader(client: LeaseClient) async throws {
        func connect(to address: String?) {}
        for try await change in client.observe("services/scheduler") {
            guard let leader = change.leader else { continue }
            connect(to: leader.valueString)
        }
    }

    static func transferringLeadership(client: LeaseClient, leadership: Lease) async throws {
        let candidates = try await client.waiters(for: leadership.name)
        if let successor = candidates.first(where: { $0.label.hasPrefix("v2") }) {
            try await leadership.transfer(to: successor.claimID)
        }
    }

    static func serviceDiscovery(client: LeaseClient) async throws {
        try await client.register("services/web", value: "10.0.0.7:8080".utf8, ttl: .seconds(10)) { _ in
            try await server.run()
        }
        let addresses = try await client.members(of: "services/web").compactMap(\.valueString)
        let service = try await client.get("services/web")
        var members = service.holders
        for try await event in client.watch(name: "services/web", after: WatchPosition(service.readPoint)) {
            switch event {
            case .changed(let change): print(change.kind, change.holder, change.valueString ?? "")
            case .resyncRequired: members = try await client.members(of: "services/web")
            @unknown default: break
            }
        }
        print(addresses, members)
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

    static func checkingATokenForAProxy(client: LeaseClient, token: Lease.Token, request: String) async throws {
        func forward(_ request: String, within time: Duration) {}
        func refuse(_ request: String) {}
        do {
            let status = try await client.check("ledger/writer", token: token)
            if status.capacity == 1 { forward(request, within: status.remaining) } else { refuse(request) }
        } catch LeaseholdError.refused(.staleToken) {
            refuse(request)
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
