import LeaseholdBase
import Testing

@testable import Raft

struct BootstrapTests {
    @Test func threeEmptyNodesBootstrapOneCluster() throws {
        let cluster = BootstrapCluster(3, seed: 1)
        cluster.startAll()
        cluster.run(1_000)
        #expect(cluster.clusters.count == 1)
        let entry = try #require(cluster.nodes[NodeID(3)]?.completed)
        #expect(entry.membership.voters == [NodeID(1), NodeID(2), NodeID(3)])
        #expect(entry.membership.members.map(\.incarnation) == [1, 2, 3].map { incarnation($0) })
        #expect(entry.membership.clusterID != .uninitialized)
        #expect(cluster.ids.allSatisfy { cluster.nodes[$0]?.stored == entry })
        #expect(entry.header.term == Term(1))
        #expect(entry.header.logTime == .zero)
    }

    @Test func singleNodeBootstrapsAtOnce() throws {
        let cluster = BootstrapCluster(1, seed: 1)
        cluster.hasSmallTokens = true
        cluster.startAll()
        cluster.run(10)
        let entry = try #require(cluster.nodes[NodeID(1)]?.completed)
        var recovered = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovered.recordBootstrap(entry)
        var node = ScriptedNode(1, recovered)
        node.tick()
        node.persistAll()
        #expect(node.raft.isLeader)
        #expect(node.raft.membership == entry.membership)
    }

    @Test func bootstrapWaitsForEveryListedNode() {
        let cluster = BootstrapCluster(3, seed: 1)
        cluster.start(NodeID(1))
        cluster.start(NodeID(2))
        cluster.run(20_000)
        #expect(cluster.clusters.isEmpty)
        #expect(cluster.nodes[NodeID(1)]?.bootstrap?.missingNodes == [NodeID(3)])
        cluster.start(NodeID(3))
        cluster.run(1_000)
        #expect(cluster.clusters.count == 1)
        #expect(cluster.ids.allSatisfy { cluster.nodes[$0]?.completed != nil })
    }

    /// Crashes each node between any two effects, and restarts it.
    @Test func crashDuringBootstrapStillGivesOneCluster() {
        for victim in 1...3 as ClosedRange<UInt64> {
            for point in 0..<25 {
                let cluster = BootstrapCluster(3, seed: victim * 100 + UInt64(point))
                cluster.loss = UInt64(point % 3) * 15
                cluster.effectsUntilCrash[NodeID(victim)] = point
                cluster.startAll()
                for _ in 0..<10 {
                    cluster.run(100)
                    cluster.startAll()
                }
                cluster.loss = 0
                cluster.run(1_000)
                #expect(cluster.clusters.count == 1, "victim \(victim) at \(point)")
                #expect(cluster.ids.allSatisfy { cluster.nodes[$0]?.stored != nil }, "victim \(victim) at \(point)")
                #expect(cluster.ids.allSatisfy { cluster.nodes[$0]?.refusals == [] })
            }
        }
    }

    @Test func lateNodeReceivesTheBootstrapEntry() {
        let cluster = BootstrapCluster(3, seed: 5)
        cluster.startAll()
        // The third node announces itself, and crashes before any node has stored the bootstrap entry.
        while cluster.nodes[NodeID(1)]?.storing == nil { cluster.run(1) }
        cluster.crash(NodeID(3))
        cluster.run(1_000)
        #expect(cluster.nodes[NodeID(2)]?.stored != nil)
        #expect(cluster.nodes[NodeID(3)]?.stored == nil)
        // Any node that has the entry can answer.
        cluster.crash(NodeID(1))
        cluster.start(NodeID(3))
        cluster.run(500)
        #expect(cluster.nodes[NodeID(3)]?.completed?.membership == cluster.nodes[NodeID(2)]?.stored?.membership)
    }

    @Test(arguments: [[1, 2], [2, 3], [1, 3]] as [[UInt64]])
    func trap36_twoWipedNodesOfThreeNeverBootstrap(wiped: [UInt64]) {
        for seed in 1...10 as ClosedRange<UInt64> {
            let cluster = BootstrapCluster(3, seed: seed)
            cluster.startAll()
            cluster.run(1_000)
            let before = cluster.clusters
            #expect(before.count == 1)
            for id in cluster.ids { cluster.crash(id) }
            for id in wiped { cluster.wipe(NodeID(id)) }
            // The two wiped nodes wait. The third one refuses them.
            for id in wiped { cluster.start(NodeID(id)) }
            cluster.run(5_000)
            #expect(wiped.allSatisfy { cluster.nodes[NodeID($0)]?.stored == nil })
            cluster.startAll()
            cluster.run(5_000)
            #expect(cluster.clusters == before)
            #expect(wiped.allSatisfy { cluster.nodes[NodeID($0)]?.refusals.first == .otherIncarnation })
        }
    }

