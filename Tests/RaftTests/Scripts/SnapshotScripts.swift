import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// The leader's side of snapshot transfers.
final class SnapshotSendingScripts: XCTestCase {
    /// A leader of three nodes with entries up to 10. Those up to 6 are compacted. Peer 3 has never responded.
    private func compacted() throws -> ScriptedNode {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2])
        for _ in 3...10 { _ = leader.propose() }
        leader.commitAll(with: [2])
        leader.compact(through: 6)
        XCTAssertEqual(leader.raft.log.compactedPosition, LogPosition(index: LogIndex(6), term: Term(2)))
        leader.forgetEffects()
        return leader
    }

    private func refuse(_ leader: inout ScriptedNode, at previous: UInt64, hint: UInt64) {
        leader.receive(
            .appendEntriesResponse(
                .rejected(previousIndex: LogIndex(previous), hintIndex: LogIndex(hint), hintTerm: Term(1)), round: 1),
            term: 2, from: 3)
    }

    func testPeerBehindTheCompactedLogGetsASnapshotThenEntries() throws {
        var leader = try compacted()
        // An unresponsive peer gets no snapshot.
        leader.tick(after: 60)
        XCTAssertEqual(leader.snapshotsRequested, [])
        leader.forgetEffects()
        refuse(&leader, at: 1, hint: 1)
        assertContains(leader.effects, .sendSnapshot(to: NodeID(3), atLeast: LogIndex(6)))
        leader.forgetEffects()
        // During the transfer, the peer gets heartbeats that refer to the compacted position, and no entries.
        _ = leader.propose()
        leader.tick(after: 60)
        XCTAssertEqual(
            leader.sent(to: 3),
            [
                .appendEntries(
                    previousIndex: LogIndex(6), previousTerm: Term(2), commit: .zero,
                    round: leader.raft.role.leaderState?.round ?? 0, entryCount: 0)
            ])
        // The peer rejects them, which still counts as contact.
        refuse(&leader, at: 6, hint: 1)
        XCTAssertEqual(leader.snapshotsRequested, [])
        leader.step(.snapshotProgressed(to: NodeID(3)))
        leader.forgetEffects()
        leader.accept(8, round: 1, term: 2, from: 3)
        assertContains(leader.effects, .cancelSnapshot(to: NodeID(3)))
        XCTAssertEqual(leader.state(of: 3), .replicate)
        XCTAssertEqual(
            leader.sent(to: 3),
            [
                .appendEntries(
                    previousIndex: LogIndex(8), previousTerm: Term(2), commit: leader.raft.commitIndex,
                    round: leader.raft.role.leaderState?.round ?? 0, entryCount: 3)
            ])
    }

    func testPeerWithTheLastCompactedEntryNeedsNoSnapshot() throws {
        var leader = try compacted()
        leader.receive(
            .appendEntriesResponse(.rejected(previousIndex: LogIndex(1), hintIndex: .zero, hintTerm: .zero), round: 1),
            term: 2,
            from: 3)
        XCTAssertEqual(leader.snapshotsRequested, [NodeID(3)])
        // The rejection was old. Meanwhile the peer has the last compacted entry, and accepts the next heartbeat.
        leader.accept(6, round: 1, term: 2, from: 3)
        XCTAssertEqual(leader.state(of: 3), .replicate)
        assertContains(leader.effects, .cancelSnapshot(to: NodeID(3)))
    }

    func testLeaderDoesNotProbeCompactedEntries() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [1, 1, 3, 3, 3], commit: 6))
        leader.elect(by: [2])
        leader.commitAll(with: [2])
        leader.compact(through: 5)
        // The peer has entries after the compacted position, with a term that the leader has only before it.
        leader.receive(
            .appendEntriesResponse(
                .rejected(previousIndex: LogIndex(6), hintIndex: LogIndex(6), hintTerm: Term(2)), round: 1),
            term: 4, from: 3)
        XCTAssertEqual(leader.snapshotsRequested, [NodeID(3)])
    }

    func testFailedSnapshotIsRetriedAfterAnElectionTimeout() throws {
        var leader = try compacted()
        refuse(&leader, at: 1, hint: 1)
        leader.forgetEffects()
        leader.step(.snapshotFailed(to: NodeID(3)))
        let failed = leader.time
        while leader.snapshotsRequested.isEmpty, leader.time < failed + 2_000 {
            leader.tick(after: 40)
            leader.commitAll(with: [2])
            refuse(&leader, at: 6, hint: 1)
        }
        XCTAssertEqual(leader.snapshotsRequested, [NodeID(3)])
        XCTAssertGreaterThanOrEqual(leader.time, failed + 500)
        // A failure without a transfer has no effect.
        leader.accept(6, round: 1, term: 2, from: 3)
        leader.step(.snapshotFailed(to: NodeID(3)))
        leader.step(.snapshotFailed(to: NodeID(2)))
        leader.step(.snapshotFailed(to: NodeID(9)))
        XCTAssertEqual(leader.state(of: 3), .replicate)
    }

    func testStalledSnapshotIsRequestedAgain() throws {
        var leader = try compacted()
        refuse(&leader, at: 1, hint: 1)
        leader.forgetEffects()
        func wait(_ milliseconds: Int64) {
            let end = leader.time + milliseconds
            while leader.time < end {
                leader.tick(after: 40)
                leader.commitAll(with: [2])
                refuse(&leader, at: 6, hint: 1)
            }
        }
        wait(9_000)
        leader.step(.snapshotProgressed(to: NodeID(3)))
        wait(9_000)
        XCTAssertEqual(leader.snapshotsRequested, [])
        wait(1_200)
        XCTAssertEqual(leader.snapshotsRequested, [NodeID(3)])
    }

    func testRemovedPeerGetsNoSnapshot() throws {
        var leader = try compacted()
        refuse(&leader, at: 1, hint: 1)
        leader.forgetEffects()
        _ = leader.change(.remove(NodeID(3)))
        leader.commitAll(with: [2])
        assertContains(leader.effects, .cancelSnapshot(to: NodeID(3)))
        XCTAssertEqual(leader.raft.contacts.map(\.id), [NodeID(2)])
    }

    func testLearnerRestoredFromASnapshotCanBePromoted() throws {
        var leader = try compacted()
        _ = leader.change(.addLearner(newMember(4)))
        leader.commitAll(with: [2])
        leader.receive(
            .appendEntriesResponse(.rejected(previousIndex: LogIndex(11), hintIndex: .zero, hintTerm: .zero), round: 1),
            term: 2,
            from: 4)
        XCTAssertEqual(leader.snapshotsRequested, [NodeID(4)])
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .refused(.notCaughtUp(NodeID(4), entriesBehind: 11)))
        leader.accept(8, round: 1, term: 2, from: 4)
        leader.accept(11, round: 1, term: 2, from: 4)
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .appended(LogIndex(12), Term(2)))
    }

    func testTrap37_onlyAppliedAndDurableEntriesAreReleased() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        for _ in 3...10 { _ = leader.propose() }
        for peer in [2, 3] as [UInt64] { leader.accept(10, term: 2, from: peer) }
        XCTAssertEqual(leader.committed, LogIndex(10))
        leader.step(.applied(through: LogIndex(8)))
        leader.step(.compact(through: LogIndex(9)))
        XCTAssertEqual(leader.raft.log.compactedPosition.index, LogIndex(2))
        leader.persistAll()
        leader.step(.compact(through: LogIndex(9)))
        XCTAssertEqual(leader.raft.log.compactedPosition.index, LogIndex(8))
        // The log is never compacted backwards.
        leader.step(.compact(through: LogIndex(3)))
        XCTAssertEqual(leader.raft.log.compactedPosition.index, LogIndex(8))
    }

    func testSnapshotMetadataNeedsAnAppliedIndex() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        leader.step(.applied(through: LogIndex(2)))
        XCTAssertEqual(
            leader.raft.snapshotMetadata(at: LogIndex(2), logTime: LogTime(2)),
            snapshot(2, term: 2, membership([1, 2, 3]), since: 1))
        XCTAssertNil(leader.raft.snapshotMetadata(at: LogIndex(3), logTime: .zero))
        XCTAssertNil(leader.raft.snapshotMetadata(at: .zero, logTime: .zero))
    }
}

