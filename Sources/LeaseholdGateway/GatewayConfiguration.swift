internal import Leasehold
package import LeaseholdBase
internal import LeaseholdHTTP
package import LeaseholdSystem
package import LeaseholdWire

package struct GatewayConfiguration: Sendable {
    /// The node in the same process. The thread of the gateway calls its functions.
    package struct Node: Sendable {
        let cluster: @Sendable () -> ClusterID
        let isReady: @Sendable () -> Bool
        let metrics: @Sendable () -> MetricsPage?

        /// Describes a node: its cluster, whether it serves clients, and its current metrics.
        package init(
            cluster: @escaping @Sendable () -> ClusterID, isReady: @escaping @Sendable () -> Bool,
            metrics: @escaping @Sendable () -> MetricsPage?
        ) {
            self.cluster = cluster
            self.isReady = isReady
            self.metrics = metrics
        }
    }

    /// Where HTTP clients connect.
    package var endpoint: Endpoint
    /// Client endpoints of the cluster.
    package var cluster: [Endpoint]
    /// Nil for a gateway in a process of its own.
    package var node: Node?
    /// Returns the current certificates. The thread of the gateway calls it once a second. Nil: no connection uses TLS.
    package var certificates: (@Sendable () -> HTTPCertificates)?
    /// Adds the metrics of a gateway in a process of its own.
    package var writeMetrics: @Sendable (inout MetricsPage) -> Void = { _ in }
    /// Host names of this server, beside IP addresses and `localhost`.
    package var hosts: [String] = []
    /// The version of the program, for metrics.
    package var version: String
    /// Another origin whose pages may send requests with a credential.
    package var trustedOrigin: String?
    /// Whether no proxy is in front of the gateway, so that each connection belongs to one client.
    package var isDirect = false
    /// Receives the address of each caller without a valid identity or without any right, and the reason. It must not
    /// block.
    package var reportRefusal: @Sendable (_ address: String, _ reason: String) -> Void = { _, _ in }
    /// Receives what a caller with an identity suffers, for the status of the node. It must not block.
    package var reportTrouble: @Sendable (ClientTrouble) -> Void = { _ in }
    /// Receives a message that names a source or identity whose connections are throttled, at most every ten seconds.
    package var reportThrottled: @Sendable (_ notice: String) -> Void = { _ in }
    /// Receives after each turn whether the gateway keeps up with its clients. It must not block.
    package var reportLoad: @Sendable (PortLoad) -> Void = { _ in }
    /// How long the cluster may take to answer a request.
    package var requestTimeout = Nanoseconds.seconds(10)
    package var maxConnections = HTTPLimits.connections

    /// The most file descriptors that the gateway needs, including those for refused clients, nodes and itself.
    package var neededDescriptors: Int { maxConnections + ClientMultiplexer.maxConnections + 72 }

    package init(endpoint: Endpoint, cluster: [Endpoint], version: String) {
        self.endpoint = endpoint
        self.cluster = cluster
        self.version = version
    }

    /// The part that the core needs.
    var settings: GatewaySettings {
        let policy = HTTPOriginPolicy(
            isEncrypted: certificates != nil, knownHosts: hosts, trustedOrigin: trustedOrigin)
        var settings = GatewaySettings(
            endpoints: cluster.map(\.description), policy: policy, version: version)
        (settings.isInNode, settings.isDirect, settings.requestTimeout) = (node != nil, isDirect, requestTimeout)
        settings.maxConnections = maxConnections
        return settings
    }

    /// Limits the connections, so that they use at most a quarter of these file descriptors.
    package mutating func limitConnections(descriptors: Int) {
        maxConnections = min(maxConnections, max(descriptors / 4, 16))
    }
}

/// Why a gateway could not start.
package enum GatewayError: Error, Sendable, CustomStringConvertible {
    /// The port could not be opened.
    case listen(ListenError)
    /// A system call failed.
    case system(SystemError)

    /// An error message for the operator.
    package var description: String {
        switch self {
        case .listen(let error): "\(error)"
        case .system(let error): "\(error)"
        }
    }

    /// The stable error code for scripts.
    package var code: String {
        switch self {
        case .listen(.addressInUse): "in_use"
        case .listen, .system: "io_error"
        }
    }
}
