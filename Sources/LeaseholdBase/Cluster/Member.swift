/// A member of the cluster: its addresses, and the data directory that it must have (traps 34, 36).
public struct Member: Hashable, Sendable {
    /// The member's ID.
    public var id: NodeID
    /// Where other nodes reach it: `host:port`, `[v6]:port` or `unix:path`.
    public var peerAddress: String
    /// Where clients reach it, in the same formats.
    public var clientAddress: String
    /// Identifies the member's data directory. Another directory under the same ID is not the member.
    public var incarnation: Incarnation

    /// Creates a member.
    public init(id: NodeID, peerAddress: String, clientAddress: String, incarnation: Incarnation) {
        self.id = id
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
        self.incarnation = incarnation
    }
}

extension Member {
    /// Whether the member has exactly these addresses.
    package func hasAddresses(_ addresses: (peer: String, client: String)) -> Bool {
        peerAddress == addresses.peer && clientAddress == addresses.client
    }
}
