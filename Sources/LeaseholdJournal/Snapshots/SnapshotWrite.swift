import LeaseholdBase

/// A snapshot that is being written to a temporary file, taken locally or received from the leader.
struct SnapshotWrite: Sendable {
    /// What the snapshot is waiting for.
    enum Stage: Hashable, Sendable {
        /// More data, or the time of the next step.
        case idle
        /// The creation of the file, or a write and its sync.
        case writing
        /// The rename to the final name.
        case renaming
        /// The sync of the directory.
        case syncingDirectory
    }

    let file: FileID
    /// Encodes the file of a local snapshot.
    var writer: SnapshotFileWriter?
    /// Validates the file of a received snapshot.
    var reader: SnapshotFileReader?
    var header: SnapshotHeader?
    /// Known from the start for a received snapshot, and at the end for a local one.
    var id: SnapshotID?
    var stage = Stage.writing
    /// The bytes for the next step, and those of the current step.
    var pending: [UInt8] = []
    var inFlight: [UInt8] = []
    /// The number of bytes that were passed to writes.
    var writtenCount = 0
    /// Whether all bytes are known.
    var isComplete = false
    /// Whether to cancel the snapshot after the current step.
    var isCancelled = false
    var nextStep = MonotonicTime.zero
    /// Whether a backup or a leader waits for the snapshot.
    var isAwaited = true
    /// The value of ``Journal/appendedBytes`` when the snapshot was started.
    let appendedBytes: Int

    /// The number of bytes so far, written or not.
    var totalCount: Int { writtenCount + pending.count }
    /// Whether the leader sends the snapshot.
    var isReceived: Bool { reader != nil }
    /// The temporary name of the file.
    var name: String { isReceived ? SnapshotName.receiving : SnapshotName.taking }

    /// Returns whether there is enough data for the next step.
    func hasNextStep(_ configuration: JournalConfiguration) -> Bool {
        isComplete || pending.count >= configuration.snapshotStepBytes
    }
}

/// The state of removing the first segment.
enum SegmentRemoval: Hashable, Sendable {
    /// No segment is known to be obsolete.
    case idle
    /// The first segment may be obsolete.
    case needed
    /// The first segment is being removed.
    case removing(DiskEffectNumber)
    /// The directory is being synced, so that segments are durably removed in order.
    case syncingDirectory(DiskEffectNumber)
}

/// A read of a snapshot chunk that is in progress.
struct SnapshotRead: Hashable, Sendable {
    var number: DiskEffectNumber
    var reader: SnapshotRecipient
    var id: SnapshotID
    var offset: Int
    var count: Int
}
