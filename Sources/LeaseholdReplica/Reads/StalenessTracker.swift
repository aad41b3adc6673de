internal import LeaseholdBase

/// Tracks how old this node's state may be.
///
/// Contact with a leader is not enough: a node whose disk is stalled, or that receives a snapshot, gets heartbeats and
/// applies nothing. So the leader regularly reports how much it has applied. Once this node has applied as much, its
/// state is no older than that report. Until then it is as old as it was before.
struct StalenessTracker: Sendable {
    /// A longer gap between two contacts may hide a change of leader, or a pause of this node. Several heartbeat
    /// intervals of any leader are shorter (``ElectionTiming/heartbeat``).
    static let maxContactGap: Nanoseconds = .milliseconds(500)

    /// The last contact with a leader, or the last time a quorum confirmed this node as one.
    private(set) var lastContact: MonotonicTime
    /// The beginning of the current series of contacts without a gap.
    private var contactSince: MonotonicTime
    /// Since when this node may lack entries that others have. `nil` while it keeps up.
    private var behindSince: MonotonicTime?
    /// The index that the leader had applied and this node had not, and when the leader reported it.
    private var catchUpTarget: (index: LogIndex, at: MonotonicTime)?
    /// Whether this node has caught up with a leader since it started.
    private var hasCaughtUp = false

    /// Creates the tracker of a node that has just started, and does not know how much it has missed.
    init(startedAt time: MonotonicTime) { (lastContact, behindSince, contactSince) = (time, time, time) }

    /// Records that a quorum confirmed this node as the leader.
    mutating func recordConfirmedLeadership(
        at time: MonotonicTime, committed: LogIndex = .zero, applied: LogIndex = .zero
    ) {
        // A leader that has left entries to later turns lags like a follower.
        if committed > applied { behindSince = behindSince ?? min(lastContact, time) }
        lastContact = max(lastContact, time)
        recordProgress(leaderApplied: committed, ownApplied: applied, at: time)
    }

    /// Records a message from the leader. After a gap, this node may have missed something.
    mutating func recordLeaderContact(at time: MonotonicTime) {
        if time - lastContact > Self.maxContactGap {
            behindSince = behindSince ?? lastContact
            contactSince = time
        }
        lastContact = max(lastContact, time)
    }

    /// Records how much the leader has applied, as it reported in response to a probe.
    ///
    /// The report may be as old as the probe. One that waited while this node was paused does not cover the pause, and
    /// is ignored. Over a long distance every report is old, but there the contact has no gap.
    mutating func recordProgress(
        leaderApplied: LogIndex, ownApplied: LogIndex, probedAt time: MonotonicTime, now: MonotonicTime
    ) {
        let hadContactSince = time >= contactSince && now - lastContact <= Self.maxContactGap
        guard hadContactSince || now - time <= Self.maxContactGap else { return }
        recordProgress(leaderApplied: leaderApplied, ownApplied: ownApplied, at: time)
    }

    /// Records how much the leader and this node had applied at a time.
    mutating func recordProgress(leaderApplied: LogIndex, ownApplied: LogIndex, at time: MonotonicTime) {
        guard leaderApplied > ownApplied else {
            (behindSince, catchUpTarget, hasCaughtUp) = (nil, nil, true)
            return
        }
        if let catchUpTarget {
            guard catchUpTarget.index <= ownApplied else { return }
            (behindSince, hasCaughtUp) = (catchUpTarget.at, true)
        }
        behindSince = behindSince ?? time
        catchUpTarget = (leaderApplied, time)
    }

    /// The time up to which this node's state is known to be complete.
    func currentAsOf(applied: LogIndex) -> MonotonicTime {
        guard let behindSince else { return lastContact }
        if let catchUpTarget, catchUpTarget.index <= applied { return catchUpTarget.at }
        return min(lastContact, behindSince)
    }

    /// How old this node's state may be.
    ///
    /// The state that a node starts with is as old as its last entry. That may be older than the process and the
    /// monotonic clock, so only wall clocks can tell, as far as the nodes' clocks agree.
    /// - Parameter written: The wall time of the last applied entry, zero if none has one.
    func staleness(applied: LogIndex, writtenAt written: WallTime, now: TimeReading) -> Nanoseconds {
        let sinceContact = max(.zero, now.monotonic - currentAsOf(applied: applied))
        let isKnown = hasCaughtUp || catchUpTarget.map { $0.index <= applied } ?? false
        return isKnown || written == .zero ? sinceContact : max(sinceContact, now.wall - written)
    }
}
