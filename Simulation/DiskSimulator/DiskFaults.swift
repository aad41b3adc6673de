package import LeaseholdBase
package import LeaseholdJournal

/// The current faults and speed of a disk. The default is a fast disk without faults.
package struct DiskFaults: Hashable, Sendable {
    /// Duration of a call that does not wait for the medium: a buffered write, a read, a change of names.
    package var writeTime: ClosedRange<Nanoseconds> = .microseconds(2)...(.microseconds(20))
    /// Duration of the sync of a file or directory.
    package var syncTime: ClosedRange<Nanoseconds> = .microseconds(60)...(.microseconds(400))
    /// Multiplies all durations.
    package var slowFactor = 1
    /// Syncs, and everything queued behind them, complete after this true time in nanoseconds.
    package var stalledUntil: UInt64 = 0
    /// Every call completes after this true time.
    package var hungUntil: UInt64 = 0
    /// Number of writes that will fail with an I/O error after writing some of their sectors.
    package var failingWrites = 0
    /// Number of syncs that will fail. Part of the data becomes durable. The rest is marked clean, and reads return it
    /// until the next power loss (trap 42).
    package var failingSyncs = 0
    /// Number of reads that will fail with an I/O error.
    package var failingReads = 0
    /// Of 10,000 reads of a running node, how many return fewer bytes than requested, but at least one.
    package var shortReadsPerTenThousand = 0
    /// Size limit of all files together. Calls that need more space write what fits and fail. Allocated bytes can
    /// always be overwritten.
    package var capacityBytes: Int?

    /// Creates a fast disk without faults.
    package init() {}

    /// The same speed without errors, stalls or a size limit.
    package var withoutFaults: DiskFaults {
        var repaired = DiskFaults()
        (repaired.writeTime, repaired.syncTime) = (writeTime, syncTime)
        return repaired
    }
}

/// A call that changes the disk.
package enum DiskCall: String, Hashable, Sendable {
    /// Creates or truncates a file.
    case create
    /// Writes bytes.
    case write
    /// Writes zeros.
    case fill
    /// Syncs a file.
    case sync
    /// Renames a file.
    case rename
    /// Removes a file.
    case remove
    /// Creates a directory.
    case makeDirectory
    /// Syncs the names in a directory.
    case syncDirectory
}

/// A power loss or killed process during one of the next calls.
package struct CrashPoint: Hashable, Sendable {
    /// The moment within the call.
    package enum Moment: Int, Hashable, Sendable, CaseIterable {
        /// The call has changed nothing.
        case before
        /// Some sectors of a write are in the cache, or some writes of a sync are durable.
        case middle
        /// The call is done, but did not return.
        case after
    }

    /// Number of calls that complete first.
    package var calls: Int
    /// The moment within the call.
    package var moment: Moment

    /// Whether power is lost. Otherwise only the process ends and the cache survives.
    package var losesPower: Bool
    /// Number of the fault that scheduled it.
    package var fault: Int

    /// Creates a crash point after the given number of calls.
    package init(after calls: Int, _ moment: Moment, losingPower losesPower: Bool = true, fault: Int = 0) {
        self.calls = calls
        self.moment = moment
        self.losesPower = losesPower
        self.fault = fault
    }
}

/// Injects errors into chosen calls, for tests.
package struct DiskCallScript: Sendable {
    /// Number of calls that changed the disk or tried to.
    package var count = 0
    /// All calls after this number fail.
    package var failsAfter = Int.max
    /// The next call of this kind fails.
    package var failing: (call: DiskCall, reason: DiskError.Reason)?
    /// Calls of this kind succeed without doing anything.
    package var ignoredCall: DiskCall?
    /// Whether calls are recorded.
    package var recordsCalls = false
    /// The recorded calls.
    package var recordedCalls: [DiskCall] = []

    /// Creates a script that changes nothing.
    package init() {}
}
