package import LeaseholdBase

/// What the driver of a client does next.
package enum ClientEffect: Sendable {
    /// Connect to the address, and report ``ClientCore/connected(_:_:resolved:proof:now:)`` or
    /// ``ClientCore/dialFailed(_:_:now:)`` with the same ID. Try ``ClientCore/occupiedAddresses`` last.
    case dial(DialID, address: String)
    /// Stop connecting. If the dial has already succeeded, report it: the client then closes the connection.
    case cancelDial(DialID)
    /// Send these bytes of ``ClientCore/outgoing``.
    case send(ConnectionID, Range<Int>)
    /// Close the connection after all earlier bytes were handed to the kernel. Do not report it as closed.
    case close(ConnectionID)
    /// A request has completed. This happens once for each request.
    case completed(RequestHandle, RequestResult)
    /// The state of a managed lease has changed, or its validity was extended.
    case leaseChanged(LeaseHandle, LeaseState)
    /// A watch reports events.
    case watchUpdated(WatchHandle, WatchUpdate)
    /// The client has moved to another cluster that replaces the old one, usually after a restore from a backup. All
    /// leases were lost before.
    case clusterChanged(from: ClusterID, to: ClusterID)
}
