import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

@testable import Simulator

/// Snapshots and membership changes in scripted clusters.
struct MembershipTests {
    private func world(_ nodes: Int, founders: Int, seed: UInt64 = 5) -> (World, SimulatedClient) {
        var plan = Plan(seed: seed)
        (plan.nodes, plan.core) = (nodes, Array(0..<nodes))
        plan.declared = DeclaredPlan(list: Array(0..<founders), nodes: nodes)
        plan.snapshots?.logBytes = 8 << 10
        plan.disk.segmentBytes = 4 << 10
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
    @Test func operatorReplacesALostDiskBeforeTheAutomation() throws {
        let (world, client) = world(3, founders: 3)
        world.run(for: .seconds(1))
        let node = try #require(world.nodes.first { $0 !== world.leader })
        let lost = node.id
        world.loseDisk(of: node)
        world.start(node)
        #expect(world.run(for: .seconds(5)) { node.replica?.raft.membershipRole == .learner })
        world.run(for: .seconds(1))
        world.checks.automation.requestedRemovals = [lost]
        ask(MembershipChangeRequest(promote: [node.id], remove: [lost]), client, world)
        #expect(world.run(for: .seconds(2)) { world.hasVoters([0, 1, 2]) })
        #expect(world.violations == [])
    }

    @Test func newNodeReadsALogThatBeginsAtTheWallClockFromTheLeadersJournal() throws {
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
        #expect(committed > LogIndex(1 << 50))
        #expect(world.run(for: .seconds(10)) { learner.replica?.appliedIndex ?? .zero > committed })
        world.run(for: .seconds(1))
        #expect(!learner.isReady(at: world.now), "a learner is not ready")
        world.crash(learner, losingPower: true)
        world.start(learner)
        #expect(learner.replica?.raft.log.baseIndex == world.committedLog.baseIndex)
        #expect(world.violations == [])
    }

    @Test func returningNodeInstallsASnapshot() throws {
        let (world, _) = world(3, founders: 3)
        let away = try #require(world.nodes.first { $0 !== world.leader })
        world.crash(away, losingPower: false)
        let isReleased = { (world.leader?.replica?.raft.log.compactedPosition.index ?? .zero) > LogIndex(60) }
        #expect(world.run(for: .seconds(60), until: isReleased))
        world.start(away)
        let hasInstalled = { (away.replica?.counters.snapshotsInstalled ?? 0) > 0 }
        #expect(world.run(for: .seconds(10), until: hasInstalled))
        #expect(world.run(for: .seconds(5)) { away.replica?.appliedIndex == world.checks.committedIndex })
        #expect(world.violations == [])
    }

    @Test func removedFollowerIsNotifiedAfterTheCommit() throws {
        let (world, client) = world(4, founders: 4)
        let follower = try #require(world.nodes.first { $0 !== world.leader })
        ask(MembershipChangeRequest(remove: [follower.id]), client, world)
        #expect(world.run(for: .seconds(10)) { follower.replica?.marks.contains(.removalDetected) == true })
        #expect(world.violations == [])
    }

    @Test func newNodeCanReplaceTheLeader() throws {
        let (world, client) = world(4, founders: 3)
        let isReleased = { (world.leader?.replica?.raft.log.compactedPosition.index ?? .zero) > LogIndex(60) }
        #expect(world.run(for: .seconds(60), until: isReleased))
        let joining = world.nodes[3]
        for node in world.nodes { world.declare([0, 1, 2, 3], on: node) }
        #expect(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .learner })
        #expect((joining.replica?.counters.snapshotsInstalled ?? 0) == 1)
        ask(MembershipChangeRequest(promote: [NodeID(4)]), client, world)
        #expect(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .voter })

        // The other nodes still answer the removed leader, so it transfers leadership immediately.
        let leader = try #require(world.leader)
        let term = try #require(leader.replica?.raft.term)
        ask(MembershipChangeRequest(remove: [leader.id]), client, world)
        let isReplaced = { world.leader != nil && world.leader !== leader }
        #expect(world.run(for: .milliseconds(400), until: isReplaced))
        #expect(world.leader?.replica?.raft.term == term.next && !world.isMember(leader))
        #expect(world.coverage.markNames.contains("raft.removedLeaderTransferred"))
        world.run(for: .seconds(5))
        #expect(world.leader?.replica?.raft.term == term.next && world.violations == [])
    }
}

extension World {
    fileprivate var leader: SimulatedNode? { nodes.first { $0.replica?.isLeader == true } }
}
