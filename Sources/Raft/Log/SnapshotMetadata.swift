public import LeaseholdBase

/// Describes the contents of a snapshot.
public struct SnapshotMetadata: Hashable, Sendable {
    /// The last entry whose effect the snapshot contains.
    public var position: LogPosition
    /// The log time of that entry.
    public var logTime: LogTime
    /// The index of the entry with the membership. At most the snapshot's own index, and the same on every node.
    public var membershipIndex: LogIndex
    /// The membership in effect at the snapshot's last entry. It is committed, and may be joint (trap 29).
    public var membership: Membership

    /// Creates a description. Without an index of its own, the membership gets the index of the snapshot.
    public init(
        position: LogPosition, logTime: LogTime, membershipIndex: LogIndex? = nil, membership: Membership
    ) {
        self.position = position
        self.logTime = logTime
        self.membershipIndex = min(membershipIndex ?? position.index, position.index)
        self.membership = membership
    }

    /// The index of the last entry whose effect the snapshot contains.
    public var index: LogIndex { position.index }
    /// The term of the last entry whose effect the snapshot contains.
    public var term: Term { position.term }
}
