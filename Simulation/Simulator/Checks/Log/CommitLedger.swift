import LeaseholdBase
import Raft

/// Everything that was ever committed. The first commit of an index fixes its entry.
///
/// A new leader has all of it (property 5). Nodes that commit or apply an index have the same entry there and the same
/// log before it (10, 6), and reach the same state (6).
struct CommitLedger {
    private struct Entry {
        var chainHash: UInt64
        var term: Term
        /// Digest of the state after the entry; zero if unknown.
        var digest: UInt64 = 0
    }

    /// The index before the first entry.
    private(set) var baseIndex = LogIndex.zero
    /// In the order of their indices, from the first entry on.
    private var entries: [Entry] = []
    /// The highest committed index known in each term. Both increase.
    private var committedByTerm: [(term: Term, index: LogIndex)] = []

    /// The highest index that any node knows to be committed.
    var lastIndex: LogIndex { entries.isEmpty ? .zero : baseIndex + UInt64(entries.count) }

    /// The position of a committed entry in ``entries``.
    private func position(of index: LogIndex) -> Int? {
        index > baseIndex && index <= lastIndex ? Int(index - baseIndex) - 1 : nil
    }

    /// A node's log begins after this index. The first log with a commit decides.
    mutating func recordBase(_ index: LogIndex) { if entries.isEmpty { baseIndex = index } }

    /// Begins with the last entry of a restored snapshot.
    mutating func begin(at index: LogIndex, _ term: Term, digest: UInt64) {
        (baseIndex, entries) = (index.previous, [Entry(chainHash: 1, term: term, digest: digest | 1)])
    }

    /// Term of a committed entry; zero for index zero.
    func term(at index: LogIndex) -> Term? {
        if index == .zero { return .zero }
        return position(of: index).map { entries[$0].term }
    }

    /// Hash of the committed log up to an index.
    func chainHash(at index: LogIndex) -> UInt64 { position(of: index).map { entries[$0].chainHash } ?? 1 }

    /// Digest of the state after an entry, with its lowest bit set. Nil if unknown.
    func digest(at index: LogIndex) -> UInt64? {
        guard let position = position(of: index) else { return nil }
        let digest = entries[position].digest
        return digest == 0 ? nil : digest
    }

    /// A node in the given term considers everything up to an index committed.
    ///
    /// - Parameter fresh: Called for each newly committed index with its term, in order.
    mutating func recordCommit(
        through index: LogIndex, in term: Term, by label: String, _ table: inout LogTable,
        termAt: (LogIndex) -> Term?, _ findings: inout Findings, onNewEntry: (LogIndex, Term) -> Void
    ) {
        if index <= lastIndex {
            let held = termAt(index)
            guard let mark = table.record(at: index, held), differs(mark.chainHash, chainHash(at: index)) else {
                return
            }
            let first = self.term(at: index) ?? .zero
            return findings.add(
                .committedEntriesAreNeverLost, by: label, "commits entry \(index) of term \(held ?? .zero)",
                "entry \(index) of term \(first) was committed before, or a different entry below it")
        }
        if lastIndex > .zero, chainHash(at: lastIndex) != 0 {
            findings.countEvaluation(of: .committedEntriesAreNeverLost)
        }
        // The previously committed entries must be part of every longer log.
        if lastIndex > .zero, let mark = table.record(at: lastIndex, termAt(lastIndex)),
            differs(mark.chainHash, chainHash(at: lastIndex))
        {
            let (held, first, at) = (termAt(lastIndex) ?? .zero, entries[entries.count - 1].term, lastIndex)
            findings.add(
                .committedEntriesAreNeverLost, by: label, "commits \(index) and has an entry of term \(held) at \(at)",
                "entry \(at) of term \(first) was committed before, or a different entry below it")
            return
        }
        while lastIndex < index {
            let next = max(lastIndex, baseIndex).next
            // A log that begins later is that of another cluster, which the log table reports.
            guard let held = termAt(next), held > .zero else { return }
            entries.append(Entry(chainHash: table.record(at: next, held)?.chainHash ?? 0, term: held))
            onNewEntry(next, held)
        }
        if let newest = committedByTerm.last, newest.term >= term {
            committedByTerm[committedByTerm.count - 1].index = index
        } else {
            committedByTerm.append((term, index))
        }
    }

    /// Checks that a new leader has every entry that was committed in an earlier term (leader completeness).
    mutating func checkLeader(
        _ term: Term, _ label: String, _ table: inout LogTable, termAt: (LogIndex) -> Term?,
        _ findings: inout Findings
    ) {
        guard let known = committedByTerm.last(where: { $0.term < term }) else { return }
        let held = termAt(known.index)
        let mark = table.record(at: known.index, held)
        findings.countEvaluation(of: .leaderCompleteness)
        guard held == nil || mark.map({ differs($0.chainHash, chainHash(at: known.index)) }) ?? true else { return }
        let entry = self.term(at: known.index) ?? .zero
        findings.add(
            .leaderCompleteness, by: label,
            "leads term \(term) with \(held.map { "an entry of term \($0)" } ?? "no entry") at \(known.index)",
            "entry \(known.index) of term \(entry) was committed in term \(known.term), or a different entry below it")
    }

    /// Sets the digest that the reference state machine has after an entry.
    mutating func setExpectedDigest(_ digest: UInt64, at index: LogIndex) {
        if let position = position(of: index) { entries[position].digest = digest | 1 }
    }

    /// Checks the log and state digest of a node that has applied up to an index.
    mutating func checkApplied(
        through index: LogIndex, _ digest: UInt64, by label: String, _ table: inout LogTable,
        termAt: (LogIndex) -> Term?, _ findings: inout Findings
    ) {
        guard let position = position(of: index) else { return }
        let held = termAt(index)
        if let mark = table.record(at: index, held), differs(mark.chainHash, entries[position].chainHash) {
            let first = entries[position].term
            findings.add(
                .stateMachineSafety, by: label, "has applied entry \(index) of term \(held ?? .zero)",
                "another node applied entry \(index) of term \(first), or a different entry below it")
        }
        if entries[position].digest != 0 { findings.countEvaluation(of: .stateMachineSafety) }
        if entries[position].digest == 0 { entries[position].digest = digest | 1 }
        let expected = entries[position].digest
        guard expected != digest | 1 else { return }
        findings.add(
            .stateMachineSafety, by: label, "has state \(digest | 1) at index \(index)",
            "the same entries produce state \(expected)")
    }

    private func differs(_ left: UInt64, _ right: UInt64) -> Bool { left != right && left != 0 && right != 0 }
}
