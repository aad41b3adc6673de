import LeaseholdBase

/// Decides how soon and how often a client may send an early attempt (rule 5 in conformance/RULES.md).
struct EarlyAttemptBudget: Sendable {
    private static let shortestSilence = Nanoseconds.milliseconds(250)
    /// The price of an early attempt. Each answer earns 1.
    private static let cost = 10
    private static let capacity = 10 * cost

    /// Decays with each answer. Nil before the first answer.
    private var slowestRoundTrip: Nanoseconds?
    private var balance = Self.capacity

    /// How long a first attempt may be silent. Nil if the client may send no early attempt.
    var allowedSilence: Nanoseconds? {
        guard let slowestRoundTrip, balance >= Self.cost else { return nil }
        return Swift.max(Self.shortestSilence, slowestRoundTrip * 3)
    }

    /// Records the answer to a request that could have had an early attempt.
    mutating func recordAnswer(roundTrip: Nanoseconds) {
        slowestRoundTrip = Swift.max(roundTrip, (slowestRoundTrip ?? .zero) / 8 * 7)
        balance = Swift.min(balance + 1, Self.capacity)
    }

    /// Pays for one early attempt.
    mutating func spend() {
        assert(balance >= Self.cost, "the budget allows an early attempt")
        balance -= Self.cost
    }
}
