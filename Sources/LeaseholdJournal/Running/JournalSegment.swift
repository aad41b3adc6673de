import LeaseholdBase

/// A segment of a running journal.
package struct JournalSegment: Hashable, Sendable {
    /// Its name, relative to the data directory.
    package internal(set) var name: String
    /// Its header.
    package internal(set) var header: SegmentHeader
    /// The size of the file in bytes.
    package internal(set) var size: Int
    /// The offset after the last batch.
    package internal(set) var end: Int
    /// The file, if it is open.
    var file: FileID?
    /// Whether the segment contains no batch. This happens if a crash came before the first one.
    var isEmpty: Bool { end == JournalFormat.firstBatchOffset }
}
