import LeaseholdBase
import Raft

/// Lists the contents of a data directory without changing it.
///
/// ```swift
/// var inspector = try JournalInspector(on: &disk)
/// while let item = inspector.next(on: &disk) { … }
/// ```
package struct JournalInspector: Sendable {
    /// An element of the journal, in its order on disk.
    package enum Item: Sendable {
        /// The start of a segment.
        case segment(name: String, SegmentHeader, size: Int, syncMarker: BatchHeader?)
        /// A batch of the segment.
        case batch(BatchHeader, offset: Int)
        /// A record of the batch. Use ``JournalInspector/payload(at:)`` to read the payload of an entry before the next
        /// item.
        case record(JournalRecord)
        /// The end of the last batch of a segment. If `isClear` is false, a torn batch follows instead of zeros.
        case segmentEnd(name: String, offset: Int, isClear: Bool)
        /// The first damage in a segment or in the directory. Recovery fails with this error.
        case damage(JournalError)
    }

    /// The owner of the directory, or nil if the identity file is missing or damaged.
    package let owner: DirectoryIdentity?
    private var cursors: [SegmentCursor] = []
    private var pending: [JournalError] = []
    private var pendingBatchError: JournalError?
    private var segmentIndex = 0
    private var hasReportedSegment = false
    private var recordOffset: Int?
    private var state: RecoveryState
    /// Whether damage was reported. Later items are no longer checked for consistency with earlier ones.
    private var hasReportedDamage = false

    /// Reads the identity file and the headers of all segments.
    package init(on disk: inout some Disk) throws(JournalError) {
        do { owner = try JournalDirectory.identity(on: &disk) } catch {
            owner = nil
            pending.append(error)
        }
        for name in try disk.journalFiles().segments {
            do { cursors.append(try SegmentCursor(name, on: &disk)) } catch { pending.append(error) }
        }
        cursors.sort { $0.precedes($1) }
        let first = cursors.first?.header.identity
        let node = owner?.node ?? first?.node ?? NodeID(0)
        let incarnation = owner?.incarnation ?? first?.incarnation ?? .unknown
        state = RecoveryState(
            identity: JournalIdentity(
                group: owner?.group ?? first?.group ?? 0, node: node, incarnation: incarnation),
            spacing: .max)
        if let last = cursors.last {
            state.allowsRemovedBatches = (try? SnapshotFiles.findLatestInstall(in: last, on: &disk)) ?? nil != nil
        }
    }

    /// Returns the payload of an entry in the current batch.
    package func payload(at range: Range<Int>) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bytes: cursors[segmentIndex].payload.extracting(range))
        return bytes
    }

    /// Returns the next item, or nil at the end.
    package mutating func next(on disk: inout some Disk) -> Item? {
        if !pending.isEmpty {
            hasReportedDamage = true
            return .damage(pending.removeFirst())
        }
        guard segmentIndex < cursors.count else { return nil }
        if !hasReportedSegment {
            hasReportedSegment = true
            if !hasReportedDamage {
                do throws(JournalError) { try state.beginSegment(cursors[segmentIndex]) } catch {
                    pending.append(error)
                }
            }
            let cursor = cursors[segmentIndex]
            return .segment(name: cursor.name, cursor.header, size: cursor.size, syncMarker: cursor.syncMarker)
        }
        if let record = nextRecord() { return .record(record) }
        if let error = pendingBatchError {
            pendingBatchError = nil
            hasReportedDamage = true
            return .damage(error)
        }
        do throws(JournalError) {
            switch try cursors[segmentIndex].next(on: &disk) {
            case .batch(let batch, let offset):
                recordOffset = 0
                checkBatch(batch, offset)
                return .batch(batch, offset: offset)
            case .end(let isClear):
                let cursor = cursors[segmentIndex]
                let next = segmentIndex + 1 < cursors.count ? cursors[segmentIndex + 1].header.firstBatch : nil
                if !hasReportedDamage, let gap = cursor.missingBatchError(before: next) { pending.append(gap) }
                moveToNextSegment()
                return .segmentEnd(name: cursor.name, offset: cursor.offset, isClear: isClear)
            }
        } catch {
            moveToNextSegment()
            hasReportedDamage = true
            return .damage(error)
        }
    }

    /// Checks a batch like recovery does. An error is reported after its records.
    private mutating func checkBatch(_ batch: BatchHeader, _ offset: Int) {
        guard !hasReportedDamage else { return }
        let cursor = cursors[segmentIndex]
        var visitor = IgnoringVisitor()
        do throws(JournalError) {
            try state.applyBatch(
                batch, cursor.payload, offset: offset, segment: segmentIndex, in: cursor.name, &visitor)
        } catch { pendingBatchError = error }
    }

    private mutating func moveToNextSegment() {
        cursors[segmentIndex].releaseMemory()
        segmentIndex += 1
        hasReportedSegment = false
        recordOffset = nil
    }

    private mutating func nextRecord() -> JournalRecord? {
        guard let start = recordOffset else { return nil }
        let payload = cursors[segmentIndex].payload
        var reader = ByteReader(payload)
        guard (try? reader.slice(start)) != nil, let record = try? RecordCodec.next(&reader) else {
            recordOffset = nil
            return nil
        }
        recordOffset = reader.offset
        return record
    }
}

/// A visitor that accepts everything.
private struct IgnoringVisitor: JournalVisitor {
    mutating func visitHardState(term: Term, votedFor: NodeID?) {}
    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool { true }
    mutating func visitTruncation(after index: LogIndex) {}
    mutating func visitCommitIndex(_ index: LogIndex) {}
}