    @Test func directoryWipedDuringBootstrapJoinsWithItsNewIncarnation() throws {
        let cluster = BootstrapCluster(3, seed: 3)
        cluster.start(NodeID(1))
        cluster.start(NodeID(2))
        cluster.run(1_000)
        cluster.wipe(NodeID(2))
        cluster.run(100)
        cluster.start(NodeID(2))
        cluster.start(NodeID(3))
        cluster.run(2_000)
        #expect(cluster.clusters.count == 1)
        let entry = try #require(cluster.nodes[NodeID(1)]?.stored)
        #expect(entry.membership.member(NodeID(2))?.incarnation == cluster.nodes[NodeID(2)]?.incarnation)
        #expect(cluster.nodes[NodeID(2)]?.completed != nil)
    }

    @Test func announcementToAnotherIncarnationDoesNotCount() throws {
        let configuration = BootstrapConfiguration(
            id: NodeID(1), incarnation: Incarnation(11), listed: members([1, 2]))
        var bootstrap = try #require(Bootstrap(configuration: configuration, seed: 1, now: at(milliseconds: 0)))
        var effects: [BootstrapEffect] = []
        let list = [NodeID(1), NodeID(2)]
        func show(heard: UInt64, at time: Int64) {
            let presence = BootstrapMessage.announcement(
                listed: list, incarnation: Incarnation(22), heard: Incarnation(heard))
            bootstrap.step(.received(from: NodeID(2), presence), now: at(milliseconds: time), into: &effects)
        }
        func isStored() -> Bool { effects.contains { if case .store = $0 { true } else { false } } }
        show(heard: 0, at: 1)
        show(heard: 10, at: 2)
        #expect(!isStored())
        show(heard: 11, at: 3)
        #expect(isStored())
    }

    @Test func announcementExpires() throws {
        let configuration = BootstrapConfiguration(
            id: NodeID(1), incarnation: Incarnation(11), listed: members([1, 2, 3]))
        var bootstrap = try #require(Bootstrap(configuration: configuration, seed: 1, now: at(milliseconds: 0)))
        var effects: [BootstrapEffect] = []
        let list = [NodeID(1), NodeID(2), NodeID(3)]
        func show(_ id: UInt64, at time: Int64) {
            let presence = BootstrapMessage.announcement(
                listed: list, incarnation: Incarnation(id), heard: Incarnation(11))
            bootstrap.step(.received(from: NodeID(id), presence), now: at(milliseconds: time), into: &effects)
        }
        func isStored() -> Bool { effects.contains { if case .store = $0 { true } else { false } } }
        show(2, at: 1)
        show(3, at: 2_500)
        #expect(!isStored())
        show(2, at: 2_600)
        #expect(isStored())
    }

    @Test func differentNodeListsDoNotBootstrap() {
        let cluster = BootstrapCluster(3, seed: 2)
        cluster.start(NodeID(1))
        cluster.start(NodeID(2), listed: [2, 3])
        cluster.start(NodeID(3))
        cluster.run(3_000)
        #expect(cluster.clusters.isEmpty)
        #expect(cluster.nodes[NodeID(2)]?.refusals.contains(.listsDiffer) == true)
        // With corrected lists, the bootstrap continues.
        cluster.crash(NodeID(2))
        cluster.startAll()
        cluster.run(3_000)
        #expect(cluster.clusters.count == 1)
    }

    @Test func unknownNodeIsRefused() {
        let entry = BootstrapEntry(membership([1, 2, 3]))
        let answer = Bootstrap.response(
            toAnnouncementOf: NodeID(4), Incarnation(4), membership: entry.membership, bootstrapPayload: entry.payload)
        #expect(answer == .refused(.unknownMember))
        func toThird(_ incarnation: Incarnation) -> BootstrapMessage {
            Bootstrap.response(
                toAnnouncementOf: NodeID(3), incarnation, membership: entry.membership, bootstrapPayload: entry.payload)
        }
        #expect(toThird(Incarnation(999)) == .refused(.otherIncarnation))
        #expect(toThird(incarnation(3)) == .initialized(payload: entry.payload))
    }

    @Test func inconsistentNodeListIsRejected() {
        func make(_ ids: [UInt64]) -> Bootstrap? {
            Bootstrap(
                configuration: BootstrapConfiguration(
                    id: NodeID(1), incarnation: Incarnation(1), listed: members(ids)), seed: 1, now: at(milliseconds: 0)
            )
        }
        #expect(make([1, 2]) != nil)
        #expect(make([2, 3]) == nil)
        #expect(make([1, 2, 2]) == nil)
        #expect(make([0, 1]) == nil)
        #expect(make([]) == nil)
    }

    @Test func malformedBootstrapEntryIsIgnored() throws {
        let configuration = BootstrapConfiguration(
            id: NodeID(2), incarnation: Incarnation(22), listed: members([1, 2]))
        var bootstrap = try #require(Bootstrap(configuration: configuration, seed: 1, now: at(milliseconds: 0)))
        var effects: [BootstrapEffect] = []
        bootstrap.step(
            .received(from: NodeID(1), .initialized(payload: [1, 2, 3])), now: at(milliseconds: 1), into: &effects)
        #expect(effects.isEmpty)
        #expect(bootstrap.deadline != .never)
    }
}
