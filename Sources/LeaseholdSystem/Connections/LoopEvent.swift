package import LeaseholdBase

package enum LoopEvent: Sendable {
    /// A listener accepted a connection. Contains the tag of the listener.
    case accepted(ConnectionID, listener: Int)
    /// An outgoing connection is established.
    case connected(ConnectionID)
    /// An outgoing connection could not be established. Its ID is stale.
    case dialFailed(ConnectionID, DialFailure)
    /// A connection has received data. For a holder, that may be an incomplete TLS record, which adds nothing to its input.
    case received(ConnectionID)
    /// Reading from a connection was paused (true) because too much output is queued, or has resumed (false).
    case readingPaused(ConnectionID, Bool)
    /// A connection will end with a certificate, and its replacement is due. See ``ConnectionLifetime``.
    case expiring(ConnectionID)
    /// The other side or an error ended the connection. Its ID is stale.
    case closed(ConnectionID, CloseReason)
    /// The other side of an accepted connection speaks another protocol. Respond in that protocol, and close the connection.
    case unexpectedProtocol(ConnectionID, listener: Int, UnexpectedProtocol)
    /// The TLS handshake of an accepted connection has failed. The connection is being closed.
    case handshakeFailed(ConnectionID, listener: Int, TLSFailure)
    /// The watched descriptor with this tag is readable.
    case ready(tag: Int)
}

/// Why an outgoing connection could not be established.
package enum DialFailure: Hashable, Sendable, CustomStringConvertible {
    /// The name has no address. ``ConnectionLoop/lastResolutionError`` has the reason.
    case unresolvable
    /// The other side did not respond in time.
    case timedOut
    case failed(SystemError)
    /// The TLS handshake has failed.
    case tls(TLSFailure)

    /// Whether nothing listens at the port.
    package var isRefused: Bool {
        if case .failed(let error) = self { error.code == .connectionRefused } else { false }
    }

    /// A short description for a log line.
    package var description: String {
        switch self {
        case .unresolvable: "the name does not resolve"
        case .timedOut: "no answer"
        case .failed(let error): "\(error)"
        case .tls(let failure): "\(failure)"
        }
    }
}

/// Why a connection ended.
package enum CloseReason: Hashable, Sendable, CustomStringConvertible {
    /// The other side closed the connection.
    case closedByPeer
    /// The other side did not read, and the queued output reached its limit.
    case outputLimitExceeded
    /// The other side has read nothing for ``ConnectionLoop/outputTimeout``.
    case outputTimedOut
    /// The buffers of all clients have exceeded their budget, and the owner of this connection had the most.
    case bufferBudgetExceeded
    /// The other side had not proved who it is, and a newer connection needed its room.
    case displaced
    /// A certificate in the chain of the other side has expired.
    case certificateExpired
    case failed(SystemError)
    /// TLS failed, for example because the received data cannot be decrypted.
    case tls(TLSFailure)

    /// A short description for a log line.
    package var description: String {
        switch self {
        case .closedByPeer: "closed by the other side"
        case .outputLimitExceeded, .outputTimedOut: "the other side does not read the data"
        case .bufferBudgetExceeded: "the buffers of connections are full"
        case .certificateExpired: "the certificate of the other side has expired"
        case .displaced: "too many connections have no identity"
        case .failed(let error): "\(error)"
        case .tls(let failure): "\(failure)"
        }
    }
}
