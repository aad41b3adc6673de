internal import LeaseholdBase
internal import Raft

/// How this node becomes part of a cluster: it bootstraps a new one with the listed nodes, or joins an existing one.
struct BootstrapState: Sendable {
    /// Whether the node takes no part in consensus yet.
    private(set) var isPending: Bool
    /// The bootstrap in progress among the listed nodes. Declared nodes use ``Enrollment`` instead.
    var process: Boxed<Bootstrap>?
    /// Whether an empty data directory waits until an existing cluster adds it.
    let isJoining: Bool
    /// The payload of the cluster's first entry, for a listed node that missed the bootstrap.
    var payload: [UInt8]?
    /// The journal's request that stores the bootstrap entry, until it is durable.
    var persist: PersistNumber?
    /// How many journal requests this process made before consensus began to number its own.
    var persistNumberOffset: UInt64 = 0

    init(isPending: Bool, process: Bootstrap?, isJoining: Bool, payload: [UInt8]?) {
        self.isPending = isPending
        self.process = process.map { Boxed($0) }
        self.isJoining = isJoining
        self.payload = payload
    }

    /// Ends the bootstrap, because the cluster's first entry is durable.
    mutating func complete(payload: [UInt8]) {
        (isPending, process) = (false, nil)
        self.payload = payload
        persistNumberOffset = 1
    }
}
