public import LeaseholdBase

/// A node's copy of the replicated log: entry headers in a queue, payloads in pages, and the terms of all
/// indices as runs.
///
/// Memory is bounded. When the log exceeds its limit, applied and durable entries at the front are *released*: their
/// terms stay known, and the entries themselves are read from the journal if a peer needs them. Entries that a snapshot
/// contains are *compacted*: they are deleted from the journal as well, and only the index and term of the last one
/// stay known.
///
///     … compacted … compactedPosition | … released … releasedIndex | … in memory … lastIndex
///
/// A cluster's first entry may have any index. The indices before it have term zero, and count as released.
///
/// The log grows by pages. All nodes reach each size with the same entry, so doubling a buffer would pause them together,
/// and slow ones for an election timeout. At its working size, the log allocates only for payloads above 64 KiB.
public struct RaftLog: Sendable {
    struct Record: Sendable, BitwiseCopyable {
        var header: EntryHeader
        var location: PayloadPages.Location
        /// The sum of the sizes of earlier payloads. Only differences have a meaning.
        var offset: Int
    }

    private var records = PagedDeque<Record>()
    private var payloads = PayloadPages()
    /// The offsets of the first payload in memory, and of the next one to be appended.
    private var startOffset = 0
    private var endOffset = 0
    private var terms = TermRuns()
    private var releasedLogTime = LogTime.zero
    /// The last compacted entry. Zero if none is compacted.
    public private(set) var compactedPosition = LogPosition.zero
    /// The index before the cluster's first entry. Zero if the log is empty or does not have that entry any more.
    public private(set) var baseIndex = LogIndex.zero
    /// The last entry that is no longer in memory. ``baseIndex`` if all are.
    public private(set) var releasedIndex = LogIndex.zero
    /// The size in bytes above which entries are released.
    public let memoryLimit: Int
    /// What an entry counts for besides its payload, in bytes: its record. This is a constant, so that limits do not
    /// depend on the memory layout of a type.
    static let entryOverheadBytes = 56
    /// How often entries were removed from the end of the log.
    package private(set) var truncationCount: UInt64 = 0
    /// The index after which the log was last truncated.
    package private(set) var lastTruncationIndex = LogIndex.zero

    /// Creates an empty log with a memory limit in bytes.
    public init(memoryLimit: Int) { self.memoryLimit = memoryLimit }

    /// The index of the last entry. Zero if the log is empty.
    public var lastIndex: LogIndex { releasedIndex + UInt64(records.count) }
    /// The index of the first entry in memory. If there is none, the index after the last entry.
    public var firstIndexInMemory: LogIndex { releasedIndex.next }
    /// The term of the last entry. Zero if the log is empty.
    public var lastTerm: Term { terms.lastTerm }
    /// The log time of the last entry. Zero if the log is empty.
    public var lastLogTime: LogTime { records.last?.header.logTime ?? releasedLogTime }
    /// The size of the entries in memory, in bytes.
    public var memoryBytes: Int { endOffset - startOffset + records.count * Self.entryOverheadBytes }
    /// The memory for entries, used or not, in bytes.
    /// - Complexity: O(pages).
    var allocatedBytes: Int { payloads.allocatedBytes + records.capacity * MemoryLayout<Record>.stride }

    /// The term of an entry, in memory or released, or of the last compacted entry. Zero at index zero of a log without
    /// compacted entries. Nil for any other index.
    public func term(at index: LogIndex) -> Term? {
        index > lastIndex || index < compactedPosition.index ? nil : terms.term(at: index)
    }

    /// Whether this log certainly lacks an entry. Of a compacted entry, only the highest possible term is known.
    public func lacks(_ position: LogPosition) -> Bool {
        position.index < compactedPosition.index
            ? position.term > compactedPosition.term : term(at: position.index) != position.term
    }

    /// The index of the entry that follows an index. After zero, that is the cluster's first entry.
    public func index(after index: LogIndex) -> LogIndex { max(index, baseIndex).next }

    /// Whether an entry has the right index to be appended.
    func isNext(_ header: EntryHeader) -> Bool {
        lastIndex == .zero ? header.canBeginLog : header.index == lastIndex.next
    }

    /// The last index up to the given one whose term is at most the given one, with its term. Zero if there is none.
    func greatestIndex(atOrBelow index: LogIndex, termAtMost term: Term) -> (index: LogIndex, term: Term) {
        let found = terms.greatestIndex(atOrBelow: min(index, lastIndex), termAtMost: term)
        return (found, terms.term(at: found))
    }

    /// The header of an entry in memory.
    public func header(at index: LogIndex) -> EntryHeader? {
        guard let record = recordIndex(of: index) else { return nil }
        return records[record].header
    }

    /// The payload of an entry in memory. Empty for any other index.
    @_lifetime(borrow self)
    public func payload(at index: LogIndex) -> RawSpan {
        guard let record = recordIndex(of: index).map({ records[$0] }) else { return RawSpan() }
        return payloads.payload(at: record.location, count: record.header.payloadCount)
    }

