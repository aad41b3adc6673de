package import LeaseholdBase
package import LeaseholdReplica
package import LeaseholdSystem
package import LeaseholdWire

package struct ServerConfiguration: Sendable {
    package var replica: ReplicaConfiguration
    /// The data directory. It is created if it does not exist.
    package var directory: String
    package var clientEndpoint: Endpoint
    package var peerEndpoint: Endpoint
    /// The node's certificates. Nil: the node does not use TLS.
    package var certificates: CertificateStore?
    /// Whether a node with a certificate also accepts connections without TLS, and opens them to nodes without it.
    package var acceptsPlaintext = false
    /// Whether a node without a certificate listens where other machines can connect.
    package var isUnprotected = false
    /// The file of the audit log. Nil: the node has none.
    package var auditFile: String?
    /// The configuration file, which is read once a second for its list of nodes.
    package var nodeListFile: (path: String, read: @Sendable () -> NodeListWatch.Reading)?
    /// The limit on client connections, as far as there are file descriptors. Nil: it follows from the memory.
    package var maxClients: Int?
    /// File descriptors that other threads of the process need. Fewer clients can connect then.
    package var reservedDescriptors = 0
    /// Called with the cluster of the data directory at each start, and when it changes. It must not block.
    package var publishCluster: (@Sendable (ClusterID) -> Void)?
    /// Called with the time until which the node is ready, whenever that changes. It must not block.
    package var publishReadiness: (@Sendable (MonotonicTime) -> Void)?
    /// Receives the weight of the state with its history, in bytes, whenever the readiness is published.
    package var publishStateBytes: (@Sendable (Int) -> Void)?
    /// Called once a second with the node's metrics, on the node's thread. It must not block.
    package var publishMetrics: (@Sendable (MetricsPage) -> Void)?
    /// Called with the certificates for the HTTP port after each check of the certificates. It must not block.
    package var publishHTTPCertificates: (@Sendable (HTTPCertificates) -> Void)?
    /// Returns the callers that other threads have refused since the last call. Called like ``publishMetrics``, and
    /// only if that is set.
    package var takeRefusedClients: (@Sendable () -> RefusedClients)?
    /// Returns why scheduled backups fail, if they do. It must not block.
    package var backupProblem: (@Sendable () -> Problem?)?
    /// Returns whether the HTTP port of the process keeps up with its clients. It must not block.
    package var readHTTPLoad: (@Sendable () -> PortLoad)?

    package init(
        replica: ReplicaConfiguration, directory: String, clientEndpoint: Endpoint, peerEndpoint: Endpoint
    ) {
        self.replica = replica
        self.directory = directory
        self.clientEndpoint = clientEndpoint
        self.peerEndpoint = peerEndpoint
    }
}
