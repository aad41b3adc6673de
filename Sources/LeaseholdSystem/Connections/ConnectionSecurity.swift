internal import LeaseholdBase

/// How a listener protects its connections.
public struct ListenerSecurity: Sendable {
    /// The credentials of this side, for accepted connections.
    public var context: TLSContext
    /// Whether connections without TLS are accepted too.
    public var acceptsPlaintext: Bool
    /// Which handshakes compete for processor time.
    public var lane: HandshakeLane
    /// How many connections may be in the handshake at the same time. At the limit, the oldest one of the network that
    /// has the most is closed.
    public var maxHandshakes: Int

    /// Creates an instance from its fields.
    public init(context: TLSContext, acceptsPlaintext: Bool, lane: HandshakeLane, maxHandshakes: Int) {
        self.context = context
        self.acceptsPlaintext = acceptsPlaintext
        self.lane = lane
        self.maxHandshakes = maxHandshakes
    }
}

/// How an outgoing connection is protected.
public struct DialSecurity: Sendable {
    /// The credentials of this side, for dialed connections.
    public var context: TLSContext
    /// The ID of the node that must answer. Nil: any node.
    public var node: UInt64?

    /// Creates an instance from its fields.
    public init(context: TLSContext, node: UInt64? = nil) {
        self.context = context
        self.node = node
    }
}

/// Handshakes that share one step in each turn of the loop.
///
/// A step takes up to a millisecond of processor time. Without a limit, hundreds of clients that connect at once would
/// keep a leader from sending its heartbeats. Nodes have a lane of their own, so that they never wait for clients.
public enum HandshakeLane: Int, Sendable, CaseIterable {
    /// Connections between nodes, and all dialed connections.
    case nodes
    /// Connections of clients.
    case clients
}

/// A protocol that a listener has recognized, and does not speak.
public enum UnexpectedProtocol: Hashable, Sendable {
    /// TLS, and the listener has no certificate.
    case tls
    /// No TLS, and the listener requires it.
    case plaintext
    /// HTTP.
    case http

    /// The answer to ``tls``: a record with the fatal alert `insufficient_security`.
    public static var tlsNotSpokenAlert: [UInt8] { [0x15, 3, 3, 0, 2, 2, 71] }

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
