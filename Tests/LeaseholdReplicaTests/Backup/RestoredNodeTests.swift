import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

/// A node that runs on a restored directory.
final class RestoredNodeTests: XCTestCase {
    private static func node(_ listed: ListedNode, on disk: SimulatedDisk) throws -> SingleNode {
        let own = DeclaredNode(peerAddress: listed.peerAddress, clientAddress: listed.clientAddress)
        return try SingleNode(on: disk) { $0.declaration = Declaration(alone: own) }
    }

    func testRestoredNodeGrantsHigherTokensAfterTheQuarantine() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let held = try XCTUnwrap(backup.machine.lease(named: "jobs/a").holders.first)
        let (plan, disk) = try RestorationTests.restored(backup)
        var node = try Self.node(RestorationTests.node, on: disk)
        XCTAssertTrue(node.replica.isLeader)
        XCTAssertEqual(node.replica.journal.identity.cluster, plan.header.cluster)
        XCTAssertEqual(node.replica.machine.leaseCount, 3)
        XCTAssertGreaterThanOrEqual(node.replica.appliedIndex, plan.firstIndex)
        XCTAssertEqual(node.replica.machine.lease(named: "jobs/a").holders.first?.claimID, held.claimID)

        node.receiveFromClient(node.frame(.renew([Renewal(claimID: held.claimID)]), correlation: 50))
        node.runTurn()
        XCTAssertEqual(try node.takeResponses().first?.outcome().1, [.ended(.restored)])
        guard case .refused(.quarantined)? = try node.acquire("new", sequence: 100)?.outcome().0 else {
            XCTFail("granted during the quarantine")
            return
        }
        // The log time advances only with frequent turns.
        let begun = node.replica.appliedLogTime
        for _ in 0..<200 {
            node.time += 50_000_000
            node.runTurn()
        }
        XCTAssertGreaterThan(node.replica.appliedLogTime - begun, .seconds(9))

        // Its directory can be backed up and restored again.
        var saved = node.disk
        saved.endProcess()
        let again = try StoppedNode(recoveredFrom: &saved, seed: 3)
        XCTAssertEqual(again.backup.machine.digest, node.replica.machine.digest)
        let next = try Restoration(
            again.backup, as: RestorationTests.node, at: RestorationTests.clock(7200), quarantine: .zero, seed: 4)
        XCTAssertGreaterThan(next.firstIndex.rawValue, again.backup.header.lastIndex.rawValue + 1 << 40)
        XCTAssertGreaterThan(again.backup.quarantineRemaining, .seconds(86_000))
        XCTAssertEqual(next.quarantine, .zero)
    }

    func testRestoreWithoutQuarantineGrantsAtOnce() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let (plan, disk) = try RestorationTests.restored(backup, quarantine: .zero)
        var node = try Self.node(RestorationTests.node, on: disk)
        guard case .acquired(_, .holding(let token, _))? = try node.acquire("new", sequence: 100)?.outcome().0 else {
            XCTFail("not granted")
            return
        }
        XCTAssertGreaterThan(token.rawValue, plan.firstIndex.rawValue)
        XCTAssertGreaterThan(token.rawValue, 1_750_000_000 << 20)
    }

    func testRestoredDirectoryFitsOnlyItsNode() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let (_, disk) = try RestorationTests.restored(backup)
        let other = ListedNode(id: NodeID(1), peerAddress: "10.0.0.8:7501", clientAddress: "10.0.0.9:7401")
        assertThrows(JournalError.self) { try Self.node(other, on: disk) }
    }
}
