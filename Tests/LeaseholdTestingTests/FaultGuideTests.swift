import Leasehold
import LeaseholdTesting
import Testing

@Test func leaseSurvivesAFailover() async throws {
    let cluster = InMemoryCluster()
    let lease = try await cluster.client().acquire("invoices", ttl: .seconds(15))
    cluster.changeLeader()
    await cluster.advance(by: .seconds(60))
    #expect(lease.isHeld)
}

/// The first worker of the guide `TestingWithFaults.md`. The guide's test must catch its mistake.
struct FaultGuideMistakeTests {
    func countOrder(_ order: Int, client: LeaseClient, clock: some Clock<Duration>) async throws {
        while true {
            do {
                let record = try await client.getRecord("orders/count")
                let count = record?.contentString.flatMap { Int($0) } ?? 0
                try await client.putRecord("orders/count", "\(count + 1)".utf8, replacing: record?.version ?? 0)
                return
            } catch LeaseholdError.notDone, LeaseholdError.unknown {
                try await clock.sleep(for: .seconds(5))
            }
        }
    }

    @Test func orderIsCountedTwiceIfAReplyIsLost() async throws {
        let cluster = InMemoryCluster()
        let client = cluster.client()

        cluster.loseNextReply(to: client, thenIsolateFor: .seconds(30))
        try await cluster.withAdvancingTime { try await countOrder(7, client: client, clock: cluster.clock) }

        let count = try await client.getRecord("orders/count")?.contentString?.split(separator: " ").first
        #expect(count == "2")
        await client.close()
    }
}

/// The corrected worker of the guide, and the guide's test.
struct FaultGuideTests {
    func countOrder(_ order: Int, client: LeaseClient, clock: some Clock<Duration>) async throws {
        while true {
            do {
                let record = try await client.getRecord("orders/count")
                let fields = record?.contentString?.split(separator: " ").compactMap { Int($0) } ?? [0, 0]
                let count = fields[0]
                let lastOrder = fields[1]
                if order <= lastOrder { return }
                let content = "\(count + 1) \(order)"
                try await client.putRecord("orders/count", content.utf8, replacing: record?.version ?? 0)
                return
            } catch LeaseholdError.notDone, LeaseholdError.unknown {
                try await clock.sleep(for: .seconds(5))
            }
        }
    }

    @Test func orderIsCountedOnceIfAReplyIsLost() async throws {
        let cluster = InMemoryCluster()
        let client = cluster.client()

        cluster.loseNextReply(to: client, thenIsolateFor: .seconds(30))
        try await cluster.withAdvancingTime { try await countOrder(7, client: client, clock: cluster.clock) }

        let count = try await client.getRecord("orders/count")?.contentString?.split(separator: " ").first
        #expect(count == "1")
        await client.close()
    }
}
