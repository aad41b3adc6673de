package import LeaseholdBase

/// How far one process has written its data directory. Other nodes use it to recognize an old copy of that directory.
///
/// It counts the synced batches of the journal. Unlike a log index, that number also covers votes, and neither a crash nor
/// a truncation of the log lowers it.
///
///     | process u64 | recovered batch u64 | synced batch u64 |
package struct DirectoryProgress: Hashable, Sendable {
    package static let byteCount = 24

    /// Random for each start of the node.
    package var process: Incarnation
    /// The last batch at that start.
    package var recoveredBatch: UInt64
    /// The last batch now.
    package var syncedBatch: UInt64

    /// The progress of a process that has just started.
    @inlinable package init(process: Incarnation = .unknown, batch: UInt64 = 0) {
        (self.process, recoveredBatch, syncedBatch) = (process, batch, batch)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: process.rawValue)
        bytes.append(uint64: recoveredBatch)
        bytes.append(uint64: syncedBatch)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        process = Incarnation(try reader.uint64())
        (recoveredBatch, syncedBatch) = (try reader.uint64(), try reader.uint64())
    }
}
