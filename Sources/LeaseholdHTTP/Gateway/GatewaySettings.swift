package import LeaseholdBase
package import LeaseholdClientCore

package struct GatewaySettings: Sendable {
    /// The client addresses of the nodes.
    package let endpoints: [String]
    /// Which web pages and host names are accepted, and whether clients connect with TLS.
    package let policy: HTTPOriginPolicy
    /// The version of the program, for metrics.
    package let version: String

    /// Whether the gateway runs in the process of a node.
    package var isInNode = false
    /// Whether no proxy is in front of the gateway, so that each connection belongs to one client.
    package var isDirect = false
    /// How long the cluster may take to answer a request.
    package var requestTimeout = Nanoseconds.seconds(10)
    package var maxConnections = HTTPLimits.connections
    /// The limit on identities with channels to the nodes.
    package var maxIdentities = HTTPLimits.callers

    package init(
        endpoints: [String], policy: HTTPOriginPolicy, version: String
    ) {
        (self.endpoints, self.policy, self.version) = (endpoints, policy, version)
    }

    /// Creates a client of the cluster from two random numbers.
    package func makeClient(instance: UInt64, seed: UInt64, now: MonotonicTime) -> ClientCore {
        var client = ClientConfiguration.gateway(
            endpoints: endpoints, isInNode: isInNode, callerTTL: HTTPLimits.survivingTTL)
        client.requestTimeout = requestTimeout
        // Allow one request for each connection, as many again for requests that outlive their connections, and the
        // probe for the leader.
        client.maxConcurrentRequests = 2 * maxConnections + HTTPLimits.refusedConnections + 1
        return ClientCore(configuration: client, instance: ClientInstance(instance), seed: seed, now: now)
    }
}
