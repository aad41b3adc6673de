internal import LeaseholdBase

/// A connection that was opened, lost or not established, for events and metrics.
package struct ConnectionChange: Hashable, Sendable {
    /// What has changed.
    package enum Kind: Hashable, Sendable {
        /// The handshake is complete.
        case opened
        /// An open connection has ended.
        case closed
        /// The node could not be reached, or did not complete the handshake.
        case failed
    }

    /// What has changed.
    package let kind: Kind
    /// The address of the node.
    package let address: String
}
