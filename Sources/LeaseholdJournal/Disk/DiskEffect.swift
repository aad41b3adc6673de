internal import LeaseholdBase

/// Identifies an open file of the journal. Never reused within one run of the process.
package struct FileID: TypedUInt64 {
    /// The raw value.
    package let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The sequence number of a disk effect, starting at 1.
package struct DiskEffectNumber: TypedUInt64 {
    /// The raw value.
    package let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// A disk operation for the driver. The driver answers each effect with one ``DiskCompletion`` of the same number.
///
/// Effects of the same ``Queue`` must be performed and reported in order. Effects of different queues may be reordered:
/// where order matters, the journal waits for the completion. If an effect fails, the driver
/// may perform or fail the following effects on the same file. Names have the same form as for ``Disk``.
package struct DiskEffect: Hashable, Sendable {
    /// The operation.
    package enum Operation: Hashable, Sendable {
        /// Opens an existing file for reading and writing.
        case open(FileID, name: String)
        /// Creates an empty file or truncates an existing one, and opens it.
        case create(FileID, name: String)
        /// Writes zeros at an offset, at most 32 times ``JournalConfiguration/preallocationStepBytes``.
        case fill(FileID, offset: Int, count: Int)
        /// Writes a range of ``Journal/batchBytes`` at an offset, completely or not at all.
        case write(FileID, offset: Int, bytes: Range<Int>)
        /// Writes a range of ``Journal/snapshotBytes`` at an offset, completely or not at all.
        case writeSnapshot(FileID, offset: Int, bytes: Range<Int>)
        /// Makes the contents and the size of a file durable. Never repeated after a failure (trap 42). The driver must
        /// also check afterwards that the file is still at its path, or report ``DiskCompletion/Result/replaced(_:)``.
        case sync(FileID)
        /// Renames an open file if it still has the old name.
        case rename(FileID, from: String, to: String)
        /// Makes the names in a directory durable.
        case syncDirectory(String)
        /// Reads up to `count` bytes at an offset. The journal reads again if it needs more. The driver passes the
        /// bytes to ``Journal/handleEntryReadCompletion(_:bytes:into:effects:)`` or, for snapshots, to
        /// ``Journal/handleSnapshotReadCompletion(_:bytes:)``.
        case read(FileID, offset: Int, count: Int)
        /// Closes a file. A failure has no consequences.
        case close(FileID)
        /// Removes a file. A failure has no consequences.
        case remove(name: String)
        /// Checks that the data directory, its lock and the given file have not been replaced since this process opened
        /// them.
        case verify(FileID?)

        /// Whether the journal does nothing until the next effect of the queue has completed too. The driver then need not
        /// wake the event loop.
        package var isPreparation: Bool {
            switch self {
            case .fill, .write, .writeSnapshot: true
            case .open, .create, .sync, .rename, .syncDirectory, .read, .close, .remove, .verify: false
            }
        }
    }
    /// Effects of one queue must not wait for those of another.
    package enum Queue: Int, CaseIterable, Sendable {
        /// The current segment, for which clients wait.
        case batches
        /// Reads for followers and backups.
        case reads
        /// Snapshots, the next segment, and the removal of files.
        case background
    }
    /// The sequence number, which the completion repeats.
    package var number: DiskEffectNumber
    /// The operation.
    package var operation: Operation
    /// The queue.
    package var queue: Queue

    /// Creates an effect.
    package init(number: DiskEffectNumber, operation: Operation, queue: Queue = .batches) {
        self.number = number
        self.operation = operation
        self.queue = queue
    }
}

/// The result of a ``DiskEffect``.
package struct DiskCompletion: Hashable, Sendable {
    /// The outcome of an operation.
    package enum Result: Hashable, Sendable {
        /// The operation succeeded completely.
        case success
        /// The operation failed, or its outcome is unknown. Contains the error number of the system.
        case failed(code: Int32, text: String = "")
        /// The disk is full (ENOSPC, EDQUOT).
        case outOfSpace
        /// Another process has deleted or replaced a file or directory that this process uses. Everything that is
        /// written to it is lost.
        case replaced(ReplacedItem)
    }
    /// What was deleted or replaced while the node was running.
    package enum ReplacedItem: Hashable, Sendable {
        /// The data directory. Its path leads to another directory or to nothing.
        case directory
        /// The lock, which another process holds now.
        case lock
        /// An open file.
        case file
    }
    /// The sequence number of the effect.
    package var number: DiskEffectNumber
    /// The outcome.
    package var result: Result

    /// Creates a completion.
    package init(number: DiskEffectNumber, result: Result) {
        self.number = number
        self.result = result
    }
}
