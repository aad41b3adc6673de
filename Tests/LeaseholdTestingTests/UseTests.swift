import Leasehold
import LeaseholdTesting
import Testing

/// Ways to use leases that go wrong in other clients.
struct UseTests {
    let cluster = InMemoryCluster()

    @Test func taskThatWaitsForItsOwnLeaseGetsAnError() async throws {
        let client = cluster.client()
        try await client.withLease("cases/nested", ttl: .seconds(15)) { lease in
            await #expect(throws: LeaseholdError.notDone(.deadlock)) {
                try await client.withLease("cases/nested", ttl: .seconds(15), wait: .forever) { _ in }
            }
            // Also through another lease.
            _ = try await client.withLease("cases/other", ttl: .seconds(15)) { _ in
                await #expect(throws: LeaseholdError.notDone(.deadlock)) {
                    try await client.lead("cases/nested", ttl: .seconds(15)) { _ in }
                }
            }
            // Another task may wait until this one has returned.
            let next = Task {
                try await client.withLease("cases/nested", ttl: .seconds(15), wait: .forever) { next in next.token }
            }
            while try await client.waiters(for: "cases/nested").isEmpty { await Task.yield() }
            _ = try await lease.release()
            let token = try await next.value
            #expect(token > lease.token)
        }
        await client.close()
    }

    @Test func shortLeasesAreAllowedAndRenewed() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("jobs/short", ttl: .seconds(2))
        await cluster.advance(by: .seconds(30))
        #expect(lease.isHeld)
        _ = try await lease.release()
        await client.close()
    }

    @Test func droppedLeaseIsRenewedUntilTheClose() async throws {
        struct Failure: Error {}
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        func handleRequest() async throws {
            let lease = try await client.acquire("cases/dropped", ttl: .seconds(15))
            #expect(lease.isHeld)
            throw Failure()
        }
        await #expect(throws: Failure.self) { try await handleRequest() }
        #expect(await events.first { $0.name == "lease_dropped" } != nil)
        // The work may still run.
        #expect(try await other.get("cases/dropped").isHeld)
        await cluster.advance(by: .seconds(100))
        #expect(try await other.get("cases/dropped").isHeld)
        await client.close()
        await cluster.advance(by: .seconds(20))
        #expect(try await other.get("cases/dropped").isHeld == false)
        #expect(await events.first { $0.name == "lease_lost" }?.metadata["reason"] == "dropped")
        await other.close()
    }

    @Test func leaderContinuesAfterAnError() async throws {
        struct Failed: Error {}
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        let attempts = Signal<Int>()
        let leader = Task {
            var count = 0
            return try await client.lead("jobs/sql", ttl: .seconds(15)) { _ in
                count += 1
                attempts.send(count)
                if count < 4 { throw Failed() }
                return count
            }
        }
        for expected in 1...4 {
            async let attempt = attempts.next()
            await cluster.advance(by: .seconds(6))
            #expect(await attempt == expected)
        }
        #expect(try await leader.value == 4)
        #expect(events.all.count { $0.name == "body_failed" } == 3)
        await client.close()
    }

    @Test func membersAreChosenInTurn() async throws {
        let (client, observer) = (cluster.client(), cluster.client())
        var leases: [Lease] = []
        for number in 1...3 {
            leases.append(
                try await client.acquire(
                    "services/api", ttl: .seconds(15), value: "10.0.0.\(number):80".utf8, capacity: Lease.unlimited))
        }
        let api = try observer.observe("services/api").cached()
        #expect(throws: LeaseholdError.refused(.nameInvalid)) { try observer.observe("").cached() }
        while api.isStale { await Task.yield() }
        let chosen = (0..<6).compactMap { _ in api.nextMember()?.valueString }
        #expect(Set(chosen.prefix(3)).count == 3 && Array(chosen.prefix(3)) == Array(chosen.suffix(3)))
        _ = try await leases.removeFirst().release()
        while api.members.count > 2 { await Task.yield() }
        #expect((0..<4).allSatisfy { _ in api.nextMember()?.valueString != "10.0.0.1:80" })
        for lease in leases { _ = try await lease.release() }
        while !api.members.isEmpty { await Task.yield() }
        #expect(api.nextMember() == nil && api.leader == nil)
        await client.close()
        await observer.close()
    }

    @Test func waitForAnOwnUnscopedLeaseIsReported() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        // No warning: the lease was released before.
        try await client.acquire("cases/own", ttl: .seconds(15)).release()
        let lease = try await client.acquire("cases/own", ttl: .seconds(15), wait: .forever)
        let next = Task { try await client.acquire("cases/own", ttl: .seconds(15), wait: .forever) }
        let warning = await events.first { $0.name == "waiting_for_own_lease" }
        #expect(warning == .waitingForOwnLease(name: lease.name, token: lease.token))
        try await lease.release()
        #expect(try await next.value.token > lease.token)
        await client.close()
    }
}
