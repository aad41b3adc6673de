/// Why one side closes a connection. Numbers and names are part of the protocol and never change.
///
/// Sent in a ``ConnectionErrorMessage`` just before the connection is closed.
package enum ConnectionErrorCode: UInt16, Hashable, Sendable, CaseIterable {
    /// A frame's length is less than that of its header, or more than 1 MiB.
    case frameLength = 1
    /// A frame's checksum does not match its bytes.
    case checksum = 2
    /// A frame has an unknown format.
    case format = 3
    /// A frame has an unknown kind, or one that this side may not send.
    case kind = 4
    /// A frame's body does not have the layout of its kind.
    case malformed = 5
    /// Another frame arrived instead of the handshake, or the handshake was repeated.
    case handshakeExpected = 6
    /// The handshake took too long.
    case handshakeTimeout = 7
    /// A frame was not completed in time.
    case frameTimeout = 8
    /// The two sides have no protocol version in common.
    case protocolUnsupported = 9
    /// The other side belongs to another cluster.
    case wrongCluster = 10
    /// The other side is not the expected node, has another data directory, or expects another one here.
    case wrongNode = 11
    /// The other side's disk is in an earlier state than it was before. It was restored, or has lost writes.
    case diskRolledBack = 12
    /// The node has reached its connection limit.
    case tooManyConnections = 13
    /// The other side does not read the data sent to it.
    case slowReader = 14
    case shuttingDown = 15
    /// Credentials are missing, or use an unknown method.
    case authentication = 16
    /// The frame belongs to an unknown group.
    case group = 17
    /// The cluster uses commands that the other side's program is too old to support.
    case levelUnsupported = 18
    /// The node accepts only connections that use TLS.
    case tlsRequired = 19
    /// The node cannot load OpenSSL, and so cannot check a credential.
    case tlsUnavailable = 20
    /// The node cannot check the identity now. It does not know the credential or the node that acts for the client,
    /// and may be behind.
    case notReady = 21

    /// The stable name for output and scripts.
    package var name: String {
        switch self {
        case .frameLength: "frame_length"
        case .checksum: "checksum"
        case .format: "format_unknown"
        case .kind: "kind_unknown"
        case .malformed: "malformed"
        case .handshakeExpected: "handshake_expected"
        case .handshakeTimeout: "handshake_timeout"
        case .frameTimeout: "frame_timeout"
        case .protocolUnsupported: "protocol_unsupported"
        case .wrongCluster: "wrong_cluster"
        case .wrongNode: "wrong_node"
        case .diskRolledBack: "disk_rolled_back"
        case .tooManyConnections: "too_many_connections"
        case .slowReader: "slow_reader"
        case .shuttingDown: "shutting_down"
        case .authentication: "authentication"
        case .group: "group_unknown"
        case .levelUnsupported: "level_unsupported"
        case .tlsRequired: "tls_required"
        case .tlsUnavailable: "tls_unavailable"
        case .notReady: "not_ready"
        }
    }
}
