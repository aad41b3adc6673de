import LeaseholdBase

/// Coverage marks of the journal and its recovery.
package enum JournalMark: UInt8, CoverageMark {
    /// A batch had to wait because another one is in flight.
    case submitDeferred
    /// A truncation was written.
    case truncationWritten
    /// A sync marker was written after a batch that nothing followed.
    case syncMarkerWritten
    /// The marker of a clean shutdown was written.
    case cleanShutdownWritten
    /// A new segment was started.
    case segmentRolledOver
    /// A batch waited for a preallocated segment.
    case batchAwaitedSegment
    /// A segment got a name with its batch number because the usual name was taken.
    case segmentNameTaken
    /// A segment could not be renamed for lack of space. It is retried later.
    case renameOutOfSpace
    /// A segment could not be preallocated for lack of space. It is retried later.
    case preallocationOutOfSpace
    /// Writing or syncing a preallocated segment failed. Another one is created later.
    case preallocationFailed
    /// A write or sync failed, and the journal has stopped for good.
    case poisoned
    /// The first read did not contain all requested entries.
    case readContinued
    /// Entries that were read back are damaged.
    case readDamaged
    /// The disk failed to read entries.
    case readFailed
    /// Recovery truncated a torn batch at the end of the log.
    case tornTailTruncated
    /// Recovery rewrote the last segment.
    case lastSegmentRewritten
    /// Recovery found a clean shutdown and kept the last segment.
    case cleanShutdownRecovered
    /// Recovery found a truncation record.
    case truncationRecovered
    /// Recovery removed temporary files.
    case temporaryFileRemoved
    /// Recovery detected corruption.
    case corruptionDetected
    /// Recovery failed because of a disk error.
    case recoveryDiskFailed
    /// The file of a local snapshot is durable.
    case snapshotTaken
    /// The file of a received snapshot is durable.
    case snapshotReceived
    /// A snapshot was cancelled before it was complete.
    case snapshotCancelled
    /// Writing a snapshot failed. Another one is taken later.
    case snapshotFailed
    /// A chunk of a snapshot arrived out of order.
    case chunkOutOfOrder
    /// The install record of a snapshot is durable.
    case snapshotInstallWritten
    /// A received snapshot has replaced the log.
    case logReset
    /// A segment was removed because a snapshot covers it.
    case segmentRemoved
    /// The file of an old snapshot was kept, to reuse its space.
    case snapshotFileRecycled
    /// A newer snapshot was installed while the old one was being read.
    case snapshotReplacedDuringRead
    /// Recovery started from a snapshot.
    case snapshotRecovered
    /// Recovery started from an older snapshot because the newest one is damaged.
    case olderSnapshotRecovered
    /// Recovery removed a snapshot without an install record.
    case staleSnapshotRemoved
}

extension JournalMark {
    /// The mark for a failed recovery, which leaves no journal that could hold its marks.
    package init?(_ error: JournalError) {
        switch error {
        case .corrupt, .snapshotCorrupt: self = .corruptionDetected
        case .disk: self = .recoveryDiskFailed
        case .wrongIdentity, .unsupported, .unsupportedCommand, .notInitialized, .alreadyInitialized,
            .restoreIncomplete, .rejected:
            return nil
        }
    }
}
