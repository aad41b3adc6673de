import Leasehold
import Testing

@testable import LeaseholdTesting

/// The faults that a test can inject. Without the watchdog, only these tests advance the time.
struct FaultTests {
    let cluster = InMemoryCluster(startsWatchdog: false)

    @Test func leaseSurvivesALeaderChange() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        let lease = try await client.acquire("a", ttl: .seconds(15))
        cluster.changeLeader()
        await cluster.advance(by: .seconds(60))
        await client.flushEvents()
        #expect(events.all.contains { $0.name == "disconnected" })
        #expect(lease.isHeld)
        await client.close(within: .zero)
    }

    @Test func instantElectionLeavesTheClusterAvailable() async throws {
        cluster.changeLeader(electionTime: .zero)
        let client = cluster.client()
        #expect(try await client.acquire("a", ttl: .seconds(15)).isHeld)
        await client.close(within: .zero)
    }

    @Test func outageStopsTheLogClockButNotTheHoldersClock() async throws {
        let (client, observer) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("a", ttl: .seconds(15))
        cluster.beginOutage()
        // The end of an election must not end the outage.
        cluster.changeLeader()
        await cluster.advance(by: .seconds(60))
        #expect(!lease.isHeld)

        cluster.isolate(client)
        cluster.endOutage()
        await cluster.advance(by: .seconds(14))
        #expect(try await observer.get("a").isHeld)
        await cluster.advance(by: .seconds(2))
        #expect(try await !observer.get("a").isHeld)
        await client.close(within: .zero)
        await observer.close(within: .zero)
    }

    @Test func writeDuringAnOutageIsNotDone() async throws {
        let client = cluster.client()
        cluster.beginOutage()
        do {
            _ = try await cluster.withAdvancingTime { try await client.putRecord("a", [1], replacing: 0) }
            Issue.record("the write has succeeded")
        } catch LeaseholdError.notDone {}
        cluster.endOutage()
        #expect(try await cluster.withAdvancingTime { try await client.getRecord("a") } == nil)
        await client.close(within: .zero)
    }

    @Test func retryAfterALostReplyGetsTheOriginalResult() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        cluster.loseNextReply(to: client)
        let version = try await cluster.withAdvancingTime { try await client.putRecord("a", [1], replacing: 0) }
        #expect(try await client.getRecord("a")?.version == version)
        await client.flushEvents()
        #expect(events.all.contains { $0.name == "disconnected" })
        await client.close(within: .zero)
    }

    @Test func onlyAWriteLosesItsReply() async throws {
        let (client, observer) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("renewed", ttl: .seconds(15))
        cluster.loseNextReply(to: client, thenIsolateFor: .seconds(60))
        _ = try await client.get("renewed")
        await cluster.advance(by: .seconds(30))
        #expect(lease.isHeld)
        do {
            _ = try await cluster.withAdvancingTime { try await client.putRecord("a", [1], replacing: 0) }
            Issue.record("the reply has arrived")
        } catch LeaseholdError.unknown {}
        #expect(try await observer.getRecord("a")?.content == [1])
        await client.close(within: .zero)
        await observer.close(within: .zero)
    }

    @Test(arguments: [false, true]) func slowReplyArrivesAfterItsDelay(endsEarly: Bool) async throws {
        let (client, observer) = (cluster.client(), cluster.client())
        _ = try await client.get("a")
        cluster.delayReplies(to: client, by: .milliseconds(200))
        let start = cluster.now
        let write = Task {
            try await client.putRecord("a", [1], replacing: 0)
            return cluster.now - start
        }
        while try await observer.getRecord("a") == nil { await Task.yield() }
        await cluster.advance(by: .milliseconds(199))
        if endsEarly {
            cluster.delayReplies(to: client, by: .zero)
        } else {
            await cluster.advance(by: .milliseconds(1))
        }
        #expect(try await write.value == .milliseconds(endsEarly ? 199 : 200))
        await client.close(within: .zero)
        await observer.close(within: .zero)
    }
}
