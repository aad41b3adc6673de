import LeaseholdBase
import LeaseholdReplica
import Raft
import Testing

@testable import Simulator

/// The requests that every client must complete after healing, and the isolation of nodes.
struct RecoveryProbeTests {
    private func working(_ seed: UInt64) -> (World, SimulatedClient) {
        let world = World(Plan(seed: seed))
        world.startAll()
        let client = world.addClient()
        client.acceptsNewWork = false
        world.run(for: .seconds(2))
        return (world, client)
    }

    @Test(arguments: [true, false]) func probeCompletesEveryStep(isGranted: Bool) {
        let (world, client) = working(1)
        client.startProbe(isGranted ? RecoveryProbe.Step.allCases : RecoveryProbe.stepsWithoutGrants, world)
        #expect(world.run(for: .seconds(2)) { client.probe?.isFinished == true })
        #expect(client.probe?.failure == nil && client.probe?.remainingSteps == [])
        // The client reads repeatedly until it has left the queue.
        #expect(client.counters.completed >= (isGranted ? 6 : 5))
        #expect(client.isIdle && client.manualClaims.isEmpty)
    }

    @Test func probeOutlastsAnOutage() {
        let (world, client) = working(2)
        world.cut([client.processIndex], Array(world.nodes.indices))
        client.startProbe(RecoveryProbe.Step.allCases, world)
        #expect(!world.run(for: .seconds(15)) { client.probe?.isFinished == true })
        world.cut([client.processIndex], Array(world.nodes.indices), false)
        #expect(world.run(for: .seconds(30)) { client.probe?.remainingSteps == [] })
    }

    @Test func clusterThatNeverAnswersFailsTheRecovery() {
        var plan = Plan(seed: 4)
        (plan.nodes, plan.core) = (1, [0])
        (plan.process.heartbeat, plan.process.electionTimeout) = (1_000, 5_000)
        let world = World(plan)
        world.network.listeners = []
        var recovery = RecoveryPhase(world: world)
        recovery.run()
        #expect(recovery.livenessFailures.first?.contains("readFirst") == true)
        #expect(world.statistics.recoveryTimes == [])
    }

    /// The cluster continues with an isolated node, and the node returns.
    @Test(arguments: NodeIsolation.allCases) func isolatedNodeReturns(way: NodeIsolation) throws {
        let (world, client) = working(3)
        let lost = try #require(world.nodes.first { $0.running?.replica.isLeader == true })
        world.isolate(lost, way)
        world.run(for: .seconds(5))
        world.reconnect([lost])
        client.startProbe(RecoveryProbe.Step.allCases, world)
        #expect(world.run(for: .seconds(10)) { client.probe?.isFinished == true })
        #expect(client.probe?.failure == nil && world.violations == [])
        let together = world.run(for: .seconds(10)) {
            world.nodes.allSatisfy { $0.running?.replica.appliedIndex == world.checks.committedIndex }
        }
        #expect(together && world.manualBlocks == [])
    }
}