/// The follower's side of snapshot transfers.
final class SnapshotReceivingScripts: XCTestCase {
    let three = membership([1, 2, 3])

    func testSnapshotAheadOfTheLogReplacesIt() throws {
        var node = ScriptedNode(3, RaftRecovery(logMemoryBytes: 1 << 20))
        node.append(after: 100, 5, commit: 0, round: 4, term: 6, from: 1)
        XCTAssertEqual(
            node.sent(to: 1),
            [
                .appendEntriesResponse(
                    .rejected(previousIndex: LogIndex(100), hintIndex: .zero, hintTerm: .zero), round: 4)
            ])
        node.persistAll()
        node.forgetEffects()
        node.receiveSnapshot(snapshot(100, term: 5, three), from: 1)
        XCTAssertEqual(node.installedSnapshots, [LogIndex(100)])
        XCTAssertEqual(node.raft.commitIndex, LogIndex(100))
        XCTAssertEqual(node.raft.lastIndex, LogIndex(100))
        XCTAssertEqual(node.raft.membership, three)
        XCTAssertEqual(node.persists.map(\.resetPosition), [LogPosition(index: LogIndex(100), term: Term(5))])
        // The snapshot is acknowledged only once the journal has recorded it.
        XCTAssertEqual(node.sent(to: 1), [])
        node.persistAll()
        XCTAssertEqual(node.sent(to: 1), [.appendEntriesResponse(.accepted(match: LogIndex(100)), round: 4)])
        node.forgetEffects()
        node.append(after: 100, 5, terms: [6, 6], commit: 101, round: 5, term: 6, from: 1)
        XCTAssertEqual(node.committed, LogIndex(101))
        XCTAssertEqual(node.persists.map(\.entries), [LogIndex(101)..<LogIndex(103)])
        node.persistAll()
        XCTAssertEqual(node.sent(to: 1).last, .appendEntriesResponse(.accepted(match: LogIndex(102)), round: 5))
        // The log clock continues from the snapshot.
        XCTAssertGreaterThanOrEqual(node.raft.log.lastLogTime, LogTime(0))
    }

