import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Simulator
import Testing

/// Data directories that are used in the wrong cluster.
struct ForeignDirectoryTests {
    private static let now = TimeReading(monotonic: MonotonicTime(1_000_000_000), wall: WallTime(1))

    /// A restarted node of a cluster of three. It has dialed the two others.
    private func starting() throws -> Replica {
        let world = World(Plan(seed: 3))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.allSatisfy { $0.replica?.appliedIndex ?? .zero >= LogIndex(2) } }
        var disk = world.nodes[0].disk
        let configuration = try #require(world.nodes[0].replica?.configuration)
        var replica = try Replica.open(configuration, disk: &disk, seed: 1, now: Self.now)
        replica.endTurn(now: Self.now)
        return replica
    }

    /// Refuses the replica as another node, and returns why the replica stops, if it does.
    private func refuse(_ node: UInt64, _ code: ConnectionErrorCode, _ replica: inout Replica) -> StopReason? {
        let connection = ConnectionID(slot: Int(node), generation: 1)
        replica.clearEffects()
        replica.dialed(.member(NodeID(node)), connection, now: Self.now)
        var bytes: [UInt8] = []
        ConnectionErrorMessage(code: code, message: "go away").encodeFrame(into: &bytes)
        _ = replica.received(connection, bytes.span.bytes, now: Self.now)
        for effect in replica.effects {
            if case .stop(let reason) = effect { return reason }
        }
        return nil
    }

    @Test func nodeStopsWhenItsQuorumIsInAnotherCluster() throws {
        var replica = try starting()
        #expect(refuse(2, .wrongCluster, &replica) == nil, "a single misconfigured node stops nothing")
        guard case .wrongIdentity = refuse(3, .wrongCluster, &replica) else {
            Issue.record("the node continues in another cluster")
            return
        }
    }

    @Test func emptiedPeersDoNotStopAHealthyNode() throws {
        var replica = try starting()
        #expect(refuse(2, .wrongNode, &replica) == nil)
        #expect(refuse(3, .wrongNode, &replica) == nil)
    }

    /// It was started to join a cluster, and is now started to bootstrap another one.
    @Test func joiningDirectoryDoesNotBootstrap() throws {
        var node = try SingleNode { configuration in configuration.joinsExistingCluster = true }
        let incarnation = node.replica.journal.identity.incarnation
        let hello = PeerHello(
            cluster: ClusterID(high: 1, low: 2), sender: NodeIdentity(node: NodeID(2), incarnation: Incarnation(77)),
            receiver: NodeIdentity(node: NodeID(1), incarnation: incarnation),
            peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4")
        var frame: [UInt8] = []
        hello.encodeFrame(isResponse: false, into: &frame)
        let connection = ConnectionID(slot: 5, generation: 1)
        node.replica.accepted(connection, on: .peer, as: .anonymous, now: node.now)
        _ = node.replica.received(connection, frame.span.bytes, now: node.now)
        node.replica.stop(now: node.now)
        for _ in 0..<200 where node.stopReason == nil {
            node.time += 10_000_000
            node.runTurn()
        }
        var configuration = node.replica.configuration
        _ = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        configuration.joinsExistingCluster = false
        #expect {
            _ = try Replica.open(configuration, disk: &node.disk, seed: 9, now: node.now)
        } throws: { error in
            (error as? JournalError)?.code == "wrong_cluster"
        }
    }

    @Test func directoryIsRefusedUnderAnotherName() throws {
        var node = try SingleNode()
        func open(as name: String) throws {
            let own = DeclaredNode(peerAddress: name, clientAddress: "127.0.0.1:2")
            var configuration = node.replica.configuration
            configuration.declaration = Declaration(own: own, list: try #require(NodeList([own])))
            _ = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        }
        let error = #expect(throws: JournalError.self) { try open(as: "staging:1") }
        #expect(error?.code == "wrong_cluster")
        try open(as: "127.0.0.1:1")
    }
}
