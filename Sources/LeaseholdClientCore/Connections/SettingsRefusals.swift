import LeaseholdBase
import LeaseholdWire

/// Why a connection has failed because of the client's endpoints, its settings for TLS, or its identity.
package enum SettingsRefusal: Hashable, Sendable {
    /// The node accepts only TLS, or a credential would be sent without it. Contains the reason.
    case tlsRequired(String)
    /// The node does not use TLS.
    case tlsNotSpoken
    /// The client does not accept the node's certificate. Contains the reason.
    case untrustedNode(String)
    /// The node does not accept the client's identity. Contains its reason.
    case unauthenticated(String)
    /// The port is for HTTP or for other nodes.
    case wrongPort
    /// Nothing listens at the port. That counts only at the default endpoints.
    case notListening

    /// What to do after ``wrongPort``.
    package static var wrongPortAdvice: String {
        "give the client port, 7401 by default, and not the HTTP or peer port: an endpoint is HOST[:PORT[:HTTP_PORT]]"
    }

    /// What to do after ``notListening``.
    package static var notListeningAdvice: String {
        "nothing listens at the default endpoint, 127.0.0.1:7401; start a cluster with leasehold dev, or name your nodes "
            + "in LEASEHOLD_ENDPOINTS"
    }

    /// One good endpoint is enough, so the reason of a node matters more than an endpoint that leads to none.
    fileprivate var relevance: Int {
        switch self {
        case .notListening: 0
        case .wrongPort: 1
        case .tlsRequired, .tlsNotSpoken, .untrustedNode, .unauthenticated: 2
        }
    }

    /// Nil if the node has closed the connection for another reason.
    init?(_ error: ConnectionErrorMessage) {
        switch error.code {
        case .tlsRequired?: self = .tlsRequired(error.message)
        case .authentication?: self = .unauthenticated(error.message)
        // A client always begins with its hello. Only the peer port expects another one.
        case .handshakeExpected?: self = .wrongPort
        default: return nil
        }
    }
}

/// Decides when all endpoints refuse the client's settings, so that requests need not wait for their timeout.
///
/// An endpoint that accepts the client, is silent, or fails in another way may serve a request later. So it prevents
/// that decision.
struct SettingsRefusals: Sendable {
    private struct Series {
        var refusal: SettingsRefusal
        var count = 0
        var since: MonotonicTime
        var lastAt: MonotonicTime
    }

    /// Refusals in a row. The address may belong to a load balancer, and only one of its nodes may refuse.
    private static let minCount = 3
    /// An older refusal may be about other credentials. A client with requests dials each endpoint every second.
    private static let maxAge = Nanoseconds.seconds(2)
    /// How long the refusals must last if the settings have worked before. Credentials are probably being replaced.
    private static let replacementTime = Nanoseconds.seconds(3)

    /// By the index of the endpoint. Nil if its last connection was not refused.
    private var series = [Series?](repeating: nil, count: ClientLimits.endpoints)
    /// Whether a node has ever accepted the client.
    private(set) var wasAccepted = false
    /// The most relevant refusal, if all endpoints have refused the client and nothing else has happened since.
    private(set) var unanimous: SettingsRefusal?

    mutating func recordAcceptance(by index: Int) { (series[index], unanimous, wasAccepted) = (nil, nil, true) }

    /// Records the end of a connection or a dial.
    /// - Parameter refusal: Nil if it had another reason.
    mutating func recordEnd(at index: Int, of endpointCount: Int, _ refusal: SettingsRefusal?, now: MonotonicTime) {
        guard let refusal else { return (series[index], unanimous) = (nil, nil) }
        var current = series[index] ?? Series(refusal: refusal, since: now, lastAt: now)
        if now - current.lastAt > Self.maxAge { current.since = now }
        (current.refusal, current.count, current.lastAt) = (refusal, current.count + 1, now)
        series[index] = current
        let minDuration = wasAccepted ? Self.replacementTime : .zero
        let isUnanimous = series[..<endpointCount].allSatisfy { series in
            guard let series else { return false }
            return series.count >= Self.minCount && now - series.lastAt <= Self.maxAge
                && now - series.since >= minDuration
        }
        guard isUnanimous else { return unanimous = nil }
        var reason = refusal
        for case let other? in series[..<endpointCount] where other.refusal.relevance > reason.relevance {
            reason = other.refusal
        }
        unanimous = reason
    }
}
