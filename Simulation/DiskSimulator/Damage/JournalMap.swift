import LeaseholdBase
import LeaseholdJournal

/// The journal on a disk's durable image, parsed by the file format alone.
///
/// It predicts whether a node must detect damage at its next start. It shares no code with recovery, so a bug in
/// recovery cannot hide itself.
struct JournalMap {
    /// A batch in a segment.
    struct Batch {
        var range: Range<Int>
        var number: UInt64
        var header: Range<Int> { range.lowerBound..<range.lowerBound + 96 }
    }

    /// A segment of the journal.
    struct Segment {
        var name: String
        var size: Int
        var firstBatch: UInt64
        var batches: [Batch]
        /// The end of the last batch.
        var end: Int { batches.last?.range.upperBound ?? JournalMap.firstBatchOffset }
    }

    /// The effect of damage.
    enum Consequence: Hashable {
        /// No acknowledged data is affected, and the node starts normally.
        case harmless
        /// The next start that reads it is refused, and the error names one of these offsets.
        case detected([Int])
        /// The journal promises nothing: it is being written, and the damage reaches its last batch.
        case outsidePromise
    }

    static let headerBytes = 128
    static let firstBatchOffset = 224
    static let identity = "identity"

    /// All segments in the order of their batches.
    private(set) var segments: [Segment] = []
    /// Whether there is an identity file.
    private(set) var hasIdentity = false

    init(_ disk: SimulatedDisk) {
        hasIdentity = !disk.durableContents(Self.identity).isEmpty
        for name in disk.durableNames.all where name.hasSuffix(".seg") {
            let contents = disk.durableContents(name)
            guard case .header(let header) = unsafe SegmentHeader.read(contents.span.bytes) else { continue }
            var segment = Segment(name: name, size: contents.count, firstBatch: header.firstBatch, batches: [])
            while segment.end + 96 <= contents.count {
                let start = segment.end
                guard
                    case .header(let batch) = unsafe BatchHeader.read(
                        contents.span.bytes.extracting(start..<start + 96)),
                    batch.segmentID == header.segmentID, start + batch.totalCount <= contents.count,
                    unsafe CRC32C.checksum(contents.span.bytes.extracting(start + 96..<start + batch.totalCount))
                        == batch.payloadChecksum
                else { break }
                segment.batches.append(Batch(range: start..<start + batch.totalCount, number: batch.number))
            }
            segments.append(segment)
        }
        segments.sort { ($0.firstBatch, $0.name) < ($1.firstBatch, $1.name) }
    }

    /// The effect of damage to these ranges of one file. A restart ignores temporary files.
    ///
    /// - Parameter isIdle: Whether the journal has been idle. It then promises to detect damage to any batch. The sync
    ///   marker is how it keeps that promise, so this map never looks at the marker.
    func consequence(of ranges: [Range<Int>], in file: String, isIdle: Bool = false) -> Consequence {
        if file == Self.identity { return ranges.contains { $0.lowerBound < 32 } ? .detected([0]) : .harmless }
        guard let index = segments.firstIndex(where: { $0.name == file }) else { return .harmless }
        let segment = segments[index]
        if ranges.contains(where: { $0.lowerBound < Self.headerBytes }) { return .detected([0]) }
        let hit = segment.batches.filter { batch in ranges.contains { $0.overlaps(batch.range) } }
        guard let first = hit.first else { return .harmless }
        // Under load, the promise covers only damage that a later segment or the start of a later batch follows.
        let hasLaterSegment = index < segments.count - 1
        let hasLaterBatch = segment.batches.contains { batch in
            batch.number > first.number && !ranges.contains { $0.overlaps(batch.header) }
        }
        guard isIdle || hasLaterSegment || hasLaterBatch else { return .outsidePromise }
        // Recovery may report either of two damaged batches first.
        return .detected(hit.map(\.range.lowerBound))
    }
}
