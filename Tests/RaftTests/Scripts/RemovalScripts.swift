import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class RemovalScripts: XCTestCase {
    func testRemovedNodeGetsEntriesUntilItKnows() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        XCTAssertEqual(leader.change(.remove(NodeID(3))), .appended(LogIndex(3), Term(2)))
        leader.commitAll(with: [2, 3])
        XCTAssertEqual(leader.membership, membership([1, 2], highest: 3))
        XCTAssertEqual(leader.raft.contacts.map(\.id), [NodeID(2), NodeID(3)])
        // The next heartbeat tells the removed node that its removal is committed.
        leader.forgetEffects()
        leader.tick(after: 60)
        assertAny(leader.sent(to: 3)) {
            if case .appendEntries(_, _, LogIndex(4), 2..., 0) = $0 { true } else { false }
        }
        leader.commitAll(with: [2, 3])
        XCTAssertEqual(leader.raft.contacts.map(\.id), [NodeID(2)])
        leader.forgetEffects()
        leader.tick(after: 60)
        XCTAssertEqual(leader.sends.map(\.to), [2])
    }

    func testUnreachableRemovedNodeIsDroppedAfterATimeout() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        _ = leader.change(.remove(NodeID(3)))
        leader.commitAll(with: [2])
        for _ in 0..<140 {
            leader.tick(after: 40)
            leader.commitAll(with: [2])
        }
        XCTAssertTrue(leader.raft.isLeader)
        XCTAssertEqual(leader.raft.contacts.map(\.id), [NodeID(2)])
    }

    func testNotifiedNodeDoesNotCampaign() throws {
        var node = ScriptedNode(3, try recovery(membership([1, 2, 3])))
        node.receive(
            .appendEntries(previousIndex: LogIndex(1), previousTerm: Term(1), commit: .zero, round: 1, entryCount: 1),
            term: 1,
            from: 1, entries: EntryBatch(membership([1, 2], outgoing: [1, 2, 3]), at: 2, term: 1))
        XCTAssertEqual(node.raft.membershipRole, .outgoing)
        node.receive(
            .appendEntries(
                previousIndex: LogIndex(2), previousTerm: Term(1), commit: LogIndex(2), round: 2, entryCount: 1),
            term: 1, from: 1, entries: EntryBatch(membership([1, 2]), at: 3, term: 1))
        XCTAssertEqual(node.raft.membershipRole, .nonMember)
        node.persistAll()
        // The removal may be uncommitted, and the other nodes may need this one as their leader.
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        XCTAssertEqual(node.sends.last?.to, 2)
        // A node that hears from the leader knows that the removal is committed.
        node.receive(.removalNotice(index: LogIndex(3), indexTerm: Term(1)), term: 1, from: 2)
        XCTAssertEqual(node.committed, LogIndex(3))
        XCTAssertEqual(node.raft.currentRole, .follower)
        node.forgetEffects()
        for _ in 0..<4 { node.tick() }
        assertEmpty(node.sends)
        XCTAssertEqual(node.raft.currentRole, .follower)
    }

    /// Node 1 is replaced by node 2, and crashes as the only node that has the final membership. Node 2 lacks that
    /// entry, so it does not get node 1's vote. Only node 1 can be elected, and replicates the entry.
    func testRemovedNodeWithTheOnlyCopyOfItsRemovalCanLead() throws {
        let joint = membership([2], outgoing: [1])
        func outgoing() throws -> ScriptedNode {
            var recovered = try recovery(joint)
            let entry = EntryBatch(membership([2]), at: 2, term: 1)
            try recovered.append(entry.headers[0], payload: entry.payload(at: 0))
            return ScriptedNode(1, recovered)
        }
        var one = try outgoing()
        var two = ScriptedNode(2, try recovery(joint))
        one.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 2)
        one.persistAll()
        XCTAssertEqual(one.sent(to: 2).last, .voteResponse(granted: false))
        one = try outgoing()
        one.tick()
        XCTAssertEqual(one.sent(to: 2), [.requestPreVote(lastIndex: LogIndex(2), lastTerm: Term(1))])
        one.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        one.persistAll()
        // Its own vote does not count in the final membership.
        XCTAssertEqual(one.raft.currentRole, .candidate)
        one.receive(.voteResponse(granted: true), term: 2, from: 2)
        XCTAssertTrue(one.raft.isLeader)
        one.persistAll()
        XCTAssertNil(one.committed)
        for index in 2...3 as ClosedRange<UInt64> { one.replicate(index, to: &two, from: 1) }
        XCTAssertEqual(one.committed, LogIndex(3))
        XCTAssertEqual(one.sent(to: 2).last, .timeoutNow)
        XCTAssertEqual(two.membership, membership([2]))
    }

    /// Somebody else may control the removed node. Whatever it sends, the others keep their term, vote, leader and log.
    func testTrap10_removedNodeChangesNothing() throws {
        var follower = ScriptedNode(2, try recovery(membership([1, 2, 4], highest: 4), commit: 1))
        follower.append(after: 1, 1, terms: [2], commit: 2, term: 2, from: 1)
        var leader = try ScriptedNode.leader(membership([1, 2, 4], highest: 4), heard: [2, 4])
        let (last, far) = (LogIndex(9), LogIndex(99))
        let hostile: [RaftMessage.Body] = [
            .requestVote(lastIndex: far, lastTerm: Term(99), transfer: true), .voteResponse(granted: true),
            .preVoteResponse(granted: false), .timeoutNow, .removalNotice(index: far, indexTerm: Term(99)),
            .appendEntries(previousIndex: last, previousTerm: Term(99), commit: last, round: 1, entryCount: 0),
            .appendEntriesResponse(.rejected(previousIndex: last, hintIndex: last, hintTerm: Term(99)), round: 0),
        ]
        for term in [1, 2, 99] as [UInt64] {
            for body in hostile {
                for var node in [follower, leader] {
                    let before = (node.raft.term, node.raft.votedFor, node.raft.leader, node.raft.lastIndex)
                    node.forgetEffects()
                    node.receive(body, term: term, from: 3)
                    assertEqual(
                        (node.raft.term, node.raft.votedFor, node.raft.leader, node.raft.lastIndex), before, by: ==)
                    assertEmpty(node.sent(to: 3))
                    XCTAssertFalse(node.raft.hasReceivedRemovalNotice)
                }
            }
        }
        // Without a leader, a removed node gets no pre-vote either, but learns about its removal.
        for _ in 0..<3 { follower.tick() }
        let role = follower.raft.currentRole
        follower.forgetEffects()
        follower.receive(.requestPreVote(lastIndex: far, lastTerm: Term(99)), term: 99, from: 3)
        XCTAssertEqual(follower.raft.currentRole, role)
        XCTAssertEqual(
            follower.sent(to: 3),
            [
                .preVoteResponse(granted: false), .removalNotice(index: LogIndex(1), indexTerm: Term(1)),
            ])
        // Its acknowledgements count: the leader stops sending when it knows.
        leader.forgetEffects()
        XCTAssertNotEqual(leader.change(.remove(NodeID(4))), .refused(.notLeader))
        leader.commitAll(with: [2, 4])
        leader.tick(after: 60)
        leader.commitAll(with: [2, 4])
        XCTAssertEqual(leader.raft.contacts.map(\.id), [NodeID(2)])
    }

    /// It has led the term legitimately, and nobody follows it any longer than the term.
    func testTrap33_removedLeaderCanStillNameItsSuccessor() throws {
        var node = ScriptedNode(2, try recovery(membership([1, 2, 3]), commit: 1))
        node.receive(
            .appendEntries(previousIndex: LogIndex(1), previousTerm: Term(1), commit: .zero, round: 1, entryCount: 1),
            term: 2, from: 1, entries: EntryBatch(membership([2, 3], outgoing: [1, 2, 3]), at: 2, term: 2))
        node.receive(
            .appendEntries(
                previousIndex: LogIndex(2), previousTerm: Term(2), commit: LogIndex(2), round: 2, entryCount: 1),
            term: 2, from: 1, entries: EntryBatch(membership([2, 3], highest: 3), at: 3, term: 2))
        node.append(after: 3, 2, commit: 3, round: 3, term: 2, from: 1)
        node.persistAll()
        XCTAssertTrue(node.raft.isRemoved(NodeID(1)))
        XCTAssertEqual(node.raft.leader, NodeID(1))
        node.receive(.timeoutNow, term: 2, from: 1)
        XCTAssertEqual(node.raft.currentRole, .candidate)
        XCTAssertEqual(node.raft.term, Term(3))
    }

    func testRemovalNoticeHoldsUntilTheLogReachesItsIndex() throws {
        var node = ScriptedNode(3, try recovery(membership([1, 2, 3]), terms: [1, 1]))
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
        node.receive(.removalNotice(index: LogIndex(5), indexTerm: Term(2)), term: 2, from: 1)
        XCTAssertEqual(node.raft.currentRole, .follower)
        XCTAssertTrue(node.raft.hasReceivedRemovalNotice)
        node.forgetEffects()
        for _ in 0..<4 { node.tick() }
        assertEmpty(node.sends)
        // An older notice than the log has no effect.
        node.receive(.removalNotice(index: LogIndex(2), indexTerm: Term(1)), term: 2, from: 1)
        // The node is added again, hears from a leader, and may campaign.
        node.append(after: 3, 1, terms: [2, 2, 2], term: 2, from: 1)
        XCTAssertFalse(node.raft.hasReceivedRemovalNotice)
        assertEqual(node.raft.removalNotice, (LogIndex(5), Term(2)), by: ==)
        node.persistAll()
        node.tick()
        XCTAssertEqual(node.raft.currentRole, .preCandidate)
    }

    func testRemovalNoticeNeedsACommittedMembership() throws {
        func asked(_ membership: Membership, terms: [UInt64], commit: UInt64, by asker: UInt64, last: UInt64) throws
            -> [RaftMessage.Body]
        {
            var node = ScriptedNode(1, try recovery(membership, terms: terms, commit: commit))
            node.receive(.requestPreVote(lastIndex: LogIndex(last), lastTerm: Term(1)), term: 1, from: asker)
            return node.sent(to: asker)
        }
        let removed = RaftMessage.Body.removalNotice(index: LogIndex(1), indexTerm: Term(1))
        let refused = RaftMessage.Body.preVoteResponse(granted: false)
        XCTAssertEqual(try asked(membership([1, 2]), terms: [], commit: 1, by: 3, last: 0), [refused, removed])
        XCTAssertEqual(try asked(membership([1, 2]), terms: [1], commit: 2, by: 3, last: 1), [refused, removed])
        // No notice for a member, and none based on an uncommitted or joint membership.
        XCTAssertEqual(try asked(membership([1, 2]), terms: [], commit: 1, by: 2, last: 0), [refused])
        XCTAssertEqual(try asked(membership([1, 2]), terms: [], commit: 0, by: 3, last: 0), [refused])
        XCTAssertEqual(
            try asked(membership([1, 2], outgoing: [1, 4]), terms: [], commit: 1, by: 3, last: 0), [refused])
        // A node without a membership sends no notices.
        var joining = ScriptedNode(9, RaftRecovery(logMemoryBytes: 1 << 20))
        joining.receive(.requestPreVote(lastIndex: .zero, lastTerm: .zero), term: 0, from: 3)
        XCTAssertEqual(joining.sent(to: 3), [refused])
    }

    /// A node that was unreachable meanwhile would expect the old data directory under the ID, and ignore the new one.
    func testTrap36_nodeIDsAreNotReused() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 3, 4])
        XCTAssertEqual(leader.change(.remove(NodeID(4))), .appended(LogIndex(3), Term(2)))
        leader.commitAll(with: [2, 3])
        var learner = newMember(4)
        learner.incarnation = Incarnation(4444)
        XCTAssertEqual(leader.change(.addLearner(learner)), .refused(.idUsed(highest: NodeID(4))))
        learner.id = NodeID(5)
        XCTAssertEqual(leader.change(.addLearner(learner)), .appended(LogIndex(4), Term(2)))
        // The highest ID is also part of the encoded membership.
        leader.commitAll(with: [2, 3])
        XCTAssertEqual(leader.change(.remove(NodeID(5))), .appended(LogIndex(5), Term(2)))
        let recovered = try Membership(payload: leader.membership.encoded().span.bytes)
        XCTAssertEqual(recovered, leader.membership)
        XCTAssertEqual(recovered.highestID, NodeID(5))
        XCTAssertEqual(recovered.members.map(\.id), [1, 2, 3].map { NodeID($0) })
    }
}
