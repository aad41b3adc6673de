import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Traps 16, 29, 30, 35 and 38: snapshots.
final class SnapshotTraps: XCTestCase {
    let three = membership([1, 2, 3])
    let joint = membership([2, 3, 4], outgoing: [1, 2, 3])

    func testTrap16_compactedEntriesHaveNoTermExceptTheLast() throws {
        var node = ScriptedNode(3, try recovery(three, terms: [1, 1, 2, 2]))
        node.append(after: 1, 1, term: 6, from: 1)
        node.receiveSnapshot(snapshot(9, term: 5, three), from: 1)
        XCTAssertNil(node.raft.log.term(at: LogIndex(4)))
        XCTAssertNil(node.raft.log.term(at: .zero))
        XCTAssertEqual(node.raft.log.term(at: LogIndex(9)), Term(5))
        XCTAssertNil(node.raft.log.term(at: LogIndex(10)))
        XCTAssertEqual(node.raft.log.lastTerm, Term(5))
        // A candidate with a longer log of an earlier term is still refused.
        node.step(.connectionLost(NodeID(1)))
        node.receive(.requestPreVote(lastIndex: LogIndex(50), lastTerm: Term(4)), term: 7, from: 2)
        XCTAssertEqual(node.sent(to: 2), [.preVoteResponse(granted: false)])
    }

