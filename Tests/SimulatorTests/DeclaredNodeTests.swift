import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import DiskSimulator
@testable import Simulator

/// Whole clusters of declared nodes, in scenes that the profile `declared` does not check.
final class DeclaredNodeTests: XCTestCase {
    private func running(dnsCache: Int = 0) -> World {
        var plan = Plan(seed: 11)
        plan.declared = DeclaredPlan(list: [0, 1, 2], nodes: 3)
        plan.declared?.dnsCache = dnsCache
        let world = World(plan)
        world.startAll()
        XCTAssertTrue(world.run(for: .seconds(5)) { isReady(world) })
        return world
    }

    private func isReady(_ world: World) -> Bool { world.nodes.allSatisfy { $0.isReady(at: world.now) } }

    /// At the end, every name resolves to an old address.
    func testRollingRestartDoesNotWaitForDNS() throws {
        try skipUnlessOptimized()
        let world = running(dnsCache: 30_000)
        for node in world.nodes + world.nodes {
            world.run(for: .seconds(1))
            world.crash(node, losingPower: false)
            world.start(node)
            XCTAssertTrue(world.run(for: .seconds(4)) { isReady(world) }, "after the restart of \(node.label)")
        }
        XCTAssertEqual(world.violations, [])
    }

    /// Both know only the address of the third node, which passes theirs on.
    func testNodesThatMoveTogetherDoNotWaitForDNS() {
        let world = running(dnsCache: 30_000)
        world.run(for: .seconds(1))
        for node in world.nodes.prefix(2) { world.crash(node, losingPower: false) }
        world.startAll()
        XCTAssertTrue(world.run(for: .seconds(4)) { world.nodes.allSatisfy { $0.replica?.connectedPeers.count == 2 } })
        XCTAssertEqual(world.violations, [])
    }

    /// The node no longer uses the damaged file, so the checks must not expect it to refuse a start.
    func testEmptyNodeLeavesItsDamagedJournalBehindWhenItJoins() {
        let world = running()
        let node = world.nodes[2]
        world.loseDisk(of: node)
        world.start(node)
        let file = "journal/0000000000000001.seg"
        node.disk.corrupt([DamagedRange(file: file, offset: 76, bytes: [1, 2, 3, 4])], isVisible: true)
        world.atlas.record(
            .init(
                nodeIndex: 2, kind: .rot, file: file, ranges: [76..<80], offsets: [], damagedAt: world.now,
                mustBeDetected: true))
        XCTAssertNotNil(world.atlas.undetectedDamage(of: 2, on: node.disk))
        XCTAssertTrue(world.run(for: .seconds(60)) { node.replica?.isInitialized == true })
        XCTAssertEqual(world.violations, [])
    }

    /// The only member in the new list has an ID, but no entry yet. With TLS, it refuses the leader that it does not list.
    func testListThatDropsAllDataWaitsForTheOperator() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 11)
        plan.nodes = 5
        plan.declared = DeclaredPlan(list: [0, 1, 2], nodes: 5)
        plan.identities = IdentityPlan()
        plan.identities?.attackInterval = 0
        let world = World(plan)
        world.startAll()
        XCTAssertTrue(world.run(for: .seconds(10)) { world.nodes.prefix(3).allSatisfy { $0.isReady(at: world.now) } })
        let learner = world.nodes[2]
        world.loseDisk(of: learner)
        world.start(learner)
        XCTAssertTrue(world.run(for: .seconds(30)) { learner.id == NodeID(4) })
        world.crash(learner, losingPower: false)
        for node in world.nodes { world.declare([2, 3, 4], on: node) }
        world.start(learner)
        world.run(for: .seconds(60))
        let messages = world.nodes.map { $0.replica?.automationStatus.message ?? "" }
        assertAny(messages.prefix(2)) { $0.contains("put node1:7401, node2:7401 back into the list") }
        assertAll(messages.suffix(3)) { $0.contains("add one to the list") }
        world.declareEverywhere([2, 3, 4])
        XCTAssertTrue(world.run(for: .seconds(120)) { world.hasVoters([2, 3, 4]) })
        XCTAssertEqual(world.violations, [])
    }

    func testTwoLostDisksEndInWaiting() throws {
        try skipUnlessOptimized()
        let world = running()
        for node in world.nodes.prefix(2) { world.loseDisk(of: node) }
        world.startAll()
        world.run(for: .seconds(60))
        XCTAssertEqual(world.nodes.map { $0.replica?.isInitialized }, [false, false, true])
        assertNone(world.nodes) { $0.replica?.isLeader == true }
        XCTAssertEqual(world.violations, [])
    }

    /// Runs `leasehold init` at the first node, whatever the consequences are. Returns the last response.
    private func initialize(_ world: World) -> InitializeResponse? {
        let node = world.nodes[0]
        let first = node.running?.replica.initialize(InitializeRequest(), now: node.reading(at: world.now))
        guard case .confirm(let ticket) = first else { return first }
        world.run(for: .seconds(1))
        return node.running?.replica.initialize(InitializeRequest(ticket: ticket), now: node.reading(at: world.now))
    }

    func testOnlyInitInitializesASecondClusterAfterAllDisksAreLost() throws {
        try skipUnlessOptimized()
        let world = running()
        for node in world.nodes { world.loseDisk(of: node) }
        world.startAll()
        world.run(for: .seconds(20))
        assertAll(world.nodes) { $0.replica?.automationStatus.message.contains("leasehold init") == true }
        XCTAssertEqual(world.violations, [])
        _ = initialize(world)
        world.run(for: .seconds(1))
        XCTAssertEqual(world.violations.first?.property, .declaredNodesInitializeOneCluster)
    }

    func testSeenClusterSurvivesAPowerLoss() throws {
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
        let cluster = try XCTUnwrap(world.checks.automation.cluster)
        XCTAssertEqual(initialize(world), .seen(cluster, by: "node2:7501"))
    }
}
