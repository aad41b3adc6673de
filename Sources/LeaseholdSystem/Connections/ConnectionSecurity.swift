package import LeaseholdBase

package struct ListenerSecurity: Sendable {
    /// The certificates of this side, for accepted connections.
    package var context: TLSContext
    /// Whether connections without TLS are accepted too.
    package var acceptsPlaintext: Bool
    /// Who connects.
    package var callers: Callers
    /// How many connections may be in the handshake at the same time. At the limit, the source that has the most loses
    /// one.
    package var maxHandshakes: Int
    /// Runs the handshakes of the listener, and those that its loop dials.
    var thread = HandshakeThread.shared

    package enum Callers: Sendable {
        /// Other nodes. The addresses that the loop dials are those of members, and have capacity of their own.
        case nodes
        /// Clients that prove who they are once. Without a valid certificate, a connection counts as a handshake until
        /// ``ConnectionLoop/identify(_:as:)`` is called.
        case clients
        /// Clients that prove who they are with each request, if at all.
        case httpClients
    }

    package init(context: TLSContext, acceptsPlaintext: Bool, callers: Callers, maxHandshakes: Int) {
        self.context = context
        self.acceptsPlaintext = acceptsPlaintext
        self.callers = callers
        self.maxHandshakes = maxHandshakes
    }
}

/// How an outgoing connection is protected.
package struct DialSecurity: Sendable {
    /// The certificates of this side, for dialed connections.
    package var context: TLSContext
    /// The node that must answer. Nil: any node.
    package var node: ExpectedNode?

    package init(context: TLSContext, node: ExpectedNode? = nil) {
        self.context = context
        self.node = node
    }
}

/// A protocol that a listener has recognized, and does not speak.
package enum UnexpectedProtocol: Hashable, Sendable {
    /// TLS, and the listener has no certificate.
    case tls
    /// No TLS, and the listener requires it.
    case plaintext
    /// HTTP.
    case http

    /// The answer to ``tls``: a record with the fatal alert `insufficient_security`.
    package static var tlsNotEnabledAlert: [UInt8] { [0x15, 3, 3, 0, 2, 2, 71] }

    private static let httpPrefixes = [
        "GET ", "POST", "PUT ", "HEAD", "DELE", "OPTI", "PATC", "CONN", "TRAC", "PRI ",
    ]
    .map { Array($0.utf8) }

    /// How many bytes ``init(firstBytes:)`` needs.
    static var neededBytes: Int { 4 }

    /// Recognizes TLS and HTTP by the first bytes of a connection. Nil: neither.
    ///
    /// Every TLS connection begins with a handshake record of version 1 to 4. A frame of Leasehold that began like this
    /// would have more than 64 KiB, and the first frames are short.
    init?(firstBytes bytes: RawSpan) {
        if bytes[0] == 0x16, bytes[1] == 3, (1...4).contains(bytes[2]) {
            self = .tls
        } else if Self.httpPrefixes.contains(where: { prefix in (0..<4).allSatisfy { prefix[$0] == bytes[$0] } }
        ) {
            self = .http
        } else {
            return nil
        }
    }
}
