package import LeaseholdBase
import Raft

/// The write-ahead log of a node. Entries, truncations and the vote are written in one sequence of batches, and each
/// batch needs a single sync (trap 6).
///
/// Create a journal with ``recover(from:node:cluster:configuration:seed:visitor:)``. Then call it with events, and
/// perform the effects that it emits:
///
/// ```swift
/// journal.beginAppend(
///     number: number, issuedIn: term, hardState: nil, truncateAfter: nil, commitIndex: commitIndex)
/// journal.appendEntry(header, payload: payload)           // for each entry of the request
/// journal.submit(now: now, into: &effects)                // at the end of the turn
/// // For each completed effect:
/// if let progress = journal.handleCompletion(completion, now: now, into: &effects) { … }
/// ```
///
/// At most one batch is in flight. Records that are appended meanwhile form the next batch. It is written after the
/// sync of the previous batch, with the next ``submit(now:into:)``. The numbers of persistence requests satisfy flushed
/// ≤ submitted ≤ accepted.
///
/// Memory: two buffers of the size of the largest batch, 24 bytes for each 64 KiB of the journal, and about a hundred
/// bytes for each segment.
package struct Journal: Sendable {
    private let addressOnlyMarker = AddressOnlyMarker()
    /// Sizes and times.
    package let configuration: JournalConfiguration
    /// The node, directory and cluster that further batches belong to.
    package internal(set) var identity: JournalIdentity
    /// All segments, in order. Batches are written to the last one.
    package internal(set) var segments: [JournalSegment]
    /// The number of the last durable batch. Peers exchange it to detect a disk that was rolled back to an earlier
    /// state.
    package internal(set) var lastSyncedBatch: UInt64

    /// The last persistence request that was appended.
    package internal(set) var accepted: PersistNumber = .zero
    /// The last persistence request that was written in a batch.
    package internal(set) var submitted: PersistNumber = .zero
    /// The last persistence request that is durable.
    package internal(set) var flushed: PersistNumber = .zero
    /// The error that stopped the journal, if any.
    package internal(set) var failure: JournalFailure?
    /// The coverage marks that were hit, including those of recovery.
    package internal(set) var marks = MarkSet<JournalMark>()

    var pending = BatchBuffer()
    var inFlight = BatchBuffer()
    var inFlightFlags: BatchHeader.Flags = []
    var stage: Stage = .idle
    var pendingIO = PendingIO()
    var terms: TermRuns
    var batchIndex: BatchIndex
    /// The last durable index.
    var durableLastIndex: LogIndex

    var nextSegment: PreallocatedSegment = .none
    var preallocationIO = PendingIO()
    /// The number of preallocations that failed in a row.
    var preallocationFailures = 0
    /// Whether the disk was full at the last attempt to preallocate or rename a segment.
    package internal(set) var isOutOfSpace = false
    /// Whether a request was refused for lack of space since the last attempt.
    var isSpaceCheckRequested = false
    /// When to write a sync marker, or never if the last batch has one or another batch follows.
    var syncMarkerDue: MonotonicTime = .never
    /// Whether no batch has followed the marker of a clean shutdown.
    var isCleanShutdown: Bool
    var isStopping = false
    /// The latest installed snapshot. The log may start after its last entry.
    package internal(set) var snapshot: DurableSnapshot?
    /// Why recovery started from an older snapshot than the latest, if it did.
    package internal(set) var snapshotWarning: JournalError?
    /// Where recovery has cut off nonzero bytes after the last intact batch, if it has.
    package internal(set) var tornTail: (file: String, offset: Int)?
    /// The install record of the latest snapshot.
    var latestInstall: SnapshotInstall?
    /// A durable snapshot whose install record is not durable yet.
    var pendingInstall: PendingInstall?
    /// The snapshot that is being written, if any.
    var snapshotWrite: SnapshotWrite? {
        didSet { isWritingSnapshot = snapshotWrite != nil }
    }
    /// Whether a snapshot is being taken or received. Stored, because comparing `snapshotWrite` with nil copies it.
    package private(set) var isWritingSnapshot = false
    var snapshotIO = PendingIO()
    /// Renames and removals of snapshot files. New snapshots with the same names wait for them.
    var cleanupIO: [DiskEffectNumber] = []
    /// The size of the old snapshot file whose space the next snapshot reuses, and the state of the rename that
    /// preserves it.
    var recycledBytes = 0
    var recyclingBytes = 0
    var recyclingID: DiskEffectNumber?
    var snapshotReads: [SnapshotRead] = []
    /// The number of segments that were removed since the start, and the segment in which a snapshot last replaced the
    /// log.
    var removedSegmentCount = 0
    var logResetSegment = 0
    var segmentRemoval = SegmentRemoval.idle
    /// The size of all batches that were written, or recovered after the snapshot. `appendedAtSnapshot` is that size at
    /// the start of the snapshot.
    var appendedBytes = 0
    var appendedAtSnapshot = 0
    var entryReads: [EntryRead] = []
    var foundEntries: [FoundEntry] = []

    /// The verification of the data directory that is in progress.
    var verificationIO = PendingIO()

    var random: RandomSource
    var nextNumber = DiskEffectNumber(1)
    var nextFile = FileID(1)
    /// The size of all segments except the last one, in bytes.
    var olderBytes: Int

    /// What the batch in flight is waiting for. Indirect, because only the stages of a new segment have a payload, and
    /// every turn asks for the stage.
    indirect enum Stage: Hashable {
        /// No batch is in flight.
        case idle
        /// The preallocation of the next segment.
        case awaitingSegment
        /// The header of the new segment.
        case writingSegmentHeader(SegmentHeader, FileID, size: Int)
        /// Disk space for the new segment's name, which is retried at the given time.
        case awaitingSpaceForRename(SegmentHeader, FileID, size: Int, at: MonotonicTime)
        /// The rename of the preallocated segment.
        case renaming(SegmentHeader, FileID, size: Int, name: String)
        /// The sync of the directory.
        case syncingDirectory(SegmentHeader, FileID, size: Int, name: String)
        /// The write and sync of the batch, or of a sync marker.
        case writingBatch
    }

    /// The bytes for ``DiskEffect/Operation/write(_:offset:bytes:)``. They do not change until those writes have
    /// completed.
    package var batchBytes: RawSpan {
        @_lifetime(borrow self)
        get { unsafe inFlight.bytes.span.bytes }
    }

    /// Whether all appended records are durable.
    package var isIdle: Bool { stage == .idle && pending.isEmpty }

    /// Whether the clean shutdown of ``stop(now:into:)`` is complete.
    package internal(set) var isStopped = false

    /// The last index, durable or not.
    package var lastIndex: LogIndex { terms.lastIndex }

    /// The capacity of both batch buffers, in bytes.
    package var bufferCapacity: Int { pending.bytes.capacity + inFlight.bytes.capacity }

    /// The used part of the disk budget, in bytes: old segments, the written part of the current one, and snapshots
    /// with their reserved space.
    package var usedBytes: Int {
        let snapshots = (snapshot?.id.byteCount ?? 0) + (pendingInstall?.snapshot.id.byteCount ?? 0)
        return olderBytes + segments[segments.count - 1].end + snapshots
            + max(recycledBytes, snapshotWrite?.writtenCount ?? 0)
    }

    /// The size of the log after the latest snapshot, in bytes.
    package var bytesSinceSnapshot: Int { appendedBytes - appendedAtSnapshot }

    /// The last entry that a snapshot covers, installed or not. This entry is committed and can never be truncated.
    package var lastSnapshotIndex: LogIndex {
        var reach = max(snapshot?.id.lastIndex ?? .zero, pending.snapshotInstall?.id.lastIndex ?? .zero)
        reach = max(reach, inFlight.snapshotInstall?.id.lastIndex ?? .zero)
        if let pendingInstall, !pendingInstall.isReceived { reach = max(reach, pendingInstall.snapshot.id.lastIndex) }
        if let snapshotWrite, !snapshotWrite.isReceived { reach = max(reach, snapshotWrite.header?.lastIndex ?? .zero) }
        return reach
    }

    /// The first entry of the log. Only the snapshot covers earlier ones.
    package var firstIndex: LogIndex { terms.baseIndex.next }

    /// Whether only the reserve of the disk budget is left, or a segment could not be preallocated for lack of space.
    /// The node then refuses acquires (`disk_low`), while renewals and releases continue. The budget itself never stops
    /// the journal.
    package var isDiskLow: Bool { isOutOfSpace || usedBytes > budgetBytes - configuration.reserveBytes }

    /// The budget grows with the state. There may be two snapshots, and the log that is written until the next one is
    /// complete and the previous one is no longer being sent. Together they need up to eight times the size of a
    /// snapshot.
    private var budgetBytes: Int {
        let (grown, overflow) = (snapshot?.id.byteCount ?? 0).multipliedReportingOverflow(by: 8)
        return max(configuration.budgetBytes, overflow ? .max : grown)
    }

    /// Retries a failed preallocation soon. Call this after a request was refused because of ``isDiskLow``.
    package mutating func requestSpaceCheck() { isSpaceCheckRequested = isOutOfSpace }

    /// When ``tick(now:into:)`` must be called at the latest.
    package var deadline: MonotonicTime {
        guard failure == nil else { return .never }
        var due = syncMarkerDue
        if preallocationIO.isEmpty { due = min(due, preallocationRetry) }
        if case .awaitingSpaceForRename(_, _, _, let retry) = stage { due = min(due, retry) }
        if isWritingSnapshot, let snapshotWrite, snapshotWrite.stage == .idle, !isStopping,
            snapshotWrite.hasNextStep(configuration)
        {
            due = min(due, snapshotWrite.nextStep)
        }
        return due
    }

    mutating func emit(
        _ operation: DiskEffect.Operation, on queue: DiskEffect.Queue = .batches, into effects: inout [DiskEffect]
    ) -> DiskEffectNumber {
        let number = nextNumber
        nextNumber = number.next
        effects.append(DiskEffect(number: number, operation: operation, queue: queue))
        return number
    }

    /// Whether another read may begin. A disk that hangs must not collect them.
    var hasRoomForRead: Bool { entryReads.count + snapshotReads.count < 32 }

    /// Reads from a file that is opened only for this. Returns the number of the read.
    mutating func emitRead(of name: String, offset: Int, count: Int, into effects: inout [DiskEffect])
        -> DiskEffectNumber
    {
        let file = makeFileID()
        _ = emit(.open(file, name: name), on: .reads, into: &effects)
        defer { _ = emit(.close(file), on: .reads, into: &effects) }
        return emit(.read(file, offset: offset, count: count), on: .reads, into: &effects)
    }

    mutating func makeFileID() -> FileID {
        defer { nextFile = nextFile.next }
        return nextFile
    }
}
