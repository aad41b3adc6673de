import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// A leader and its followers, message by message.
final class ReplicationScripts: XCTestCase {
    /// The search for the conflict takes one message per term, not one per entry.
    ///
    ///     index      1 2 3 4 5 6 7 8
    ///     leader     1 2 2 2 5 5 5 6
    ///     follower   1 2 2 3 3 3 3
    func testConflictIsFoundWithOneMessagePerTerm() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2, 2, 5, 5, 5]))
        var follower = ScriptedNode(2, try recovery(membership([1, 2, 3]), terms: [2, 2, 3, 3, 3, 3], term: 4))
        leader.elect(by: [3])
        XCTAssertEqual(leader.raft.term, Term(6))
        var exchanges = 0
        while follower.raft.log.termList != leader.raft.log.termList, exchanges < 10 {
            if leader.sends.isEmpty { leader.tick() }
            deliver(from: &leader, 1, to: &follower, 2)
            follower.persistAll()
            deliver(from: &follower, 2, to: &leader, 1)
            exchanges += 1
        }
        XCTAssertEqual(follower.raft.log.termList, [1, 2, 2, 2, 5, 5, 5, 6])
        XCTAssertLessThanOrEqual(exchanges, 4)
        XCTAssertEqual(leader.raft.commitIndex, LogIndex(8))
    }

    /// The search always ends, and takes no more messages than there are terms.
    func testAnyTwoLogsConverge() throws {
        var random = RandomSource(seed: 9)
        func history(_ shared: [UInt64], _ terms: [UInt64]) -> [UInt64] {
            var all = shared
            for term in terms { all += [UInt64](repeating: term, count: Int(random.below(6))) }
            return all
        }
        for round in 0..<150 {
            let shared = [UInt64](repeating: 2, count: Int(random.below(4)))
            let ahead = history(shared, [3, 5, 7, 9])
            let behind = history(shared, [4, 6, 8])
            var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: ahead, term: 10))
            var follower = ScriptedNode(2, try recovery(membership([1, 2, 3]), terms: behind, term: 10))
            leader.elect(by: [3])
            var exchanges = 0
            while follower.raft.log.termList != leader.raft.log.termList, exchanges < 20 {
                if leader.sends.isEmpty { leader.tick() }
                deliver(from: &leader, 1, to: &follower, 2)
                follower.persistAll()
                deliver(from: &follower, 2, to: &leader, 1)
                exchanges += 1
            }
            XCTAssertEqual(follower.raft.log.termList, leader.raft.log.termList, "round \(round)")
            XCTAssertLessThanOrEqual(exchanges, 9, "round \(round)")
        }
    }

    func testProbedPeerGetsOneMessageThenAPipeline() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]))) {
            ($0.maxInFlightMessages, $0.maxAppendEntries) = (3, 1)
        }
        leader.elect(by: [3])
        for _ in 0..<6 { _ = leader.propose() }
        assertEmpty(leader.sent(to: 2))
        leader.accept(1, round: 1, term: 2, from: 2)
        func entries() -> [LogIndex] {
            leader.sent(to: 2).compactMap {
                if case .appendEntries(let previous, _, _, _, 1) = $0 { previous.next } else { nil }
            }
        }
        XCTAssertEqual(entries(), [LogIndex(3), LogIndex(4), LogIndex(5)])
        leader.accept(4, round: 1, term: 2, from: 2)
        XCTAssertEqual(entries(), (3...7).map { LogIndex($0) })
    }

    func testBytesInFlightAreLimited() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]))) {
            ($0.maxInFlightBytes, $0.maxAppendEntries) = (1_000, 1)
        }
        leader.elect(by: [3])
        leader.accept(2, round: 1, term: 2, from: 2)
        for _ in 0..<8 { _ = leader.propose([UInt8](repeating: 1, count: 400)) }
        XCTAssertEqual(leader.sent(to: 2).count, 3)
    }

    func testProposalsAreRefusedAboveTheUncommittedLimit() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]))) { $0.maxUncommittedBytes = 1_000 }
        leader.elect(by: [2])
        leader.accept(2, round: 1, term: 2, from: 2)
        let payload = [UInt8](repeating: 1, count: 600)
        XCTAssertEqual(leader.propose(payload), .appended(LogIndex(3), Term(2)))
        XCTAssertEqual(leader.propose(payload), .tooManyUncommitted)
        leader.accept(3, round: 1, term: 2, from: 2)
        leader.persistAll()
        XCTAssertEqual(leader.propose(payload), .appended(LogIndex(4), Term(2)))
    }

    func testUncommittedBytesStayWithinTheirLimit() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3]))) { $0.maxUncommittedBytes = 1_000 }
        leader.elect(by: [2])
        var taken = 0
        while leader.propose([UInt8](repeating: 1, count: 50)) != .tooManyUncommitted { taken += 1 }
        XCTAssertGreaterThan(taken, 2)
        XCTAssertGreaterThan(leader.raft.uncommittedBytes, 500)
        XCTAssertLessThanOrEqual(leader.raft.uncommittedBytes, leader.raft.uncommittedBytesLimit)
    }

    func testProposalsOfATurnAreSentAndPersistedTogether() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [2, 3])
        for peer in [2, 3] as [UInt64] { leader.accept(2, round: 1, term: 2, from: peer) }
        leader.forgetEffects()
        for _ in 0..<50 { _ = leader.propose(endTurn: false) }
        leader.endTurn()
        XCTAssertEqual(leader.sends.map(\.to), [2, 3])
        XCTAssertEqual(leader.persists.map(\.entries), [LogIndex(3)..<LogIndex(53)])
        // The messages come first, so that a slow disk does not delay them.
        if case .persist = leader.effects.last {} else { XCTFail("the last effect is no persist") }
    }

    func testReleasedEntriesAreReadFromTheJournal() throws {
        var recovered = try recovery(
            membership([1, 2, 3]), terms: [2, 2, 2, 2, 2], commit: 6, logMemoryBytes: 100)
        recovered.markApplied(through: LogIndex(6))
        var leader = ScriptedNode(1, recovered)
        leader.elect(by: [3])
        leader.receive(
            .appendEntriesResponse(
                .rejected(previousIndex: LogIndex(6), hintIndex: LogIndex(2), hintTerm: Term(2)), round: 1),
            term: 3, from: 2)
        assertContains(leader.effects, .readEntries(for: NodeID(2), from: LogIndex(3), maxBytes: 256 << 10))
        leader.forgetEffects()
        leader.endTurn()
        assertEmpty(leader.effects)
        leader.step(
            .entriesRead(for: NodeID(2), from: LogIndex(3), EntryBatch(after: 2, terms: [2, 2])), endTurn: false)
        guard case .send(let to, let message, let first, let source) = leader.effects.first else {
            XCTFail("nothing was sent")
            return
        }
        assertEqual((to, first, source), (NodeID(2), LogIndex(3), .readBack), by: ==)
        XCTAssertEqual(
            message.body,
            .appendEntries(
                previousIndex: LogIndex(2), previousTerm: Term(2), commit: LogIndex(6), round: 1, entryCount: 2))
        // A failed read is repeated in the next round, not earlier.
        leader.accept(4, round: 1, term: 3, from: 2)
        leader.forgetEffects()
        leader.step(.entriesRead(for: NodeID(2), from: LogIndex(5), EntryBatch()))
        leader.endTurn()
        assertEmpty(leader.effects)
        leader.tick()
        assertContains(leader.effects, .readEntries(for: NodeID(2), from: LogIndex(5), maxBytes: 256 << 10))
    }

    func testStaleResponsesChangeNothing() throws {
        var leader = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        leader.elect(by: [3])
        leader.accept(2, round: 1, term: 2, from: 2)
        for _ in 0..<3 { _ = leader.propose() }
        leader.accept(5, round: 1, term: 2, from: 2)
        leader.forgetEffects()
        leader.accept(2, round: 1, term: 2, from: 2)
        leader.receive(
            .appendEntriesResponse(.rejected(previousIndex: LogIndex(4), hintIndex: .zero, hintTerm: .zero), round: 0),
            term: 2,
            from: 2)
        XCTAssertEqual(leader.raft.role.leaderState?.peers[0].matchIndex, LogIndex(5))
        XCTAssertEqual(leader.raft.role.leaderState?.peers[0].nextIndex, LogIndex(6))
        XCTAssertEqual(leader.raft.role.leaderState?.peers[0].state, .replicate)
        assertEmpty(leader.sends)
        // A response of an earlier term has no effect.
        leader.accept(5, round: 1, term: 1, from: 3)
        XCTAssertEqual(leader.raft.role.leaderState?.peers[1].matchIndex, .zero)
    }

    /// Whatever a broken peer sends, the node answers or drops it, and never traps.
    func testExtremeValuesAreDropped() throws {
        try skipUnlessLongTestsRun()
        let extremes: [UInt64] = [0, 1, 2, 3, UInt64(Int64.max), .max - 1, .max]
        for leads in [false, true] {
            for first in extremes {
                for second in extremes {
                    for third in extremes {
                        var node = ScriptedNode(1, try recovery(membership([1, 2, 3]), terms: [2, 2]))
                        if leads { node.elect(by: [2]) }
                        let term = node.raft.term.rawValue
                        node.receive(
                            .appendEntries(
                                previousIndex: LogIndex(first), previousTerm: Term(second), commit: LogIndex(third),
                                round: .max, entryCount: 1), term: max(term, second), from: 2,
                            entries: EntryBatch(after: first == .max ? 0 : first, terms: [second]))
                        node.receive(
                            .appendEntries(
                                previousIndex: LogIndex(first), previousTerm: Term(second), commit: LogIndex(third),
                                round: .max, entryCount: Int.min), term: term, from: 2)
                        node.receive(
                            .appendEntriesResponse(.accepted(match: LogIndex(first)), round: second), term: term,
                            from: 2)
                        node.receive(
                            .appendEntriesResponse(
                                .rejected(
                                    previousIndex: LogIndex(first), hintIndex: LogIndex(second), hintTerm: Term(third)),
                                round: 0), term: term, from: 3)
                        node.receive(
                            .requestVote(lastIndex: LogIndex(first), lastTerm: Term(second), transfer: true),
                            term: third,
                            from: 2)
                        node.tick()
                        node.persistAll()
                        node.tick()
                        XCTAssertLessThanOrEqual(node.raft.term, Term(.max))
                    }
                }
            }
        }
    }

    /// Delivers all messages from one node to the other.
    private func deliver(from sender: inout ScriptedNode, _ from: UInt64, to receiver: inout ScriptedNode, _ to: UInt64)
    {
        let waiting = sender.effects
        sender.effects.removeAll { if case .send = $0 { true } else { false } }
        for case .send(let target, let message, let first, _) in waiting where target == NodeID(to) {
            var batch = EntryBatch()
            if case .appendEntries(_, _, _, _, let count) = message.body {
                for position in 0..<count {
                    let index = first + UInt64(position)
                    if let header = sender.raft.header(at: index) {
                        batch.append(header, payload: sender.raft.payload(at: index))
                    }
                }
            }
            receiver.step(.received(from: NodeID(from), message, batch))
        }
    }
}
