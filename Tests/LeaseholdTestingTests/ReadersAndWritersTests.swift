import Leasehold
import LeaseholdTesting
import Testing

/// Readers, writers, and semaphores that change their size.
struct ReadersAndWritersTests {
    let cluster = InMemoryCluster()

    private func read(_ client: LeaseClient, wait: LeaseWait = .none) async throws -> Lease {
        try await client.acquire("catalog", ttl: .seconds(15), wait: wait, capacity: Lease.shared)
    }

    private func waitForQueue(of name: String, count: Int, _ client: LeaseClient) async throws {
        while try await client.waiters(for: name).count < count { await Task.yield() }
    }

    @Test func readerSeesWhatAWriterHasWritten() async throws {
        let client = cluster.client()
        let catalog = FencedResource(["tea": 3])

        try await client.withLease("catalog", ttl: .seconds(15), wait: .forever) { lease in
            try catalog.withState(fencedBy: lease.token) { prices in prices["tea"] = 4 }
        }
        let price = try await client.withSharedLease("catalog", ttl: .seconds(15), wait: .forever) { lease in
            try catalog.read(fencedBy: lease.token) { prices in prices["tea"] }
        }

        #expect(price == 4)
        await client.close()
    }

    @Test func writerWaitsForReadersAndHoldsBackLaterOnes() async throws {
        let client = cluster.client()
        let readers = [try await read(client), try await read(client)]
        let writing = Task { try await client.acquire("catalog", ttl: .seconds(15), wait: .forever) }
        try await waitForQueue(of: "catalog", count: 1, client)
        let reading = Task { try await read(client, wait: .forever) }
        try await waitForQueue(of: "catalog", count: 2, client)
        let waiters = try await client.waiters(for: "catalog")
        #expect(waiters.map(\.capacity) == [1, Lease.shared])
        #expect(try await client.get("catalog").holders.map(\.capacity) == [Lease.shared, Lease.shared])
        #expect(try await client.check("catalog", token: readers[0].token).capacity == Lease.shared)

        for reader in readers { try await reader.release() }
        let writer = try await writing.value
        #expect(try await client.get("catalog").holders.map(\.token) == [writer.token])
        try await writer.release()
        #expect(try await reading.value.token > writer.token)
        await client.close()
    }

    @Test func readerCannotTransferToAWriterWhileAnotherReads() async throws {
        let client = cluster.client()
        let (first, second) = (try await read(client), try await read(client))
        let writing = Task { try await client.acquire("catalog", ttl: .seconds(15), wait: .forever) }
        try await waitForQueue(of: "catalog", count: 1, client)
        let writer = try await client.waiters(for: "catalog")[0].claimID
        await #expect(throws: LeaseholdError.refused(.transferBlocked)) { _ = try await first.transfer(to: writer) }
        try await first.release()
        _ = try await second.transfer(to: writer)
        #expect(try await writing.value.token > second.token)
        await client.close()
    }

    @Test func holderCannotWaitForItsOwnLease() async throws {
        let client = cluster.client()
        try await client.withSharedLease("catalog", ttl: .seconds(15)) { _ in
            for capacity in [1, 5, Lease.shared] {
                await #expect(throws: LeaseholdError.notDone(.deadlock)) {
                    try await client.acquire("catalog", ttl: .seconds(15), wait: .forever, capacity: capacity)
                }
            }
            // Without a wait, a second read cannot block.
            try await client.withSharedLease("catalog", ttl: .seconds(15)) { _ in }
        }
        await client.close()
    }

    @Test func upgradeOfAnUnscopedReadIsReported() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        // Readers do not wait for each other, so the second one causes no warning.
        let (first, second) = (try await read(client), try await read(client, wait: .forever))
        let writing = Task { try await client.acquire("catalog", ttl: .seconds(15), wait: .forever) }
        let warning = await events.first { $0.name == "waiting_for_own_lease" }
        #expect(warning == .waitingForOwnLease(name: "catalog", token: second.token))
        for reader in [first, second] { try await reader.release() }
        try await writing.value.release()
        await client.close()
    }

    @Test func semaphoreGrowsByARollingDeployment() async throws {
        let client = cluster.client()
        let old = try await client.acquire("databases/orders", ttl: .seconds(15), capacity: 2)
        func migrate(_ permit: Lease) async throws {
            let third = Task {
                try await client.acquire("databases/orders", ttl: .seconds(15), wait: .forever, capacity: 5)
            }
            try await waitForQueue(of: "databases/orders", count: 1, client)
            #expect(try await client.get("databases/orders").capacity == 2)
            try await old.release()
            let others = [try await third.value, try await client.acquire(permit.name, ttl: .seconds(15), capacity: 5)]
            let status = try await client.get("databases/orders")
            #expect(status.capacity == 5 && status.holderCount == 3)
            for other in others { try await other.release() }
        }

        try await client.withPermit("databases/orders", of: 5, ttl: .seconds(15), wait: .forever) { permit in
            try await migrate(permit)
        }

        await client.close()
    }

    @Test func resourceOrdersReadsWithWritesButNotWithEachOther() throws {
        let resource = FencedResource(0)
        let tokens = (0...5).map { Lease.Token(rawValue: $0) }
        try resource.withState(fencedBy: tokens[1]) { $0 = 1 }
        #expect(try resource.read(fencedBy: tokens[3]) { $0 } == 1)
        #expect(try resource.read(fencedBy: tokens[2]) { $0 } == 1)
        #expect(throws: StaleTokenError(token: tokens[1], highestToken: tokens[3])) {
            try resource.withState(fencedBy: tokens[1]) { $0 = 2 }
        }
        try resource.withState(fencedBy: tokens[4]) { $0 = 4 }
        #expect(try resource.read(fencedBy: tokens[4]) { $0 } == 4)
        for resource in [resource, FencedResource(4, highestToken: resource.highestToken)] {
            #expect(throws: StaleTokenError(token: tokens[3], highestToken: tokens[4])) {
                try resource.read(fencedBy: tokens[3]) { $0 }
            }
        }
    }
}
