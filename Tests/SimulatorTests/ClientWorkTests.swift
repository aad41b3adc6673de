import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

/// The work of simulated clients and its random choices.
final class ClientWorkTests: XCTestCase {
    /// A busy cluster, optionally with many interrupted turns.
    private func world(seed: UInt64, stumbling: Bool = false) -> World {
        var plan = Plan(seed: seed)
        if stumbling {
            plan.process.stumble = 1_200
            plan.process.stumblePerTenThousand = 100
            plan.work.ttlAtMost = 700
            plan.work.holdAtLeast = 3_000
            plan.work.restAtMost = 100
        }
        return .allStarted(plan)
    }

    func testTrap52_stalledWorkLosesItsLease() throws {
        try skipUnlessOptimized()
        let world = world(seed: 19)
        defer { world.discardEvents() }
        XCTAssertTrue(world.run(for: .seconds(120)) { world.clients.contains { $0.counters.lostToStalledWork > 0 } })
        assertEmpty(world.violations)
    }

    func testTrap60_expiredLeaseIsNotRenewedForRunningWork() throws {
        try skipUnlessOptimized()
        // Not every seed has a renewal that arrives too late, and each change of the timing selects other seeds.
        let isReached = (19...85 as ClosedRange<UInt64>).contains { seed in
            let world = world(seed: seed, stumbling: true)
            defer { world.discardEvents() }
            defer { assertEmpty(world.violations) }
            return world.run(for: .seconds(60)) { world.clients.contains { $0.counters.renewedAfterExpiration > 0 } }
        }
        XCTAssertTrue(isReached)
    }

    func testTrap60_leaseOfOverdueWorkIsRenewedAfterTheClose() throws {
        try skipUnlessOptimized()
        let world = world(seed: 19, stumbling: true)
        defer { world.discardEvents() }
        for _ in 0..<100 where !world.clients.contains(where: { $0.counters.renewedAfterClose > 0 }) {
            world.run(for: .seconds(2))
            for client in world.clients { if client.isUp { client.stop(world) } else { world.start(client) } }
        }
        XCTAssertTrue(world.clients.contains { $0.counters.renewedAfterClose > 0 })
        assertEmpty(world.violations)
    }

    func testRestartedClientMakesOtherChoices() throws {
        try skipUnlessOptimized()
        func firstQuestions(crashAt: Nanoseconds) -> [String] {
            let world = world(seed: 7)
            defer { world.discardEvents() }
            world.run(for: crashAt)
            world.crash(world.clients[0])
            world.run(for: .seconds(5) - crashAt)
            let count = world.history.operations.count
            world.start(world.clients[0])
            world.run(for: .milliseconds(800))
            return world.history.operations[count...].filter { $0.client == 1 }.prefix(2).map { "\($0.input)" }
        }
        let questions = firstQuestions(crashAt: .seconds(1))
        XCTAssertEqual(questions.count, 2)
        XCTAssertEqual(questions, firstQuestions(crashAt: .milliseconds(2_300)))
    }
}
