package import LeaseholdBase
package import Raft

/// The committed log of a run.
///
/// The first node that applies an index determines its entry. All nodes report what they apply, and the log keeps the
/// time of the first report.
package struct CommittedLog: Sendable {
    /// An entry.
    package struct Entry: Sendable {
        /// All fields except the payload.
        package var header: EntryHeader
        fileprivate var start: Int
    }

    /// The index before the first entry.
    package private(set) var baseIndex = LogIndex.zero
    /// The entries after ``baseIndex``. Nil if no node still had it in memory when it was reported.
    package private(set) var entries: [Entry?] = []
    /// True time of the first application of each entry. Never decreases.
    private var appliedTimes: [UInt64] = []
    private var payloads: [UInt8] = []

    /// Creates an empty log.
    package init(after baseIndex: LogIndex = .zero) { self.baseIndex = baseIndex }

    /// The highest index that any node has applied.
    package var lastIndex: LogIndex { baseIndex + UInt64(appliedTimes.count) }

    /// Records that a node has applied the log up to `index`.
    package mutating func recordApplied(through index: LogIndex, at now: UInt64) {
        while lastIndex < index {
            appliedTimes.append(now)
            entries.append(nil)
        }
    }

    /// Records that a node has applied the log up to this entry.
    package mutating func record(_ header: EntryHeader, payload: RawSpan, at now: UInt64) {
        if entries.isEmpty, header.canBeginLog { baseIndex = header.index.previous }
        guard header.index > baseIndex else { return }
        recordApplied(through: header.index, at: now)
        let position = Int(header.index - baseIndex) - 1
        guard entries[position] == nil else { return }
        entries[position] = Entry(header: header, start: payloads.count)
        payloads.append(bytes: payload)
    }

    /// True time at which a node first applied the entry, or nil. It was committed by then.
    package func appliedAt(_ index: LogIndex) -> UInt64? {
        index > baseIndex && index <= lastIndex ? appliedTimes[Int(index - baseIndex) - 1] : nil
    }

    /// The payload of an entry.
    package func payload(of entry: Entry) -> [UInt8] {
        Array(payloads[entry.start..<entry.start + entry.header.payloadCount])
    }

    /// The highest index that was certainly committed at the given true time.
    /// - Complexity: O(log entries).
    package func committedIndex(at moment: UInt64) -> LogIndex {
        var low = 0
        var high = appliedTimes.count
        while low < high {
            let middle = (low + high) / 2
            if appliedTimes[middle] <= moment { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? .zero : baseIndex + UInt64(low)
    }
}
