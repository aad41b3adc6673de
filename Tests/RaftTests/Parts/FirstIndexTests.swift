import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

/// A new cluster takes its first index from the wall clock.
final class FirstIndexTests: XCTestCase {
    private static let first: UInt64 = 1_750_000_000 << 20
    private let entry = BootstrapEntry(
        membership([1, 2, 3]), index: LogIndex(FirstIndexTests.first), wallTime: WallTime(1_750_000_000_000_000_000))

    // MARK: The bootstrap

    func testIndexComesFromTheClockAndIsPartOfThePayload() throws {
        let initialized = try BootstrapEntry(initializing: entry.membership, at: entry.header.wallTime)
        XCTAssertEqual(initialized, entry)
        XCTAssertEqual(initialized.header.term, Term(1))
        XCTAssertEqual(initialized.header.logTime, .zero)
        let decoded = try BootstrapEntry(payload: initialized.payload.span.bytes)
        XCTAssertEqual(decoded, entry)
    }

    func testImplausibleClockIsRefused() {
        let cases: [(seconds: UInt64, error: BootstrapClockError)] = [
            (UInt64(0), BootstrapClockError.unset), (1_262_304_000, .unset), (1 << 32 + 1, .tooFarAhead),
        ]
        forEachCase(cases) { seconds, error in
            assertThrows(error) {
                try BootstrapEntry(initializing: entry.membership, at: WallTime(seconds * 1_000_000_000))
            }
        }
    }

    func testEntryWithAnImpossibleIndexIsRefused() {
        forEachCase([0, 1 << 52 + 1, .max] as [UInt64]) { index in
            let payload = BootstrapEntry(entry.membership, index: LogIndex(index)).payload
            assertThrows(ByteDecodingError.invalid) { try BootstrapEntry(payload: payload.span.bytes) }
        }
    }

    // MARK: Replication

    private func founder(_ id: UInt64) throws -> ScriptedNode {
        var recovery = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovery.recordBootstrap(entry)
        return ScriptedNode(id, recovery)
    }

    private func sendFirstEntry(at index: UInt64, term: UInt64 = 1, commit: UInt64, to node: inout ScriptedNode) {
        node.receive(
            .appendEntries(
                previousIndex: .zero, previousTerm: .zero, commit: LogIndex(commit), round: 1, entryCount: 1),
            term: 2, from: 1, entries: EntryBatch(entry.membership, at: index, term: term))
    }

    func testLeaderSendsTheFirstEntryToAnEmptyLog() throws {
        var leader = try founder(1)
        leader.elect(by: [2])
        leader.forgetEffects()
        let rejection = AppendEntriesResponse.rejected(
            previousIndex: LogIndex(Self.first), hintIndex: .zero, hintTerm: .zero)
        leader.receive(.appendEntriesResponse(rejection, round: 0), term: 2, from: 3)
        guard case .send(_, let message, let from, .log)? = leader.effects.last,
            case .appendEntries(.zero, .zero, _, _, entryCount: 2) = message.body
        else {
            XCTFail("\(leader.effects)")
            return
        }
        XCTAssertEqual(from, LogIndex(Self.first))
    }

    func testEmptyLogBeginsAtTheLeadersFirstEntry() {
        var node = ScriptedNode(2, RaftRecovery(logMemoryBytes: 1 << 20))
        sendFirstEntry(at: Self.first, commit: 7, to: &node)
        XCTAssertEqual(node.persists.map(\.entries), [LogIndex(Self.first)..<LogIndex(Self.first + 1)])
        XCTAssertNil(node.committed, "there is no entry 7")
        node.persistAll()
        XCTAssertEqual(node.sent(to: 1).last, .appendEntriesResponse(.accepted(match: LogIndex(Self.first)), round: 1))
        sendFirstEntry(at: Self.first, commit: Self.first, to: &node)
        XCTAssertEqual(node.committed, LogIndex(Self.first))
    }

    func testAnotherFirstEntryIsDropped() {
        let cases: [(index: UInt64, term: UInt64)] = [
            (1, 1), (Self.first - 1, 1), (Self.first + 1, 1), (Self.first + 9, 1), (Self.first, 2),
        ]
        forEachCase(cases) { index, term in
            var node = try founder(2)
            sendFirstEntry(at: index, term: term, commit: index, to: &node)
            XCTAssertEqual(node.raft.droppedMessages, 1)
            XCTAssertEqual(node.raft.lastIndex, LogIndex(Self.first))
            XCTAssertNil(node.committed)
        }
    }
}
