import LeaseholdBase

/// Stops requests to an endpoint that does not answer, and then lets single requests probe it.
struct CircuitBreaker: Sendable {
    enum State: Equatable {
        /// All requests pass.
        case closed
        /// No request passes before this time.
        case open(until: MonotonicTime)
        /// One request probes the endpoint. Its failure may go unnoticed, so the next one passes at this time.
        case probing(until: MonotonicTime)
    }

    /// The breaker opens after this number of failures in a row.
    static let threshold = 3
    private static let backoff = Backoff(shortest: .milliseconds(200), longest: .seconds(5))

    private(set) var state = State.closed
    private var failures = 0
    private var openings = 0

    /// Returns whether a request may pass now. An open breaker then lets no other request pass until the timeout.
    mutating func admit(now: MonotonicTime, waiting timeout: Nanoseconds) -> Bool {
        switch state {
        case .closed: return true
        case .open(let until), .probing(let until):
            guard now >= until else { return false }
            state = .probing(until: now + timeout)
            return true
        }
    }

    /// Whether ``admit(now:waiting:)`` would return true.
    func wouldAdmit(now: MonotonicTime) -> Bool { admitsAt.map { now >= $0 } ?? true }

    /// When the next request may pass; nil if all pass.
    var admitsAt: MonotonicTime? {
        switch state {
        case .closed: nil
        case .open(let until), .probing(let until): until
        }
    }

    /// Records an answer, which closes the breaker.
    mutating func recordSuccess() { self = CircuitBreaker() }

    /// Records a timeout, or the end of a connection with a request in flight.
    mutating func recordFailure(now: MonotonicTime, _ random: inout RandomSource) {
        failures += 1
        switch state {
        case .open: return
        case .closed where failures < Self.threshold: return
        case .closed, .probing: break
        }
        openings += 1
        let limit = Self.backoff.bound(afterFailures: openings)
        state = .open(until: now + random.jitteredDelay(upTo: limit))
    }
}
