import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

/// A node that runs on a restored directory.
struct RestoredNodeTests {
    private static func node(_ listed: ListedNode, on disk: SimulatedDisk) throws -> SingleNode {
        let own = DeclaredNode(peerAddress: listed.peerAddress, clientAddress: listed.clientAddress)
        return try SingleNode(on: disk) { $0.declaration = Declaration(alone: own) }
    }

    @Test func restoredNodeGrantsHigherTokensAfterTheQuarantine() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let held = try #require(backup.machine.lease(named: "jobs/a").holders.first)
        let (plan, disk) = try RestorationTests.restored(backup)
        var node = try Self.node(RestorationTests.node, on: disk)
        #expect(node.replica.isLeader && node.replica.journal.identity.cluster == plan.header.cluster)
        #expect(node.replica.machine.leaseCount == 3 && node.replica.appliedIndex >= plan.firstIndex)
        #expect(node.replica.machine.lease(named: "jobs/a").holders.first?.claimID == held.claimID)

        node.receiveFromClient(node.frame(.renew([Renewal(claimID: held.claimID)]), correlation: 50))
        node.runTurn()
        #expect(try node.takeResponses().first?.outcome().1 == [.ended(.restored)])
        guard case .refused(.quarantined)? = try node.acquire("new", sequence: 100)?.outcome().0 else {
            Issue.record("granted during the quarantine")
            return
        }
        // The log time advances only with frequent turns.
        let begun = node.replica.appliedLogTime
        for _ in 0..<200 {
            node.time += 50_000_000
            node.runTurn()
        }
        #expect(node.replica.appliedLogTime - begun > .seconds(9))

        // Its directory can be backed up and restored again.
        var saved = node.disk
        saved.endProcess()
        let again = try StoppedNode(recoveredFrom: &saved, seed: 3)
        #expect(again.backup.machine.digest == node.replica.machine.digest)
        let next = try Restoration(
            again.backup, as: RestorationTests.node, at: RestorationTests.clock(7200), quarantine: .zero, seed: 4)
        #expect(next.firstIndex.rawValue > again.backup.header.lastIndex.rawValue + 1 << 40)
        #expect(again.backup.quarantineRemaining > .seconds(86_000) && next.quarantine == .zero)
    }

    @Test func restoreWithoutQuarantineGrantsAtOnce() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let (plan, disk) = try RestorationTests.restored(backup, quarantine: .zero)
        var node = try Self.node(RestorationTests.node, on: disk)
        guard case .acquired(_, .holding(let token, _))? = try node.acquire("new", sequence: 100)?.outcome().0 else {
            Issue.record("not granted")
            return
        }
        #expect(token.rawValue > plan.firstIndex.rawValue && token.rawValue > 1_750_000_000 << 20)
    }

    @Test func restoredDirectoryFitsOnlyItsNode() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        let (_, disk) = try RestorationTests.restored(backup)
        let other = ListedNode(id: NodeID(1), peerAddress: "10.0.0.8:7501", clientAddress: "10.0.0.9:7401")
        #expect(throws: JournalError.self) { try Self.node(other, on: disk) }
    }
}
