public import LeaseholdBase

/// What can happen to a node.
public enum RaftEvent: Sendable {
    /// Time has passed. Send it no later than ``RaftNode/deadline``.
    case tick
    /// A message arrived from a peer, with its entries. The sender may be missing from the membership.
    case received(from: NodeID, RaftMessage, EntryBatch)
    /// The persist request with this number, and all before it, are durable. The term is that of
    /// ``PersistRequest/issuedIn``.
    case persisted(PersistNumber, issuedIn: Term)
    /// The state machine has applied everything up to the index.
    case applied(through: LogIndex)
    /// A connection to the node was closed or refused. If it is the leader, it may have crashed.
    case connectionLost(NodeID)
    /// This node's clock disagrees with those of these voters, and is the outlier
    /// (``Membership/clockStatus(of:comparedWith:)``). Without voters, it is not, or no longer. A leader with such a
    /// clock gives up leadership, and the node skips some elections.
    case clockChecked(differingFrom: [NodeID])
    /// Whether this node stays out of elections, because it may have forgotten votes or entries. It then neither votes
    /// nor leads, but still follows a leader.
    case abstain(Bool)
    /// Transfer leadership to this voter; without one, to the most caught-up voter.
    case transferLeadership(to: NodeID?)
    /// The result of a ``RaftEffect/readEntries(for:from:maxBytes:)``. Empty if the entries could not be read.
    ///
    /// If a `send` with the source `readBack` follows, it is among the effects of the same call, and its entries are in
    /// this batch.
    case entriesRead(for: NodeID, from: LogIndex, EntryBatch)
    /// The entries up to this index can be removed, because a durable snapshot contains them (trap 37). Entries that
    /// are not applied or not durable stay. ``RaftNode/releasableIndex`` tells what the journal may delete.
    case compact(through: LogIndex)
    /// A snapshot from a peer is complete, verified and durable, and recovery would find it. Carry out all earlier
    /// effects first, because their entries may be removed.
    ///
    /// The effects of this call contain ``RaftEffect/installSnapshot(_:)``, unless the node's commit index has passed
    /// the snapshot (trap 38).
    case snapshotReceived(from: NodeID, SnapshotMetadata)
    /// The peer has received another part of its snapshot.
    case snapshotProgressed(to: NodeID)
    /// The snapshot could not be sent to the peer, or the peer refused it.
    case snapshotFailed(to: NodeID)
    /// Ignore all further events, because the journal has failed or the process ends.
    case stop
}

/// The result of a proposal.
public enum ProposalResult: Hashable, Sendable {
    /// The entry is in the leader's log, with this index and term. It is committed if and only if an entry with the
    /// same index *and* term is committed.
    case appended(LogIndex, Term)
    /// This node does not lead. Nothing was appended.
    case notLeader
    /// A leadership transfer is in progress. Nothing was appended (trap 23).
    case transferring
    /// Too many bytes are uncommitted. Nothing was appended.
    case tooManyUncommitted
}

/// Numbers a node's reads in order. No number is used twice within one run of the process (trap 21).
@frozen public struct ReadNumber: TypedUInt64 {
    /// The number.
    public let rawValue: UInt64
    /// Creates a read number.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// A node's role.
public enum RaftRole: Hashable, Sendable {
    /// Follows a leader, or waits for one.
    case follower
    /// Asks whether it would win an election.
    case preCandidate
    /// Requests votes.
    case candidate
    /// Leads its term.
    case leader
    /// Ignores all events.
    case stopped
}
