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
        (plan.nodes, plan.founders, plan.core) = (nodes, founders, Array(0..<nodes))
        plan.snapshots?.logBytes = 8 << 10
        plan.disk.segmentBytes = 4 << 10
        let world = World(plan)
        world.startAll()
        let client = world.addClient()
        world.run(for: .seconds(5)) { world.leader != nil }
        return (world, client)
    }

    private func ask(_ change: MembershipChange?, _ client: SimulatedClient, _ world: World) throws {
        let change = try #require(change)
        let now = client.steadyNow(world)
        client.submit("change", .membershipChange) { core throws(SubmissionError) in
            let request = MembershipChangeRequest(change, supportedLevel: Settings.knownLevel)
            return try core.changeMembers(request, timeout: .seconds(10), now: now)
        }
        world.scheduleTurn(client)
    }

    @Test func learnerThatMovedBeforeFirstContactJoinsOnceItsAddressIsAnnounced() throws {
        let (world, client) = world(4, founders: 3)
        let learner = world.nodes[3]
        let addition = world.membershipChange(for: MemberChange(at: 0, client: 0, kind: .add, node: 3))
        world.crash(learner, losingPower: false)
        world.relocate(learner)
        try ask(addition, client, world)
        world.start(learner)
        world.run(for: .seconds(5))
        #expect(world.hasMovedBeforeFirstContact(learner))
        client.announceAddresses(of: learner, world)
        #expect(world.run(for: .seconds(10)) { learner.replica?.raft.membershipRole == .learner })
        #expect(world.violations == [])
    }

    @Test func newNodeReadsALogThatBeginsAtTheWallClockFromTheLeadersJournal() throws {
        var plan = Plan(seed: 5)
        (plan.nodes, plan.founders, plan.core, plan.snapshots) = (4, 3, [0, 1, 2, 3], nil)
        (plan.clocks.wallError, plan.disk.logMemoryBytes, plan.disk.segmentBytes) = (3_600, 256, 4 << 10)
        let world = World(plan)
        world.startAll()
        let (client, learner) = (world.addClient(), world.nodes[3])
        world.run(for: .seconds(5))
        try ask(world.membershipChange(for: MemberChange(at: 0, client: 0, kind: .add, node: 3)), client, world)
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
        try ask(.remove(follower.id), client, world)
        #expect(world.run(for: .seconds(10)) { follower.replica?.marks.contains(.removalDetected) == true })
        #expect(world.violations == [])
    }

    @Test func newNodeCanReplaceTheLeader() throws {
        let (world, client) = world(4, founders: 3)
        let isReleased = { (world.leader?.replica?.raft.log.compactedPosition.index ?? .zero) > LogIndex(60) }
        #expect(world.run(for: .seconds(60), until: isReleased))
        let joining = world.nodes[3]
        try ask(world.membershipChange(for: MemberChange(at: 0, client: 0, kind: .add, node: 3)), client, world)
        #expect(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .learner })
        #expect((joining.replica?.counters.snapshotsInstalled ?? 0) == 1)
        try ask(.promote(NodeID(4)), client, world)
        #expect(world.run(for: .seconds(10)) { joining.replica?.raft.membershipRole == .voter })

        // The other nodes still answer the removed leader, so it transfers leadership immediately.
        let leader = try #require(world.leader)
        let term = try #require(leader.replica?.raft.term)
        try ask(.remove(leader.id), client, world)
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
