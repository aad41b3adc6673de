public import LeaseholdBase

/// The identity and limits of one node.
public struct RaftConfiguration: Hashable, Sendable {
    /// This node's ID.
    public var id: NodeID
    /// This node's data directory. If the membership has another one under the same ID, the node neither campaigns nor
    /// votes (trap 36).
    public var incarnation: Incarnation
    /// The longest time between two heartbeats of a leader.
    public var heartbeatInterval: Nanoseconds
    /// The minimum election timeout. Each timeout is random, between one and two times this value.
    /// See also ``RaftNode/responseTimeout``.
    public var electionTimeout: Nanoseconds
    /// How long a node waits at most after it lost the connection to its leader, before it starts an election.
    public var maxDisconnectDelay: Nanoseconds
    /// The memory limit of the log in bytes. Entries that are not applied or not durable may exceed it. Pass it to
    /// ``RaftRecovery/init(logMemoryBytes:)``.
    public var logMemoryBytes: Int
    /// The maximum number of unacknowledged appends to one peer.
    public var maxInFlightMessages: Int
    /// The number of unacknowledged entry bytes to one peer above which no more are sent.
    public var maxInFlightBytes: Int
    /// The maximum size of the entries in one append, in bytes. A single larger entry is still sent.
    public var maxAppendBytes: Int
    /// The maximum number of entries in one append.
    public var maxAppendEntries: Int
    /// How long a snapshot transfer may go without progress before it is requested again.
    public var snapshotTimeout: Nanoseconds
    /// How long a node that was elected although its clock is the outlier leads before it tries to give up leadership
    /// again.
    public var clockStepDownInterval: Nanoseconds
    /// The size of uncommitted entries in bytes above which a leader refuses proposals.
    public var maxUncommittedBytes: Int
    /// The size of committed entries that may wait for a leader's own disk, in bytes. Then it gives up leadership.
    public var maxUnsyncedBytes: Int

    /// Creates the default configuration for a node.
    public init(id: NodeID, incarnation: Incarnation) {
        self.id = id
        self.incarnation = incarnation
        heartbeatInterval = .milliseconds(50)
        electionTimeout = .milliseconds(500)
        maxDisconnectDelay = .milliseconds(20)
        logMemoryBytes = 64 << 20
        maxInFlightMessages = 256
        maxInFlightBytes = 8 << 20
        maxAppendBytes = 256 << 10
        maxAppendEntries = 4096
        maxUncommittedBytes = 32 << 20
        maxUnsyncedBytes = 32 << 20
        snapshotTimeout = .seconds(10)
        clockStepDownInterval = .seconds(30)
    }
}
