import LeaseholdBase

/// Measures whether a peer keeps up with the log, by the rounds of the thesis (§4.2.1).
///
/// A round replicates all entries that the leader's log had when the round started. Later entries belong to the next
/// round. A learner whose last round took less than an election timeout would not delay commits for longer than that as
/// a voter.
struct CatchUp: Sendable, BitwiseCopyable {
    private var target: LogIndex
    private var startedAt: MonotonicTime
    /// The duration of the last complete round.
    private var lastRoundDuration: Nanoseconds?

    /// Starts the first round, with the last index of the log.
    init(through last: LogIndex, at now: MonotonicTime) {
        target = last
        startedAt = now
    }

    /// Records the learner's match index. Starts a new round if the current one is complete.
    mutating func recordMatch(_ match: LogIndex, lastIndex last: LogIndex, at now: MonotonicTime) {
        guard match >= target else { return }
        lastRoundDuration = now - startedAt
        (target, startedAt) = (last, now)
    }

    /// The duration of the last complete round or of the current one, whichever is longer.
    func duration(at now: MonotonicTime) -> Nanoseconds { max(lastRoundDuration ?? .zero, now - startedAt) }

    /// Whether the last complete round took less than the limit, and the current one has not exceeded it.
    func isDone(within limit: Nanoseconds, at now: MonotonicTime) -> Bool {
        lastRoundDuration != nil && duration(at: now) < limit
    }
}
