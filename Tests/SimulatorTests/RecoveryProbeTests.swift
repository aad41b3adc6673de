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
        client.startProbe(RecoveryProbe(of: client.label, allowsGrants: isGranted), world)
        #expect(world.run(for: .seconds(2)) { client.probe?.isFinished == true })
        #expect(client.probe?.failure == nil && client.probe?.remainingSteps == [])
        // The client reads repeatedly until it has left the queue.
        #expect(client.counters.completed >= (isGranted ? 6 : 5))
        #expect(client.isIdle && client.manualClaims.isEmpty)
    }

    /// A request that timed out has not succeeded.
    @Test func unsuccessfulStepFailsTheProbe() {
        let (world, client) = working(2)
        world.cut([client.processIndex], Array(world.nodes.indices))
        client.startProbe(RecoveryProbe(of: client.label, allowsGrants: true), world)
        #expect(world.run(for: RecoveryProbe.requestTimeout + .seconds(2)) { client.probe?.isFinished == true })
        #expect(client.probe?.failure?.contains("readFirst") == true)
    }

    /// The client's retry succeeds, but the follower keeps the first attempt. Other lost packets do not excuse that.
    @Test(arguments: [true, false], [true, false])
    func lostForwardedRequestMayWaitForItsTimeout(losesResponse: Bool, isLossKnown: Bool) throws {
        let (world, client) = working(4)
        let leader = try #require(world.nodes.first { $0.running?.replica.isLeader == true })
        let follower = try #require(world.nodes.first { $0.id != leader.id })
        world.core = Array(world.nodes.indices)
        world.cut([client.processIndex], world.nodes.indices.filter { $0 != follower.processIndex })
        client.startProbe(RecoveryProbe(of: client.label, allowsGrants: false), world)
        #expect(world.run(for: .seconds(10)) { client.probe?.isFinished == true })

        let (sender, receiver) = losesResponse ? (leader, follower) : (follower, leader)
        let path = world.network.path(from: sender.processIndex, to: receiver.processIndex)
        world.network.paths[path].loss = 10_000
        client.startProbe(RecoveryProbe(of: client.label, allowsGrants: false), world)
        world.run(for: .milliseconds(50))
        world.network.paths[path].loss = 0
        #expect(follower.running?.replica.forwardedRequestCount == 1)

        if !isLossKnown { follower.lostRequestCount = 0 }
        RecoveryPhase(world: world, stepTimeout: RecoveryProbe.requestTimeout / 2).checkNothingInFlight()
        #expect(world.violations.map(\.property) == (isLossKnown ? [] : [24]))
    }

    /// The cluster continues with an isolated node, and the node returns.
    @Test(arguments: NodeIsolation.allCases) func isolatedNodeReturns(way: NodeIsolation) throws {
        let (world, client) = working(3)
        let lost = try #require(world.nodes.first { $0.running?.replica.isLeader == true })
        world.isolate(lost, way, for: .seconds(5), isPermanent: false)
        world.run(for: .seconds(5))
        world.reconnect([lost])
        client.startProbe(RecoveryProbe(of: client.label, allowsGrants: true), world)
        #expect(world.run(for: .seconds(10)) { client.probe?.isFinished == true })
        #expect(client.probe?.failure == nil && world.violations == [])
        let together = world.run(for: .seconds(10)) {
            world.nodes.allSatisfy { $0.running?.replica.appliedIndex == world.checks.committedIndex }
        }
        #expect(together && world.manualBlocks == [])
    }
}
