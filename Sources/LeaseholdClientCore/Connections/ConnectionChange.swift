internal import LeaseholdBase

/// A connection that was opened, lost or not established, for events and metrics.
public struct ConnectionChange: Hashable, Sendable {
    /// What has changed.
    public enum Kind: Hashable, Sendable {
        /// The handshake is complete.
        case opened
        /// An open connection has ended.
        case closed
        /// The node could not be reached, or did not complete the handshake.
        case failed
    }

    /// What has changed.
    public let kind: Kind
    /// The address of the node.
    public let address: String
}
