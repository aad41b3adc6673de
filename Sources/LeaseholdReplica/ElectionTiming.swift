package import LeaseholdBase

/// How often a leader sends heartbeats, and how long followers wait for them.
///
/// The nodes of a cluster may use different values, so an operator can change them node by node. The default suits
/// round trips of up to 400 ms. For slower networks, use an election timeout of six round trips. That leaves time for a
/// pre-vote, a vote, slow disks and a lost packet.
///
/// With different values:
///
/// - *A healthy leader keeps its leadership.* The longest permitted heartbeat interval is a fifth of the shortest
///   permitted election timeout. So heartbeats reach every follower in time.
/// - *Followers refuse votes for their own timeout* after they heard from a leader. Followers with short timeouts ask
///   earlier, without effect, because a pre-vote changes nothing. A dead leader is replaced once a quorum is past its
///   timeouts, so the slower nodes decide how long that takes.
/// - *Two leaders may overlap.* A leader without a quorum steps down after its own timeout, and its successor may be
///   elected before that. This is safe: commits and linearizable reads do not rely on time. Each needs responses from a
///   quorum in the leader's own term.
/// - *Leases never expire early.* They expire by log time, which stops between leaders. A leader advances it by two of
///   its own heartbeat intervals at most for any time in which it did not run. Different intervals can only slow it
///   down.
/// - *The minimum TTL* must outlast a commit between distant nodes. It is a replicated setting, and a leader raises it
///   to its own election timeout (``Replica/raiseMinimumTTL(now:)``). Nodes that apply it do not use their own timing.
package struct ElectionTiming: Hashable, Sendable {
    /// How often a leader sends heartbeats.
    package let heartbeat: Nanoseconds
    /// The shortest election timeout. The longest is twice as long.
    package let electionTimeout: Nanoseconds

    /// The default values.
    package static let standard = ElectionTiming(heartbeat: .milliseconds(50), electionTimeout: .milliseconds(500))
    /// The permitted heartbeat intervals.
    package static let heartbeatRange = Nanoseconds.milliseconds(10)...(.milliseconds(100))
    /// The permitted election timeouts: at least five of the longest heartbeat intervals, so that any two nodes fit
    /// together.
    package static let electionTimeoutRange = Nanoseconds.milliseconds(500)...(.seconds(30))

    private init(heartbeat: Nanoseconds, electionTimeout: Nanoseconds) {
        self.heartbeat = heartbeat
        self.electionTimeout = electionTimeout
    }

    /// Creates a timing. Values that are `nil` get their defaults.
    /// - Returns: `nil` if a value is out of its range.
    package init?(heartbeat: Nanoseconds?, electionTimeout: Nanoseconds?) {
        let standard = ElectionTiming.standard
        self.init(
            heartbeat: heartbeat ?? standard.heartbeat, electionTimeout: electionTimeout ?? standard.electionTimeout)
        guard Self.heartbeatRange.contains(self.heartbeat), Self.electionTimeoutRange.contains(self.electionTimeout)
        else { return nil }
    }
}
