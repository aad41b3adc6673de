import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// Traps 27 to 36: membership changes.
final class MembershipTraps: XCTestCase {
    func testTrap27_noMembershipChangeBeforeACommitInTheTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [1, 1], commit: 3))
        leader.elect(by: [2])
        XCTAssertEqual(leader.change(.remove(NodeID(3))), .refused(.nothingCommittedInTerm))
        XCTAssertEqual(leader.raft.lastIndex, LogIndex(4))
        leader.commitAll(with: [2])
        XCTAssertEqual(leader.change(.remove(NodeID(3))), .appended(LogIndex(5), Term(2)))
    }

    /// An earlier leader's change may be on a minority of nodes only. The first entry of the new term decides whether
    /// it counts.
    func testTrap27_inheritedJointMembershipStaysUntilACommitInTheTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2], outgoing: [1, 2, 3]), commit: 1))
        leader.elect(by: [2])
        leader.tick(after: 20)
        XCTAssertTrue(leader.raft.membership.isJoint)
        leader.commitAll(with: [2])
        XCTAssertEqual(leader.raft.membership, membership([1, 2], highest: 3))
    }

    func testTrap28_membershipTakesEffectWhenAppended() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        let wider = membership([1, 2, 3, 4, 5], outgoing: [1, 2, 3])
        node.receive(
            .appendEntries(previousIndex: LogIndex(1), previousTerm: Term(1), commit: .zero, round: 1, entryCount: 1),
            term: 2,
            from: 2, entries: EntryBatch(wider, at: 2, term: 2))
        XCTAssertEqual(node.raft.membership, wider)
        XCTAssertEqual(node.raft.commitIndex, .zero)
        node.persistAll()
        node.forgetEffects()
        node.step(.connectionLost(NodeID(2)))
        node.tick()
        XCTAssertEqual(node.sends.map(\.to), [2, 3, 4, 5])
    }

    func testTrap29_truncationRollsBackTheMembership() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.receive(
            .appendEntries(previousIndex: LogIndex(1), previousTerm: Term(1), commit: .zero, round: 1, entryCount: 1),
            term: 2,
            from: 2, entries: EntryBatch(membership([1, 2, 3, 4], outgoing: [1, 2, 3]), at: 2, term: 2))
        XCTAssertTrue(node.raft.membership.isJoint)
        node.append(after: 1, 1, terms: [3], term: 3, from: 3)
        XCTAssertEqual(node.raft.membership, membership([1, 2, 3]))
    }

    func testTrap31_learnerDoesNotCountButGrantsVotes() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3], learners: [4, 5])))
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 4)
        leader.accept(2, round: 1, term: 2, from: 5)
        XCTAssertNil(leader.committed)
        leader.accept(2, round: 1, term: 2, from: 3)
        XCTAssertEqual(leader.committed, LogIndex(2))
        // The learner may have been promoted without knowing it. If it refused to vote, the cluster could be without a
        // majority.
        var learner = ScriptedNode(4, try recovery(membership([1, 2, 3], learners: [4])))
        learner.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 1)
        learner.persistAll()
        XCTAssertEqual(learner.sent(to: 1), [.voteResponse(granted: true)])
        for _ in 0..<3 { learner.tick() }
        XCTAssertEqual(learner.raft.currentRole, .follower)
    }

    /// Leader 1 is an outgoing voter. It leads until a quorum that it does not belong to has committed the final
    /// membership.
    func testTrap32_replacedLeaderLeadsUntilTheJointMembershipEnds() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 3, 4])
        XCTAssertEqual(leader.change(.replace(NodeID(1), with: NodeID(4))), .appended(LogIndex(3), Term(2)))
        XCTAssertEqual(leader.membership, membership([2, 3, 4], outgoing: [1, 2, 3]))
        leader.persistAll()
        for peer in [2, 4] as [UInt64] { leader.accept(3, term: 2, from: peer) }
        XCTAssertEqual(leader.committed, LogIndex(3))
        XCTAssertEqual(leader.membership, membership([2, 3, 4]))
        XCTAssertTrue(leader.raft.isLeader)
        XCTAssertFalse(leader.raft.isTransferring)
        leader.forgetEffects()
        // Its own disk and one of the three voters are not a quorum.
        leader.persistAll()
        leader.accept(4, term: 2, from: 2)
        XCTAssertNil(leader.committed)
        XCTAssertEqual(leader.propose(), .appended(LogIndex(5), Term(2)))
        leader.accept(4, term: 2, from: 3)
        XCTAssertEqual(leader.committed, LogIndex(4))
        // Then it transfers leadership to a node that has the whole log, and refuses proposals.
        XCTAssertTrue(leader.raft.isTransferring)
        XCTAssertEqual(leader.propose(), .transferring)
        assertNotContains(leader.sent(to: 3), .timeoutNow)
        leader.accept(5, term: 2, from: 2)
        leader.accept(5, term: 2, from: 3)
        assertAny(leader.sends) { $0.message.body == .timeoutNow }
        leader.receive(
            .appendEntriesResponse(.rejected(previousIndex: LogIndex(5), hintIndex: .zero, hintTerm: .zero), round: 0),
            term: 3,
            from: 2)
        XCTAssertEqual(leader.raft.currentRole, .follower)
        leader.forgetEffects()
        for _ in 0..<4 { leader.tick() }
        assertEmpty(leader.sends)
    }

    func testTrap33_removedLeaderStepsDownWhenItsTransferFails() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        XCTAssertEqual(leader.change(.remove(NodeID(1))), .appended(LogIndex(3), Term(2)))
        leader.commitAll(with: [2, 3])
        XCTAssertTrue(leader.raft.isTransferring)
        let transfer = leader.raft.role.leaderState?.transfer
        XCTAssertEqual(transfer?.isTimeoutNowSent, true)
        for _ in 0..<14 where leader.raft.isLeader {
            leader.tick(after: 40)
            leader.commitAll(with: [2, 3])
        }
        XCTAssertEqual(leader.raft.currentRole, .follower)
        XCTAssertEqual(leader.raft.membershipRole, .nonMember)
    }

    /// Removing the leader of two nodes needs both for the joint membership, and only the other one for the final
    /// membership.
    func testTrap33_eitherNodeOfTwoCanBeRemoved() throws {
        var leader = try ScriptedNode.leader(membership([1, 2]), heard: [2])
        var other = ScriptedNode(2, try recovery(membership([1, 2])))
        XCTAssertEqual(leader.change(.remove(NodeID(1))), .appended(LogIndex(3), Term(2)))
        for index in 2...3 as ClosedRange<UInt64> { leader.replicate(index, to: &other, from: 1) }
        XCTAssertEqual(leader.membership, membership([2]))
        XCTAssertTrue(leader.raft.isLeader)
        leader.replicate(4, to: &other, from: 1)
        XCTAssertEqual(leader.sent(to: 2).last, .timeoutNow)
        other.receive(.timeoutNow, term: 2, from: 1)
        other.persistAll()
        XCTAssertTrue(other.raft.isLeader)
        other.persistAll()
        XCTAssertEqual(other.committed, other.raft.lastIndex)

        var remaining = try ScriptedNode.leader(membership([1, 2]), heard: [2])
        _ = remaining.change(.remove(NodeID(2)))
        remaining.commitAll(with: [2])
        XCTAssertEqual(remaining.membership, membership([1], highest: 2))
        _ = remaining.propose()
        remaining.persistAll()
        XCTAssertEqual(remaining.committed, LogIndex(5))
    }

    func testTrap34_newMembersAddressIsInItsMembershipEntry() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        _ = leader.change(.addLearner(newMember(4)))
        var node = ScriptedNode(2, try recovery(membership([1, 2, 3])))
        for index in 2...3 as ClosedRange<UInt64> { leader.replicate(index, to: &node, from: 1) }
        XCTAssertEqual(node.membership.member(NodeID(4)), newMember(4))
        XCTAssertEqual(node.raft.contacts.map(\.id), [1, 3, 4].map { NodeID($0) })
    }

    func testTrap34_laggingNodeFollowsAnUnknownLeader() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [5], commit: 2, term: 5, from: 77)
        node.persistAll()
        XCTAssertEqual(node.raft.leader, NodeID(77))
        XCTAssertEqual(node.raft.commitIndex, LogIndex(2))
        XCTAssertEqual(node.sent(to: 77), [.appendEntriesResponse(.accepted(match: LogIndex(2)), round: 1)])
        node.step(.connectionLost(NodeID(77)))
        node.receive(.requestVote(lastIndex: LogIndex(9), lastTerm: Term(5), transfer: false), term: 6, from: 78)
        node.persistAll()
        XCTAssertEqual(node.sent(to: 78), [.voteResponse(granted: true)])
    }

    func testTrap35_restartInAJointMembershipNeedsBothMajorities() throws {
        let joint = membership([1, 2, 3], outgoing: [1, 4, 5])
        var leader = ScriptedNode(1, try recovery(joint))
        leader.elect(by: [2, 4])
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.accept(2, round: 1, term: 2, from: 3)
        XCTAssertNil(leader.committed)
        leader.accept(2, round: 1, term: 2, from: 5)
        XCTAssertEqual(leader.committed, LogIndex(2))
        var candidate = ScriptedNode(1, try recovery(joint))
        candidate.tick()
        candidate.receive(.preVoteResponse(granted: true), term: 2, from: 2)
        candidate.receive(.preVoteResponse(granted: true), term: 2, from: 3)
        XCTAssertEqual(candidate.raft.currentRole, .preCandidate)
        candidate.receive(.preVoteResponse(granted: false), term: 1, from: 4)
        candidate.receive(.preVoteResponse(granted: false), term: 1, from: 5)
        XCTAssertEqual(candidate.raft.currentRole, .follower)
    }

    func testTrap36_wipedDirectoryNeitherCampaignsNorVotes() throws {
        var wiped = ScriptedNode(1, try recovery(membership([1, 2, 3]))) { $0.incarnation = Incarnation(999) }
        for _ in 0..<4 { wiped.tick() }
        XCTAssertEqual(wiped.raft.currentRole, .follower)
        wiped.receive(.requestPreVote(lastIndex: LogIndex(1), lastTerm: Term(1)), term: 2, from: 2)
        wiped.receive(.requestVote(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false), term: 2, from: 2)
        wiped.persistAll()
        XCTAssertEqual(wiped.sent(to: 2), [.preVoteResponse(granted: false), .voteResponse(granted: false)])
    }
}
