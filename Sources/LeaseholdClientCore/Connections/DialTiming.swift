import LeaseholdBase

/// How long a dial may take, and when another node is dialed beside it. Both times double with each timeout.
///
/// With fixed times, a node with a queue of handshakes would never finish one before its client has left.
struct DialTiming: Sendable {
    /// The timeout grows up to this factor. Nodes end a handshake after 5 s.
    private static let maxTimeoutFactor: Int64 = 4
    /// The longest wait for the dial of a spare connection.
    private static let maxSpareDelay = Nanoseconds.seconds(30)

    private let initial: (timeout: Nanoseconds, hedgeDelay: Nanoseconds)
    /// How long the next dial may take.
    private(set) var timeout: Nanoseconds
    /// How long a dial may take before the next endpoint is dialed too.
    private(set) var hedgeDelay: Nanoseconds

    init(_ configuration: ClientConfiguration) {
        initial = (configuration.dialTimeout, configuration.hedgeDelay)
        (timeout, hedgeDelay) = initial
    }

    /// The timeout of a dial that nobody waits for.
    var longestTimeout: Nanoseconds {
        return initial.timeout * Self.maxTimeoutFactor
    }

    /// Doubles both times after a dial has timed out.
    /// - Parameters:
    ///   - shortestTTL: Limits the hedge delay to a tenth of this time, and the timeout to a quarter.
    ///   - endpointCount: The known endpoints, also the discovered ones.
    mutating func recordTimeout(shortestTTL: Nanoseconds?, endpointCount: Int) {
        let ttl = shortestTTL ?? .max
        let longest = Swift.min(longestTimeout, ttl / 4)
        timeout = Swift.max(initial.timeout, Swift.min(timeout * 2, longest))
        // The last endpoint is dialed before the first dial times out. Otherwise silent nodes would take turns, and
        // keep the client from a healthy one.
        let share = (longest - initial.hedgeDelay) / Int64(Swift.max(endpointCount - 1, 1))
        hedgeDelay = Swift.max(initial.hedgeDelay, Swift.min(hedgeDelay * 2, share, ttl / 10))
    }

    /// Records that a connection was opened.
    mutating func recordSuccess() { (timeout, hedgeDelay) = initial }

    /// Resets the hedge delay, because a connection works. Otherwise the failed dials of a leader behind a firewall would delay
    /// the search for another node when that connection ends.
    mutating func recordAnswer() { hedgeDelay = initial.hedgeDelay }

    /// How long the dial of a spare connection waits: a random time, up to two TTLs.
    ///
    /// When a node fails, all its clients need one. Their first dials leave a sixth of that time to the clients without
    /// any connection. The first retries come sooner, or the nodes would be idle while clients are still at risk.
    static func spareDelays(afterFailures failures: Int, shortestTTL: Nanoseconds?) -> ClosedRange<Nanoseconds> {
        let longest = Swift.min(shortestTTL ?? .max, maxSpareDelay / 2) * 2
        guard failures > 0 else { return (longest / 6)...longest }
        return .zero...(longest / 6 * Int64(Swift.min(failures, 6)))
    }
}
