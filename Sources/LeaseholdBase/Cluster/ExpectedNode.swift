/// What is known about a node whose certificate is checked.
package struct ExpectedNode: Hashable, Sendable, CustomStringConvertible {
    /// The node's ID. Nil: certificates for an ID are refused.
    package var id: NodeID?
    /// The node's peer address in the membership, which may differ from the address that is dialed. Nil: every name is
    /// accepted, because clients know no peer addresses.
    package var peerAddress: String?

    package init(id: NodeID? = nil, peerAddress: String? = nil) { (self.id, self.peerAddress) = (id, peerAddress) }

    /// Whether a certificate for the identity identifies this node.
    package func isIdentified(by identity: Identity) -> Bool {
        switch identity.kind {
        case .node(let node): node == id
        case .namedNode, .anyNode: peerAddress.map(identity.mayBeNode) ?? true
        case .anonymous, .client, .administrator, .other: false
        }
    }

    package var description: String {
        (id.map { "node \($0)" } ?? "the node") + (peerAddress.map { " at \($0)" } ?? "")
    }
}

extension Identity.Kind {
    /// Whether this is a node: by its ID, by its name, or any.
    package var isNode: Bool {
        switch self {
        case .node, .namedNode, .anyNode: true
        case .anonymous, .client, .administrator, .other: false
        }
    }
}

extension Identity {
    /// Creates the identity that names the host of a peer address. Nil for a Unix domain socket, and for a host that is
    /// too long or invalid.
    package init?(nodeAt peerAddress: String) {
        guard !peerAddress.hasPrefix("unix:"), let (host, _) = peerAddress.split(atLast: ":") else { return nil }
        self.init("node/" + (host.removingPrefix("[")?.removingSuffix("]") ?? host).asciiLowercased)
        guard kind == .namedNode else { return nil }
    }

    /// Whether the other side of a connection with this identity may be the node at a peer address, whatever its ID is.
    /// Without TLS, it may be any node. A certificate for an ID proves no address.
    package func mayBeNode(at peerAddress: String) -> Bool {
        switch kind {
        case .anonymous, .anyNode: true
        case .namedNode: self == Identity(nodeAt: peerAddress)
        case .node, .client, .administrator, .other: false
        }
    }

    /// Whether a certificate for this identity identifies a member.
    package func identifies(_ member: Member) -> Bool {
        ExpectedNode(id: member.id, peerAddress: member.peerAddress).isIdentified(by: self)
    }
}
