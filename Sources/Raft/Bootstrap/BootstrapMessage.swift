public import LeaseholdBase

/// A message between nodes that have no cluster yet, or an answer to one.
public enum BootstrapMessage: Hashable, Sendable {
    /// The sender's data directory is empty. `listed` contains the IDs that it was started with, and `heard` the
    /// receiver's incarnation as far as the sender knows it. With ``Incarnation/unknown``, or an earlier incarnation,
    /// the announcement does not count.
    case announcement(listed: [NodeID], incarnation: Incarnation, heard: Incarnation)
    /// The receiver belongs to a cluster with this bootstrap entry.
    case initialized(payload: [UInt8])
    /// The receiver cannot take part.
    case refused(BootstrapRefusal)
}

/// Why a node with an empty data directory cannot take part in a bootstrap.
public enum BootstrapRefusal: UInt8, Hashable, Sendable {
    /// The cluster exists and does not know this ID. Add the node with a new ID.
    case unknownMember = 1
    /// The cluster exists and has another data directory under this ID. A wiped directory has lost its votes and
    /// entries, so add the node with a new ID with a new ID (trap 36).
    case otherIncarnation = 2
    /// The nodes were started with different lists. Not final, because the lists can be corrected.
    case listsDiffer = 3
    /// The node was added to the cluster later. It gets the log from the leader and needs no bootstrap entry.
    case joinedLater = 4
}

/// A cluster's first entry, with term 1. Contains the random cluster ID and all members with their incarnations.
///
/// The node that creates it chooses its index. The payload repeats the index and the wall time, so that every other node
/// derives the same header from it. Without the optional fields, the index and the version are 1, and the wall time is
/// zero.
///
///     | membership | optional: 0 u8, index u64, wall time u64, application version u64 |
public struct BootstrapEntry: Hashable, Sendable {
    /// The entry's header.
    public var header: EntryHeader
    /// The entry's payload.
    public var payload: [UInt8]
    /// The membership.
    public var membership: Membership
    /// The version at which the application begins. Raft gives it no meaning.
    public var applicationVersion: UInt64
    /// The term that is persisted together with the entry (trap 6).
    public var hardState: HardState { HardState(term: header.term, votedFor: nil) }

    /// The size of the index, the wall time and the version in the payload.
    static let originByteCount = 24

    /// Creates the entry. Its log time is zero.
    /// - Parameters:
    ///   - membership: The founding members.
    ///   - index: The cluster's first index.
    ///   - wallTime: The time from which the index was taken. A restore compares the two.
    ///   - applicationVersion: The version at which the application begins.
    public init(
        _ membership: Membership, index: LogIndex = LogIndex(1), wallTime: WallTime = .zero,
        applicationVersion: UInt64 = 1
    ) {
        self.applicationVersion = applicationVersion
        self.membership = membership
        payload = membership.encoded()
        if index != LogIndex(1) || wallTime != .zero || applicationVersion != 1 {
            payload.append(0)
            payload.append(uint64: index.rawValue)
            payload.append(uint64: wallTime.rawValue)
            payload.append(uint64: applicationVersion)
        }
        header = EntryHeader(
            index: index, term: Term(1), logTime: .zero, wallTime: wallTime, kind: .membership,
            payloadCount: payload.count)
    }

    /// Decodes the entry from its payload.
    public init(payload: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(payload)
        let membership = try Membership(decoding: &reader)
        var (index, wallTime, version) = (LogIndex(1), WallTime.zero, UInt64(1))
        if reader.remaining > 0 {
            guard try reader.byte() == 0 else { throw .invalid }
            (index, wallTime) = (LogIndex(try reader.uint64()), WallTime(try reader.uint64()))
            version = try reader.uint64()
        }
        try reader.expectEnd()
        self.init(membership, index: index, wallTime: wallTime, applicationVersion: version)
        guard header.canBeginLog, version > 0 else { throw .invalid }
    }
}

/// Why a node cannot take the first index of a new cluster from its wall clock.
public enum BootstrapClockError: Error, Hashable, Sendable {
    /// The clock shows a time before 2020.
    case unset
    /// The index would be above 2⁵².
    case tooFarAhead
}

/// What a node needs to bootstrap a cluster.
public struct BootstrapConfiguration: Hashable, Sendable {
    /// This node's ID.
    public var id: NodeID
    /// This node's data directory.
    public var incarnation: Incarnation
    /// All nodes of the new cluster, including this one. Their incarnations are ignored.
    public var listed: [Member]
    /// How often the node announces itself.
    public var announcementInterval: Nanoseconds
    /// Whether the log begins at index 1, and not at an index from the wall clock. Such a cluster reuses the tokens of
    /// earlier ones. Only the setting of the node with the lowest ID counts.
    public var hasSmallTokens: Bool

    /// Creates a configuration.
    public init(
        id: NodeID, incarnation: Incarnation, listed: [Member], interval: Nanoseconds = .milliseconds(100),
        hasSmallTokens: Bool = false
    ) {
        self.id = id
        self.incarnation = incarnation
        self.listed = listed
        self.announcementInterval = interval
        self.hasSmallTokens = hasSmallTokens
    }
}

/// What can happen to a node without a cluster.
public enum BootstrapEvent: Hashable, Sendable {
    /// Time has passed. Send it no later than ``Bootstrap/deadline``.
    case tick
    /// A message arrived from a node.
    case received(from: NodeID, BootstrapMessage)
    /// The entry of ``BootstrapEffect/store(_:)`` is durable, together with its term.
    case stored
}

/// What the driver must do for a node without a cluster.
public enum BootstrapEffect: Hashable, Sendable {
    /// Send a message.
    case send(to: NodeID, BootstrapMessage)
    /// Persist the entry and its hard state as one unit, and report ``BootstrapEvent/stored``.
    case store(BootstrapEntry)
    /// The node has a cluster. Start a ``RaftNode`` with the stored entry.
    case completed(BootstrapEntry)
    /// Another node says that this one cannot take part. Final, except for ``BootstrapRefusal/listsDiffer``.
    case refused(by: NodeID, BootstrapRefusal)
}
