package import LeaseholdBase

/// What the driver of a ``ProbeState`` must do, in the given order.
package enum ProbeEffect: Hashable, Sendable {
    /// Open a connection, and call ``ProbeState/handleDial(of:connection:isResolving:now:)`` before any other event.
    case dial(String)
    /// Send a ``ClientHello`` without a cluster ID, so that nodes of any cluster answer. The driver has the credential.
    case sendHello(ConnectionID)
    case send([UInt8], ConnectionID)
    /// Remove bytes from the front of the connection's input.
    case consume(byteCount: Int, ConnectionID)
    case close(ConnectionID)
    /// Show the status line. `elapsed` is the time since the start of the probe.
    case showStatus(String, elapsed: Nanoseconds)
}
