import Leasehold
import LeaseholdTesting
import Testing

/// Watches of clients in a cluster in memory.
struct WatchingTests {
    /// Returns the next changes of a watch; fewer if it requires a resync.
    private static func take(_ count: Int, from changes: inout WatchEvents.Iterator) async throws -> [LeaseChange] {
        var taken: [LeaseChange] = []
        while taken.count < count, case .changed(let change) = try await changes.next() { taken.append(change) }
        return taken
    }

    /// Returns the current position.
    private static func now(_ client: LeaseClient) async throws -> WatchPosition {
        WatchPosition(try await client.get("any").readPoint)
    }

    @Test func changesArriveInOrderWithTheirReasons() async throws {
        let cluster = InMemoryCluster()
        let (client, watcher) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        var changes = watcher.watch(prefix: "jobs/", after: try await Self.now(watcher)).makeAsyncIterator()

        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15), value: Array("a".utf8))
        _ = try await client.acquire("other", ttl: .seconds(15))
        try await lease.update(value: Array("b".utf8))
        _ = try await lease.release()

        let received = try await Self.take(3, from: &changes)
        #expect(received.map(\.kind) == [.granted, .updated, .ended(.released)])
        #expect(received.map(\.valueString) == ["a", "b", ""])
        #expect(received.allSatisfy { $0.name == "jobs/nightly" && $0.holder == "one" && $0.token == lease.token })
        #expect(received.map(\.position) == received.map(\.position).sorted())

        // Another watch continues from the text of a position.
        let kept = try #require(WatchPosition(received[0].position.description))
        var later = watcher.watch(name: "jobs/nightly", after: kept).makeAsyncIterator()
        #expect(try await Self.take(2, from: &later) == Array(received.dropFirst()))
        await client.close()
        await watcher.close()
    }

    @Test func isolatedWatcherCatchesUp() async throws {
        let cluster = InMemoryCluster()
        let (client, watcher) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let lease = try await client.acquire("jobs/a", ttl: .seconds(15))
        var changes = watcher.watch(name: "jobs/a", after: try await Self.now(watcher)).makeAsyncIterator()
        try await lease.update(value: [1])
        #expect(try await Self.take(1, from: &changes).map(\.value) == [[1]])

        cluster.isolate(watcher)
        try await lease.update(value: [2])
        await cluster.advance(by: .seconds(30))
        cluster.isolate(client)
        await cluster.advance(by: .seconds(30))
        cluster.reconnect(watcher)
        await cluster.advance(by: .seconds(30))

        let received = try await Self.take(2, from: &changes)
        #expect(received.map(\.kind) == [.updated, .ended(.expired)] && received.first?.value == [2])
        await watcher.close()
        await client.close()
    }

    @Test func slowReaderMissesNothing() async throws {
        let cluster = InMemoryCluster()
        let (client, watcher) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("jobs/a", ttl: .seconds(15))
        var changes = watcher.watch(prefix: "", after: try await Self.now(watcher)).makeAsyncIterator()
        try await lease.update(value: [0, 0])
        #expect(try await Self.take(1, from: &changes).count == 1)
        // More events than the buffer of a subscription can hold.
        let values = (1...2_500).map { [UInt8($0 / 256), UInt8($0 % 256)] }
        for value in values { try await lease.update(value: value) }
        #expect(try await Self.take(values.count, from: &changes).map(\.value) == values)
        await client.close()
        await watcher.close()
    }

    @Test func trap54_watchBehindTheEventLogRequiresAResync() async throws {
        let cluster = InMemoryCluster()
        let (client, watcher) = (cluster.client(), cluster.client())
        let start = try await Self.now(watcher)
        let lease = try await client.acquire("jobs/a", ttl: .seconds(15))
        for number in 0..<600 { try await lease.update(value: [UInt8](repeating: UInt8(number % 251), count: 4_096)) }

        var changes = watcher.watch(prefix: "jobs/", after: start).makeAsyncIterator()
        guard case .resyncRequired(let point) = try await changes.next() else {
            Issue.record("what is forgotten is passed over in silence")
            return
        }
        #expect(point > start)
        _ = try await lease.release()
        #expect(try await Self.take(1, from: &changes).map(\.kind) == [.ended(.released)])
        await client.close()
        await watcher.close()
    }

    @Test func leaderChangesReportEveryChange() async throws {
        let cluster = InMemoryCluster()
        let (one, two, observer) = (cluster.client(holder: "one"), cluster.client(holder: "two"), cluster.client())
        var observed = observer.observe("services/scheduler").makeAsyncIterator()
        #expect(try await observed.next()?.leader == nil)

        let lease = try await one.acquire("services/scheduler", ttl: .seconds(15), value: Array("a:1".utf8))
        let first = try #require(try await observed.next()?.leader)
        #expect(first.label == "one" && first.valueString == "a:1" && first.token == lease.token)
        _ = try await lease.release()
        #expect(try #require(try await observed.next()).leader == nil)
        let next = try await two.acquire("services/scheduler", ttl: .seconds(15))
        #expect(try await observed.next()?.leader?.token == next.token)
        for client in [one, two, observer] { await client.close() }
    }

    @Test func watchEndsWithItsTaskOrClient() async throws {
        let cluster = InMemoryCluster()
        let watcher = cluster.client()
        let cancelled = Task { for try await _ in watcher.watch(prefix: "") { Issue.record("nothing happens") } }
        cancelled.cancel()
        try await cancelled.value
        let stopped = Task { for try await _ in watcher.watch(prefix: "") { Issue.record("nothing happens") } }
        _ = try await watcher.get("any")
        await watcher.close()
        try await stopped.value
        await #expect(throws: LeaseholdError.self) {
            for try await _ in cluster.client().watch(name: "") { Issue.record("there is no such lease") }
        }
    }

    @Test(.timeLimit(.minutes(5))) func stalenessEndsAfterTheBufferWasFull() async throws {
        let cluster = InMemoryCluster()
        let (client, observer) = (cluster.client(), cluster.client())
        let lease = try await client.acquire("services/scheduler", ttl: .seconds(600))
        var observed = observer.observe(lease.name).makeAsyncIterator()
        #expect(try await observed.next()?.isStale == false)
        try await lease.update(value: "before".utf8)
        #expect(try await observed.next()?.leader?.valueString == "before")

        cluster.isolate(observer)
        await cluster.advance(by: .seconds(10))
        var last = try await observed.next()
        #expect(last?.isStale == true)
        // More events than the buffer of a subscription can hold.
        for number in 1...1_100 { try await lease.update(value: "\(number)".utf8) }
        cluster.reconnect(observer)
        await cluster.advance(by: .seconds(10))
        while last?.isStale == true { last = try await observed.next() }
        #expect(last?.leader?.valueString == "1100")
        await client.close()
        await observer.close()
    }

    @Test func leaderIsStaleDuringAResync() async throws {
        let cluster = InMemoryCluster()
        let (client, observer) = (cluster.client(), cluster.client())
        let old = try await client.acquire("services/scheduler", ttl: .seconds(15))
        var observed = observer.observe(old.name).makeAsyncIterator()
        #expect(try await observed.next()?.leader?.token == old.token)
        // The watch starts with the next element. By then the cluster has discarded its first events.
        try await old.release()
        let new = try await client.acquire(old.name, ttl: .seconds(15))
        for number in 0..<600 { try await new.update(value: [UInt8](repeating: UInt8(number % 251), count: 4_096)) }

        let stale = try #require(try await observed.next())
        try #require(stale.isStale && stale.leader?.token == old.token)
        let current = try #require(try await observed.next())
        #expect(!current.isStale && current.leader?.token == new.token)
        await client.close()
        await observer.close()
    }

    @Test(.timeLimit(.minutes(5))) func omittedMembersAppearWhenOthersLeave() async throws {
        let cluster = InMemoryCluster()
        let (client, observer) = (cluster.client(), cluster.client())
        var leases: [Lease] = []
        // The values exceed the 256 KiB of a read.
        let value = [UInt8](repeating: 1, count: 4_096)
        for _ in 0..<70 {
            leases.append(
                try await client.acquire("services/api", ttl: .seconds(15), value: value, capacity: Lease.unlimited))
        }
        let api = try observer.observe("services/api").cached()
        while api.isStale { try await Task.sleep(for: .milliseconds(1)) }
        #expect(api.members.count < leases.count)

        for lease in leases.prefix(20) { try await lease.release() }
        let expected = leases.dropFirst(20).map(\.token)
        while api.isStale || api.leader?.token != expected.first { try await Task.sleep(for: .milliseconds(1)) }
        #expect(api.members.map(\.token) == expected)
        await client.close()
        await observer.close()
    }
}
