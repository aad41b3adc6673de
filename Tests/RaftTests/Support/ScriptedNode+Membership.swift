import LeaseholdBase
import XCTest

@testable import Raft

extension ScriptedNode {
    /// Proposes a change and ends the turn.
    mutating func change(
        _ change: MembershipChange
    ) -> MembershipResult {
        let result = raft.proposeMembershipChange(change, now: now)
        XCTAssertEqual(raft.violations(), [])
        endTurn()
        return result
    }

    /// Completes all disk writes, and has these peers acknowledge the whole log, until nothing new is appended.
    mutating func commitAll(with peers: [UInt64]) {
        var last = LogIndex.zero
        repeat {
            last = raft.lastIndex
            persistAll()
            for peer in peers where raft.isLeader {
                accept(
                    raft.lastIndex.rawValue, round: raft.role.leaderState?.round ?? 0, term: raft.term.rawValue,
                    from: peer)
            }
        } while raft.lastIndex != last
    }

    /// Creates node 1 as a leader that has committed an entry of its term. These peers have responded.
    static func leader(
        _ membership: Membership, heard: [UInt64],
        configure: (inout RaftConfiguration) -> Void = { _ in }
    ) throws -> ScriptedNode {
        var bench = ScriptedNode(1, try recovery(membership), configure: configure)
        bench.elect(by: heard.filter { membership.isVoter(NodeID($0)) })
        bench.commitAll(with: heard)
        XCTAssertTrue(bench.raft.hasCommittedInTerm)
        bench.forgetEffects()
        return bench
    }

    var membership: Membership { raft.membership }

    /// Replicates one entry to another node, which persists and acknowledges it.
    mutating func replicate(_ index: UInt64, to other: inout ScriptedNode, from id: UInt64) {
        guard let header = raft.header(at: LogIndex(index)) else {
            XCTFail("no entry \(index)")
            return
        }
        var batch = EntryBatch()
        batch.append(header, payload: raft.payload(at: header.index))
        let (previous, round) = (LogIndex(index - 1), raft.role.leaderState?.round ?? 0)
        other.receive(
            .appendEntries(
                previousIndex: previous, previousTerm: raft.log.term(at: previous) ?? .zero, commit: raft.commitIndex,
                round: round, entryCount: 1), term: raft.term.rawValue, from: id, entries: batch)
        other.persistAll()
        persistAll()
        accept(index, round: round, term: raft.term.rawValue, from: other.raft.id.rawValue)
    }
}

func newMember(_ id: UInt64) -> Member { members([id])[0] }
