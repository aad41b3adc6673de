package import LeaseholdBase

/// Identifies a node and its data directory (trap 36).
package struct NodeIdentity: Hashable, Sendable {
    package var node: NodeID
    /// The data directory's incarnation. Unknown if the sender has not learned it yet.
    package var incarnation: Incarnation

    @inlinable package init(node: NodeID, incarnation: Incarnation) {
        self.node = node
        self.incarnation = incarnation
    }
}

extension NodeIdentity {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: node.rawValue)
        bytes.append(uint64: incarnation.rawValue)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        node = NodeID(try reader.uint64())
        incarnation = Incarnation(try reader.uint64())
        guard node.rawValue != 0 else { throw .invalid }
    }
}
