import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Traps 11 to 19: replication and durability.
final class ReplicationTraps: XCTestCase {
    func testTrap11_staleAppendTruncatesNothing() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2, 2, 2], commit: 4, term: 2, from: 2)
        node.persistAll()
        node.forgetEffects()
        // A repeated message with fewer entries.
        node.append(after: 1, 1, terms: [2], commit: 1, term: 2, from: 2)
        XCTAssertEqual(node.raft.lastIndex, LogIndex(4))
        assertEmpty(node.persists)
        XCTAssertEqual(node.raft.commitIndex, LogIndex(4))
    }

    func testTrap11_conflictTruncatesFromTheFirstDifference() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2, 2]))
        node.append(after: 2, 2, terms: [2, 3], term: 3, from: 2)
        XCTAssertEqual(node.raft.log.termList, [1, 2, 2, 3])
        let persist = try XCTUnwrap(node.persists.first)
        XCTAssertEqual(persist.truncateAfter, LogIndex(3))
        XCTAssertEqual(persist.entries, LogIndex(4)..<LogIndex(5))
    }

    func testTrap11_conflictWithACommittedEntryIsDropped() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2], commit: 3))
        node.append(after: 1, 1, terms: [3], term: 3, from: 2)
        node.append(after: 3, 3, terms: [3], term: 3, from: 2)
        XCTAssertEqual(node.raft.log.termList, [1, 2, 2])
        XCTAssertEqual(node.raft.droppedMessages, 2)
    }

    func testTrap12_releasedEntriesDoNotConflict() throws {
        var node = ScriptedNode(
            1, try recovery(membership([1, 2, 3]), terms: [2, 2, 2, 2], commit: 5, logMemoryBytes: 100))
        node.step(.applied(through: LogIndex(5)))
        XCTAssertGreaterThan(node.raft.log.releasedIndex, LogIndex(3))
        node.append(after: 2, 2, terms: [2, 2, 2, 2], commit: 6, term: 3, from: 2)
        node.persistAll()
        XCTAssertEqual(node.raft.log.termList, [1, 2, 2, 2, 2, 2])
        XCTAssertEqual(node.sent(to: 2), [.appendEntriesResponse(.accepted(match: LogIndex(6)), round: 1)])
    }

    func testTrap13_heartbeatCommitsOnlyMatchingEntries() throws {
        // Index 3 has an entry of a former leader. The new leader has committed another one there.
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2]))
        node.append(after: 2, 2, commit: 3, term: 3, from: 2)
        XCTAssertEqual(node.raft.commitIndex, LogIndex(2))
        node.append(after: 2, 2, terms: [3], commit: 3, round: 2, term: 3, from: 2)
        XCTAssertEqual(node.raft.commitIndex, LogIndex(3))
    }

    func testTrap13_heartbeatCommitIndexIsLimitedToTheMatchIndex() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, term: 2, from: 2)
        XCTAssertEqual(leader.raft.commitIndex, LogIndex(2))
        leader.forgetEffects()
        leader.tick()
        func commit(to peer: UInt64) -> [LogIndex] {
            leader.sent(to: peer).compactMap {
                if case .appendEntries(_, _, let commit, _, 0) = $0 { commit } else { nil }
            }
        }
        XCTAssertEqual(commit(to: 2), [LogIndex(2)])
        XCTAssertEqual(commit(to: 3), [.zero])
    }

    func testAnnouncedCommitIndexWaitsForTheMatchIndex() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, term: 2, from: 2)
        leader.forgetEffects()
        leader.raft.announceCommitIndex()
        leader.endTurn()
        func commit(to peer: UInt64) -> [LogIndex] {
            leader.sent(to: peer).compactMap {
                if case .appendEntries(_, _, let commit, _, 0) = $0 { commit } else { nil }
            }
        }
        XCTAssertEqual(commit(to: 2), [LogIndex(2)])
        assertEmpty(commit(to: 3))
        leader.accept(2, term: 2, from: 3)
        leader.endTurn()
        XCTAssertEqual(commit(to: 2), [LogIndex(2)])
        XCTAssertEqual(commit(to: 3), [LogIndex(2)])
    }

    /// Random responses in random order, checked against sorting.
    func testTrap14_commitIndexFollowsTheQuorumInAnyResponseOrder() throws {
        var random = RandomSource(seed: 14)
        for _ in 0..<searchSize(debug: 20, optimized: 200) {
            var leader = ScriptedNode(1, try recovery(membership([1, 2, 3, 4, 5])))
            leader.elect(by: [2, 3])
            for _ in 0..<4 { _ = leader.propose() }
            leader.persistAll()
            var matches: [UInt64: UInt64] = [1: 6, 2: 0, 3: 0, 4: 0, 5: 0]
            for _ in 0..<12 {
                let peer = 2 + random.below(4)
                let match = random.below(7)
                leader.accept(match, term: 2, from: peer)
                matches[peer] = max(matches[peer] ?? 0, match)
                let expected = matches.values.sorted()[2]
                XCTAssertEqual(leader.raft.commitIndex, LogIndex(expected >= 2 ? expected : 0))
            }
        }
    }

    func testTrap16_termsOfReleasedEntriesAreStillCompared() throws {
        var recovered = try recovery(membership([1, 2, 3]), terms: [2, 2, 5, 5, 5], commit: 6, logMemoryBytes: 100)
        recovered.markApplied(through: LogIndex(6))
        var leader = ScriptedNode(1, recovered)
        XCTAssertGreaterThan(leader.raft.log.releasedIndex, LogIndex(4))
        leader.elect(by: [2])
        // The peer has another term at index 4. The leader continues after its last entry of term 2, which it knows
        // from the term runs.
        leader.receive(
            .appendEntriesResponse(
                .rejected(previousIndex: LogIndex(6), hintIndex: LogIndex(4), hintTerm: Term(3)), round: 1),
            term: 6, from: 3)
        assertContains(leader.effects, .readEntries(for: NodeID(3), from: LogIndex(4), maxBytes: 256 << 10))
    }

    /// The follower is writing entry 3 of term 2 when a leader of term 3 replaces it. The completed write does not
    /// cover the new entry.
    func testTrap17_persistCompletionDoesNotCoverRewrittenEntries() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2, 2], term: 2, from: 2)
        let first = try XCTUnwrap(node.persists.last)
        node.append(after: 2, 2, terms: [3], term: 3, from: 3)
        let second = try XCTUnwrap(node.persists.last)
        XCTAssertEqual(second.truncateAfter, LogIndex(2))
        node.forgetEffects()
        node.step(.persisted(first.number, issuedIn: first.issuedIn))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(2))
        assertEmpty(node.sends)
        node.step(.persisted(second.number, issuedIn: second.issuedIn))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(3))
        XCTAssertEqual(node.sent(to: 3), [.appendEntriesResponse(.accepted(match: LogIndex(3)), round: 1)])
    }

    func testTrap17_persistCompletionOfAnotherTermIsIgnored() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2], term: 2, from: 2)
        let persist = try XCTUnwrap(node.persists.last)
        node.step(.persisted(persist.number, issuedIn: Term(1)))
        node.step(.persisted(PersistNumber(9), issuedIn: Term(2)))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(1))
        node.step(.persisted(persist.number, issuedIn: Term(2)))
        node.step(.persisted(persist.number, issuedIn: Term(2)))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(2))
    }

    func testTrap18_replicationResumesAfterAFullWindowIsLost() {
        forEachCase(1...10 as ClosedRange<UInt64>) { seed in
            let cluster = try SimulatedCluster(3, seed: seed) {
                ($0.maxInFlightMessages, $0.maxInFlightBytes) = (4, 4_000)
            }
            XCTAssertTrue(cluster.run(atMost: 3_000) { cluster.leader != nil })
            let leader = try XCTUnwrap(cluster.leader)
            cluster.run(500)
            cluster.faults.loss = 100
            for _ in 0..<20 { _ = cluster.propose(leader, [UInt8](repeating: 1, count: 100)) }
            cluster.run(100)
            XCTAssertNotEqual(cluster.raft(leader)?.commitIndex, cluster.raft(leader)?.lastIndex)
            cluster.faults.loss = 0
            let resumed = cluster.run(atMost: 300) {
                cluster.ids.allSatisfy { cluster.raft($0)?.commitIndex == cluster.raft(leader)?.lastIndex }
            }
            XCTAssertTrue(resumed)
            XCTAssertEqual(cluster.failures, [])
        }
    }

    func testTrap19_singleNodeCommitsOnlyDurableEntries() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.persistAll()
        node.forgetEffects()
        _ = node.propose()
        XCTAssertNil(node.committed)
        node.tick()
        XCTAssertNil(node.committed)
        node.persistAll()
        XCTAssertEqual(node.committed, LogIndex(3))
    }
}
