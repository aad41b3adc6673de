import LeaseholdBase

/// What a node knows about its own clock, and does if that clock disagrees with those of the other voters.
///
/// Leaders stamp log time into entries, and log time decides when leases expire. So a node whose clock runs too fast or
/// too slow should not lead. It transfers leadership to one of the voters that it disagrees with, because those agree with
/// each other. If that fails, it steps down. It then skips a few elections, but still votes.
///
/// After that it campaigns like any other node: a cluster with a wrong clock is better than none, and fencing tokens
/// protect resources whatever the clock does. If it is elected, it leads for a while before it tries to give up again.
struct OwnClockState: Sendable {
    /// How many elections without a winner the node skips.
    static let maxSkippedElections = 4

    /// The voters whose clocks disagree with this one. Empty unless this clock is the outlier.
    var disagreeingVoters: [NodeID] = []
    /// The earliest time at which the node may give up leadership because of its clock.
    var nextStepDownAt = MonotonicTime.zero
    /// How many elections the node has skipped since it last heard from a leader.
    var skippedElections = 0
}

extension RaftNode {
    /// Whether this node's clock disagrees with those of a quorum of other voters.
    public var isClockOutlier: Bool { !ownClock.disagreeingVoters.isEmpty }

    /// Records which voters' clocks disagree with this one. None means that this clock is not the outlier.
    mutating func updateOwnClock(disagreeingWith others: [NodeID]) {
        if !isClockOutlier { ownClock.skippedElections = 0 }
        ownClock.disagreeingVoters = others
    }

    /// Transfers leadership or steps down if this leader's clock is the outlier. Returns whether it stepped down.
    mutating func handleClockOutlier(into effects: inout [RaftEffect]) -> Bool {
        guard isClockOutlier, now >= ownClock.nextStepDownAt, let leader = role.leaderState, leader.transfer == nil
        else { return false }
        ownClock.nextStepDownAt = now + configuration.clockStepDownInterval
        marks.hit(.yieldedForClock)
        let target = mostCaughtUpVoter(leader) {
            ownClock.disagreeingVoters.contains($0.id) && $0.isResponsive(within: responseTimeout, at: now)
        }
        if let target {
            transferLeadership(to: target, because: .clock, into: &effects)
            return false
        }
        marks.hit(.steppedDownForClock)
        stepDown()
        return true
    }

    /// Whether this node leaves the election that is due to the other nodes because of its clock.
    mutating func skipElectionForClock() -> Bool {
        guard isClockOutlier, ownClock.skippedElections < OwnClockState.maxSkippedElections else { return false }
        ownClock.skippedElections += 1
        return true
    }
}
