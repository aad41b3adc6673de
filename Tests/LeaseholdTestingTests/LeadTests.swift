import Leasehold
import LeaseholdTesting
import Testing

struct LeadTests {
    let cluster = InMemoryCluster()

    @Test func trap61_leaderCampaignsAgainAfterItsLeaseWasRevoked() async throws {
        let client = cluster.client(holder: "one")
        let (terms, continuation) = AsyncStream<Lease>.makeStream()
        let leading = Task {
            try await client.lead("services/scheduler", ttl: .seconds(15)) { lease in
                continuation.yield(lease)
                // The loop ends without an error when it is cancelled.
                while !Task.isCancelled { try? await Task.sleep(for: .milliseconds(1)) }
            }
        }
        var iterator = terms.makeAsyncIterator()
        let first = try #require(await iterator.next())
        _ = try await client.administrator(named: "ann")
            .revoke(first.name, claim: first.claimID, grace: .seconds(60), note: "host maintenance")
        await cluster.advance(by: .seconds(10))

        let second = try #require(await iterator.next())
        #expect(second.token > first.token)
        leading.cancel()
        _ = await leading.result
        await client.close()
    }

    private struct Failure: Error {}

    @Test(.timeLimit(.minutes(5))) func failingLeaderLetsAStandbyGoFirstAndContinuesFromItsRecord() async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let record = try await client.lead("jobs/sql") { lease in
            if let record = lease.record { return record }
            Task { try await other.lead("jobs/sql") { try await $0.save("standby".utf8) } }
            while try await client.waiters(for: "jobs/sql").isEmpty { await Task.yield() }
            throw Failure()
        }
        #expect(record?.contentString == "standby")
        #expect(await events.first { $0.name == "body_failed" }?.level == .warning)
        await client.close()
        await other.close()
    }

    @Test func errorEndsALeaderThatDoesNotRetry() async throws {
        let client = cluster.client()
        await #expect(throws: Failure.self) {
            try await client.lead("jobs/sql", onError: .stop) { _ -> Void in throw Failure() }
        }
        #expect(try await client.get("jobs/sql").isHeld == false)
        await client.close()
    }
}
