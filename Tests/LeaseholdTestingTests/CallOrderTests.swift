import Leasehold
import LeaseholdTesting
import Testing

/// The writes of an actor take effect in the order in which it has called them, even if they overlap.
struct CallOrderTests {
    private actor Counter {
        private var count: UInt8 = 0

        func writeNext(_ write: nonisolated(nonsending) @Sendable (UInt8) async throws -> Void) async throws {
            count += 1
            try await write(count)
        }
    }

    let cluster = InMemoryCluster()

    /// Writes 1 to 50 in overlapping calls. The later tasks have a higher priority, so they overtake where they can.
    private func countTo50(_ write: nonisolated(nonsending) @escaping @Sendable (UInt8) async throws -> Void)
        async throws
    {
        let counter = Counter()
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<50 {
                group.addTask(priority: number < 25 ? .low : .high) { try await counter.writeNext(write) }
            }
        }
    }

    @Test func lastOfOverlappingUpdatesOfALeaseWins() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("imports/orders", ttl: .seconds(3_600))
        try await countTo50 { count in try await lease.update(value: [count]) }
        #expect(try await client.get(lease.name).holders.map(\.value) == [[50]])
        await client.close()
    }

    @Test func lastOfOverlappingUpdatesOfARegistrationWins() async throws {
        let client = cluster.client()
        try await client.register("services/api", value: [0], ttl: .seconds(3_600)) { member in
            try await member.waitUntilRegistered()
            try await countTo50 { count in try await member.update(value: [count]) }
            #expect(try await client.members(of: member.service).map(\.value) == [[50]])
        }
        await client.close()
    }
}
