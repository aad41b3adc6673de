import Leasehold
import Testing

@testable import LeaseholdTesting

/// When the watchdog takes a test for one that polls. These tests take the looks themselves.
struct WatchdogTests {
    let cluster = InMemoryCluster(startsWatchdog: false)

    /// Repeats a step, with a look after each. Returns the first look that would advance the time.
    private func firstIntervention(within looks: Int, _ step: () async throws -> Void) async rethrows -> Int? {
        for look in 1...looks {
            try await step()
            if cluster.lookForPolling() { return look }
        }
        return nil
    }

    @Test func testThatChangesTheClusterHasMoreTime() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("jobs/busy", ttl: .seconds(15))
        let limit = StuckTestWatchdog.maxActiveLooks
        let look = try await firstIntervention(within: 2 * limit) { try await lease.update(value: [1]) }
        #expect(try #require(look) >= limit)
        await client.close()
    }

    @Test func testThatOnlyReadsIsPolling() async throws {
        let client = cluster.client()
        let limit = StuckTestWatchdog.maxPollingLooks
        let look = try await firstIntervention(within: 10 * limit) { _ = try await client.get("jobs/polled") }
        #expect(try #require(look) >= limit)
        await client.close()
    }

    @Test func workOfTheClientsThreadIsNoPolling() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("jobs/idle", ttl: .seconds(15))
        let limit = StuckTestWatchdog.maxPollingLooks
        #expect(await firstIntervention(within: 10 * limit) { _ = lease.isHeld } != nil)
        // Each connection that closes lets the client's thread take a turn, and read the clock.
        let look = await firstIntervention(within: limit) {
            cluster.isolate(client)
            cluster.reconnect(client)
        }
        #expect(look == nil)
        await client.close(within: .zero)
    }
}
