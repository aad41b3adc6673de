import LeaseholdBase
import Raft

/// Every entry that any node ever had in its log, by term and index.
///
/// Checks log matching (property 4). Each entry has a hash that includes the hash of its predecessor, so two logs with
/// the same hash at an index are identical up to there. After each turn of a node, the table reads only the entries
/// that are new in its log. They are still in memory then, because they can be neither durable nor applied yet.
///
/// A leader creates the entries of its term without gaps, so the entries of a term are stored as one array.
struct LogTable {
    /// What the table keeps about an entry.
    struct EntryRecord: Hashable {
        /// Hash of the log up to this entry; zero if an earlier entry is unknown.
        var chainHash: UInt64
        /// True time at which the entry first appeared in a log. Its leader stamped it in the same turn.
        var createdAt: UInt64
        var logTime: UInt64
    }

    private struct TermEntries {
        var first: LogIndex
        var records: [EntryRecord] = []
        /// The first node that had the last of these entries.
        var lastHolder: String
        /// Entries that are not committed yet; the first `takenCount` ones have been removed.
        var entries = EntryBatch()
        var takenCount: Int = 0

        func contains(_ index: LogIndex) -> Bool {
            index >= first && index < first + UInt64(records.count)
        }
    }

    private struct LogCursor {
        var startCount = -1
        var lastIndex = LogIndex.zero
        var cuts: UInt64 = 0
    }

    private var termEntries: [TermEntries] = []
    /// Index in `termEntries` by term. Never iterated.
    private var termIndices: [UInt64: Int] = [:]
    private var lastLookup = (term: Term.zero, row: -1)
    private var cursors: [LogCursor]
    /// True time until which some node's clock was wrong, and log time could run at any speed.
    var clocksWrongUntil: UInt64 = 0
    /// Maximum drift of log time against true time, in parts per million.
    static let maxDriftPPM = ClaimLedger.maxDriftPPM
    /// Number of entries read.
    private(set) var entryCount: UInt64 = 0
    /// Entries that had left memory before they were read.
    private(set) var missedEntries: UInt64 = 0

    init(nodeCount: Int) { cursors = [LogCursor](repeating: LogCursor(), count: nodeCount) }

    /// Begins with the last entry of a restored snapshot.
    mutating func begin(at index: LogIndex, _ term: Term, logTime: LogTime, now: UInt64) {
        let record = EntryRecord(chainHash: 1, createdAt: now, logTime: logTime.rawValue)
        termIndices = [term.rawValue: 0]
        termEntries = [TermEntries(first: index, records: [record], lastHolder: "the backup", takenCount: 1)]
    }

    private mutating func entriesIndex(of term: Term) -> Int? {
        if lastLookup.term == term { return lastLookup.row }
        guard let found = termIndices[term.rawValue] else { return nil }
        lastLookup = (term, found)
        return found
    }

    /// The record of an entry that some log contains. Index zero stands for the empty log.
    mutating func record(at index: LogIndex, _ term: Term?) -> EntryRecord? {
        guard let term else { return nil }
        if index == .zero { return EntryRecord(chainHash: 1, createdAt: 0, logTime: 0) }
        guard let row = entriesIndex(of: term), termEntries[row].contains(index) else { return nil }
        return termEntries[row].records[Int(index.rawValue - termEntries[row].first.rawValue)]
    }

    /// Reads the entries that a node's log gained since the last call.
    mutating func readNewEntries(
        _ nodeIndex: Int, startCount: Int, _ label: String, _ log: borrowing RaftLog, commit: LogIndex,
        _ findings: inout Findings
    ) {
        var known = cursors[nodeIndex]
        var first = known.lastIndex.next
        if known.startCount != startCount {
            // After a restart, compare everything that is in memory.
            first = log.firstIndexInMemory
        } else if log.truncationCount != known.cuts {
            first = log.truncationCount == known.cuts + 1 ? min(first, log.lastTruncationIndex.next) : commit.next
        }
        first = max(first, log.index(after: .zero))
        if first < log.firstIndexInMemory {
            missedEntries += log.firstIndexInMemory.rawValue - first.rawValue
            first = log.firstIndexInMemory
        }
        var index = first
        while index <= log.lastIndex {
            if let header = log.header(at: index) {
                let previous = index.previous
                addEntry(
                    header, payload: log.payload(at: index), after: log.term(at: previous) ?? .zero, label, &findings)
            }
            index = index.next
        }
        known = LogCursor(startCount: startCount, lastIndex: log.lastIndex, cuts: log.truncationCount)
        cursors[nodeIndex] = known
    }

