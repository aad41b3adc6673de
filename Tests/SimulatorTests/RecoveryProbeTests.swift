import LeaseholdBase
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// The requests that every client must complete after healing, and the isolation of nodes.
final class RecoveryProbeTests: XCTestCase {
    private func working(_ seed: UInt64) -> (World, SimulatedClient) {
        let world = World(Plan(seed: seed))
        world.startAll()
        let client = world.addClient()
        client.acceptsNewWork = false
        world.run(for: .seconds(2))
        return (world, client)
    }

    func testProbeCompletesEveryStep() {
        forEachCase([true, false]) { isGranted in
            let (world, client) = working(1)
            client.startProbe(isGranted ? RecoveryProbe.Step.allCases : RecoveryProbe.stepsWithoutGrants, world)
            XCTAssertTrue(world.run(for: .seconds(2)) { client.probe?.isFinished == true })
            XCTAssertNil(client.probe?.failure)
            XCTAssertEqual(client.probe?.remainingSteps, [])
            // The client reads repeatedly until it has left the queue.
            XCTAssertGreaterThanOrEqual(client.counters.completed, (isGranted ? 6 : 5))
            XCTAssertTrue(client.isIdle)
            assertEmpty(client.manualClaims)
        }
    }

    func testProbeOutlastsAnOutage() throws {
        try skipUnlessOptimized()
        let (world, client) = working(2)
        world.cut([client.processIndex], Array(world.nodes.indices))
        client.startProbe(RecoveryProbe.Step.allCases, world)
        XCTAssertFalse(world.run(for: .seconds(15)) { client.probe?.isFinished == true })
        world.cut([client.processIndex], Array(world.nodes.indices), false)
        XCTAssertTrue(world.run(for: .seconds(30)) { client.probe?.remainingSteps == [] })
    }

    func testClusterThatNeverAnswersFailsTheRecovery() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 4)
        (plan.nodes, plan.core) = (1, [0])
        (plan.process.heartbeat, plan.process.electionTimeout) = (1_000, 5_000)
        let world = World(plan)
        world.network.listeners = []
        var recovery = RecoveryPhase(world: world)
        recovery.run()
        XCTAssertEqual(recovery.livenessFailures.first?.contains("readFirst"), true)
        XCTAssertEqual(world.statistics.recoveryTimes, [])
    }

    /// The cluster continues with an isolated node, and the node returns.
    func testIsolatedNodeReturns() throws {
        try skipUnlessOptimized()
        forEachCase(NodeIsolation.allCases) { way in
            let (world, client) = working(3)
            let lost = try XCTUnwrap(world.nodes.first { $0.running?.replica.isLeader == true })
            world.isolate(lost, way)
            world.run(for: .seconds(5))
            world.reconnect([lost])
            client.startProbe(RecoveryProbe.Step.allCases, world)
            XCTAssertTrue(world.run(for: .seconds(10)) { client.probe?.isFinished == true })
            XCTAssertNil(client.probe?.failure)
            XCTAssertEqual(world.violations, [])
            let together = world.run(for: .seconds(10)) {
                world.nodes.allSatisfy { $0.running?.replica.appliedIndex == world.checks.committedIndex }
            }
            XCTAssertTrue(together)
            XCTAssertEqual(world.manualBlocks, [])
        }
    }
}
