package import LeaseholdBase

/// Support for upgrades: the level of a cluster decides what its commands mean.
///
/// The level is a replicated setting, so it is the same on every node. A new version that adds a command, or changes
/// the meaning of one, does so from the next level on, and behaves at each lower level as older versions do. Each node
/// advertises the highest level that it supports. Once every node, learners included, supports the next level, an
/// administrator can raise it like another setting. Until then, new commands are refused with
/// ``LeaseError/notSupported``, and nodes can return to the older version.
///
/// | Level | Version | Adds |
/// |---|---|---|
/// | 1 | 0.1.0 | |
/// | 2 | 0.2.0 | pauses; ``EndDetails``; the time at which a waiter was queued; a job's older and unrepaired occurrences |
/// | 3 | 0.3.0 | a job's next run; repairs in the order of requests; backfills; overdue first runs |
///
/// Tests and the simulator also give nodes a higher, artificial level.
///
/// A node stops when it meets a level that it does not support, in the log or in a snapshot: applying the entry would
/// make its state diverge. So nodes can be upgraded one by one, in any order. A node that is down for good holds the
/// level back until it is removed. After the level has been raised, nodes cannot be downgraded.
extension Settings {
    /// The highest level that this build supports.
    package static let knownLevel: UInt64 = 3

    /// Whether the cluster uses what level 2 adds.
    package var hasLevel2: Bool { level >= 2 }

    /// Whether the cluster uses what level 3 adds.
    package var hasLevel3: Bool { level >= 3 }
}

extension ClientInstance {
    /// The cluster's own client instance. Clients that use this number are refused.
    package static let cluster = ClientInstance(.max)
    /// Whether only the cluster itself uses this number.
    package var isReserved: Bool { rawValue >= .max - 1 }
}

extension RequestSequence {
    /// The sequence of a request that is a client instance of its own. The caller chooses the instance, so that it can
    /// repeat the request through any client. The sequence is also the request's lowest unanswered one.
    package static let keyed = RequestSequence(1 << 62)
}

/// A log entry or snapshot contains a command, setting or level that this build does not support. The node must stop,
/// because its state would otherwise diverge from that of the other nodes.
package struct UnsupportedCommandError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The unsupported level, if the level is the reason.
    package let level: UInt64?
    /// The highest level that this node supports.
    package let known: UInt64

    /// Creates the error for an unknown command, or for an unsupported level.
    package init(level: UInt64? = nil, known: UInt64 = Settings.knownLevel) {
        self.level = level
        self.known = known
    }

    /// What is unsupported, and what to do.
    package var description: String {
        let what = level.map { "raises the level of commands to \($0)" } ?? "contains a command of a newer version"
        return "\(what), but this version supports levels up to \(known): start a newer version"
    }
}
