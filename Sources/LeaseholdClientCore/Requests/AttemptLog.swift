import LeaseholdBase
import LeaseholdWire

/// One transmission of a request whose answer may still arrive.
struct Attempt: Sendable {
    let correlation: UInt64
    var sentAt: MonotonicTime
    let route: Route
    /// Whether it was sent beside a first attempt that had not timed out.
    var isEarly = false
}

/// The attempts of one request, and what has become of them.
///
/// An attempt is *in flight* until its answer arrives. It is *lost* if no answer will ever say whether it took effect. A request
/// may be reported as not done only if it has neither kind (trap 25).
struct AttemptLog: Sendable {
    /// How long one attempt may be silent.
    private(set) var timeout = Nanoseconds.zero
    /// The attempts that may still be answered, the newest last. An early attempt counts as older than the first one.
    private(set) var inFlight: [Attempt] = []
    /// When the first attempt was sent.
    private(set) var firstSentAt: MonotonicTime?
    private var hasLostAttempt = false
    private var hadEarlyAttempt = false
    /// The failures that have caused a retry. The backoff grows with them.
    private(set) var failures = 0
    /// How often a node has answered that it is not the leader.
    private(set) var redirects = 0
    /// The newest refusal. It explains the failure if the request times out.
    private(set) var lastRefusal: Refusal?
    /// Whether the next attempt needs a token from the ``RetryBudget``.
    private(set) var needsRetryToken = false

    /// The newest attempt in flight.
    var newest: Attempt? { inFlight.last }

    /// True when no attempt already sent can still take effect unnoticed.
    var areResolved: Bool { inFlight.isEmpty && !hasLostAttempt }

    /// Whether the first or the early attempt is still in flight, and nothing has failed.
    var hasTwinInFlight: Bool { hadEarlyAttempt && failures == 0 && !inFlight.isEmpty }

    /// Returns the position in ``inFlight`` of the attempt that an answer belongs to.
    func position(of correlation: UInt64, over connection: ConnectionID) -> Int? {
        inFlight.firstIndex { $0.correlation == correlation && $0.route.connection == connection }
    }

    /// Prepares the log for another request, and keeps its memory.
    mutating func reset(timeout: Nanoseconds) {
        forget()
        self.timeout = timeout
        needsRetryToken = false
    }

    /// Forgets all attempts and failures, so that the request begins again.
    mutating func forget() {
        inFlight.removeAll(keepingCapacity: true)
        firstSentAt = nil
        hasLostAttempt = false
        hadEarlyAttempt = false
        failures = 0
        redirects = 0
        lastRefusal = nil
    }

    mutating func setTimeout(_ timeout: Nanoseconds) { self.timeout = timeout }

    // MARK: Attempts

    /// Records an attempt. If too many are in flight, the oldest one is lost.
    mutating func record(_ attempt: Attempt) {
        if inFlight.count == ClientLimits.attemptsInFlight { lose(at: 0) }
        inFlight.append(attempt)
        firstSentAt = firstSentAt ?? attempt.sentAt
    }

    /// Records an early attempt. The request goes on waiting for the first one, so only that one's failure causes a retry.
    mutating func recordEarly(_ attempt: Attempt) {
        assert(inFlight.count == 1, "only a first attempt gets an early one")
        inFlight.insert(attempt, at: 0)
        hadEarlyAttempt = true
    }

    /// Removes an attempt whose answer says what it has done.
    mutating func resolve(at position: Int) { inFlight.remove(at: position) }

    /// Removes an attempt whose outcome will never be known.
    mutating func lose(at position: Int) {
        inFlight.remove(at: position)
        hasLostAttempt = true
    }

    /// Loses the attempts on a connection that has ended. Returns whether the newest attempt was among them.
    mutating func loseAll(on connection: ConnectionID) -> Bool {
        guard inFlight.contains(where: { $0.route.connection == connection }) else { return false }
        let isNewestLost = newest?.route.connection == connection
        inFlight.removeAll { $0.route.connection == connection }
        hasLostAttempt = true
        return isNewestLost
    }

    /// Records that an attempt has taken effect, although its answer does not complete the request.
    mutating func recordUnusedOutcome() { hasLostAttempt = true }

    /// Stops waiting for the attempts in flight, because the answer to another one has said everything.
    mutating func discardInFlight() { inFlight.removeAll(keepingCapacity: true) }

    // MARK: Failures

    mutating func recordFailure(needsRetryToken: Bool) {
        failures += 1
        self.needsRetryToken = needsRetryToken
    }

    /// Lets the next attempt be sent without a further token.
    mutating func grantRetry() { needsRetryToken = false }

    mutating func recordRefusal(_ refusal: Refusal) { lastRefusal = refusal }

    mutating func recordRedirect() {
        redirects += 1
        // If no leader follows, an earlier refusal is not the reason for the failure.
        lastRefusal = nil
    }

    mutating func clearFailures() { failures = 0 }

    mutating func clearRedirects() { redirects = 0 }
}
