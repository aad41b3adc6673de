import LeaseholdBase
import Testing

@testable import Raft

/// Traps 11 to 19: replication and durability.
struct ReplicationTraps {
    @Test func trap11_staleAppendTruncatesNothing() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2, 2, 2], commit: 4, term: 2, from: 2)
        node.persistAll()
        node.forgetEffects()
        // A repeated message with fewer entries.
        node.append(after: 1, 1, terms: [2], commit: 1, term: 2, from: 2)
        #expect(node.raft.lastIndex == LogIndex(4))
        #expect(node.persists.isEmpty)
        #expect(node.raft.commitIndex == LogIndex(4))
    }

    @Test func trap11_conflictTruncatesFromTheFirstDifference() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2, 2]))
        node.append(after: 2, 2, terms: [2, 3], term: 3, from: 2)
        #expect(node.raft.log.termList == [1, 2, 2, 3])
        let persist = try #require(node.persists.first)
        #expect(persist.truncateAfter == LogIndex(3))
        #expect(persist.entries == LogIndex(4)..<LogIndex(5))
    }

    @Test func trap11_conflictWithACommittedEntryIsDropped() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2], commit: 3))
        node.append(after: 1, 1, terms: [3], term: 3, from: 2)
        node.append(after: 3, 3, terms: [3], term: 3, from: 2)
        #expect(node.raft.log.termList == [1, 2, 2])
        #expect(node.raft.droppedMessages == 2)
    }

    @Test func trap12_releasedEntriesDoNotConflict() throws {
        var node = ScriptedNode(
            1, try recovery(membership([1, 2, 3]), terms: [2, 2, 2, 2], commit: 5, logMemoryBytes: 100))
        node.step(.applied(through: LogIndex(5)))
        #expect(node.raft.log.releasedIndex > LogIndex(3))
        node.append(after: 2, 2, terms: [2, 2, 2, 2], commit: 6, term: 3, from: 2)
        node.persistAll()
        #expect(node.raft.log.termList == [1, 2, 2, 2, 2, 2])
        #expect(node.sent(to: 2) == [.appendEntriesResponse(.accepted(match: LogIndex(6)), round: 1)])
    }

    @Test func trap13_heartbeatCommitsOnlyMatchingEntries() throws {
        // Index 3 has an entry of a former leader. The new leader has committed another one there.
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2]))
        node.append(after: 2, 2, commit: 3, term: 3, from: 2)
        #expect(node.raft.commitIndex == LogIndex(2))
        node.append(after: 2, 2, terms: [3], commit: 3, round: 2, term: 3, from: 2)
        #expect(node.raft.commitIndex == LogIndex(3))
    }

    @Test func trap13_heartbeatCommitIndexIsLimitedToTheMatchIndex() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2])
        leader.accept(2, term: 2, from: 2)
        #expect(leader.raft.commitIndex == LogIndex(2))
        leader.forgetEffects()
        leader.tick()
        func commit(to peer: UInt64) -> [LogIndex] {
            leader.sent(to: peer).compactMap {
                if case .appendEntries(_, _, let commit, _, 0) = $0 { commit } else { nil }
            }
        }
        #expect(commit(to: 2) == [LogIndex(2)])
        #expect(commit(to: 3) == [.zero])
    }

    @Test func announcedCommitIndexWaitsForTheMatchIndex() throws {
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
        #expect(commit(to: 2) == [LogIndex(2)] && commit(to: 3).isEmpty)
        leader.accept(2, term: 2, from: 3)
        leader.endTurn()
        #expect(commit(to: 2) == [LogIndex(2)] && commit(to: 3) == [LogIndex(2)])
    }

    /// Random responses in random order, checked against sorting.
    @Test func trap14_commitIndexFollowsTheQuorumInAnyResponseOrder() throws {
        var random = RandomSource(seed: 14)
        for _ in 0..<200 {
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
                #expect(leader.raft.commitIndex == LogIndex(expected >= 2 ? expected : 0))
            }
        }
    }

    @Test func trap16_termsOfReleasedEntriesAreStillCompared() throws {
        var recovered = try recovery(membership([1, 2, 3]), terms: [2, 2, 5, 5, 5], commit: 6, logMemoryBytes: 100)
        recovered.markApplied(through: LogIndex(6))
        var leader = ScriptedNode(1, recovered)
        #expect(leader.raft.log.releasedIndex > LogIndex(4))
        leader.elect(by: [2])
        // The peer has another term at index 4. The leader continues after its last entry of term 2, which it knows
        // from the term runs.
        leader.receive(
            .appendEntriesResponse(
                .rejected(previousIndex: LogIndex(6), hintIndex: LogIndex(4), hintTerm: Term(3)), round: 1),
            term: 6, from: 3)
        #expect(leader.effects.contains(.readEntries(for: NodeID(3), from: LogIndex(4), maxBytes: 256 << 10)))
    }

    /// The follower is writing entry 3 of term 2 when a leader of term 3 replaces it. The completed write does not
    /// cover the new entry.
    @Test func trap17_persistCompletionDoesNotCoverRewrittenEntries() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2, 2], term: 2, from: 2)
        let first = try #require(node.persists.last)
        node.append(after: 2, 2, terms: [3], term: 3, from: 3)
        let second = try #require(node.persists.last)
        #expect(second.truncateAfter == LogIndex(2))
        node.forgetEffects()
        node.step(.persisted(first.number, issuedIn: first.issuedIn))
        #expect(node.raft.durableIndex == LogIndex(2))
        #expect(node.sends.isEmpty)
        node.step(.persisted(second.number, issuedIn: second.issuedIn))
        #expect(node.raft.durableIndex == LogIndex(3))
        #expect(node.sent(to: 3) == [.appendEntriesResponse(.accepted(match: LogIndex(3)), round: 1)])
    }

    @Test func trap17_persistCompletionOfAnotherTermIsIgnored() throws {
        var node = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        node.append(after: 1, 1, terms: [2], term: 2, from: 2)
        let persist = try #require(node.persists.last)
        node.step(.persisted(persist.number, issuedIn: Term(1)))
        node.step(.persisted(PersistNumber(9), issuedIn: Term(2)))
        #expect(node.raft.durableIndex == LogIndex(1))
        node.step(.persisted(persist.number, issuedIn: Term(2)))
        node.step(.persisted(persist.number, issuedIn: Term(2)))
        #expect(node.raft.durableIndex == LogIndex(2))
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    func trap18_replicationResumesAfterAFullWindowIsLost(seed: UInt64) throws {
        let cluster = try SimulatedCluster(3, seed: seed) { ($0.maxInFlightMessages, $0.maxInFlightBytes) = (4, 4_000) }
        #expect(cluster.run(atMost: 3_000) { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        cluster.run(500)
        cluster.faults.loss = 100
        for _ in 0..<20 { _ = cluster.propose(leader, [UInt8](repeating: 1, count: 100)) }
        cluster.run(100)
        #expect(cluster.raft(leader)?.commitIndex != cluster.raft(leader)?.lastIndex)
        cluster.faults.loss = 0
        let resumed = cluster.run(atMost: 300) {
            cluster.ids.allSatisfy { cluster.raft($0)?.commitIndex == cluster.raft(leader)?.lastIndex }
        }
        #expect(resumed)
        #expect(cluster.failures == [])
    }

    @Test func trap19_singleNodeCommitsOnlyDurableEntries() throws {
        var node = ScriptedNode(1, try recovery(membership([1])))
        node.tick()
        node.persistAll()
        node.persistAll()
        node.forgetEffects()
        _ = node.propose()
        #expect(node.committed == nil)
        node.tick()
        #expect(node.committed == nil)
        node.persistAll()
        #expect(node.committed == LogIndex(3))
    }
}
