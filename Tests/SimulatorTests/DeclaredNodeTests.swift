import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

@testable import Simulator

/// Whole clusters of declared nodes, in scenes that the profile `declared` does not check.
struct DeclaredNodeTests {
    private func running(dnsCache: Int = 0) -> World {
        var plan = Plan(seed: 11)
        plan.declared = DeclaredPlan(list: [0, 1, 2], nodes: 3)
        plan.declared?.dnsCache = dnsCache
        let world = World(plan)
        world.startAll()
        #expect(world.run(for: .seconds(5)) { isReady(world) })
        return world
    }

    private func isReady(_ world: World) -> Bool { world.nodes.allSatisfy { $0.isReady(at: world.now) } }

    /// At the end, every name resolves to an old address.
    @Test func rollingRestartDoesNotWaitForDNS() {
        let world = running(dnsCache: 30_000)
        for node in world.nodes + world.nodes {
            world.run(for: .seconds(1))
            world.crash(node, losingPower: false)
            world.start(node)
            #expect(world.run(for: .seconds(4)) { isReady(world) }, "after the restart of \(node.label)")
        }
        #expect(world.violations == [])
    }

    /// Both know only the address of the third node, which passes theirs on.
    @Test func nodesThatMoveTogetherDoNotWaitForDNS() {
        let world = running(dnsCache: 30_000)
        world.run(for: .seconds(1))
        for node in world.nodes.prefix(2) { world.crash(node, losingPower: false) }
        world.startAll()
        #expect(world.run(for: .seconds(4)) { world.nodes.allSatisfy { $0.replica?.connectedPeers.count == 2 } })
        #expect(world.violations == [])
    }

    @Test func twoLostDisksEndInWaiting() {
        let world = running()
        for node in world.nodes.prefix(2) { world.loseDisk(of: node) }
        world.startAll()
        world.run(for: .seconds(60))
        #expect(world.nodes.map { $0.replica?.isInitialized } == [false, false, true])
        #expect(!world.nodes.contains { $0.replica?.isLeader == true })
        #expect(world.violations == [])
    }

    /// Runs `leasehold init` at the first node, whatever the consequences are. Returns the last response.
    private func initialize(_ world: World) -> InitializeResponse? {
        let node = world.nodes[0]
        let first = node.running?.replica.initialize(InitializeRequest(), now: node.reading(at: world.now))
        guard case .confirm(let ticket) = first else { return first }
        world.run(for: .seconds(1))
        return node.running?.replica.initialize(InitializeRequest(ticket: ticket), now: node.reading(at: world.now))
    }

    @Test func onlyInitFoundsASecondClusterAfterAllDisksAreLost() {
        let world = running()
        for node in world.nodes { world.loseDisk(of: node) }
        world.startAll()
        world.run(for: .seconds(20))
        #expect(world.nodes.allSatisfy { $0.replica?.automationStatus.message.contains("leasehold init") == true })
        #expect(world.violations == [])
        _ = initialize(world)
        world.run(for: .seconds(1))
        #expect(world.violations.first?.property == 43)
    }

    @Test func seenClusterSurvivesAPowerLoss() throws {
        let world = running()
        world.loseDisk(of: world.nodes[0])
        world.loseDisk(of: world.nodes[1])
        world.start(world.nodes[1])
        world.run(for: .seconds(2))
        world.loseDisk(of: world.nodes[2])
        world.crash(world.nodes[1], losingPower: true)
        world.run(for: .seconds(1))
        world.startAll()
        world.run(for: .seconds(5))
        let cluster = try #require(world.checks.automation.cluster)
        #expect(initialize(world) == .seen(cluster, by: "node2:7501"))
    }
}
