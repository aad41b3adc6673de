public import LeaseholdBase
public import LeaseholdReplica
public import LeaseholdSystem

/// The configuration of a server process.
public struct ServerConfiguration: Sendable {
    /// The configuration of the node.
    public var replica: ReplicaConfiguration
    /// The data directory. It is created if it does not exist.
    public var directory: String
    /// The endpoint for clients.
    public var clientEndpoint: Endpoint
    /// The endpoint for other nodes.
    public var peerEndpoint: Endpoint
    /// The node's certificates. Nil: the node does not use TLS.
    public var certificates: CertificateStore?
    /// Whether a node with a certificate also accepts connections without TLS, and opens them to nodes without it.
    public var acceptsPlaintext = false
    /// Whether a node without a certificate listens where other machines can connect.
    public var isUnprotected = false
    /// The file of the audit log. Nil: the node has none.
    public var auditFile: String?
    /// Peers that another thread discovers, if any.
    public var knownPeers: KnownPeers?
    /// File descriptors that other threads of the process need. Fewer clients can connect then.
    public var reservedDescriptors = 0
    /// Called with the time until which the node is ready, whenever that changes. It must not block.
    public var publishReadiness: (@Sendable (MonotonicTime) -> Void)?
    /// Called once a second with the node's metrics, on the node's thread. It must not block.
    public var publishMetrics: (@Sendable (MetricsPage) -> Void)?
    /// Called with the credentials for the HTTP port after each check of the certificates. It must not block.
    public var publishHTTPCredentials: (@Sendable (HTTPCredentials) -> Void)?
    /// Returns the callers that other threads have refused since the last call. Called like ``publishMetrics``, and
    /// only if that is set.
    public var takeRefusedCallers: (@Sendable () -> RefusedCallers)?

    /// Creates an instance from its fields.
    public init(
        replica: ReplicaConfiguration, directory: String, clientEndpoint: Endpoint, peerEndpoint: Endpoint,
        knownPeers: KnownPeers? = nil
    ) {
        self.replica = replica
        self.directory = directory
        self.clientEndpoint = clientEndpoint
        self.peerEndpoint = peerEndpoint
        self.knownPeers = knownPeers
    }
}
