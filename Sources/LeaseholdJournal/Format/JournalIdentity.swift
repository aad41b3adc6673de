package import LeaseholdBase

/// The node, directory and cluster that a journal belongs to. Every segment and every batch contains it.
package struct JournalIdentity: Hashable, Sendable, CustomStringConvertible {
    /// The consensus group. Currently always 0.
    package var group: UInt32
    /// The node.
    package var node: NodeID
    /// The lifetime of the data directory.
    package var incarnation: Incarnation
    /// The cluster, or ``ClusterID/uninitialized`` before the bootstrap.
    package var cluster: ClusterID

    /// Creates an instance from its fields.
    package init(group: UInt32 = 0, node: NodeID, incarnation: Incarnation, cluster: ClusterID = .uninitialized) {
        self.group = group
        self.node = node
        self.incarnation = incarnation
        self.cluster = cluster
    }

    /// `node 1 incarnation … cluster …`.
    package var description: String {
        "node \(node) incarnation \(hexadecimal(incarnation.rawValue)) cluster \(cluster)"
            + (group == 0 ? "" : " group \(group)")
    }

    /// Returns whether data with the other identity can follow data with this one. Only the cluster ID may change,
    /// once, at the bootstrap.
    func canPrecede(_ other: JournalIdentity) -> Bool {
        group == other.group && node == other.node && incarnation == other.incarnation
            && (cluster == other.cluster || cluster == .uninitialized)
    }
}
