import LeaseholdBase

/// The terms of all entries, with one item for each run of entries of the same term.
///
/// Memory: 16 bytes for each change of the term.
struct TermRuns: Sendable {
    private(set) var runs: [(first: LogIndex, term: Term)] = []
    private(set) var lastIndex: LogIndex = .zero
    /// The index and term of the entry before the first one.
    private(set) var baseIndex: LogIndex = .zero
    private(set) var baseTerm: Term = .zero

    /// The term of the last entry, or zero if there is none.
    var lastTerm: Term { runs.last?.term ?? baseTerm }

    /// Removes all entries. The log continues after this one.
    mutating func reset(after index: LogIndex, term: Term) {
        runs.removeAll()
        (baseIndex, baseTerm, lastIndex) = (index, term, index)
    }

    /// Removes all entries up to this one.
    mutating func compact(through index: LogIndex) {
        guard index > baseIndex, let term = term(at: index) else { return }
        let firstKept = runs.lastIndex { $0.first <= index.next } ?? 0
        runs.removeFirst(firstKept)
        if !runs.isEmpty, runs[0].first <= index {
            if lastIndex == index { runs.removeFirst() } else { runs[0].first = index.next }
        }
        (baseIndex, baseTerm) = (index, term)
    }

    /// Returns the term of an entry, or of the one before the first. Nil for all others.
    /// - Complexity: O(log n) in the number of term changes.
    func term(at index: LogIndex) -> Term? {
        guard index >= baseIndex, index <= lastIndex else { return nil }
        if index == baseIndex { return baseTerm }
        var low = 0
        var high = runs.count
        while low < high {
            let middle = (low + high) / 2
            if runs[middle].first <= index { low = middle + 1 } else { high = middle }
        }
        return low > 0 ? runs[low - 1].term : baseTerm
    }

    /// Returns whether an entry can follow the last one. A cluster's first entry has term 1, and may have any index. The
    /// indices before it have term zero.
    func canAppend(_ index: LogIndex, _ term: Term) -> Bool {
        if lastIndex == .zero, term == Term(1) { return index > .zero && index <= .maxFirst }
        return index.rawValue == lastIndex.rawValue &+ 1 && term >= lastTerm && term > .zero
    }

    /// Adds an entry after the last one.
    mutating func append(_ index: LogIndex, _ term: Term) {
        precondition(canAppend(index, term), "the entry must follow the last one")
        if term != lastTerm { runs.append((index, term)) }
        lastIndex = index
    }

    /// Removes the entries after an index.
    mutating func truncate(after index: LogIndex) {
        guard index < lastIndex else { return }
        precondition(index >= baseIndex, "entries before the log cannot be truncated")
        while let last = runs.last, last.first > index { runs.removeLast() }
        lastIndex = index
    }
}