    /// Appends entries in memory to a buffer, in their encoded form.
    /// - Complexity: O(bytes copied).
    public func copyEntries(_ indices: Range<LogIndex>, into bytes: inout [UInt8]) {
        precondition(
            indices.lowerBound > releasedIndex && indices.upperBound <= lastIndex.next,
            "only entries in memory can be copied")
        let first = Int(indices.lowerBound - releasedIndex) - 1
        for position in first..<first + Int(indices.upperBound - indices.lowerBound) {
            let record = records[position]
            let payload = payloads.payload(at: record.location, count: record.header.payloadCount)
            EntryCodec.encode(record.header, payload: payload, into: &bytes)
        }
    }

    /// The size of the entries after an index, in bytes. The index must not be before the released ones.
    package func bytes(after index: LogIndex) -> Int {
        guard let first = recordIndex(of: self.index(after: index)) else { return 0 }
        return endOffset - records[first].offset + (records.count - first) * Self.entryOverheadBytes
    }

    /// The last entry that fits into a message that starts at the given one, and the size of those entries. The message
    /// has at least one entry.
    func batchEnd(from first: LogIndex, maxBytes: Int, maxEntries: Int) -> (last: LogIndex, bytes: Int) {
        guard let firstRecord = recordIndex(of: first) else { return (first.previous, 0) }
        var (count, bytes) = (0, 0)
        while firstRecord + count < records.count, count < maxEntries {
            let size = records[firstRecord + count].header.payloadCount + Self.entryOverheadBytes
            if count > 0, bytes + size > maxBytes { break }
            bytes += size
            count += 1
        }
        return (first.previous + UInt64(count), bytes)
    }

    /// Appends an entry. Its index must follow the last one, and its term must not be lower.
    mutating func append(_ header: EntryHeader, payload: RawSpan) {
        precondition(isNext(header) && header.term >= lastTerm, "an entry must follow the last one")
        precondition(header.payloadCount == payload.byteCount, "a header must state the size of its payload")
        if lastIndex == .zero { (baseIndex, releasedIndex) = (header.index.previous, header.index.previous) }
        records.append(Record(header: header, location: payloads.append(payload), offset: endOffset))
        endOffset += payload.byteCount
        terms.append(header.index, header.term)
    }

    /// Removes the entries after an index. The index must not be before the released ones.
    mutating func truncate(after index: LogIndex) {
        precondition(index >= releasedIndex, "released entries are never truncated")
        guard let first = recordIndex(of: index.next) else { return }
        payloads.truncate(to: records[first].location)
        endOffset = records[first].offset
        records.removeLast(records.count - first)
        truncationCount &+= 1
        lastTruncationIndex = index
        terms.truncate(after: index)
    }

    /// Releases entries up to an index, as long as the log exceeds its memory limit.
    /// - Complexity: O(entries released).
    mutating func release(through index: LogIndex) {
        guard memoryBytes > memoryLimit else { return }
        while memoryBytes > memoryLimit, releasedIndex < index, !records.isEmpty { releaseFirst(1) }
    }

    /// Removes the entries up to an index, and keeps the term of that index. The index must be in the log.
    /// - Complexity: O(pages freed).
    mutating func compact(through index: LogIndex) {
        precondition(index >= compactedPosition.index && index <= lastIndex, "only entries in the log can be compacted")
        compactedPosition = LogPosition(index: index, term: terms.term(at: index))
        baseIndex = .zero
        if releasedIndex < index { releaseFirst(Int(index - releasedIndex)) }
        terms.compact(through: index)
    }

    /// Removes all entries and continues after the last entry of a snapshot.
    mutating func reset(to position: LogPosition, logTime: LogTime) {
        releaseFirst(records.count)
        terms.reset(to: position)
        baseIndex = .zero
        (compactedPosition, releasedIndex, releasedLogTime) = (position, position.index, logTime)
        truncationCount &+= 1
        lastTruncationIndex = position.index
    }

    private mutating func releaseFirst(_ count: Int) {
        guard count > 0 else { return }
        let last = records[count - 1].header
        (releasedIndex, releasedLogTime) = (last.index, last.logTime)
        records.removeFirst(count)
        let next = records.first
        startOffset = next?.offset ?? endOffset
        payloads.release(before: next?.location)
    }

    private func recordIndex(of index: LogIndex) -> Int? {
        guard index > releasedIndex, index <= lastIndex else { return nil }
        return Int(index.rawValue - releasedIndex.rawValue - 1)
    }
}

extension RaftLog {
    /// Describes each violated invariant of the log's structure. Empty unless there is a bug. Checks boundaries only,
    /// in O(1).
    func violations() -> [String] {
        var found: [String] = []
        if compactedPosition.index > releasedIndex {
            found.append("compacted index \(compactedPosition.index) is after the released index \(releasedIndex)")
        }
        if terms.term(at: compactedPosition.index) != compactedPosition.term {
            found.append("the compacted position has another term than the log")
        }
        if let first = records.first, first.header.index != releasedIndex.next {
            found.append(
                "the first entry in memory, \(first.header.index), does not follow the released index \(releasedIndex)")
        }
        if let last = records.last {
            if last.header.index != lastIndex { found.append("the last record does not have the last index") }
            if last.header.term != terms.term(at: lastIndex) {
                found.append("the last record does not have the last term")
            }
        }
        if records.count > 1 {
            let (before, last) = (records[records.count - 2].header, records[records.count - 1].header)
            if before.term > last.term { found.append("the term decreases at \(last.index)") }
            if before.logTime > last.logTime { found.append("the log time decreases at \(last.index)") }
        }
        return found
    }
}