    func testTrap29_snapshotHasTheMembershipAtItsIndex() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 3, 4])
        leader.step(.applied(through: LogIndex(2)))
        _ = leader.change(.replace(NodeID(1), with: NodeID(4)))
        XCTAssertTrue(leader.membership.isJoint)
        let before = leader.raft.snapshotMetadata(at: LogIndex(2), logTime: LogTime(2))
        XCTAssertEqual(before?.membership, membership([1, 2, 3], learners: [4]))
        // The change is committed but not applied, so the state is still the one before it.
        leader.persistAll()
        for peer in [2, 3, 4] as [UInt64] { leader.accept(3, term: 2, from: peer) }
        XCTAssertEqual(leader.committed, LogIndex(3))
        XCTAssertEqual(leader.raft.snapshotMetadata(at: LogIndex(2), logTime: LogTime(2)), before)
        // The change is applied. A snapshot can contain a joint membership.
        leader.step(.applied(through: LogIndex(3)))
        XCTAssertEqual(leader.raft.snapshotMetadata(at: LogIndex(3), logTime: LogTime(3))?.membership, joint)
    }

    func testTrap30_installedSnapshotReplacesOlderMemberships() throws {
        // A deposed leader started a change at an index after the snapshot.
        var node = ScriptedNode(3, try recovery(three, terms: [2, 2]))
        let stale = EntryBatch(membership([1, 2, 3, 5], outgoing: [1, 2, 3]), at: 4, term: 2)
        node.receive(
            .appendEntries(previousIndex: LogIndex(3), previousTerm: Term(2), commit: .zero, round: 1, entryCount: 1),
            term: 2,
            from: 2, entries: stale)
        XCTAssertTrue(node.membership.isJoint)
        node.append(after: 2, 1, round: 1, term: 4, from: 1)
        node.receiveSnapshot(snapshot(3, term: 3, joint), from: 1)
        XCTAssertEqual(node.membership, joint)
        XCTAssertEqual(node.raft.memberships.versions.map(\.index), [LogIndex(3)])
        // The change does not come back after a restart either.
        var recovered = try recovery(three, terms: [2, 2], term: 4)
        try recovered.append(stale.headers[0], payload: stale.payload(at: 0))
        try recovered.finish(with: snapshot(3, term: 3, joint))
        XCTAssertEqual(recovered.membership, joint)
        XCTAssertEqual(recovered.log.lastIndex, LogIndex(3))
    }

    func testTrap30_membershipAfterTheSnapshotIsKept() throws {
        var node = ScriptedNode(3, try recovery(three, terms: [2, 2]))
        let next = EntryBatch(membership([1, 2], outgoing: [1, 2, 3]), at: 4, term: 2)
        node.receive(
            .appendEntries(previousIndex: LogIndex(3), previousTerm: Term(2), commit: .zero, round: 1, entryCount: 1),
            term: 2,
            from: 1, entries: next)
        node.receiveSnapshot(snapshot(3, term: 2, three), from: 1)
        XCTAssertEqual(node.membership, membership([1, 2], outgoing: [1, 2, 3]))
        XCTAssertEqual(node.raft.memberships.versions.map(\.index), [LogIndex(3), LogIndex(4)])
    }

    func testTrap35_restartFromASnapshotKeepsTheJointMembership() throws {
        var recovered = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovered.recordHardState(term: Term(3), votedFor: nil)
        try recovered.startLog(after: LogPosition(index: LogIndex(7), term: Term(3)))
        try recovered.finish(with: snapshot(7, term: 3, joint))
        var leader = ScriptedNode(2, recovered)
        leader.elect(by: [3])
        leader.accept(8, round: 1, term: 4, from: 4)
        XCTAssertNil(leader.committed)
        leader.accept(8, round: 1, term: 4, from: 1)
        XCTAssertEqual(leader.committed, LogIndex(8))
        XCTAssertEqual(leader.membership, membership([2, 3, 4]))
    }

    func testTrap38_snapshotBehindTheCommitIndexChangesNothing() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, terms: [2, 2, 2, 2], commit: 4, term: 2, from: 1)
        node.persistAll()
        node.forgetEffects()
        for index in [3, 4] as [UInt64] { node.receiveSnapshot(snapshot(index, term: 2, three), from: 1) }
        XCTAssertEqual(node.installedSnapshots, [])
        assertEqual((node.raft.commitIndex, node.raft.appliedIndex), (LogIndex(4), .zero), by: ==)
        // The leader gets an acknowledgement.
        assertAll(node.sent(to: 1)) { $0 == .appendEntriesResponse(.accepted(match: LogIndex(5)), round: 1) }
        XCTAssertFalse(node.sent(to: 1).isEmpty)
    }

    func testTrap38_laterOfTwoSnapshotsWins() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, term: 2, from: 1)
        node.receiveSnapshot(snapshot(20, term: 2, three), from: 1)
        node.receiveSnapshot(snapshot(30, term: 2, three), from: 1)
        node.receiveSnapshot(snapshot(20, term: 2, three), from: 1)
        node.receiveSnapshot(snapshot(30, term: 2, three), from: 1)
        XCTAssertEqual(node.installedSnapshots, [LogIndex(20), LogIndex(30)])
        XCTAssertEqual(node.persists.compactMap(\.resetPosition?.index), [LogIndex(20), LogIndex(30)])
        node.persistAll()
        XCTAssertEqual(node.raft.durableIndex, LogIndex(30))
    }

    func testTrap38_installationKeepsTheOrderOfAppliedEntries() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, terms: [2, 2], commit: 3, term: 2, from: 1, endTurn: false)
        node.step(.snapshotReceived(from: NodeID(1), snapshot(9, term: 2, three)), endTurn: false)
        node.append(after: 9, 2, terms: [2], commit: 10, round: 2, term: 2, from: 1)
        let order = node.effects.compactMap { effect -> String? in
            switch effect {
            case .committed(let index): "commit \(index)"
            case .installSnapshot(let point): "install \(point.index)"
            default: nil
            }
        }
        XCTAssertEqual(order, ["commit 3", "install 9", "commit 10"])
        // A single request contains the reset and the new entries.
        XCTAssertEqual(node.persists.map(\.resetPosition?.index), [LogIndex(9)])
        XCTAssertEqual(node.persists.map(\.entries), [LogIndex(10)..<LogIndex(11)])
        // A late report of applied entries changes nothing.
        node.step(.applied(through: LogIndex(3)))
        XCTAssertEqual(node.raft.appliedIndex, LogIndex(9))
    }
}
