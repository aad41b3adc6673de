import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Recovery from a journal together with a snapshot.
final class SnapshotRecoveryTests: XCTestCase {
    let three = membership([1, 2, 3])

    /// A journal that starts after index 5 with term 2, followed by entries with these terms.
    private func begun(_ terms: [UInt64], commit: UInt64 = 5) throws -> RaftRecovery {
        var recovery = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovery.recordHardState(term: Term(9), votedFor: NodeID(2))
        try recovery.startLog(after: LogPosition(index: LogIndex(5), term: Term(2)))
        let rest = EntryBatch(after: 5, terms: terms)
        for position in 0..<rest.count {
            try recovery.append(rest.headers[position], payload: rest.payload(at: position))
        }
        try recovery.commit(through: LogIndex(commit))
        return recovery
    }

    func testLogWithTheSnapshotsLastEntryIsKept() throws {
        for index in 5...8 as ClosedRange<UInt64> {
            var recovery = try begun([3, 3, 3])
            try recovery.finish(with: snapshot(index, term: index == 5 ? 2 : 3, three))
            XCTAssertEqual(recovery.log.lastIndex, LogIndex(8))
            assertEqual((recovery.commitIndex, recovery.appliedIndex), (LogIndex(index), LogIndex(index)), by: ==)
            XCTAssertEqual(recovery.membership, three)
            let node = ScriptedNode(1, recovery)
            XCTAssertEqual(node.raft.durableIndex, LogIndex(8))
            XCTAssertEqual(node.raft.term, Term(9))
            XCTAssertEqual(node.raft.votedFor, NodeID(2))
        }
    }

    func testLogWithoutItIsReplacedInTheJournalToo() throws {
        for (terms, point) in [([3, 3, 3], snapshot(20, term: 4, three)), ([3, 3, 3], snapshot(7, term: 4, three))]
            as [([UInt64], SnapshotMetadata)]
        {
            var recovery = try begun(terms)
            try recovery.finish(with: point)
            XCTAssertEqual(recovery.log.lastIndex, point.index)
            XCTAssertEqual(recovery.log.lastLogTime, point.logTime)
            var node = ScriptedNode(1, recovery)
            XCTAssertEqual(node.raft.durableIndex, point.index)
            node.endTurn()
            XCTAssertEqual(node.persists.map(\.resetPosition), [point.position])
            XCTAssertEqual(node.persists.map(\.hardState), [nil])
            node.persistAll()
            node.forgetEffects()
            node.endTurn()
            XCTAssertEqual(node.effects, [])
        }
    }

    func testNewerSnapshotTermIsPersisted() throws {
        var recovery = try begun([3])
        try recovery.finish(with: snapshot(20, term: 12, three))
        var node = ScriptedNode(1, recovery)
        XCTAssertEqual(node.raft.term, Term(12))
        XCTAssertNil(node.raft.votedFor)
        node.endTurn()
        XCTAssertEqual(node.persists.map(\.hardState), [HardState(term: Term(12), votedFor: nil)])
    }

    func testInconsistentJournalAndSnapshotAreRejected() throws {
        // The log starts after an entry that no snapshot contains.
        let start = LogPosition(index: LogIndex(5), term: Term(2))
        for point in [nil, snapshot(4, term: 2, three)] {
            var recovery = try begun([3])
            assertThrows(RecoveryError.snapshotMissing(start)) { try recovery.finish(with: point) }
        }
        // The committed log has another entry than the snapshot.
        var committed = try begun([3, 3, 3], commit: 7)
        let other = snapshot(7, term: 4, three)
        assertThrows(RecoveryError.snapshotDiffers(other.position)) { try committed.finish(with: other) }
        var torn = try begun([3, 3, 3], commit: 7)
        assertThrows(RecoveryError.truncatedCommitted(LogIndex(6))) {
            try torn.startLog(after: LogPosition(index: LogIndex(6), term: Term(3)))
        }
        var ahead = try begun([3])
        assertThrows(RecoveryError.term(at: LogIndex(30))) {
            try ahead.startLog(after: LogPosition(index: LogIndex(30), term: Term(10)))
        }
        // A truncation before the start of the log.
        assertThrows(RecoveryError.truncatedCommitted(LogIndex(4))) { try ahead.truncate(after: LogIndex(4)) }
    }

    func testResetLogForgetsEarlierEntries() throws {
        var recovery = try recovery(membership([1, 2, 3, 4]), terms: [1, 1, 1], term: 7)
        try recovery.startLog(after: LogPosition(index: LogIndex(50), term: Term(6)))
        let rest = EntryBatch(after: 50, terms: [7])
        try recovery.append(rest.headers[0], payload: rest.payload(at: 0))
        try recovery.finish(with: snapshot(50, term: 6, three))
        XCTAssertEqual(recovery.log.compactedPosition.index, LogIndex(50))
        XCTAssertEqual(recovery.log.lastIndex, LogIndex(51))
        XCTAssertEqual(recovery.membership, three)
        var leader = ScriptedNode(1, recovery)
        leader.elect(by: [2])
        XCTAssertEqual(leader.raft.header(at: LogIndex(52))?.term, Term(8))
    }

    func testRecoveryWithoutASnapshotKeepsTheLog() throws {
        var recovery = try recovery(three, terms: [1, 1], commit: 2)
        try recovery.finish(with: nil)
        XCTAssertEqual(recovery.log.lastIndex, LogIndex(3))
        XCTAssertEqual(recovery.commitIndex, LogIndex(2))
        XCTAssertEqual(ScriptedNode(1, recovery).raft.membership, three)
    }
}
