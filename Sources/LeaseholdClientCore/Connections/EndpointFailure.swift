package import LeaseholdBase
package import LeaseholdWire

/// Why an endpoint has not served a client.
package struct EndpointFailure: Hashable, Sendable, CustomStringConvertible {
    package enum Cause: Hashable, Sendable {
        /// The connection has ended or failed, for a reason that no other case covers.
        case closed
        case silent
        case unresolved
        case notListening
        /// The port is for HTTP or for other nodes.
        case wrongPort
        /// The node belongs to no cluster, or cannot check the identity.
        case notReady
        /// The node answers, but it has refused the attempt or was too slow.
        case unconfirmed
        case noLeader
        case otherCluster
        /// The node has no protocol version in common with the client.
        case incompatible
        case tlsNotEnabled
        /// The node accepts only TLS, or a credential would be sent without it.
        case tlsRequired
        /// The client does not accept the node's certificate.
        case untrusted
        /// The node does not accept the client's identity.
        case unauthenticated
        case noQuorum

        /// How much the cause explains. Of several failures, a client reports the one with the highest rank. For example, if
        /// two of three nodes are down, the third one's answer that it has no majority says more than their silence.
        package var rank: Int {
            switch self {
            case .closed: 0
            case .silent: 1
            case .unresolved: 2
            case .notListening: 3
            case .wrongPort: 4
            case .notReady: 5
            case .unconfirmed: 6
            case .noLeader: 7
            case .otherCluster: 8
            case .incompatible: 9
            case .tlsNotEnabled: 10
            case .tlsRequired: 11
            case .untrusted: 12
            case .unauthenticated: 13
            case .noQuorum: 14
            }
        }

        /// Whether the endpoint will refuse the client until a setting is changed.
        package var isAboutSettings: Bool {
            switch self {
            case .wrongPort, .incompatible, .tlsNotEnabled, .tlsRequired, .untrusted, .unauthenticated: true
            case .closed, .silent, .unresolved, .notListening: false
            case .notReady, .unconfirmed, .noLeader, .otherCluster, .noQuorum: false
            }
        }

        /// Whether the client port of a node has responded, even if only with a failed TLS handshake.
        package var hasReachedNode: Bool {
            switch self {
            case .closed, .silent, .unresolved, .notListening, .wrongPort: false
            case .notReady, .unconfirmed, .noLeader, .otherCluster, .noQuorum: true
            case .incompatible, .tlsNotEnabled, .tlsRequired, .untrusted, .unauthenticated: true
            }
        }

        /// The error code for this cause. This is the only place that maps failed connections to error codes.
        var errorCode: ErrorCode {
            switch self {
            case .closed, .silent, .unresolved, .notListening, .unconfirmed, .noLeader: .unreachable
            case .wrongPort: .usage
            case .notReady: .notReady
            case .otherCluster: .wrongCluster
            case .incompatible: .notSupported
            case .tlsNotEnabled: .tlsNotEnabled
            case .tlsRequired: .tlsRequired
            case .untrusted: .untrustedNode
            case .unauthenticated: .unauthenticated
            case .noQuorum: .noQuorum
            }
        }

        /// What the user should do next. Empty if the detail of the failure already says what to do.
        package var advice: String {
            switch self {
            case .closed, .notListening: "check the addresses, and that the nodes are running"
            case .silent:
                "run leasehold status, and check the addresses, firewalls, and whether the nodes are overloaded"
            case .unresolved: "correct the name or its DNS record"
            case .wrongPort:
                "give the client port, 7401 by default, and not the HTTP or peer port: an endpoint is HOST[:PORT[:HTTP_PORT]]"
            case .unconfirmed, .noLeader: "leasehold status shows which nodes answer"
            case .otherCluster: "give the endpoints of one cluster, and see leasehold status"
            case .incompatible: "upgrade the older side"
            case .tlsNotEnabled: "remove LEASEHOLD_TLS, --tls or the setting tls, or start the nodes with --tls DIR"
            case .tlsRequired: "name a certificate directory in LEASEHOLD_TLS, --tls DIR or the setting tls"
            case .notReady, .untrusted, .unauthenticated, .noQuorum: ""
            }
        }
    }

    package let cause: Cause
    package internal(set) var address: String
    /// The message of the node or the operating system, as text for people to read.
    package let detail: String
    /// Whether a request has timed out on an open connection.
    private(set) var isRequestTimeout = false

    /// Creates a failure.
    /// - Parameter address: The address of the endpoint. It may be left empty if a client core records the failure,
    ///   because the core fills it in.
    package init(_ cause: Cause, at address: String = "", _ detail: String) {
        self.cause = cause
        self.address = address
        self.detail = detail
    }

    /// A request has timed out on an open connection.
    /// - Parameter isNodeSilent: Whether the node has answered nothing else since that request was sent.
    static func requestTimeout(isNodeSilent: Bool) -> Self {
        var failure = Self(isNodeSilent ? .silent : .unconfirmed, "no answer in time")
        failure.isRequestTimeout = true
        return failure
    }

    package static func silence(at address: String = "") -> Self { Self(.silent, at: address, "no answer") }
    package static func wrongPort(at address: String = "") -> Self { Self(.wrongPort, at: address, "wrong port") }

    /// Classifies the reason with which a node has closed a connection.
    package init(_ error: ConnectionErrorMessage, at address: String = "") {
        let (cause, detail): (Cause, String) =
            switch error.code {
            // A client always begins with its hello. So a node that still expects a handshake was reached at its peer
            // port, which expects the hello of another node.
            case .handshakeExpected?: (.wrongPort, "wrong port")
            case .notReady?: (.notReady, error.message)
            case .wrongCluster?: (.otherCluster, error.message)
            case .protocolUnsupported?: (.incompatible, "incompatible protocol version: \(error.message)")
            case .tlsRequired?: (.tlsRequired, error.message)
            case .authentication?: (.unauthenticated, "this identity is refused: \(error.message)")
            default: (.unconfirmed, "\(error.code?.name ?? "closed"): \(error.message)")
            }
        self.init(cause, at: address, detail)
    }

    /// The stable code that is reported when a lease is lost because of this failure.
    package var lossCode: String { lossCause.code }

    /// Explains why a lease was not renewed.
    package var description: String {
        "\(lossCause.summary) (last attempt at \(printable(address)): \(printable(detail)))"
    }

    private var lossCause: (code: String, summary: String) {
        switch cause {
        case .noLeader, .noQuorum: ("no_leader", "the cluster had no leader")
        case .notReady, .unconfirmed, .otherCluster, .incompatible, .tlsRequired, .unauthenticated:
            ("unconfirmed", "the cluster was reachable, but confirmed nothing")
        case .closed, .silent, .unresolved, .notListening, .wrongPort, .tlsNotEnabled, .untrusted:
            ("unreachable", "no node answered")
        }
    }
}

