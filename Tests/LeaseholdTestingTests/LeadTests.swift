import Leasehold
import LeaseholdTesting
import Testing

struct LeadTests {
    let cluster = InMemoryCluster()

    @Test func trap61_leaderCampaignsAgainAfterItsLeaseWasBroken() async throws {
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
            .breakLease(first.name, claim: first.claimID, grace: .seconds(60), note: "host maintenance")
        await cluster.advance(by: .seconds(10))

        let second = try #require(await iterator.next())
        #expect(second.token > first.token)
        leading.cancel()
        _ = await leading.result
        await client.stop()
    }

    @Test(.timeLimit(.minutes(5))) func leaderGivesUpAfterTooManyFailures() async throws {
        struct Failed: Error {}
        let client = cluster.client()
        var count = 0
        let policy = ErrorPolicy.retry(from: .zero, upTo: .seconds(3_600), maxFailures: 3)
        await #expect(throws: Failed.self) {
            try await client.lead("jobs/sql", ttl: .seconds(15), onError: policy) { _ in
                count += 1
                if count < 10 { throw Failed() }
            }
        }
        #expect(count == 3)
        await client.stop()
    }
}
