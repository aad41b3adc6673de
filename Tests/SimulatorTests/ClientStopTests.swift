import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

@testable import Simulator

/// Clients that are stopped gracefully.
final class ClientStopTests: XCTestCase {
    private func world(seed: UInt64, names: Int = 6) -> World {
        var plan = Plan(seed: seed)
        plan.work.names = names
        plan.work.holdAtLeast = 3_000
        plan.work.restAtMost = 60
        return .allStarted(plan)
    }

    /// Stops a client that holds a lease, and returns it.
    private func stopOne(_ world: World) throws -> (client: SimulatedClient, claims: [ClaimID]) {
        XCTAssertTrue(world.run(for: .seconds(60)) { world.clients.contains { $0.heldTenures.count > 1 } })
        let client = try XCTUnwrap(world.clients.first { $0.heldTenures.count > 1 })
        let claims = client.heldTenures.map(\.details.claim)
        client.stop(world)
        return (client, claims)
    }

    func testStoppedClientReleasesItsLeases() throws {
        try skipUnlessOptimized()
        for seed in UInt64(1)...5 {
            let world = world(seed: seed)
            defer { world.discardEvents() }
            let (client, claims) = try stopOne(world)
            XCTAssertTrue(world.run(for: .seconds(20)) { !client.isUp })
            XCTAssertEqual(client.counters.stops, 1)
            assertEmpty(client.heldTenures)
            XCTAssertEqual(world.violations, [])
            guard client.counters.failedReleases == 0 else { continue }
            // Leases that it had no time to release have this reason.
            let left = world.checks.claims.activeClaims.filter { claims.contains($0.tracked.claim) }
            XCTAssertLessThanOrEqual(left.count, client.counters.lost)
        }
    }

    func testIsolatedClientReportsFailedReleases() throws {
        let world = world(seed: 1)
        defer { world.discardEvents() }
        XCTAssertTrue(world.run(for: .seconds(60)) { world.clients.contains { $0.heldTenures.count > 1 } })
        let client = try XCTUnwrap(world.clients.first { $0.heldTenures.count > 1 })
        for tenure in client.heldTenures { tenure.workStallsAt = .never }
        world.cut([client.processIndex], Array(world.nodes.indices))
        client.stop(world)
        XCTAssertTrue(world.run(for: .seconds(20)) { !client.isUp })
        XCTAssertGreaterThan(client.counters.failedReleases, 0)
        XCTAssertEqual(world.violations, [])
    }

    func testSomeReleasesWaitForOthers() throws {
        var delayed = 0
        for seed in UInt64(1)...60 where delayed == 0 {
            let world = world(seed: seed)
            defer { world.discardEvents() }
            let (client, _) = try stopOne(world)
            XCTAssertTrue(world.run(for: .seconds(20)) { !client.isUp })
            XCTAssertEqual(world.violations, [])
            delayed = client.counters.delayedReleases
        }
        XCTAssertGreaterThan(delayed, 0)
    }

    /// Each tenure must have exactly one result.
    func testDuplicateAndMissingResultsAreFound() {
        var accounts = SimulatedClient.TenureOutcomes()
        for claim in UInt64(1)...3 { accounts.recordStart(ClaimID(claim)) }
        accounts.recordEnd(ClaimID(1))
        accounts.recordRelease(ClaimID(2))
        XCTAssertEqual(accounts.pending, [ClaimID(3)])
        assertEmpty(accounts.reportedTwice)
        XCTAssertEqual(accounts.released, [ClaimID(2)])
        accounts.recordReleaseFailure(ClaimID(2))
        XCTAssertEqual(accounts.reportedTwice, [ClaimID(2)])
    }
}
