import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Simulator
import TestSupport
import XCTest

/// Data directories that are used in the wrong cluster.
final class ForeignDirectoryTests: XCTestCase {
    private static let now = TimeReading(monotonic: MonotonicTime(1_000_000_000), wall: WallTime(1))

    /// A restarted node of a cluster of three. It has dialed the two others.
    private func starting() throws -> Replica {
        let world = World(Plan(seed: 3))
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.allSatisfy { $0.replica?.appliedIndex ?? .zero >= LogIndex(2) } }
        var disk = world.nodes[0].disk
        let configuration = try XCTUnwrap(world.nodes[0].replica?.configuration)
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

    /// Other directories may answer at the names of a node's peers, for example after a restore.
    func testRefusalsDoNotStopAHealthyNode() {
        let cases: [ConnectionErrorCode] = [ConnectionErrorCode.wrongNode, .wrongCluster]
        forEachCase(cases) { code in
            var replica = try starting()
            XCTAssertNil(refuse(2, code, &replica))
            XCTAssertNil(refuse(3, code, &replica))
        }
    }
}
