internal import LeaseholdBase

/// What this node does about low disks, its own and others.
struct DiskSpaceState: Sendable {
    /// Until this time, other nodes are asked to check their free space, because leases are refused.
    private(set) var requestedUntil = MonotonicTime.zero
    /// The term in which this node leads, and when that began or it last tried to transfer for disk space.
    private var term = Term.zero
    private var waitingSince = MonotonicTime.zero
    private var lastTransferAt = MonotonicTime.zero
    /// The transfers since the last five minutes without one.
    private var transferCount: Int64 = 0
    /// The search for a successor allocates, so it is not done in each turn.
    var transferCheck = Throttle(interval: .milliseconds(100))

    private var wasLow = false

    /// Whether the disk is low, and was not at the last call.
    mutating func hasBecomeLow(_ isLow: Bool) -> Bool { !exchange(&wasLow, with: isLow) && isLow }

    /// Records that leases are refused because no quorum has free space.
    mutating func leasesRefused(now: MonotonicTime) { requestedUntil = now + ReplicaLimits.linkProbeInterval * 2 }

    /// Whether a leader may transfer its leadership for disk space now. A new leader waits a while.
    /// - Parameter isRefusing: Whether it refuses leases meanwhile. It then waits only a second at first. That doubles with
    ///   each transfer, up to 64 s, because the next leader may do no better and transfer back.
    mutating func mayTransfer(in term: Term, isRefusing: Bool, now: MonotonicTime) -> Bool {
        if self.term != term { (self.term, waitingSince) = (term, now) }
        guard isRefusing else { return now - waitingSince >= ReplicaLimits.diskTransferInterval }
        if now - lastTransferAt >= .seconds(300) { transferCount = 0 }
        return now - waitingSince >= .seconds(1 << min(transferCount, 6))
    }

    mutating func transferStarted(now: MonotonicTime) {
        (waitingSince, lastTransferAt, transferCount) = (now, now, transferCount + 1)
    }

}
