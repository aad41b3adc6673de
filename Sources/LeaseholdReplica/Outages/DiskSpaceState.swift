internal import LeaseholdBase

/// What this node does about low disks, its own and others.
struct DiskSpaceState: Sendable {
    /// Until this time, other nodes are asked to check their free space, because leases are refused.
    private(set) var requestedUntil = MonotonicTime.zero
    /// The term in which this node leads, and when that began or it last tried to transfer for disk space.
    private var term = Term.zero
    private var waitingSince = MonotonicTime.zero
    /// Whether the last log line said that the disk is low.
    private var isLowLogged = false
    private var lowLog = Throttle(interval: ReplicaLimits.diskLowLogInterval)
    private var wasLow = false
    var stallLog = Throttle(interval: .seconds(10))

    /// Whether the disk is low, and was not at the last call.
    mutating func hasBecomeLow(_ isLow: Bool) -> Bool { !exchange(&wasLow, with: isLow) && isLow }

    /// Records that leases are refused because no quorum has free space.
    mutating func leasesRefused(now: MonotonicTime) { requestedUntil = now + ReplicaLimits.linkProbeInterval * 2 }

    /// Whether a leader may transfer its leadership for disk space now. A new leader waits a while.
    /// - Parameter isUrgent: Whether it refuses leases meanwhile.
    mutating func mayTransfer(in term: Term, isUrgent: Bool, now: MonotonicTime) -> Bool {
        if self.term != term { (self.term, waitingSince) = (term, now) }
        return now - waitingSince >= ReplicaLimits.diskTransferInterval / (isUrgent ? 10 : 1)
    }

    mutating func transferStarted(now: MonotonicTime) { waitingSince = now }

    /// Whether a change of the disk's state should be logged now.
    mutating func shouldLog(isLow: Bool, now: MonotonicTime) -> Bool {
        guard isLow != isLowLogged, lowLog.allow(now: now) else { return false }
        isLowLogged = isLow
        return true
    }
}
