import Leasehold

/// The code in the comments of the library. It is compiled, so that the comments stay correct, and never run.
enum CommentCode {
    static func administration(client: LeaseClient) async throws {
        let operators = client.administrator(named: "ann")
        for holder in try await client.get("jobs/nightly").holders {
            try await operators.revoke(
                "jobs/nightly", claim: holder.claimID, grace: .seconds(30), note: "host maintenance")
        }
        try await client.administrator(named: "ann").setQuota(prefix: "jobs/", maxClaims: 500)
    }

    static func fencing(client: LeaseClient) async throws {
        let ledger = FencedResource([String]())

        try await client.withLease("ledger/writer", ttl: .seconds(15)) { lease in
            try ledger.withState(fencedBy: lease.token) { lines in lines.append("paid") }
        }
    }

    static func leading(client: LeaseClient) async throws {
        @Sendable func schedule(fencedBy token: Lease.Token) async throws {}
        try await client.lead("services/scheduler", ttl: .seconds(10), value: "10.0.0.1:80".utf8) { leadership in
            while true {
                try leadership.check()
                try await schedule(fencedBy: leadership.token)
            }
        }
    }

    static func polling(lease: Lease) async throws {
        while !lease.isStopping {
            try lease.check()
            try await lease.sleep(for: .seconds(60))
        }
    }

    static func running(client: LeaseClient) async throws {
        @Sendable func serve(with client: LeaseClient) async throws {}
        try await withThrowingTaskGroup { group in
            group.addTask { try await client.run() }
            group.addTask { try await serve(with: client) }
            try await group.next()
            await client.close()
        }
    }

    static func holding(client: LeaseClient, database: Ledger, report: String) async throws {
        @Sendable func migrate(_ permit: Lease) async throws {}
        let rows = try await client.withLease("jobs/nightly", ttl: .seconds(15), wait: .upTo(.seconds(30))) { lease in
            try lease.check()
            return try await database.write(report, fencedBy: lease.token)
        }
        try await client.withPermit("databases/orders", of: 5, ttl: .seconds(15), wait: .forever) { permit in
            try await migrate(permit)
        }
        print(rows)
    }

    static func scheduling(client: LeaseClient) async throws {
        @Sendable func makeReport(under token: Lease.Token) async throws -> String { "\(token)" }
        let result = try await client.runJob("jobs/report", oncePer: .day, at: "03:00", zone: "UTC") { lease in
            try await makeReport(under: lease.token)
        }
        if case .skipped(let run) = result { print("the report of \(run.occurrence) is already made") }
    }

    static func serving(client: LeaseClient, server: Server) async throws {
        try await client.register("services/api", value: "10.0.0.1:80".utf8, ttl: .seconds(10)) { _ in
            try await server.run()
        }
        try await client.register("services/api", value: "10.0.0.1:80 warming".utf8, ttl: .seconds(10)) { member in
            try await server.warmUp()
            try await member.update(value: "10.0.0.1:80".utf8)
            try await server.run()
        }
        let addresses = try await client.members(of: "services/api").compactMap(\.valueString)
        print(addresses)
    }

    static func reading(client: LeaseClient) async throws {
        let lease = try await client.acquire("services/scheduler", ttl: .seconds(10), value: "10.0.0.1:80".utf8)
        var page = try await client.list(prefix: "services/")
        while true {
            for lease in page.leases { print(lease.name, lease.holders.first?.label ?? "") }
            guard page.hasMore, let last = page.leases.last else { break }
            page = try await client.list(prefix: "services/", after: last.name)
        }
        for tenure in try await client.history(of: "jobs/nightly") {
            print(tenure.token, tenure.holder, tenure.duration, tenure.reason)
        }
        let successor = try await client.waiters(for: "services/scheduler").first { $0.label == "v2" }
        print(lease, successor as Any)
    }

    enum Decision { case accept, refuse }

    static func checking(client: LeaseClient, token: Lease.Token) async throws -> Decision {
        guard try await client.check("jobs/nightly", token: token).capacity == 1 else {
            return .refuse
        }
        return .accept
    }

    static func draining(client: LeaseClient) async throws {
        @Sendable func upgrade(_ member: LeaseHolder) async throws {}
        for member in try await client.members(of: "services/api") {
            let budget = DisruptionBudget.maxUnavailable(.percent(25), of: "services/api", member: member.claimID)
            try await client.withLease(
                "drains/\(member.label)", ttl: .seconds(30), wait: .forever, budget: budget
            ) { _ in
                try await upgrade(member)
            }
        }
    }

    static func failing(client: LeaseClient) async {
        do {
            let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
            print(lease)
        } catch LeaseholdError.refused(.held(let holder, let token, _)) {
            print("\(holder) holds the lease with token \(token)")
        } catch LeaseholdError.notDone(let reason) {
            print("nothing was done: \(reason)")
        } catch LeaseholdError.unknown {
            print("no answer in time")
        } catch {
            print(error)
        }
    }

    static func transferring(client: LeaseClient, lease: Lease) async throws {
        let waiters = try await client.waiters(for: lease.name)
        if let successor = waiters.first { try await lease.transfer(to: successor.claimID) }
    }

    static func batches(client: LeaseClient, database: Ledger, next: () -> String?) async throws {
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        while let batch = next() {
            try lease.check()
            _ = try await database.write(batch, fencedBy: lease.token)
        }
        try await lease.release()
    }

    static func losing(lease: Lease) async throws {
        if let reason = lease.pendingEndReason { print("stopping: \(reason)") }
        let loss = try await lease.waitUntilLost()
        print(loss.reason)
    }

    static let logger = Logger(label: "leases")

    struct LossLogger: LeaseClient.EventHandler {
        func handle(_ event: LeaseClient.Event) {
            if case .lost(let loss) = event { logger.warning("\(loss)") }
        }
    }

    static func configuring(logger: Logger) throws {
        let client = try LeaseClient(
            endpoints: ["10.0.0.1:7401", "10.0.0.2:7401"], holder: "api-7",
            eventHandlers: [LeaseLogger(logger: logger)])
        print(client)
    }

    static func observing(client: LeaseClient) throws {
        let scheduler = try client.observe("services/scheduler").cached()
        let api = try client.observe("services/api").cached()

        print(scheduler.leader?.valueString ?? "no leader")
        let address = api.nextMember()?.valueString  // another member each time
        print(address ?? "")
    }

    static func handlingEvents(endpoints: [String]) throws {
        let client = try LeaseClient(endpoints: endpoints, eventHandlers: [LossLogger()])
        print(client)
    }

    static func progress(client: LeaseClient) async throws {
        @Sendable func importBatch(from offset: Int) async throws -> Int? { nil }
        try await client.withLease("imports/orders", ttl: .seconds(15)) { lease in
            var offset = lease.record?.contentString.flatMap { Int($0) } ?? 0
            while let count = try await importBatch(from: offset) {
                offset += count
                try await lease.save("\(offset)".utf8)
            }
        }
    }

    static func watching(client: LeaseClient) async throws {
        let status = try await client.get("services/scheduler")
        for try await event in client.watch(name: "services/scheduler", after: WatchPosition(status.readPoint)) {
            print(event)
        }
        var known: [LeaseStatus] = []
        for try await event in client.watch(prefix: "services/") {
            switch event {
            case .changed(let change): print(change.name, change.kind, change.holder)
            case .resyncRequired: known = try await client.list(prefix: "services/").leases
            @unknown default: break
            }
        }
        for try await change in client.observe("services/scheduler") {
            print(change.leader?.valueString ?? "no leader")
        }
        print(known)
    }
}
