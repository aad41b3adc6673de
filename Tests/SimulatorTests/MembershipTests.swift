import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Snapshots and membership changes in scripted clusters.
final class MembershipTests: XCTestCase {
    private func world(_ nodes: Int, founders: Int, seed: UInt64 = 5, losesDisk: Bool = false) -> (
        World, SimulatedClient
    ) {
        var plan = Plan(seed: seed)
        (plan.nodes, plan.core) = (nodes, Array(0..<nodes))
        plan.declared = DeclaredPlan(list: Array(0..<founders), nodes: nodes)
        plan.snapshots?.logBytes = 8 << 10
        plan.disk.segmentBytes = 4 << 10
        // The checks take the members for fixed unless the plan has such a fault. It comes after the end of the test.
        if losesDisk { plan.faults = [Fault(number: 1, kind: .wipe, at: Plan.maxTime, lasts: 1, target: .leader)] }
        let world = World(plan)
        world.startAll()
        let client = world.addClient()
        world.run(for: .seconds(5)) { world.leader != nil }
        return (world, client)
    }

    private func ask(_ request: MembershipChangeRequest, _ client: SimulatedClient, _ world: World) {
        let now = client.steadyNow(world)
        client.submit("change", .membershipChange) { core throws(SubmissionError) in
            try core.changeMembers(request, timeout: .seconds(10), now: now)
        }
        world.scheduleTurn(client)
    }

    /// The automation would wait 30 s for the lost directory.
    func testOperatorReplacesALostDiskBeforeTheAutomation() throws {
        try skipUnlessOptimized()
        let (world, client) = world(3, founders: 3, losesDisk: true)
        world.run(for: .seconds(1))
        let node = try XCTUnwrap(world.nodes.first { $0 !== world.leader })
        let lost = node.id
        world.loseDisk(of: node)
        world.start(node)
        XCTAssertTrue(world.run(for: .seconds(5)) { node.replica?.raft.membershipRole == .learner })
        world.run(for: .seconds(1))
        world.checks.automation.requestedRemovals = [lost]
        ask(MembershipChangeRequest(promote: [node.id], remove: [lost]), client, world)
        XCTAssertTrue(world.run(for: .seconds(2)) { world.hasVoters([0, 1, 2]) })
        XCTAssertEqual(world.violations, [])
    }

    func testNewNodeReadsALogThatBeginsAtTheWallClockFromTheLeadersJournal() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 5)
        (plan.nodes, plan.core, plan.snapshots) = (4, [0, 1, 2, 3], nil)
        plan.declared = DeclaredPlan(list: [0, 1, 2], nodes: 4)
        (plan.clocks.wallError, plan.disk.logMemoryBytes, plan.disk.segmentBytes) = (3_600, 256, 4 << 10)
        let world = World(plan)
        world.startAll()
        world.addClient()
        let learner = world.nodes[3]
        world.run(for: .seconds(5))
        for node in world.nodes { world.declare([0, 1, 2, 3], on: node) }
        let committed = world.checks.committedIndex
        XCTAssertGreaterThan(committed, LogIndex(1 << 50))
        XCTAssertTrue(world.run(for: .seconds(10)) { learner.replica?.appliedIndex ?? .zero > committed })
        world.run(for: .seconds(1))
        XCTAssertFalse(learner.isReady(at: world.now), "a learner is not ready")
        world.crash(learner, losingPower: true)
        world.start(learner)
        XCTAssertEqual(learner.replica?.raft.log.baseIndex, world.committedLog.baseIndex)
        XCTAssertEqual(world.violations, [])
    }

    func testReturningNodeInstallsASnapshot() throws {
        try skipUnlessOptimized()
        let (world, _) = world(3, founders: 3)
        let away = try XCTUnwrap(world.nodes.first { $0 !== world.leader })
        world.crash(away, losingPower: false)
        let isReleased = { (world.leader?.replica?.raft.log.compactedPosition.index ?? .zero) > LogIndex(60) }
        XCTAssertTrue(world.run(for: .seconds(60), until: isReleased))
        world.start(away)
        let hasInstalled = { (away.replica?.counters.snapshotsInstalled ?? 0) > 0 }
        XCTAssertTrue(world.run(for: .seconds(10), until: hasInstalled))
        XCTAssertTrue(world.run(for: .seconds(5)) { away.replica?.appliedIndex == world.checks.committedIndex })
        XCTAssertEqual(world.violations, [])
    }

    func testRemovedFollowerIsNotifiedAfterTheCommit() throws {
        let (world, client) = world(4, founders: 4)
        let follower = try XCTUnwrap(world.nodes.first { $0 !== world.leader })
        ask(MembershipChangeRequest(remove: [follower.id]), client, world)
        XCTAssertTrue(world.run(for: .seconds(10)) { follower.replica?.marks.contains(.removalDetected) == true })
        XCTAssertEqual(world.violations, [])
    }

    func testNewNodeCanReplaceTheLeader() throws {
        try skipUnlessOptimized()
        let (world, client) = world(4, founders: 3)
        let isReleased = { (world.leader?.replica?.raft.log.compactedPosition.index ?? .zero) > LogIndex(60) }
        XCTAssertTrue(world.run(for: .seconds(60), until: isReleased))
        let joining = world.nodes[3]
        for node in world.nodes { world.declare([0, 1, 2, 3], on: node) }
        XCTAssertTrue(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .learner })
        XCTAssertEqual((joining.replica?.counters.snapshotsInstalled ?? 0), 1)
        ask(MembershipChangeRequest(promote: [NodeID(4)]), client, world)
        XCTAssertTrue(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .voter })
        XCTAssertTrue(world.run(for: .seconds(10)) { world.leader?.replica?.raft.membershipChangeInProgress == nil })

        // The other nodes still answer the removed leader, so it transfers leadership immediately.
        let leader = try XCTUnwrap(world.leader)
        let term = try XCTUnwrap(leader.replica?.raft.term)
        ask(MembershipChangeRequest(remove: [leader.id]), client, world)
        let isReplaced = { world.leader != nil && world.leader !== leader }
        XCTAssertTrue(world.run(for: .milliseconds(400), until: isReplaced))
        XCTAssertEqual(world.leader?.replica?.raft.term, term.next)
        XCTAssertFalse(world.isMember(leader))
        assertContains(world.coverage.markNames, "raft.removedLeaderTransferred")
        world.run(for: .seconds(5))
        XCTAssertEqual(world.leader?.replica?.raft.term, term.next)
        XCTAssertEqual(world.violations, [])
    }
}

extension World {
    fileprivate var leader: SimulatedNode? { nodes.first { $0.replica?.isLeader == true } }
}
