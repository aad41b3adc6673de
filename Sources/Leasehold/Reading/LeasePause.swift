package import LeaseModel
internal import LeaseholdBase

/// A pause of all leases under a prefix. While it lasts, holders keep their leases, and none is granted.
public struct LeasePause: Hashable, Sendable {
    package let core: Pause

    /// The prefix of the paused names.
    public var prefix: String { core.prefix }
    /// Who has paused them.
    public var by: String { core.by }
    /// The reason, which may be empty.
    public var note: String { core.note }
    /// When they were paused.
    public var pausedAt: WallClockTime { WallClockTime(core.pausedAt) }
    /// How long the pause still lasts. Nil if only `leasehold resume` ends it.
    public var remaining: Duration? { core.remaining.map { Duration($0) } }

    init(_ pause: Pause) { core = pause }
}

extension [LeasePause] {
    /// Selects the pauses of a response that apply to one lease.
    init(_ pauses: [Pause], covering name: String) { self = pauses.filter { $0.covers(name) }.map(LeasePause.init) }
}
