package import LeaseholdBase

/// How often a leader sends heartbeats, and how long followers wait for them.
///
/// The nodes of a cluster may use different timeouts, so an operator can change them node by node. The default suits
/// round trips of up to 400 ms. For slower networks, use an election timeout of six round trips. That leaves time for a
/// pre-vote, a vote, slow disks and a lost packet.
///
/// With different timeouts:
///
/// - *A healthy leader keeps its leadership.* The heartbeat interval is a tenth of the shortest
///   permitted election timeout. So heartbeats reach every follower in time.
/// - *Followers refuse votes for their own timeout* after they heard from a leader. Followers with short timeouts ask
///   earlier, without effect, because a pre-vote changes nothing. A dead leader is replaced once a quorum is past its
///   timeouts, so the slower nodes decide how long that takes.
/// - *Two leaders may overlap.* A leader without a quorum steps down after its own timeout, and its successor may be
///   elected before that. This is safe: commits and linearizable reads do not rely on time. Each needs responses from a
///   quorum in the leader's own term.
/// - *Leases never expire early.* They expire by log time, which stops between leaders. A leader advances it by two of
///   its heartbeat intervals at most for any time in which it did not run.
/// - *The minimum TTL* must outlast a commit between distant nodes. It is a replicated setting, and a leader raises it
///   to its own election timeout (``Replica/raiseMinimumTTL(now:)``). Nodes that apply it do not use their own timing.
package struct ElectionTiming: Hashable, Sendable {
    /// How often a leader sends heartbeats.
    package let heartbeat = Nanoseconds.milliseconds(50)
    /// The shortest election timeout. The longest is twice as long.
    package let electionTimeout: Nanoseconds

    /// The default values.
    package static let standard = ElectionTiming()
    /// The permitted election timeouts.
    private static let electionTimeoutRange = Nanoseconds.milliseconds(500)...(.seconds(30))

    private init() { electionTimeout = Self.electionTimeoutRange.lowerBound }

    /// Returns `nil` if the timeout is out of its range.
    package init?(electionTimeout: Nanoseconds) {
        guard Self.electionTimeoutRange.contains(electionTimeout) else { return nil }
        self.electionTimeout = electionTimeout
    }
}
