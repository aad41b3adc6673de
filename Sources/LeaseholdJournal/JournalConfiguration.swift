package import LeaseholdBase

/// Sizes and times of a journal.
package struct JournalConfiguration: Hashable, Sendable {
    /// The size of a segment in bytes. A segment is larger if a batch needs it.
    package var segmentBytes: Int
    /// How much of the next segment is preallocated in one step, in bytes. At most 1 MiB.
    package var preallocationStepBytes: Int
    /// How many steps are taken at once when the preallocation is behind.
    static let maxStepsAtOnce = 32
    /// The disk space for all files, in bytes, or eight times the size of the snapshot if that is more. See
    /// ``Journal/isDiskLow``.
    package var budgetBytes: Int
    /// The part of the budget that is reserved for operations that continue when the disk is low, in bytes.
    package var reserveBytes: Int
    /// How long the journal waits for another batch before it writes a sync marker.
    package var syncMarkerDelay: Nanoseconds
    /// The first delay after a segment could not be preallocated. It doubles with each failure, up to 32 times this
    /// delay.
    ///
    /// While a batch waits for the segment, the limit is twice this delay. The batch may be needed for the quorum, and
    /// then the cluster is unavailable until the journal notices free space.
    package var preallocationRetryDelay: Nanoseconds
    /// How often the delay doubles.
    static let maxRetryDoublings = 5
    /// The distance between optional items of the index for reading entries, in bytes of the journal.
    package var indexSpacingBytes: Int

    /// How much of a snapshot is written and synced in one step, in bytes.
    package var snapshotStepBytes: Int
    /// The maximum rate for writing periodic snapshots, in bytes per second. All nodes write them at the same time, and
    /// nobody waits for them. So they must slow down neither batches nor clients. The log usually grows more slowly,
    /// except with large values.
    package var snapshotBytesPerSecond: Int
    /// The maximum rate for a snapshot that a backup or a leader waits for. Only one node writes it, and only one step
    /// at a time, so a slow disk limits the rate by itself.
    package var awaitedSnapshotBytesPerSecond: Int
    /// How much log before a snapshot is kept for followers that are slightly behind, in bytes.
    package var retainedTailBytes: Int

    /// The size of a segment with a large budget. A node that starts after a crash writes its last segment again, and a
    /// node with a full disk can use only the rest of that segment.
    package static let defaultSegmentBytes = 16 << 20

    /// Derives all sizes from the disk budget. Segments have 16 MiB or an eighth of the budget, whichever is less. The
    /// reserve is an eighth of the budget.
    /// - Parameter budgetBytes: At least 512 KiB.
    package init(budgetBytes: Int = 8 << 30) {
        let budget = max(budgetBytes, 512 << 10)
        self.budgetBytes = budget
        self.segmentBytes = min(Self.defaultSegmentBytes, budget / 8)
        self.reserveBytes = budget / 8
        self.preallocationStepBytes = 256 << 10
        self.syncMarkerDelay = .milliseconds(5)
        self.preallocationRetryDelay = .seconds(1)
        self.indexSpacingBytes = 64 << 10
        self.snapshotStepBytes = 256 << 10
        self.snapshotBytesPerSecond = 16 << 20
        self.awaitedSnapshotBytesPerSecond = 128 << 20
        self.retainedTailBytes = min(64 << 20, budget / 8)
    }

    /// Returns the size of a segment with room for a batch of this size.
    func segmentBytes(holding batchBytes: Int) -> Int {
        let needed = JournalFormat.firstBatchOffset + batchBytes
        return JournalFormat.aligned(max(segmentBytes, needed))
    }
}
