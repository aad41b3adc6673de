package import LeaseholdBase

/// The digest of a node's state after one entry.
///
///     | index u64 | wall time u64 | digest u64 |
package struct StateCheckpoint: Hashable, Sendable {
    /// The most checkpoints in a report.
    package static let maxCount = 9

    package var index: LogIndex
    /// The wall-clock time of the entry. It tells different entries with the same index apart.
    package var wallTime: WallTime
    /// The low half of the digest.
    package var digest: UInt64

    package init(index: LogIndex, wallTime: WallTime, digest: UInt64) {
        (self.index, self.wallTime, self.digest) = (index, wallTime, digest)
    }

    func encode(into bytes: inout [UInt8]) {
        for field in [index.rawValue, wallTime.rawValue, digest] { bytes.append(uint64: field) }
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        (index, wallTime) = (LogIndex(try reader.uint64()), WallTime(try reader.uint64()))
        digest = try reader.uint64()
    }
}
