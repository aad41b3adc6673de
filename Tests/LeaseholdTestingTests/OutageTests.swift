import Leasehold
import Testing

@testable import LeaseholdTesting

/// Clients that cannot reach the cluster.
struct OutageTests {
    let cluster = InMemoryCluster()

    @Test func memberWorksBeforeItIsRegistered() async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        cluster.isolate(client)
        try await client.register("services/api", value: "starting".utf8, ttl: .seconds(15)) { member in
            #expect(!member.isRegistered && member.claimID == nil)
            try await member.update(value: "ready".utf8)
            await cluster.advance(by: .seconds(60))
            #expect(!member.isRegistered)
            #expect(await events.first { $0.name == "acquire_failed" } != nil)
            cluster.reconnect(client)
            while !member.isRegistered { await cluster.advance(by: .seconds(1)) }
            try await member.waitUntilRegistered()
            #expect(try await other.members(of: "services/api").compactMap(\.valueString) == ["ready"])
        }
        #expect(try await other.members(of: "services/api").isEmpty)
        await client.close()
        await other.close()
    }

    @Test func invalidMemberIsRefusedWithoutACluster() async throws {
        let client = cluster.client()
        cluster.isolate(client)
        await #expect(throws: LeaseholdError.refused(.nameInvalid)) {
            try await client.register("", value: [], ttl: .seconds(15)) { _ in Issue.record("the body runs") }
        }
        await client.close()
    }

    /// Nobody waits for the release of a lost lease, which would take another TTL.
    @Test func lossIsReportedWhenTheBodyReturns() async throws {
        let client = cluster.client()
        let begun = Signal<Void>()
        let task = Task {
            try await client.withLease("cases/late-loss", ttl: .seconds(15)) { _ in
                begun.send()
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        _ = await begun.next()
        cluster.isolate(client)
        await cluster.advance(by: .seconds(16))
        let lostBy = cluster.now
        let loss = await #expect(throws: LeaseLostError.self) { try await task.value }
        #expect(loss?.reason == .expiredLocally)
        // The watchdog would advance the time for a call that waits.
        #expect(cluster.now == lostBy)
        await client.close()
    }

    /// A program whose time limit cancels it must end, although the time stands still.
    @Test func isolatedLeaderEndsWhenItIsCancelled() async throws {
        let client = cluster.client()
        let leader = Task {
            try await client.lead("jobs/billing", ttl: .seconds(15)) { _ in try await Task.sleep(for: .seconds(600)) }
        }
        while try await !cluster.client().get("jobs/billing").isHeld { try await Task.sleep(for: .milliseconds(1)) }
        cluster.isolate(client)
        await cluster.advance(by: .seconds(20))
        leader.cancel()
        await #expect(throws: CancellationError.self) { try await leader.value }
    }

    @Test func observersKnowThatTheirAnswerIsStale() async throws {
        let (client, observer) = (cluster.client(holder: "one"), cluster.client())
        let lease = try await client.acquire("services/scheduler", ttl: .seconds(600), value: "a:1".utf8)
        let observation = try observer.observe("services/scheduler").cached()
        let changes = Signal<HolderChanges.Element>()
        let following = Task { for try await change in observer.observe(lease.name) { changes.send(change) } }
        let first = try #require(await changes.next())
        #expect(first.leader?.token == lease.token && !first.isStale)
        while observation.isStale { await Task.yield() }
        #expect(observation.leader?.valueString == "a:1")

        cluster.isolate(observer)
        await cluster.advance(by: .seconds(10))
        let stale = try #require(await changes.next())
        #expect(stale.leader?.token == lease.token && stale.isStale)
        while !observation.isStale { await Task.yield() }
        cluster.reconnect(observer)
        await cluster.advance(by: .seconds(10))
        let confirmed = try #require(await changes.next())
        #expect(confirmed.leader?.token == lease.token && !confirmed.isStale)
        while observation.isStale { await Task.yield() }
        _ = try await lease.release()
        for client in [client, observer] { await client.close() }
        try await following.value
        while !observation.isStale { await Task.yield() }
    }

    /// A test that forgets to advance the time ends nevertheless.
    @Test func timeAdvancesForATestThatOnlyWaits() async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        cluster.isolate(client)
        #expect(try await lease.waitUntilLost().reason == .expiredLocally)
        await #expect(throws: LeaseholdError.self) { _ = try await client.get("jobs/nightly") }
        let next = try await other.acquire("jobs/nightly", ttl: .seconds(15), wait: .forever)
        #expect(next.token > lease.token)
        await client.close()
        await other.close()
    }

    enum Polled: CaseIterable { case lease, cluster, events }

    @Test(arguments: Polled.allCases) func timeAdvancesForATestThatPolls(_ polled: Polled) async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        cluster.isolate(client)
        func isHeld() async throws -> Bool {
            switch polled {
            case .lease: lease.isHeld
            case .cluster: try await other.get(lease.name).isHeld
            case .events: !events.all.contains { $0.name == "lease_lost" }
            }
        }
        while try await isHeld() { try await Task.sleep(for: .milliseconds(5)) }
        #expect(!lease.isHeld)
        await other.close()
    }
}