    /// Adds an entry that follows one of the given term.
    mutating func addEntry(
        _ header: EntryHeader, payload: RawSpan, after previousTerm: Term, _ label: String,
        _ findings: inout Findings
    ) {
        entryCount += 1
        let isFirst = previousTerm == .zero && header.canBeginLog
        let previous = record(at: isFirst ? .zero : header.index.previous, previousTerm)
        let chain = previous.map { $0.chainHash == 0 ? 0 : Self.hash(header, payload, $0.chainHash) } ?? 0
        guard let row = entriesIndex(of: header.term) else {
            termIndices[header.term.rawValue] = termEntries.count
            termEntries.append(TermEntries(first: header.index, lastHolder: label))
            return append(header, payload, chain, previous, termEntries.count - 1, label, &findings)
        }
        if termEntries[row].contains(header.index) {
            let other = termEntries[row].records[Int(header.index.rawValue - termEntries[row].first.rawValue)]
            if other.chainHash != 0, chain != 0 { findings.countEvaluation(of: .logMatching) }
            if other.chainHash != chain, other.chainHash != 0, chain != 0 {
                let owner = termEntries[row].lastHolder
                findings.add(
                    .logMatching, by: label,
                    "has entry \(header.index) of term \(header.term) after an entry of term \(previousTerm)",
                    "\(owner) had a different entry there or before it")
            }
        } else if header.index == termEntries[row].first + UInt64(termEntries[row].records.count),
            previousTerm == header.term
        {
            append(header, payload, chain, previous, row, label, &findings)
        } else {
            let (first, count, owner) = (
                termEntries[row].first, termEntries[row].records.count, termEntries[row].lastHolder
            )
            findings.add(
                .logMatching, by: label, "has an entry of term \(header.term) at \(header.index)",
                "\(owner) had the entries \(first) to \(first + UInt64(max(0, count - 1))) of that term")
        }
    }

    private mutating func append(
        _ header: EntryHeader, _ payload: RawSpan, _ chain: UInt64, _ previous: EntryRecord?, _ row: Int,
        _ label: String,
        _ findings: inout Findings
    ) {
        if let previous { checkLogTime(header, after: previous, label, &findings) }
        termEntries[row].records.append(
            EntryRecord(chainHash: chain, createdAt: findings.now, logTime: header.logTime.rawValue))
        termEntries[row].lastHolder = label
        termEntries[row].entries.append(header, payload: payload)
    }

    /// Log time never runs faster than true time plus the allowed clock drift. Property 12 depends on this.
    ///
    /// A leader stamps an entry with its log clock during the turn after which the table first sees the entry. A new
    /// leader's log clock starts at the time of its last entry, at a moment after that entry was created. Between two
    /// consecutive entries, log time therefore advances only while true time does, on clocks that are at most ρ too
    /// fast: `later.logTime − earlier.logTime ≤ (later.createdAt − earlier.createdAt) × (1 + ρ)`, plus a microsecond
    /// for rounding. Leader changes, pauses and suspensions only make the left side smaller.
    private func checkLogTime(
        _ header: EntryHeader, after previous: EntryRecord, _ label: String, _ findings: inout Findings
    ) {
        let logTime = header.logTime.rawValue
        guard logTime >= previous.logTime else {
            return findings.add(
                .noEarlyExpiration, by: label, "stamps entry \(header.index) with log time \(seconds(logTime))",
                "the entry before it has \(seconds(previous.logTime))")
        }
        guard clocksWrongUntil == 0 || previous.createdAt > clocksWrongUntil else { return }
        let passed = findings.now - previous.createdAt
        let most = passed + passed / 1_000_000 * Self.maxDriftPPM + Self.maxDriftPPM + 1_000
        guard logTime - previous.logTime > most else { return }
        findings.add(
            .noEarlyExpiration, by: label,
            "advances log time by \(seconds(logTime - previous.logTime)) before entry \(header.index)",
            "only \(seconds(passed)) of true time passed since the entry before it")
    }

    /// Removes and returns an entry. Entries of a term must be taken in order.
    mutating func takeEntry(_ index: LogIndex, _ term: Term) -> (
        header: EntryHeader, payload: [UInt8], mark: EntryRecord
    )? {
        guard let row = entriesIndex(of: term), termEntries[row].contains(index) else { return nil }
        let offset = Int(index.rawValue - termEntries[row].first.rawValue)
        let position = offset - termEntries[row].takenCount
        guard position >= 0, position < termEntries[row].entries.count else { return nil }
        let payload = termEntries[row].entries.copiedPayload(at: position)
        let header = termEntries[row].entries.headers[position]
        if position == termEntries[row].entries.count - 1 {
            termEntries[row].takenCount += termEntries[row].entries.count
            termEntries[row].entries.removeAll()
        }
        return (header, payload, termEntries[row].records[offset])
    }

    private static func hash(_ header: EntryHeader, _ payload: RawSpan, _ previous: UInt64) -> UInt64 {
        var hash = mix64(previous ^ header.term.rawValue)
        hash = mix64(hash ^ header.logTime.rawValue)
        hash = mix64(hash ^ header.wallTime.rawValue ^ UInt64(header.kind.rawValue) << 56)
        return mix64(hash ^ UInt64(CRC32C.checksum(payload)) ^ UInt64(payload.byteCount) << 32) | 1
    }
}

extension EntryBatch {
    /// A copy of an entry's payload.
    fileprivate func copiedPayload(at offset: Int) -> [UInt8] {
        var copy: [UInt8] = []
        copy.append(bytes: payload(at: offset))
        return copy
    }
}