    func testLogTimeContinuesFromTheSnapshot() throws {
        var node = ScriptedNode(1, try recovery(three, terms: [2]))
        node.append(after: 2, 2, term: 3, from: 2)
        node.receiveSnapshot(snapshot(1_000_000_000, term: 3, three), from: 2)
        node.persistAll()
        node.elect(by: [2])
        XCTAssertGreaterThanOrEqual(node.raft.header(at: node.raft.lastIndex)?.logTime ?? .zero, LogTime(1_000_000_000))
    }

    func testEntriesAfterAMatchingSnapshotAreKept() throws {
        var node = ScriptedNode(3, try recovery(three, terms: [2, 2, 3, 3, 3]))
        node.append(after: 1, 1, term: 3, from: 1)
        node.persistAll()
        node.forgetEffects()
        node.receiveSnapshot(snapshot(4, term: 3, three), from: 1)
        XCTAssertEqual(node.installedSnapshots, [LogIndex(4)])
        XCTAssertEqual(node.raft.lastIndex, LogIndex(6))
        assertEqual((node.raft.commitIndex, node.raft.appliedIndex), (LogIndex(4), LogIndex(4)), by: ==)
        assertEmpty(node.persists)
        XCTAssertEqual(node.sent(to: 1), [.appendEntriesResponse(.accepted(match: LogIndex(4)), round: 1)])
        node.compact(through: 4)
        XCTAssertEqual(node.raft.log.compactedPosition, LogPosition(index: LogIndex(4), term: Term(3)))
    }

    func testConflictingLogIsReplacedByTheSnapshot() throws {
        var node = ScriptedNode(3, try recovery(three, terms: [2, 2, 2, 2, 2]))
        node.append(after: 1, 1, term: 4, from: 1)
        node.receiveSnapshot(snapshot(4, term: 3, three), from: 1)
        XCTAssertEqual(node.raft.lastIndex, LogIndex(4))
        XCTAssertEqual(node.raft.log.term(at: LogIndex(4)), Term(3))
        XCTAssertNil(node.raft.log.term(at: LogIndex(3)))
        XCTAssertEqual(node.persists.last?.resetPosition?.index, LogIndex(4))
    }

