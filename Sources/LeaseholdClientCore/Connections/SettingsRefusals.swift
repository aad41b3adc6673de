import LeaseholdBase

/// Decides when all endpoints refuse the client's settings, so that requests need not wait for their timeout.
///
/// An endpoint that accepts the client, is silent, or fails in another way may serve a request later. So it prevents
/// that decision.
struct SettingsRefusals: Sendable {
    private struct Series {
        var count = 0
        var since: MonotonicTime
        var lastAt: MonotonicTime
    }

    /// How many refusals in a row an endpoint needs. One is not enough: behind a load balancer, a single node may refuse.
    private static let minCount = 3
    /// For how long a refusal counts. An older one may be about other credentials. A client with requests dials each endpoint every second.
    private static let maxAge = Nanoseconds.seconds(2)
    /// How long the refusals must last if the settings have worked before. Credentials are probably being replaced.
    private static let replacementTime = Nanoseconds.seconds(3)

    /// By the index of the endpoint. Nil if its last connection was not refused.
    private var series = [Series?](repeating: nil, count: ClientLimits.endpoints)
    /// Whether a node has ever accepted the client.
    private(set) var wasAccepted = false
    /// Whether all endpoints have refused the client, and nothing else has happened since.
    private(set) var isUnanimous = false

    mutating func recordAcceptance(by endpoint: EndpointIndex) {
        endSeries(at: endpoint)
        wasAccepted = true
    }

    /// Records the end of a connection or a dial.
    mutating func recordEnd(at endpoint: EndpointIndex, of endpointCount: Int, isRefusal: Bool, now: MonotonicTime) {
        guard isRefusal else { return endSeries(at: endpoint) }
        var current = series[endpoint.rawValue] ?? Series(since: now, lastAt: now)
        if now - current.lastAt > Self.maxAge { current.since = now }
        current.count += 1
        current.lastAt = now
        series[endpoint.rawValue] = current
        let minDuration = wasAccepted ? Self.replacementTime : .zero
        isUnanimous = series[..<endpointCount].allSatisfy { series in
            guard let series else { return false }
            let isRecent = now - series.lastAt <= Self.maxAge
            let hasLasted = series.count >= Self.minCount && now - series.since >= minDuration
            return isRecent && hasLasted
        }
    }

    private mutating func endSeries(at endpoint: EndpointIndex) {
        series[endpoint.rawValue] = nil
        isUnanimous = false
    }
}
