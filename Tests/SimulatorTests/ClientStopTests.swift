import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import Testing

@testable import Simulator

/// Clients that are stopped gracefully.
struct ClientStopTests {
    private func world(seed: UInt64, names: Int = 6) -> World {
        var plan = Plan(seed: seed)
        plan.work.names = names
        plan.work.holdAtLeast = 3_000
        plan.work.restAtMost = 60
        return .allStarted(plan)
    }

    /// Stops a client that holds a lease, and returns it.
    private func stopOne(_ world: World) throws -> (client: SimulatedClient, claims: [ClaimID]) {
        #expect(world.run(for: .seconds(60)) { world.clients.contains { $0.heldTenures.count > 1 } })
        let client = try #require(world.clients.first { $0.heldTenures.count > 1 })
        let claims = client.heldTenures.map(\.details.claim)
        client.stop(world)
        return (client, claims)
    }

    @Test func stoppedClientReleasesItsLeases() throws {
        for seed in UInt64(1)...5 {
            let world = world(seed: seed)
            defer { world.discardEvents() }
            let (client, claims) = try stopOne(world)
            #expect(world.run(for: .seconds(20)) { !client.isUp })
            #expect(client.counters.stops == 1 && client.heldTenures.isEmpty && world.violations == [])
            guard client.counters.failedReleases == 0 else { continue }
            // Leases that it had no time to release have this reason.
            let left = world.checks.claims.activeClaims.filter { claims.contains($0.tracked.claim) }
            #expect(left.count <= client.counters.lost)
        }
    }

    @Test func isolatedClientReportsFailedReleases() throws {
        let world = world(seed: 1)
        defer { world.discardEvents() }
        #expect(world.run(for: .seconds(60)) { world.clients.contains { $0.heldTenures.count > 1 } })
        let client = try #require(world.clients.first { $0.heldTenures.count > 1 })
        for tenure in client.heldTenures { tenure.workStallsAt = .never }
        world.cut([client.processIndex], Array(world.nodes.indices))
        client.stop(world)
        #expect(world.run(for: .seconds(20)) { !client.isUp })
        #expect(client.counters.failedReleases > 0 && world.violations == [])
    }

    @Test func someReleasesWaitForOthers() throws {
        var delayed = 0
        for seed in UInt64(1)...60 where delayed == 0 {
            let world = world(seed: seed)
            defer { world.discardEvents() }
            let (client, _) = try stopOne(world)
            #expect(world.run(for: .seconds(20)) { !client.isUp })
            #expect(world.violations == [])
            delayed = client.counters.delayedReleases
        }
        #expect(delayed > 0)
    }

    /// Each tenure must have exactly one result.
    @Test func duplicateAndMissingResultsAreFound() {
        var accounts = SimulatedClient.TenureOutcomes()
        for claim in UInt64(1)...3 { accounts.recordStart(ClaimID(claim)) }
        accounts.recordEnd(ClaimID(1))
        accounts.recordRelease(ClaimID(2))
        #expect(accounts.pending == [ClaimID(3)] && accounts.reportedTwice.isEmpty && accounts.released == [ClaimID(2)])
        accounts.recordReleaseFailure(ClaimID(2))
        #expect(accounts.reportedTwice == [ClaimID(2)])
    }
}
