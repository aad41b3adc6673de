import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class MembershipScripts: XCTestCase {
    func testLearnerIsPromotedThroughAJointMembership() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        XCTAssertEqual(leader.change(.addLearner(newMember(4))), .appended(LogIndex(3), Term(2)))
        XCTAssertEqual(leader.membership, membership([1, 2, 3], learners: [4]))
        // The learner's vote does not count, so two of three nodes commit the change.
        leader.commitAll(with: [2])
        XCTAssertEqual(leader.committed, LogIndex(3))
        leader.commitAll(with: [2, 3, 4])
        leader.forgetEffects()

        XCTAssertEqual(leader.change(.promote(NodeID(4))), .appended(LogIndex(4), Term(2)))
        XCTAssertEqual(leader.membership, membership([1, 2, 3, 4], outgoing: [1, 2, 3]))
        XCTAssertEqual(leader.raft.membershipChangeInProgress, LogIndex(4))
        leader.persistAll()
        // Node 2 is in both groups. That makes two of the three outgoing voters, but only two of the four incoming
        // ones.
        leader.accept(4, term: 2, from: 2)
        XCTAssertNil(leader.committed)
        leader.accept(4, term: 2, from: 4)
        XCTAssertEqual(leader.committed, LogIndex(4))
        // The leader ends the joint membership at the end of the turn in which it is committed.
        XCTAssertEqual(leader.membership, membership([1, 2, 3, 4]))
        XCTAssertEqual(leader.raft.lastIndex, LogIndex(5))
        XCTAssertEqual(leader.raft.membershipChangeInProgress, LogIndex(5))
        leader.commitAll(with: [2, 4])
        XCTAssertNil(leader.raft.membershipChangeInProgress)
    }

    func testVoterIsReplacedInOneStep() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 3, 4])
        XCTAssertEqual(leader.change(.replace(NodeID(3), with: NodeID(4))), .appended(LogIndex(3), Term(2)))
        XCTAssertEqual(leader.membership, membership([1, 2, 4], outgoing: [1, 2, 3]))
        leader.commitAll(with: [2, 3, 4])
        XCTAssertEqual(leader.membership, membership([1, 2, 4]))
        XCTAssertNil(leader.raft.membershipChangeInProgress)
    }

    func testClusterGrowsToFiveAndShrinksToThree() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4, 5]), heard: [2, 3, 4, 5])
        let larger = leader.change(.reconfigure(promote: [NodeID(4), NodeID(5)], remove: []))
        XCTAssertEqual(larger, .appended(LogIndex(3), Term(2)))
        leader.commitAll(with: [2, 3, 4, 5])
        XCTAssertEqual(leader.membership, membership([1, 2, 3, 4, 5]))
        XCTAssertEqual(leader.change(.remove(NodeID(2))), .appended(LogIndex(5), Term(2)))
        leader.commitAll(with: [2, 3, 4, 5])
        XCTAssertEqual(leader.membership, membership([1, 3, 4, 5]))
        XCTAssertEqual(leader.change(.remove(NodeID(3))), .appended(LogIndex(7), Term(2)))
        leader.commitAll(with: [3, 4, 5])
        XCTAssertEqual(leader.membership, membership([1, 4, 5]))
    }

    func testInvalidChangesAreRefusedWithAReason() throws {
        let four = membership([1, 2, 3], learners: [4])
        func refusal(_ change: MembershipChange, of membership: Membership = four) -> MembershipRefusal? {
            do throws(MembershipRefusal) {
                _ = try membership.applying(change)
                return nil
            } catch { return error }
        }
        func learner(_ id: UInt64, peer: String = "p", client: String = "c", _ life: UInt64 = 7) -> MembershipChange {
            let incarnation = Incarnation(life)
            return .addLearner(
                Member(id: NodeID(id), peerAddress: peer, clientAddress: client, incarnation: incarnation))
        }
        let long = String(repeating: "a", count: Membership.addressBytesLimit + 1)
        let cases: [(MembershipChange, MembershipRefusal?)] = [
            (learner(5), nil), (learner(40), nil), (learner(4), .alreadyMember(NodeID(4))),
            (learner(0), .invalidMember(NodeID(0))),
            (learner(5, 0), .invalidMember(NodeID(5))),
            (learner(5, incarnation(2).rawValue), .invalidMember(NodeID(5))), (learner(5, peer: ""), .invalidAddress),
            (learner(5, client: long), .invalidAddress),
            (learner(5, peer: "127.0.0.1:7502"), .addressTaken(by: NodeID(2))),
            (learner(5, client: "127.0.0.1:7404"), .addressTaken(by: NodeID(4))),
            (.promote(NodeID(4)), nil), (.promote(NodeID(3)), .alreadyVoter(NodeID(3))),
            (.promote(NodeID(9)), .unknownMember(NodeID(9))), (.remove(NodeID(9)), .unknownMember(NodeID(9))),
            (.reconfigure(promote: [], remove: []), .unchanged),
            (.replace(NodeID(4), with: NodeID(4)), .namedTwice(NodeID(4))),
            (.reconfigure(promote: [], remove: [NodeID(2), NodeID(2)]), .namedTwice(NodeID(2))),
            (.reconfigure(promote: [], remove: [NodeID(1), NodeID(2), NodeID(3)]), .noVoters),
            (.replace(NodeID(1), with: NodeID(3)), .alreadyVoter(NodeID(3))),
        ]
        for (change, expected) in cases { XCTAssertEqual(refusal(change), expected, "\(change)") }
        // A successor has both addresses of a voter, and votes only in its place.
        let successor = learner(5, peer: "127.0.0.1:7502", client: "127.0.0.1:7402")
        let shared = (try? membership([1, 2, 3]).applying(successor)) ?? .none
        XCTAssertEqual(refusal(.promote(NodeID(5)), of: shared), .addressTaken(by: NodeID(2)))
        XCTAssertNil(refusal(.replace(NodeID(2), with: NodeID(5)), of: shared))
        let third = learner(6, peer: "127.0.0.1:7502", client: "127.0.0.1:7402", 8)
        XCTAssertEqual(refusal(third, of: shared), .addressTaken(by: NodeID(5)))
        XCTAssertEqual(refusal(learner(5), of: membership([1, 2], highest: 5)), .idUsed(highest: NodeID(5)))
        XCTAssertEqual(refusal(learner(3), of: membership([1, 2, 7])), .idUsed(highest: NodeID(7)))
        let full = membership(Array(1...UInt64(Membership.memberLimit)))
        XCTAssertEqual(refusal(learner(99), of: full), .tooManyMembers)
    }

    func testOnlyAnActiveLeaderChangesTheMembership() throws {
        var follower = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        XCTAssertEqual(follower.change(.remove(NodeID(3))), .refused(.notLeader))
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        leader.step(.transferLeadership(to: NodeID(2)))
        XCTAssertEqual(leader.change(.remove(NodeID(3))), .refused(.transferring))
        assertEmpty(leader.persists)
    }

    func testLearnerIsPromotedOnceCaughtUp() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2, 3])
        for _ in 0..<10 { _ = leader.propose() }
        leader.commitAll(with: [2, 3])
        _ = leader.change(.addLearner(newMember(4)))
        leader.commitAll(with: [2, 3])
        // The learner has never responded.
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .refused(.unresponsive(NodeID(4))))
        // The first catch-up round completes, but takes too long.
        for _ in 0..<15 {
            leader.tick(after: 40)
            leader.commitAll(with: [2, 3])
        }
        leader.accept(13, term: 2, from: 4)
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .refused(.notCaughtUp(NodeID(4), entriesBehind: 0)))
        // The second round is short enough, even with a new entry in the meantime.
        leader.tick(after: 40)
        _ = leader.propose()
        leader.commitAll(with: [2, 3])
        leader.accept(13, round: 1, term: 2, from: 4)
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .appended(LogIndex(15), Term(2)))
    }

    func testUnresponsiveLearnerIsNotPromoted() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4]), heard: [2, 3, 4])
        for _ in 0..<15 {
            leader.tick(after: 40)
            leader.commitAll(with: [2, 3])
        }
        XCTAssertEqual(leader.change(.promote(NodeID(4))), .refused(.unresponsive(NodeID(4))))
    }

    func testChangeWaitsForAMajorityOfTheNewVoters() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3]), heard: [2])
        XCTAssertEqual(leader.change(.remove(NodeID(2))), .appended(LogIndex(3), Term(2)))
        leader.commitAll(with: [2])
        XCTAssertEqual(leader.raft.membershipChangeInProgress, LogIndex(3))
        leader.commitAll(with: [3])
        XCTAssertEqual(leader.membership, membership([1, 3]))
        // The only voter cannot be removed.
        var lone = try ScriptedNode.leader(membership([1], learners: [2]), heard: [2])
        XCTAssertEqual(lone.change(.remove(NodeID(1))), .refused(.noVoters))
    }

    func testNewLeaderCompletesAJointMembership() throws {
        let joint = membership([1, 2, 4], outgoing: [1, 2, 3])
        var leader = ScriptedNode(2, try recovery(joint))
        leader.elect(by: [1])
        XCTAssertEqual(leader.membership, joint)
        leader.commitAll(with: [1])
        XCTAssertEqual(leader.membership, membership([1, 2, 4]))
        XCTAssertEqual(leader.raft.lastIndex, LogIndex(3))
        XCTAssertNil(leader.raft.membershipChangeInProgress)
    }

    func testReadsAndTheQuorumCheckNeedBothMajorities() throws {
        var leader = try ScriptedNode.leader(membership([1, 2, 3], learners: [4, 5]), heard: [2, 3, 4, 5])
        _ = leader.change(.reconfigure(promote: [NodeID(4), NodeID(5)], remove: [NodeID(2), NodeID(3)]))
        XCTAssertEqual(leader.membership, membership([1, 4, 5], outgoing: [1, 2, 3]))
        let number = try leader.read()
        leader.endTurn()
        let round = try XCTUnwrap(leader.raft.role.leaderState?.round)
        leader.accept(2, round: round, term: 2, from: 2)
        leader.accept(2, round: round, term: 2, from: 3)
        assertEmpty(leader.readsReady)
        leader.accept(2, round: round, term: 2, from: 5)
        XCTAssertEqual(leader.readsReady.map(\.through), [number])
        // One of the two groups is not a quorum.
        for _ in 0..<20 where leader.raft.isLeader {
            leader.tick(after: 40)
            for peer in [4, 5] as [UInt64] {
                leader.accept(2, round: leader.raft.role.leaderState?.round ?? 0, term: 2, from: peer)
            }
        }
        XCTAssertFalse(leader.raft.isLeader)
    }

    func testLeadershipIsNotTransferredToAnOutgoingVoter() throws {
        let joint = membership([1, 4, 5], outgoing: [1, 2, 3])
        var leader = ScriptedNode(1, try recovery(joint))
        leader.elect(by: [2, 3, 4, 5])
        leader.step(.transferLeadership(to: NodeID(2)))
        XCTAssertFalse(leader.raft.isTransferring)
        leader.step(.transferLeadership(to: NodeID(4)))
        XCTAssertTrue(leader.raft.isTransferring)
    }
}
