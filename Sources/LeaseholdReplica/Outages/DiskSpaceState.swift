internal import LeaseholdBase

/// What this node does about low disks, its own and others.
struct DiskSpaceState: Sendable {
    /// Until this time, other nodes are asked to check their free space, because leases are refused.
    private(set) var requestedUntil = MonotonicTime.zero
    /// The term in which this node leads, and when it may transfer leadership because its disk is low.
    private var term = Term.zero
    private var nextTransfer = MonotonicTime.zero
    /// Whether the last log line said that the disk is low.
    private var isLowLogged = false
    private var lowLog = Throttle(interval: ReplicaLimits.diskLowLogInterval)
    private var wasLow = false
    var stallLog = Throttle(interval: .seconds(10))

    /// Whether the disk is low, and was not at the last call.
    mutating func hasBecomeLow(_ isLow: Bool) -> Bool { !exchange(&wasLow, with: isLow) && isLow }

    /// Records that leases are refused because no quorum has free space.
    mutating func leasesRefused(now: MonotonicTime) { requestedUntil = now + ReplicaLimits.linkProbeInterval * 2 }

    /// Whether a leader with a low disk may transfer its leadership now. A new leader waits a while.
    mutating func mayTransfer(in term: Term, now: MonotonicTime) -> Bool {
        if self.term != term {
            self.term = term
            nextTransfer = now + ReplicaLimits.diskTransferInterval
        }
        return now >= nextTransfer
    }

    mutating func transferStarted(now: MonotonicTime) { nextTransfer = now + ReplicaLimits.diskTransferInterval }

    /// Whether a change of the disk's state should be logged now.
    mutating func shouldLog(isLow: Bool, now: MonotonicTime) -> Bool {
        guard isLow != isLowLogged, lowLog.allow(now: now) else { return false }
        isLowLogged = isLow
        return true
    }
}
