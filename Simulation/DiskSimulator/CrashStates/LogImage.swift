import LeaseholdBase
import LeaseholdJournal
import Raft

/// The recovered log, term and vote, as hashes.
struct LogImage: JournalVisitor, Hashable, Sendable {
    /// One hash per entry, of its header and payload.
    private(set) var entries: [UInt64] = []
    private(set) var term = Term.zero
    private(set) var votedFor: NodeID?

    mutating func visitHardState(term: Term, votedFor: NodeID?) { (self.term, self.votedFor) = (term, votedFor) }

    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
        guard header.index.rawValue == UInt64(entries.count) + 1 else { return false }
        var print = mix64(header.term.rawValue ^ header.logTime.rawValue << 20 ^ UInt64(header.kind.rawValue) << 56)
        print = mix64(print ^ UInt64(CRC32C.checksum(payload)) << 24 ^ UInt64(payload.byteCount))
        entries.append(print)
        return true
    }

    mutating func visitTruncation(after index: LogIndex) {
        entries.removeLast(max(0, entries.count - Int(clamping: index.rawValue)))
    }

    mutating func visitCommitIndex(_ index: LogIndex) {}

    var description: String {
        "\(entries.count) entries ending in \(hexadecimal(entries.last ?? 0)), term \(term), vote for "
            + (votedFor?.description ?? "nobody")
    }
}

/// Data that becomes durable together.
struct CrashRequest: Sendable {
    var hardState: (term: Term, votedFor: NodeID?)?
    var truncateAfter: LogIndex?
    /// Term and payload size of each entry. The indices continue the log.
    var entries: [(term: Term, count: Int)] = []

    static func vote(_ term: UInt64, for node: UInt64?) -> CrashRequest {
        CrashRequest(hardState: (Term(term), node.map { NodeID($0) }))
    }

    /// Several entries of the same size.
    static func entries(_ count: Int, of bytes: Int, term: UInt64) -> CrashRequest {
        CrashRequest(entries: (0..<count).map { _ in (Term(term), bytes) })
    }

    /// Entries of a new leader that replace those after an index.
    static func conflict(after index: UInt64, _ count: Int, of bytes: Int, term: UInt64) -> CrashRequest {
        var request = entries(count, of: bytes, term: term)
        request.hardState = (Term(term), NodeID(1 + term % 3))
        request.truncateAfter = LogIndex(index)
        return request
    }

    /// Truncates the log.
    static func cut(after index: UInt64) -> CrashRequest { CrashRequest(truncateAfter: LogIndex(index)) }
}
