internal import LeaseholdBase
internal import Raft

/// A cluster to which a listed node already belongs.
struct ExistingCluster: Sendable {
    let cluster: ClusterID
    /// The listed node, and its address for clients.
    let node: NodeID
    let clientAddress: String
}

/// How this node becomes part of a cluster: it bootstraps a new one with the listed nodes, or joins an existing one.
struct BootstrapState: Sendable {
    /// Whether the node takes no part in consensus yet.
    private(set) var isPending: Bool
    /// The bootstrap in progress among the listed nodes. Declared nodes use ``Enrollment`` instead.
    var process: Boxed<Bootstrap>?
    /// Whether an empty data directory waits until an existing cluster adds it.
    private(set) var isJoining: Bool
    /// The payload of the cluster's first entry, for a listed node that missed the bootstrap.
    var payload: [UInt8]?
    /// The journal's request that stores the bootstrap entry, until it is durable.
    var persist: PersistNumber?
    /// How many journal requests this process made before consensus began to number its own.
    var persistNumberOffset: UInt64 = 0
    /// An existing cluster that has a listed node, while this node waits for the bootstrap of a new one.
    var existingCluster: ExistingCluster?
    private var nextLog: MonotonicTime?

    init(isPending: Bool, process: Bootstrap?, isJoining: Bool, payload: [UInt8]?) {
        self.isPending = isPending
        self.process = process.map { Boxed($0) }
        self.isJoining = isJoining
        self.payload = payload
    }

    /// Ends the bootstrap, because an existing cluster has added this node.
    mutating func joinExistingCluster() { (isPending, process, isJoining) = (false, nil, true) }

    /// Ends the bootstrap, because the cluster's first entry is durable.
    mutating func complete(payload: [UInt8]) {
        (isPending, process) = (false, nil)
        self.payload = payload
        persistNumberOffset = 1
    }

    /// Whether to log now what the bootstrap waits for. The first time is a while after the start.
    mutating func shouldLog(now: MonotonicTime) -> Bool {
        let due = nextLog ?? now + ReplicaLimits.firstBootstrapLogDelay
        nextLog = due
        guard now >= due else { return false }
        nextLog = now + ReplicaLimits.bootstrapLogInterval
        return true
    }
}
