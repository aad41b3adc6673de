import Leasehold
import LeaseholdTesting
import Testing

/// Records through the SDK.
struct RecordTests {
    let cluster = InMemoryCluster()

    @Test func waiterContinuesWhereTheHolderStopped() async throws {
        let (one, two) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let first = try await one.acquire("imports/orders", ttl: .seconds(15))
        #expect(first.record == nil)
        async let waiting = two.acquire("imports/orders", ttl: .seconds(15), wait: .forever)
        await cluster.advance(by: .seconds(1))
        let version = try await first.save("41".utf8)
        #expect(first.record?.version == version)
        try await first.release()

        let second = try await waiting
        #expect(second.record?.contentString == "41" && second.record?.version == version)
        #expect(try await one.list(prefix: "imports/").leases.map(\.recordVersion) == [version])
        try await second.release()
        #expect(try await one.get("imports/orders").recordVersion == version)
        #expect(try await one.get("imports/other").recordVersion == nil)
        await one.close()
        await two.close()
    }

    @Test func lastOfOverlappingSavesWins() async throws {
        actor Counter {
            var count: UInt8 = 0

            func saveNext(to lease: Lease) async throws {
                count += 1
                try await lease.save([count])
            }
        }
        let (client, counter) = (cluster.client(), Counter())
        let lease = try await client.acquire("imports/orders", ttl: .seconds(3_600))
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<50 {
                group.addTask(priority: number < 25 ? .low : .high) { try await counter.saveNext(to: lease) }
            }
        }
        #expect(try await client.getRecord("imports/orders")?.content == [50])
        #expect(lease.record?.content == [50])
        await client.close()
    }

    /// After a broken connection, the client repeats both saves, in either order.
    @Test func overtakenSaveSucceedsAndKeepsItsTTL() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("imports/orders", ttl: .seconds(86_400))
        for round in 1...UInt8(12) {
            let ttl = Duration.seconds(Int(round) * 3_600)
            cluster.isolate(client)
            let earlier = try await client.startCall { try await lease.save([round, 1], ttl: ttl) }
            let later = try await client.startCall { try await lease.save([round, 2]) }
            cluster.reconnect(client)
            await cluster.advance(by: .seconds(10))
            _ = try await (earlier.value, later.value)
            let record = try await client.getRecord("imports/orders")
            #expect(record?.content == [round, 2] && record?.ttl == ttl)
            #expect(lease.record == record)
        }
        await client.close()
    }

    @Test func saveWhoseTTLWasTakenOverNeverSaysThatNothingWasDone() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("imports/orders", ttl: .seconds(86_400))
        cluster.beginOutage()
        await cluster.advance(by: .seconds(1))
        let earlier = try await client.startCall { try await lease.save([1], ttl: .seconds(60), timeout: .seconds(1)) }
        let later = try await client.startCall { try await lease.save([2]) }
        await cluster.advance(by: .seconds(2))
        await #expect(throws: LeaseholdError.unknown(.timedOut)) { try await earlier.value }
        cluster.endOutage()
        _ = try await cluster.withAdvancingTime { try await later.value }
        #expect(lease.record?.ttl == .seconds(60))
        await client.close()
    }

    @Test func revokedHolderCannotSave() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("imports/orders", ttl: .seconds(15))
        try await lease.save("1".utf8)
        try await cluster.revoke(lease)
        await #expect(throws: LeaseLostError.self) { try await lease.save("2".utf8) }
        #expect(try await client.getRecord("imports/orders")?.contentString == "1")
        await client.close()
    }

    @Test func recordWithoutAHolderIsWrittenByVersion() async throws {
        let client = cluster.client()
        let version = try await client.putRecord("config", "a".utf8, replacing: 0, ttl: .seconds(60))
        await #expect(throws: LeaseholdError.refused(.versionMismatch(current: version))) {
            try await client.deleteRecord("config", replacing: 0)
        }
        #expect(try await client.getRecord("config")?.ttl == .seconds(60))
        await cluster.advance(by: .seconds(62))
        #expect(try await client.getRecord("config") == nil)
        await client.close()
    }
}