extension Refusal {
    /// Explains why no endpoint has served a request, using the failure with the highest rank.
    ///
    /// A request needs only one working endpoint. So a mistake in the settings is reported with its own error code only
    /// if every endpoint shows such a mistake. Otherwise the code is `unreachable`, because a retry may help. A refused
    /// identity is the exception: one endpoint is enough, because all nodes would refuse that identity.
    /// - Parameters:
    ///   - failures: The newest failure of each endpoint that has failed.
    ///   - endpointCount: How many endpoints there are.
    ///   - areDefault: Whether the endpoints are the defaults of `leasehold dev`, and have never led to a node.
    package init(_ failures: [EndpointFailure], endpointCount: Int, areDefault: Bool) {
        guard let telling = failures.max(by: { $0.cause.rank < $1.cause.rank }) else {
            self.init(.unreachable, message: "no leader was reached; \(EndpointFailure.Cause.noLeader.advice)")
            return
        }
        let mistakes = failures.count { $0.cause.isAboutSettings || (areDefault && $0.cause == .notListening) }
        let isCertain = !telling.cause.isAboutSettings || telling.cause == .unauthenticated || mistakes >= endpointCount
        let alike = failures.filter { $0.detail == telling.detail }.map(\.address).joined(separator: ", ")
        var parts = ["\(alike): \(telling.detail)"]
        // If no endpoint has answered, list the other failures too, because each endpoint may have a different problem.
        let hasAnswer = telling.cause.hasReachedNode || telling.cause == .wrongPort
        for other in failures where !hasAnswer && other.detail != telling.detail {
            parts.append("\(other.address): \(other.detail)")
        }
        if areDefault, telling.cause == .notListening {
            parts.append(
                "these are the default endpoints: start a cluster with leasehold dev, or name your nodes in LEASEHOLD_ENDPOINTS"
            )
        } else if !telling.cause.advice.isEmpty {
            parts.append(telling.cause.advice)
        }
        self.init(isCertain ? telling.cause.errorCode : .unreachable, message: parts.joined(separator: "; "))
    }

    /// Explains that endpoints belong to different clusters. Nodes that belong to none yet are ignored.
    /// - Returns: Nil if there is at most one cluster.
    package init?(mixing found: [(address: String, cluster: ClusterID)]) {
        var clusters: [ClusterID] = []
        for item in found where item.cluster != .uninitialized && !clusters.contains(item.cluster) {
            clusters.append(item.cluster)
        }
        guard clusters.count > 1 else { return nil }
        let list = clusters.map { cluster in
            found.filter { $0.cluster == cluster }.map(\.address).joined(separator: ", ") + " to cluster \(cluster)"
        }
        self.init(
            .wrongCluster,
            message:
                "the endpoints belong to different clusters: \(list.joined(separator: "; ")); give those of one cluster"
        )
    }
}
