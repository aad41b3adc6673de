internal import LeaseholdBase

/// A connection that was opened, lost or not established, for events and metrics.
package struct ConnectionChange: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// The handshake is complete.
        case opened
        /// An open connection has ended.
        case closed
        /// The node could not be reached, or did not complete the handshake.
        case failed
    }

    package let kind: Kind
    package let address: String
}
