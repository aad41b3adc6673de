import LeaseModel
import LeaseholdBase

/// Tracks the failures of one worker's work. It decides how long a partition pauses after a failure, and which
/// partitions the worker declines, so that the group can assign them to other workers.
struct PartitionFailures: Sendable {
    private struct Partition {
        var backoff = WorkBackoff()
        /// Until when the worker declines the partition. This is ``MonotonicTime/never`` while the work hangs.
        var declinedUntil = MonotonicTime.zero
        /// The pause that follows the current attempt. Nil unless that attempt has failed.
        var pause: Nanoseconds?
    }

    /// The worker declines a partition after this many failures in a row. Hung work reaches this count at once.
    private static let failuresBeforeDecline = 3
    /// How long a decline lasts for each failure in a row. A decline lasts longer than the pause before the next
    /// attempt, so a partition that keeps failing stays declined without a gap.
    private static let declinePerFailure = Nanoseconds.seconds(20)
    private static let longestDecline = Nanoseconds.seconds(180)

    private var partitions: [Partition]
    private(set) var declined = PartitionSet()
    /// When ``expireDeclines(now:)`` is due.
    private(set) var deadline = MonotonicTime.never

    init(partitionCount: Int) { partitions = Array(repeating: Partition(), count: partitionCount) }

    mutating func recordStart(of partition: Int, now: MonotonicTime) {
        if now < partitions[partition].declinedUntil { decline(partition, until: now + WorkBackoff.recoveryTime) }
    }

    mutating func recordSuccess(of partition: Int) {
        if partitions[partition].pause == nil { partitions[partition].backoff = WorkBackoff() }
    }

    /// Records that the current attempt has failed, and returns the pause before the next attempt. A second call for
    /// the same attempt counts nothing, and returns the same pause.
    mutating func recordFailure(
        of partition: Int, after duration: Nanoseconds, isHung: Bool, now: MonotonicTime, _ random: inout RandomSource
    ) -> Nanoseconds {
        if let pause = partitions[partition].pause { return pause }
        let minimum = isHung ? Self.failuresBeforeDecline : 1
        let pause = partitions[partition].backoff.recordFailure(after: duration, countingAtLeast: minimum, &random)
        partitions[partition].pause = pause
        if partitions[partition].backoff.failures >= Self.failuresBeforeDecline {
            decline(partition, until: isHung ? .never : now + declineTime(of: partition))
        }
        return pause
    }

    /// Records that the work has returned. Returns its pause if it has failed.
    mutating func recordEnd(of partition: Int, after duration: Nanoseconds, now: MonotonicTime) -> Nanoseconds? {
        if partitions[partition].declinedUntil == .never { decline(partition, until: now + declineTime(of: partition)) }
        if duration >= WorkBackoff.recoveryTime { recordSuccess(of: partition) }
        return partitions[partition].pause.take()
    }

    /// Ends the declines whose time has passed.
    /// - Complexity: O(partitions) at ``deadline``.
    mutating func expireDeclines(now: MonotonicTime) {
        guard now >= deadline else { return }
        (declined, deadline) = (PartitionSet(), .never)
        for partition in partitions.indices where now < partitions[partition].declinedUntil {
            decline(partition, until: partitions[partition].declinedUntil)
        }
    }

    private func declineTime(of partition: Int) -> Nanoseconds {
        min(Self.declinePerFailure * Int64(partitions[partition].backoff.failures), Self.longestDecline)
    }

    private mutating func decline(_ partition: Int, until end: MonotonicTime) {
        partitions[partition].declinedUntil = end
        declined.insert(partition)
        deadline = min(deadline, end)
    }
}
