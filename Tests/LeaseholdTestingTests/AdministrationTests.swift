import Leasehold
import LeaseholdTesting
import Testing

/// Administration, and reads of tokens and past tenures.
struct AdministrationTests {
    let cluster = InMemoryCluster()

    @Test func tokenIsCurrentDuringItsTenure() async throws {
        let client = cluster.client()
        let first = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        let status = try await client.check("jobs/nightly", token: first.token)
        #expect(status.capacity == 1)
        #expect((Duration.seconds(1)...(.seconds(15))).contains(status.remaining))

        try await first.release()
        await #expect(throws: LeaseholdError.refused(.staleToken(newest: nil))) {
            try await client.check("jobs/nightly", token: first.token)
        }
        let second = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        await #expect(throws: LeaseholdError.refused(.staleToken(newest: second.token))) {
            try await client.check("jobs/nightly", token: first.token)
        }
        await client.close()
    }

    @Test func revokedLeaseReportsTheReasonAndIsHeldForItsGracePeriod() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        let remaining = try await client.administrator(named: "ann")
            .revoke(lease.name, claim: lease.claimID, grace: .seconds(60), note: "host maintenance")
        #expect(remaining == .seconds(60))
        await cluster.advance(by: .seconds(10))
        #expect(lease.isHeld)
        #expect(lease.pendingEndReason == .revoked(by: "ann", note: "host maintenance"))
        await cluster.advance(by: .seconds(60))

        #expect(!lease.isHeld)
        #expect(try await lease.waitUntilLost().reason == .revoked(by: "ann", note: "host maintenance"))
        await client.close()
    }

    @Test func textOfATokenIsNoClaimID() {
        #expect(Lease.ClaimID("c173")?.description == "c173")
        #expect(Lease.ClaimID(Lease.Token(rawValue: 173).description) == nil)
    }

    @Test func immediateRevocationWithAGracePeriodIsRefused() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a", ttl: .seconds(60))
        await #expect(throws: LeaseholdError.self) {
            try await client.administrator(named: "ann")
                .revoke("a", claim: lease.claimID, grace: .seconds(1), immediately: true)
        }
        #expect(try await client.get("a").holders.map(\.claimID) == [lease.claimID])
        await client.close()
    }

    @Test func immediatelyRevokedLeaseCanBeAcquiredByAnotherClient() async throws {
        let (client, other) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        try await cluster.revoke(lease)
        let next = try await other.acquire("jobs/nightly", ttl: .seconds(15))
        #expect(next.token > lease.token)
        await cluster.advance(by: .seconds(6))

        #expect(!lease.isHeld)
        #expect(try await lease.waitUntilLost().reason == .revoked(by: "test", note: ""))
        await #expect(throws: LeaseholdError.refused(.ended(.revoked(by: "test", note: "")))) {
            try await cluster.revoke(lease)
        }
        await client.close()
        await other.close()
    }

    @Test func historyListsTheNewestTenureFirst() async throws {
        let client = cluster.client(holder: "one")
        let first = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        await cluster.advance(by: .seconds(30))
        try await first.release()
        let second = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        try await cluster.revoke(second)

        let tenures = try await client.history(of: "jobs/nightly")
        #expect(tenures.map(\.token) == [second.token, first.token])
        #expect(tenures.map(\.reason) == [.revoked(by: "test", note: ""), .released])
        #expect(tenures.map(\.holder) == ["one", "one"])
        let duration = try #require(tenures.last).duration
        #expect((Duration.seconds(29)...(.seconds(31))).contains(duration))
        await client.close()
    }

    @Test func holderTransfersItsLeaseToAChosenWaiter() async throws {
        let clients = (1...3).map { cluster.client(holder: "v\($0)") }
        let lease = try await clients[0].acquire("services/scheduler", ttl: .seconds(15))
        let second = Task { try await clients[1].acquire("services/scheduler", ttl: .seconds(15), wait: .forever) }
        while try await clients[0].waiters(for: lease.name).count < 1 { await cluster.advance(by: .milliseconds(10)) }
        let third = Task { try await clients[2].acquire("services/scheduler", ttl: .seconds(15), wait: .forever) }
        while try await clients[0].waiters(for: lease.name).count < 2 { await cluster.advance(by: .milliseconds(10)) }

        let queue = try await clients[0].waiters(for: lease.name)
        #expect(queue.map(\.label) == ["v2", "v3"])
        let token = try await lease.transfer(to: try #require(queue.last).claimID)

        let successor = try await third.value
        #expect(successor.token == token)
        #expect(!lease.isHeld)
        try await successor.release()
        #expect(try await second.value.token > token)
        for client in clients { await client.close() }
    }

    @Test func quotaRefusesTheClaimThatExceedsIt() async throws {
        let client = cluster.client()
        let administrator = client.administrator(named: "ann")
        try await administrator.setQuota(prefix: "jobs/", maxClaims: 1)
        _ = try await client.acquire("jobs/nightly", ttl: .seconds(15))

        await #expect(throws: LeaseholdError.refused(.quotaExceeded(prefix: "jobs/", limit: 1))) {
            _ = try await client.acquire("jobs/weekly", ttl: .seconds(15))
        }
        #expect(try await administrator.quotas() == [ClaimQuota(prefix: "jobs/", maxClaims: 1, claimCount: 1)])
        try await administrator.setQuota(prefix: "jobs/", maxClaims: nil)
        _ = try await client.acquire("jobs/weekly", ttl: .seconds(15))
        #expect(try await administrator.quotas().isEmpty)
        await client.close()
    }

    @Test(arguments: [["a"], ["a", "b"]]) func resultOfABodyThatARevocationHasCancelledIsALoss(names: [String])
        async throws
    {
        let (client, begun) = (cluster.client(), Signal<Lease>())
        @Sendable func body(_ lease: Lease) async {
            begun.send(lease)
            try? await Task.sleep(for: .seconds(3_600))
        }
        let work = Task {
            guard names.count > 1 else { return try await client.withLease("a", ttl: .seconds(60)) { await body($0) } }
            try await client.withLeases(names, ttl: .seconds(60)) { await body($0[0]) }
        }
        let lease = try #require(await begun.next())
        _ = try await client.administrator(named: "ann").revoke("a", claim: lease.claimID, grace: .seconds(60))
        await cluster.advance(by: .seconds(25))
        let loss = await #expect(throws: LeaseLostError.self) { try await work.value }
        #expect(loss?.reason.code == "revoked")
        await client.close()
    }

    @Test(arguments: [0, 60]) func endByAnAdministratorIsReportedAlthoughTheBodyStops(grace: Int)
        async throws
    {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        let begun = Signal<Lease>()
        let work = Task {
            try await client.withLease("jobs/nightly", ttl: .seconds(60)) { lease in
                begun.send(lease)
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        let lease = try #require(await begun.next())
        let waiting = Task { try await lease.waitUntilLost() }
        let administrator = client.administrator(named: "ann")
        try await administrator.revoke(lease.name, claim: lease.claimID, grace: .seconds(grace), note: "move")
        await cluster.advance(by: .seconds(25))

        let loss = try #require(await #expect(throws: LeaseLostError.self) { try await work.value })
        #expect(loss.reason == .revoked(by: "ann", note: "move"))
        #expect(try await waiting.value == loss)
        #expect(await events.first { ["lease_lost", "lease_released"].contains($0.name) } == .lost(loss))
        await client.close()
    }
}
