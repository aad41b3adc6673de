/// The checked properties. `Simulation/Reference/Properties.md` describes them.
package enum Property {
    /// Number and short name of each property. Zero stands for the internal invariants of a module.
    package static let all: [(number: Int, name: String)] = [
        (0, "module invariant"),
        (1, "one leader per term"),
        (2, "one vote per term and node"),
        (3, "term, vote, commit and applied index never go back"),
        (4, "log matching"),
        (5, "leader completeness"),
        (6, "state machine safety"),
        (7, "commits are durable on a quorum"),
        (8, "acknowledged data is durable"),
        (9, "recovery keeps acknowledged data"),
        (10, "committed entries are never lost"),
        (11, "mutual exclusion in true time"),
        (12, "no early expiration"),
        (13, "tokens increase"),
        (14, "fenced resources reject older tokens"),
        (15, "ended claims stay ended"),
        (16, "abandoned leases become free in time"),
        (17, "linearizability"),
        (18, "reads are current"),
        (19, "watches are complete and in order"),
        (20, "each request takes effect once"),
        (21, "memberships overlap"),
        (22, "liveness after healing"),
        (23, "terms do not grow without bound"),
        (24, "queues stay within limits"),
        (25, "waiters are granted in order"),
        (26, "the fleet is not vacuous"),
        (27, "clock evidence is true"),
        (28, "a leader with a wrong clock steps down"),
        (29, "commands affect only their own identity"),
        (30, "removed nodes change nothing"),
        (31, "no effect without a right"),
        (32, "blocked identities are disconnected"),
        (33, "credentials are valid at once, or no more"),
        (34, "audit lines are equal on all nodes"),
        (35, "records are fenced and versioned"),
        (36, "keys end with their session"),
        (37, "nodes that are cut off are not ready"),
        (38, "HTTP clients keep their leases"),
        (39, "free leases reach HTTP clients"),
        (40, "gateways respond when they should"),
        (41, "entries cost no more than estimated"),
        (42, "powerless identities cause no entry"),
        (43, "declared nodes initialize one cluster"),
        (44, "the automation keeps a live majority"),
        (45, "members are not exchanged without cause"),
        (46, "no lease is lost at a failover"),
        (47, "one election for each failover"),
        (48, "a failover causes few dials"),
        (49, "a command is dead before the next grant"),
        (50, "a leader with a low disk steps down"),
        (51, "a slow cluster keeps working"),
        (52, "copies of disks do not vote"), (53, "a healthy majority serves"),
        (54, "mistakes give no second holder or outage"),
        (55, "an overload ends with its cause"),
    ]

    /// A comparison with its own count, because it could be skipped while the rest of its property is evaluated.
    enum Part: Int, CaseIterable {
        case equalSnapshots = 64
        case durableReplies, exclusionOverHTTP, tokensAfterRestore, tokensAfterReinstall, linearizabilitySearch
        case credentialConnections, credentialCommands, recordWriters, progressAfterRestore
    }

    /// The numbers of parts follow those of all properties.
    static let counterCount = Part.equalSnapshots.rawValue + Part.allCases.count

    /// The properties and parts whose evaluations are counted.
    package static let counters: [(number: Int, name: String)] =
        all.map { ($0.number, "property \($0.number)") } + Part.allCases.map { ($0.rawValue, "\($0)") }

    /// The short name of a property.
    package static func name(of number: Int) -> String {
        all.first { $0.number == number }?.name ?? "unnamed"
    }
}
