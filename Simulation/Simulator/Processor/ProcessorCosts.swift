/// The processor time that a node spends, in nanoseconds.
///
/// A busy leader needs 16 µs for a renewal, and 21 µs with TLS: a read, a frame and a write. That, the write, the entry
/// and the handshake were measured on one machine. The other values are estimates.
enum ProcessorCosts {
    /// Waiting for events, and ending the replica's turn.
    static let turn: UInt64 = 10_000
    /// Reading what has arrived on a connection.
    static let read: UInt64 = 3_000
    /// Handling a received frame.
    static let frame: UInt64 = 3_000
    /// Writing the output of a turn to a connection.
    static let write: UInt64 = 10_000
    /// What TLS adds to a read or a write.
    static let encryption: UInt64 = 2_500
    static let accept: UInt64 = 30_000
    static let close: UInt64 = 20_000
    /// Applying a committed entry.
    static let entry: UInt64 = 5_000
    /// The first step of a TLS handshake with X25519: the key exchange and the node's signature.
    static let firstHandshakeStep: UInt64 = 400_000
    /// The second step, which verifies the client's certificate.
    static let secondHandshakeStep: UInt64 = 500_000
    /// Finding out that the client of a step has closed its connection.
    static let abandonedHandshakeStep: UInt64 = 5_000
}
