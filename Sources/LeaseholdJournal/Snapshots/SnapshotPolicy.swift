package import LeaseholdBase

/// Decides when to take a snapshot, by the size of the log and the age of the last snapshot.
package struct SnapshotPolicy: Hashable, Sendable {
    /// A snapshot is due when the log since the last one has this size, in bytes, or the size of the last snapshot if
    /// that is larger. A restart then reads similar amounts of both.
    package var logBytes: Int
    /// A snapshot is due when the last one is older than this and the log has grown.
    package var age: Nanoseconds
    /// The minimum size of the log, in bytes, for a snapshot because of age or a low disk.
    package var minLogBytes: Int

    /// Creates a policy. The defaults suit a cluster with large disks.
    package init(
        logBytes: Int = 256 << 20, age: Nanoseconds = .seconds(3_600), minLogBytes: Int = 1 << 20
    ) {
        self.logBytes = logBytes
        self.age = age
        self.minLogBytes = minLogBytes
    }

    /// The inputs of the decision.
    package struct Situation: Hashable, Sendable {
        /// The size of the log since the last snapshot, in bytes.
        package var logBytes: Int
        /// The size of the last snapshot in bytes, or zero if there is none.
        package var snapshotBytes: Int
        /// The time since the last snapshot was started, or since the start of the node.
        package var age: Nanoseconds
        /// Whether another snapshot is in progress, or nothing is applied or durable yet.
        package var isBusy: Bool
        /// Whether the last snapshot is being sent. A new one would restart the transfer.
        package var isSending: Bool
        /// Whether the disk is low, so that the log should be removed as soon as possible.
        package var isDiskLow: Bool
        /// Whether somebody is waiting for a new snapshot.
        package var isRequested: Bool

        /// Creates an instance from its fields.
        package init(
            logBytes: Int, snapshotBytes: Int, age: Nanoseconds, isBusy: Bool, isSending: Bool, isDiskLow: Bool,
            isRequested: Bool = false
        ) {
            self.logBytes = logBytes
            self.snapshotBytes = snapshotBytes
            self.age = age
            self.isBusy = isBusy
            self.isSending = isSending
            self.isDiskLow = isDiskLow
            self.isRequested = isRequested
        }
    }

    /// Returns whether to take a snapshot now.
    ///
    /// Requested snapshots are always due, unless the disk is low. While the last snapshot is being sent, the next one
    /// is only due when the log has four times the usual size. A slow transfer then neither restarts forever nor keeps
    /// the log forever. If the disk is low, this exception does not apply.
    package func isDue(_ situation: Situation) -> Bool {
        guard !situation.isBusy, situation.logBytes > 0 else { return false }
        let threshold = max(logBytes, situation.snapshotBytes)
        if situation.isSending, !situation.isDiskLow {
            let (larger, overflow) = threshold.multipliedReportingOverflow(by: 4)
            return situation.logBytes >= (overflow ? .max : larger)
        }
        if situation.logBytes >= threshold || situation.isRequested && !situation.isDiskLow { return true }
        return (situation.age >= age || situation.isDiskLow) && situation.logBytes >= minLogBytes
    }
}
