import LeaseholdBase
import LeaseholdReplica
import Testing

@testable import Simulator

struct StopAndWipeTests {
    private func leads(_ world: World) -> SimulatedNode? { world.nodes.first { $0.replica?.isLeader == true } }

    @Test func idleNodeStopsAgain() {
        let world = World(Plan(seed: 3))
        let node = world.nodes[0]
        for _ in 0..<3 {
            world.start(node)
            world.run(for: .milliseconds(200))
            world.stopGracefully(node)
            #expect(world.run(for: .seconds(6)) { !node.isUp })
            #expect(world.violations == [])
        }
    }

    /// The node is busy: it writes many times per second and waits for each sync.
    @Test func nodeThatDoesNotStopIsFound() {
        let world = World(Plan(seed: 3))
        world.startAll()
        world.run(for: .seconds(10)) { leads(world) != nil }
        guard let leader = leads(world) else {
            Issue.record("nobody leads")
            return
        }
        world.expectEnd(of: leader, startCount: leader.startCount, within: 5_000_000_000)
        world.run(for: .seconds(4))
        #expect(world.violations == [])
        world.run(for: .seconds(20))
        #expect(world.violations.map(\.property) == [22])
    }

    @Test func clusterSurvivesRollingRestart() {
        let world = World(Plan(seed: 4))
        world.startAll()
        world.run(for: .seconds(10)) { leads(world) != nil }
        for node in world.nodes {
            world.run(for: .seconds(1))
            world.stopGracefully(node)
            #expect(world.run(for: .seconds(6)) { !node.isUp && leads(world) != nil })
            world.start(node)
        }
        #expect(world.violations == [])
    }

    @Test func wipeBeforeBootstrapIsHarmless() {
        let world = World(Plan(seed: 5))
        world.start(world.nodes[0])
        world.start(world.nodes[1])
        world.run(for: .seconds(1))
        world.wipe(world.nodes[1])
        world.start(world.nodes[1])
        world.run(for: .seconds(2))
        world.start(world.nodes[2])
        #expect(world.run(for: .seconds(10)) { leads(world) != nil })
        #expect(world.run(for: .seconds(10)) { world.nodes.allSatisfy { $0.replica?.isInitialized == true } })
        #expect(world.violations == [])
    }

    @Test func wipedNodeIsNotPartOfAHealthyMajority() {
        let world = World(Plan(seed: 5))
        world.startAll()
        world.run(for: .seconds(5))
        #expect(world.clusterHealth.healthyNodes == 0b111)
        world.wipe(world.nodes[0])
        world.start(world.nodes[0])
        #expect(world.nodes[0].isUp && world.clusterHealth.healthyNodes == 0b110)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>) func trap36_wipedMajorityCannotBootstrapAgain(seed: UInt64) {
        let world = World(Plan(seed: seed))
        world.startAll()
        world.run(for: .seconds(10)) { leads(world) != nil }
        world.run(for: .seconds(1))
        let wiped = world.nodes.prefix(2)
        for node in wiped {
            world.wipe(node)
        }
        for node in wiped { world.start(node) }
        world.run(for: .seconds(10))
        #expect(wiped.allSatisfy { $0.replica?.isInitialized == false })
        #expect(leads(world) == nil && world.nodes[2].isUp)
        #expect(world.violations == [])
    }

    @Test func leadershipTransferDoesNotSpin() {
        let world = World(Plan(seed: 8))
        world.startAll()
        var workload = SimulatedClient.Workload()
        workload.names = 1
        workload.ttl = .milliseconds(500)...(.milliseconds(500))
        workload.hold = .seconds(60)...(.seconds(60))
        world.run(for: .seconds(10)) { leads(world) != nil }
        let client = world.addClient(workload)
        #expect(world.run(for: .seconds(10)) { client.counters.granted > 0 })
        guard let leader = leads(world) else { return }
        // The claim expires while no other node can take over.
        world.pause(client, for: .seconds(2))
        world.run(for: .milliseconds(250))
        for node in world.nodes where node.id != leader.id { world.pause(node, for: .seconds(2)) }
        world.run(for: .milliseconds(5))
        let before = world.eventCount
        world.stopGracefully(leader)
        world.run(for: .milliseconds(450))
        #expect(leader.isUp)
        #expect(world.eventCount - before < 1_000)
    }
}