    func testCandidateStepsDownWhenItInstallsASnapshot() throws {
        var node = ScriptedNode(3, try recovery(three, terms: [2, 2, 2, 2, 2]))
        node.tick()
        node.receive(.preVoteResponse(granted: true), term: 3, from: 2)
        node.persistAll()
        XCTAssertEqual(node.raft.currentRole, .candidate)
        node.receiveSnapshot(snapshot(4, term: 1, three), from: 1)
        XCTAssertEqual(node.raft.currentRole, .follower)
        XCTAssertEqual(node.raft.votedFor, NodeID(3))
        node.receive(.voteResponse(granted: true), term: 3, from: 2)
        XCTAssertEqual(node.raft.currentRole, .follower)
    }

    /// Leader 1 of term 4 was replaced by one that never had its entries, and that has committed others since.
    func testSnapshotOverridesEntriesOfADeposedLeader() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, terms: [4, 4, 4, 4], term: 4, from: 1)
        node.persistAll()
        node.forgetEffects()
        node.receiveSnapshot(snapshot(3, term: 2, three), from: 2)
        XCTAssertEqual(node.installedSnapshots, [LogIndex(3)])
        XCTAssertEqual(node.raft.lastIndex, LogIndex(3))
        // The deposed leader may still send messages, but gets no acknowledgement.
        node.append(after: 5, 4, round: 2, term: 4, from: 1)
        node.append(after: 3, 4, round: 3, term: 4, from: 1)
        node.append(after: 1, 1, terms: [4, 4], round: 4, term: 4, from: 1)
        node.persistAll()
        assertAll(node.sent(to: 1)) { if case .appendEntriesResponse(.accepted, _) = $0 { false } else { true } }
        node.append(after: 3, 2, terms: [5], round: 1, term: 5, from: 2)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 2).last, .appendEntriesResponse(.accepted(match: LogIndex(4)), round: 1))
    }

    func testLeaderIgnoresSnapshots() throws {
        var leader = try ScriptedNode.leader(three, heard: [2, 3])
        leader.receiveSnapshot(snapshot(50, term: 2, three), from: 2)
        XCTAssertEqual(leader.installedSnapshots, [])
        XCTAssertEqual(leader.raft.lastIndex, LogIndex(2))
    }

    func testPendingWritesDoNotCoverTheReplacedLog() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, terms: [2, 2, 2], term: 2, from: 1)
        let former = try XCTUnwrap(node.persists.last)
        node.receiveSnapshot(snapshot(100, term: 2, three), from: 1)
        node.append(after: 100, 2, terms: [2], term: 2, from: 1)
        node.step(.persisted(former.number, issuedIn: former.issuedIn))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(100))
        // The journal must keep its entries until it has recorded the reset.
        XCTAssertEqual(node.raft.releasableIndex, .zero)
        node.persistAll()
        XCTAssertEqual(node.raft.durableIndex, LogIndex(101))
        XCTAssertEqual(node.raft.releasableIndex, LogIndex(100))
    }

    func testTrap12_appendOverlappingTheCompactedLogIsAccepted() throws {
        var node = ScriptedNode(3, try recovery(three))
        node.append(after: 1, 1, term: 2, from: 1)
        node.receiveSnapshot(snapshot(10, term: 2, three), from: 1)
        node.persistAll()
        node.forgetEffects()
        node.append(after: 7, 2, terms: [2, 2, 2, 2, 2], commit: 11, round: 2, term: 2, from: 1)
        XCTAssertEqual(node.raft.lastIndex, LogIndex(12))
        XCTAssertEqual(node.committed, LogIndex(11))
        node.persistAll()
        XCTAssertEqual(node.sent(to: 1).last, .appendEntriesResponse(.accepted(match: LogIndex(12)), round: 2))
        // All entries before the compacted position match, but prove nothing more.
        node.forgetEffects()
        node.append(after: 4, 1, terms: [1], round: 3, term: 2, from: 1)
        XCTAssertEqual(node.raft.lastIndex, LogIndex(12))
        XCTAssertEqual(node.sent(to: 1), [.appendEntriesResponse(.accepted(match: LogIndex(12)), round: 3)])
        // No leader has another entry at the compacted position.
        node.append(after: 9, 1, terms: [1, 1], round: 4, term: 2, from: 1)
        XCTAssertEqual(node.raft.droppedMessages, 1)
    }
}
