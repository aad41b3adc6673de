import Leasehold
import LeaseholdTesting
import Testing

/// Acquires whose wait begins with an error.
struct WaitTests {
    let cluster = InMemoryCluster()
    let events = Events()

    private var hasFailed: Bool { events.all.contains { $0.name == "acquire_failed" } }

    @Test(arguments: [false, true]) func waitCoversAFullQuotaAndAnOutage(isOutage: Bool) async throws {
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let administrator = other.administrator(named: "ann")
        if isOutage { cluster.isolate(client) } else { try await administrator.setQuota(prefix: "jobs/", maxClaims: 0) }
        let waiter = Task { try await client.acquire("jobs/a", ttl: .seconds(3_600), wait: .forever) }
        while !hasFailed { await cluster.advance(by: .seconds(1)) }
        if isOutage {
            cluster.reconnect(client)
        } else {
            try await administrator.setQuota(prefix: "jobs/", maxClaims: nil)
        }
        while try await !other.get("jobs/a").isHeld { await cluster.advance(by: .seconds(1)) }
        #expect(try await waiter.value.isHeld)
        await client.close()
        await other.close()
    }

    @Test func cancellationEndsThePause() async throws {
        let client = cluster.client(eventHandlers: [events])
        try await client.administrator(named: "ann").setQuota(prefix: "jobs/", maxClaims: 0)
        let waiter = Task { try await client.acquire("jobs/a", ttl: .seconds(15), wait: .forever) }
        #expect(await events.first { $0.name == "acquire_failed" } != nil)
        waiter.cancel()
        await #expect(throws: CancellationError.self) { _ = try await waiter.value }
        await client.close()
    }
}
