internal import LeaseholdBase
internal import Raft

/// Whether this node has the first entry of its cluster, and how it stores that entry as a founder.
struct BootstrapState: Sendable {
    /// Whether the node takes no part in consensus yet.
    private(set) var isPending: Bool
    /// The payload of the cluster's first entry, for a founder that missed the bootstrap.
    var payload: [UInt8]?
    /// The journal's request that stores the bootstrap entry, until it is durable.
    var persist: PersistNumber?
    /// How many journal requests this process made before consensus began to number its own.
    var persistNumberOffset: UInt64 = 0

    init(isPending: Bool, payload: [UInt8]?) {
        self.isPending = isPending
        self.payload = payload
    }

    /// Ends the bootstrap, because the cluster's first entry is durable.
    mutating func complete(payload: [UInt8]) {
        isPending = false
        self.payload = payload
        persistNumberOffset = 1
    }
}
