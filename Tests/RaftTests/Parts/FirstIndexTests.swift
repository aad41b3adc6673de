import LeaseholdBase
import Testing

@testable import Raft

/// A new cluster takes its first index from the wall clock.
struct FirstIndexTests {
    private static let first: UInt64 = 1_750_000_000 << 20
    private let entry = BootstrapEntry(
        membership([1, 2, 3]), index: LogIndex(Self.first), wallTime: WallTime(1_750_000_000_000_000_000))

    // MARK: The bootstrap

    @Test func indexComesFromTheClockAndIsPartOfThePayload() throws {
        let founded = try BootstrapEntry(founding: entry.membership, at: entry.header.wallTime)
        #expect(founded == entry && founded.header.term == Term(1) && founded.header.logTime == .zero)
        let decoded = try BootstrapEntry(payload: founded.payload.span.bytes)
        #expect(decoded == entry)
    }

    @Test(arguments: [(UInt64(0), BootstrapClockError.unset), (1_262_304_000, .unset), (1 << 32 + 1, .tooFarAhead)])
    func implausibleClockIsRefused(seconds: UInt64, error: BootstrapClockError) {
        #expect(throws: error) { try BootstrapEntry(founding: entry.membership, at: WallTime(seconds * 1_000_000_000)) }
    }

    @Test(arguments: [0, 1 << 52 + 1, .max] as [UInt64])
    func entryWithAnImpossibleIndexIsRefused(index: UInt64) {
        let payload = BootstrapEntry(entry.membership, index: LogIndex(index)).payload
        #expect(throws: ByteDecodingError.invalid) { try BootstrapEntry(payload: payload.span.bytes) }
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

    @Test func leaderSendsTheFirstEntryToAnEmptyLog() throws {
        var leader = try founder(1)
        leader.elect(by: [2])
        leader.forgetEffects()
        let rejection = AppendEntriesResponse.rejected(
            previousIndex: LogIndex(Self.first), hintIndex: .zero, hintTerm: .zero)
        leader.receive(.appendEntriesResponse(rejection, round: 0), term: 2, from: 3)
        guard case .send(_, let message, let from, .log)? = leader.effects.last,
            case .appendEntries(.zero, .zero, _, _, entryCount: 2) = message.body
        else {
            Issue.record("\(leader.effects)")
            return
        }
        #expect(from == LogIndex(Self.first))
    }

    @Test func emptyLogBeginsAtTheLeadersFirstEntry() {
        var node = ScriptedNode(2, RaftRecovery(logMemoryBytes: 1 << 20))
        sendFirstEntry(at: Self.first, commit: 7, to: &node)
        #expect(node.persists.map(\.entries) == [LogIndex(Self.first)..<LogIndex(Self.first + 1)])
        #expect(node.committed == nil, "there is no entry 7")
        node.persistAll()
        #expect(node.sent(to: 1).last == .appendEntriesResponse(.accepted(match: LogIndex(Self.first)), round: 1))
        sendFirstEntry(at: Self.first, commit: Self.first, to: &node)
        #expect(node.committed == LogIndex(Self.first))
    }

    @Test(arguments: [(1, 1), (first - 1, 1), (first + 1, 1), (first + 9, 1), (first, 2)] as [(UInt64, UInt64)])
    func anotherFirstEntryIsDropped(index: UInt64, term: UInt64) throws {
        var node = try founder(2)
        sendFirstEntry(at: index, term: term, commit: index, to: &node)
        #expect(node.raft.droppedMessages == 1)
        #expect(node.raft.lastIndex == LogIndex(Self.first) && node.committed == nil)
    }
}
