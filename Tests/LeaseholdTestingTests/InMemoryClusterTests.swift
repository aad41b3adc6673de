import Leasehold
import LeaseholdTesting
import Testing

struct InMemoryClusterTests {
    @Test func leaseIsRenewedWhileItsClientRuns() async throws {
        let cluster = InMemoryCluster()
        let (client, other) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        await cluster.advance(by: .seconds(3_600))

        #expect(lease.isHeld)
        await #expect(throws: LeaseholdError.self) { _ = try await other.acquire("jobs/nightly", ttl: .seconds(15)) }
        try await lease.release()
        await client.close()
        let next = try await other.acquire("jobs/nightly", ttl: .seconds(15))
        #expect(next.token > lease.token)
        await other.close()
    }

    @Test func isolatedClientLosesItsLeaseBeforeTheNextGrant() async throws {
        let cluster = InMemoryCluster()
        let (client, other) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        cluster.isolate(client)
        await cluster.advance(by: .seconds(9))
        #expect(lease.isHeld)
        await cluster.advance(by: .seconds(7))

        #expect(!lease.isHeld)
        #expect(try await lease.waitUntilLost().reason == .expiredLocally)
        let next = try await other.acquire("jobs/nightly", ttl: .seconds(15))
        #expect(next.token > lease.token)

        cluster.reconnect(client)
        await cluster.advance(by: .seconds(5))
        _ = try await client.acquire("jobs/weekly", ttl: .seconds(15))
        await client.close()
        await other.close()
    }

    @Test func inMemoryClustersAreIndependent() async throws {
        let (first, second) = (InMemoryCluster().client(), InMemoryCluster().client())
        _ = try await first.acquire("jobs/nightly", ttl: .seconds(15))
        _ = try await second.acquire("jobs/nightly", ttl: .seconds(15))
        await first.close()
        await second.close()
    }

    @Test func workerStopsWhenItsLeaseIsLost() async throws {
        let cluster = InMemoryCluster()
        let client = cluster.client()
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        cluster.isolate(client)
        await cluster.advance(by: .seconds(16))

        #expect(throws: LeaseLostError.self) { try lease.check() }
        print(lease.isHeld)  // false
        cluster.reconnect(client)
        await client.close()
    }
}
