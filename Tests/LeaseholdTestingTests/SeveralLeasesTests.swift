import Leasehold
import LeaseholdTesting
import Testing

/// `withLeases`: the order, one wait for all leases, and losses.
struct SeveralLeasesTests {
    let cluster = InMemoryCluster()
    let client: LeaseClient
    let other: LeaseClient

    init() { (client, other) = (cluster.client(holder: "one"), cluster.client(holder: "two")) }

    private func holders(_ names: String...) async throws -> [String] {
        var labels: [String] = []
        for name in names { labels.append(try await other.get(name).holders.first?.label ?? "") }
        return labels
    }

    private func waitForWaiter(of name: String) async throws {
        while try await other.waiters(for: name).isEmpty { await Task.yield() }
    }

    private func stop() async {
        await client.close()
        await other.close()
    }

    @Test func leasesAreAcquiredInByteOrderAndPassedInTheCallersOrder() async throws {
        // Swift considers the two forms of the accent equal.
        let names = ["\u{E9}", "b", "e\u{301}", "B", "b"]
        let leases = try await client.withLeases(names, ttl: .seconds(15)) { leases in
            let labels = try await holders("B", "b")
            #expect(labels == ["one", "one"])
            return leases
        }
        #expect(leases.map { Array($0.name.utf8) } == names.map { Array($0.utf8) })
        #expect(leases[1] === leases[4])
        let tokens = [3, 1, 2, 0].map { leases[$0].token }
        #expect(tokens == tokens.sorted() && Set(tokens).count == 4)
        #expect(try await holders("B", "b") == ["", ""])
        await stop()
    }

    @Test func oppositeOrdersDoNotDeadlock() async throws {
        @Sendable func copy(from source: Lease, to target: Lease) async throws {
            try source.check()
            try target.check()
        }
        try await withThrowingTaskGroup { group in
            for (client, source, target) in [(client, "a", "b"), (other, "b", "a")] {
                group.addTask { for _ in 0..<20 { try await run(client, source, target) } }
            }
            try await group.waitForAll()
        }
        await stop()

        @Sendable func run(_ client: LeaseClient, _ source: String, _ target: String) async throws {
            try await client.withLeases([source, target], ttl: .seconds(15), wait: .upTo(.seconds(30))) { leases in
                try await copy(from: leases[0], to: leases[1])
            }
        }
    }

    @Test func oneWaitCoversAllLeasesAndAFailureReleasesThem() async throws {
        let first = try await other.acquire("a", ttl: .seconds(600))
        let second = try await other.acquire("b", ttl: .seconds(600))
        let call = Task {
            try await client.withLeases(["a", "b"], ttl: .seconds(15), wait: .upTo(.seconds(30))) { _ in }
        }
        try await waitForWaiter(of: "a")
        await cluster.advance(by: .seconds(20))
        try await first.release()
        try await waitForWaiter(of: "b")
        #expect(try await holders("a") == ["one"])
        await cluster.advance(by: .seconds(12))
        // A wait of its own for the second lease would end with a grant now.
        try await second.release()
        let error = await #expect(throws: LeaseholdError.self) { try await call.value }
        #expect(error?.code == "held")
        #expect(try await holders("a", "b") == ["", ""])
        await stop()
    }

    @Test func lossDuringTheWaitReleasesAllAndStartsAgain() async throws {
        let last = try await other.acquire("c", ttl: .seconds(600))
        let call = Task {
            try await client.withLeases(["a", "b", "c"], ttl: .seconds(15), wait: .forever) { $0.map(\.isHeld) }
        }
        try await waitForWaiter(of: "c")
        let claim = try #require(await other.get("a").holders.first).claimID
        try await other.administrator(named: "ann").revoke("a", claim: claim, immediately: true)
        let first = try await other.acquire("a", ttl: .seconds(600))
        await cluster.advance(by: .seconds(6))
        try await waitForWaiter(of: "a")
        #expect(try await holders("b") == [""])
        try await first.release()
        try await last.release()
        #expect(try await call.value == [true, true, true])
        await stop()
    }

    @Test(arguments: [0, 1]) func lossOfOneLeaseCancelsTheBody(index: Int) async throws {
        let error = await #expect(throws: LeaseLostError.self) {
            try await client.withLeases(["a", "b"], ttl: .seconds(15)) { leases in
                try await cluster.revoke(leases[index])
                await cluster.advance(by: .seconds(6))
                #expect(leases[1 - index].isHeld)
                try await Task.sleep(for: .seconds(600))
            }
        }
        #expect(error?.name == ["a", "b"][index])
        #expect(try await holders("a", "b") == ["", ""])
        await stop()
    }

    @Test(arguments: [false, true]) func cancellationOrStopDuringTheWaitReleasesAll(stops: Bool) async throws {
        let last = try await other.acquire("b", ttl: .seconds(600))
        let call = Task { try await client.withLeases(["a", "b"], ttl: .seconds(15), wait: .forever) { _ in } }
        try await waitForWaiter(of: "b")
        if stops {
            await client.close()
            await #expect(throws: LeaseholdError.notDone(.stopped)) { try await call.value }
        } else {
            call.cancel()
            await #expect(throws: CancellationError.self) { try await call.value }
        }
        #expect(try await holders("a") == [""])
        try await last.release()
        await stop()
    }

    @Test func mistakesAreReportedBeforeAnyWait() async throws {
        let first = try await other.acquire("a", ttl: .seconds(600))
        func error(_ names: [String]) async -> String? {
            await #expect(throws: LeaseholdError.self) {
                try await client.withLeases(names, ttl: .seconds(15), wait: .forever) { _ in }
            }?.code
        }
        #expect(await error(["a", String(repeating: "z", count: 256)]) == "name_invalid")
        #expect(await error((0...100).map { "a\($0)" }) == "usage")
        let nested = try await client.withLeases(["b", "c"], ttl: .seconds(15)) { _ in await error(["a", "c"]) }
        #expect(nested == "deadlock")
        try await first.release()
        await stop()
    }
}
