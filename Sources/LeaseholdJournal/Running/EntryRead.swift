package import LeaseholdBase

/// A read of older entries that is in progress.
struct EntryRead: Hashable, Sendable {
    var number: DiskEffectNumber
    var reader: NodeID
    var from: LogIndex
    var maxBytes: Int
    /// The segment, counted from the first one when the journal was opened, and the range to read.
    var segment: Int
    var offset: Int
    var count: Int
    /// The data of earlier reads, from the start of the range.
    var bytesRead: [UInt8] = []
    /// The index at which to stop.
    var end: LogIndex
    /// The number of reads in a row that returned no data. A short read is continued, but a truncated file returns
    /// nothing more.
    var emptyReads = 0
    /// After this many empty reads, the file is considered truncated.
    static let maxEmptyReads = 16
}

/// An entry in a batch that was read back.
struct FoundEntry: Hashable, Sendable {
    var index: LogIndex
    /// The offset of its record's body in the payload.
    var body: Int
}

/// The result of a completed read.
package enum EntryReadResult: Hashable, Sendable {
    /// The batch contains consecutive entries from this index on, at least one.
    case entries(for: NodeID, from: LogIndex)
    /// More data is needed, and another read was started.
    case continuing
    /// The requested entries were truncated or removed in the meantime.
    case truncated(for: NodeID, from: LogIndex)
    /// The data could not be read or is damaged.
    case failed(for: NodeID, JournalError)
    /// The completion does not belong to a read in progress.
    case unknown
}
