public import LeaseholdBase

/// Proves whether another node's monotonic clock runs at the same rate as this node's.
///
/// A node sends a message at `sentAt`. The other node reads its clock and answers, and the answer arrives at
/// `receivedAt`. The reading was taken between the two. Two such exchanges bound the ratio of the clock rates from both
/// sides. Slow messages only widen the bounds, so they never cause a wrong proof. Each clock may drift by ρ, so the
/// ratio may be between (1 − ρ)/(1 + ρ) and (1 + ρ)/(1 − ρ).
///
/// A single proof is not enough, because a clock that jumps, or stops while its machine is suspended, causes one too.
/// So time is divided into spans of at least a second, each long enough to prove something. A clock counts as ahead or
/// behind only after several consecutive spans with the same result. A single jump affects only one span.
///
/// Slow connections delay the proof. To prove a difference that exceeds the drift by x takes 2 w / x, where w is the
/// duration of an exchange. For 1 %, that is a fraction of a second at 1 ms, and 20 s at 100 ms. If a proof takes
/// longer than 30 s, the verdict becomes unknown. Memory and time per exchange are constant.
public struct ClockComparison: Hashable, Sendable {
    /// The result of a comparison.
    public enum Verdict: Hashable, Sendable {
        /// Nothing is proved. There were too few exchanges, or they took too long.
        case unknown
        /// The rates differ by no more than the allowed drift.
        case agrees
        /// The other clock is too fast, or this one too slow.
        case ahead
        /// The other clock is too slow, or this one too fast.
        case behind
    }

    /// An interval in which the other clock advanced by more or less than the drift allows.
    public struct Evidence: Hashable, Sendable {
        /// Whether the other clock was ahead or behind.
        public let verdict: Verdict
        /// The start of the interval, on this node's clock.
        public let from: MonotonicTime
        /// The end of the interval, on this node's clock.
        public let to: MonotonicTime
    }

    /// A clock reading of the other node, between two readings of this one.
    private struct Exchange: Hashable {
        var sent: MonotonicTime
        var reading: MonotonicTime
        var received: MonotonicTime

        init(sent: MonotonicTime, reading: MonotonicTime, received: MonotonicTime) {
            (self.sent, self.reading, self.received) = (sent, reading, received)
        }

        var width: Nanoseconds { received - sent }
    }

    /// The minimum duration of a span.
    public static let minSpanDuration: Nanoseconds = .seconds(1)
    /// The duration after which a span without a proof is given up.
    public static let maxSpanDuration: Nanoseconds = .seconds(30)
    /// How many consecutive spans must have the same result.
    public static let requiredSpans = 3

    /// The result of the last spans.
    public private(set) var verdict = Verdict.unknown
    /// The difference that the last span proved, if any.
    public private(set) var evidence: Evidence?

    private let slowestRate: UInt64
    private let fastestRate: UInt64
    private var reference: Exchange?
    /// The start of the current span.
    private var spanStartedAt = MonotonicTime.zero
    /// The shortest exchange since the reference was taken.
    private var narrowestSinceReference: Exchange?
    /// The result of the last spans, and how many consecutive ones had it.
    private var spanVerdict = Verdict.unknown
    private var matchingSpans = 0

    /// Creates a comparison with a clock of unknown rate.
    ///
    /// - Parameter driftPartsPerMillion: The drift ρ that each clock may have. Below 1,000,000.
    public init(driftPartsPerMillion: UInt32) {
        let drift = UInt64(Swift.min(driftPartsPerMillion, 999_999))
        slowestRate = 1_000_000 - drift
        fastestRate = 1_000_000 + drift
    }

    /// Records an exchange. If it contradicts the previous ones, the comparison starts over: the other machine may have
    /// rebooted, so that its clock started from zero.
    public mutating func recordExchange(sentAt: MonotonicTime, reading: MonotonicTime, receivedAt: MonotonicTime) {
        let exchange = Exchange(sent: sentAt, reading: reading, received: receivedAt)
        guard sentAt <= receivedAt, let reference, reading >= reference.reading, exchange.sent >= reference.received
        else {
            if sentAt <= receivedAt, reference.map({ reading < $0.reading }) ?? true {
                reset()
                startSpan(with: exchange)
            }
            return
        }
        if exchange.sent - spanStartedAt < Self.minSpanDuration {
            // A shorter exchange gives tighter bounds. The time before it is not needed to compare rates.
            if exchange.width <= reference.width { self.reference = exchange }
            return
        }
        let proved = compareRates(reference, exchange)
        if proved != .unknown {
            finishSpan(proved, from: reference, to: exchange)
            return startSpan(with: exchange)
        }
        if narrowestSinceReference.map({ exchange.width <= $0.width }) ?? true { narrowestSinceReference = exchange }
        if exchange.sent - spanStartedAt >= Self.maxSpanDuration, let narrowestSinceReference {
            finishSpan(.unknown, from: reference, to: exchange)
            startSpan(with: narrowestSinceReference)
        }
    }

    /// Starts over, because the connection was lost and the other machine may have rebooted.
    public mutating func reset() {
        (reference, narrowestSinceReference, verdict, evidence) = (nil, nil, .unknown, nil)
        (spanVerdict, matchingSpans) = (.unknown, 0)
    }

    private mutating func startSpan(with exchange: Exchange) {
        (reference, narrowestSinceReference, spanStartedAt) = (exchange, nil, exchange.received)
    }

    /// Updates the verdict with the result of a span.
    private mutating func finishSpan(_ proved: Verdict, from first: Exchange, to last: Exchange) {
        matchingSpans = spanVerdict == proved ? Swift.min(matchingSpans + 1, Self.requiredSpans) : 1
        spanVerdict = proved
        switch proved {
        case .ahead: evidence = Evidence(verdict: proved, from: first.sent, to: last.received)
        case .behind: evidence = Evidence(verdict: proved, from: first.received, to: last.sent)
        case .agrees, .unknown: evidence = nil
        }
        let isDifference = proved == .ahead || proved == .behind
        if !isDifference || matchingSpans >= Self.requiredSpans {
            verdict = proved
        } else if verdict != proved, verdict != .agrees {
            verdict = .unknown
        }
    }

    private func compareRates(_ first: Exchange, _ second: Exchange) -> Verdict {
        let theirs = second.reading.rawValue - first.reading.rawValue
        let longest = second.received.rawValue - first.sent.rawValue
        let shortest = second.sent.rawValue - first.received.rawValue
        if exceeds(theirs, slowestRate, longest, fastestRate) { return .ahead }
        if exceeds(shortest, slowestRate, theirs, fastestRate) { return .behind }
        let mayDiffer =
            exceeds(theirs, slowestRate, shortest, fastestRate) || exceeds(longest, slowestRate, theirs, fastestRate)
        return mayDiffer ? .unknown : .agrees
    }

    /// Whether the first product is greater than the second. Does not overflow.
    private func exceeds(_ left: UInt64, _ leftFactor: UInt64, _ right: UInt64, _ rightFactor: UInt64) -> Bool {
        let (greater, lesser) = (left.multipliedFullWidth(by: leftFactor), right.multipliedFullWidth(by: rightFactor))
        return (greater.high, greater.low) > (lesser.high, lesser.low)
    }
}
