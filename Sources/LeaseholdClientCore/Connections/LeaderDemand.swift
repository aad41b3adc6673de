import LeaseholdBase

/// Decides from when a client wants a connection to the leader itself.
///
/// Most clients send a renewal every few seconds. If all of them followed the leader, each election would end in
/// thousands of handshakes, which can cause the next election. So a client stays at the node that it has reached, and
/// that node forwards. The client looks for the leader only in these cases:
///
/// - It is configured to prefer the leader, as a gateway is.
/// - It is busy, so that the further hop costs more than a connection.
/// - A request has used up to a third of its time without an answer. The node may be cut off from the others.
/// - Its watches need the leader, or it looks for a cluster that replaces its own.
/// - Its node knows no leader, and no leader has ever answered it. It then has no lease that a search could put at risk.
///
/// Each client waits for another random part of these times, so that clients do not move together (trap 57).
struct LeaderDemand: Sendable {
    /// The longest time for which a request waits for the connected nodes. It covers an election.
    static let maxSearchDelay = Nanoseconds.seconds(3)
    /// A client that has become busy moves within this time.
    static let moveSpread = Nanoseconds.seconds(1)
    /// A client is busy with more than one request in this time. A request counts once more for each KiB.
    private static let quietInterval = Nanoseconds.milliseconds(100)
    /// So many requests at once do not make a client busy.
    static let quietBurst: Int64 = 32

    private let prefersLeader: Bool
    /// The random part, in thousandths.
    private let share: Int64
    /// When the requests so far would have been sent at the quiet rate (a leaky bucket).
    private var drainedAt = MonotonicTime.zero
    /// When a busy client moves. Nil while it is not busy.
    private var moveAt: MonotonicTime?
    /// When a client without answers begins to search. Nil while no request waits.
    private var searchAt: MonotonicTime?
    /// Whether only an answer of the leader ends that wait. A node that is cut off still answers stale reads.
    private var awaitsLeader = false
    /// Whether a leader has ever answered.
    private var wasServed = false
    /// When a request was first and last ready to be sent, since the last answer.
    private var unanswered: (first: MonotonicTime, last: MonotonicTime)?
    /// After this time without a request, the next one begins a new wait.
    private static let maxPause = Nanoseconds.seconds(20)

    init(prefersLeader: Bool, _ random: inout RandomSource) {
        self.prefersLeader = prefersLeader
        share = Int64(random.integer(in: 0...1_000))
    }

    /// From when the client wants a connection to the leader.
    var beginsAt: MonotonicTime { prefersLeader ? .zero : Swift.min(moveAt ?? .never, searchAt ?? .never) }

    /// Whether a request has not been answered yet.
    var isWaiting: Bool { searchAt != nil }

    /// For how long requests have been tried without any answer.
    var timeWithoutAnswer: Nanoseconds { unanswered.map { $0.last - $0.first } ?? .zero }

    /// Records that a request is ready to be sent.
    /// - Parameters:
    ///   - deadline: When the request fails, or by when it must have renewed its first lease.
    ///   - shortest: The client does not search within this time.
    ///   - needsLeader: False if any node can answer.
    mutating func recordWait(
        until deadline: MonotonicTime, atLeast shortest: Nanoseconds = .zero, needsLeader: Bool, now: MonotonicTime
    ) {
        let longest = Swift.min(Swift.max(deadline - now, .zero) / 3, Self.maxSearchDelay)
        searchAt = Swift.min(searchAt ?? .never, now + Swift.max(shortest, longest / 2 + longest / 2_000 * share))
        if needsLeader { awaitsLeader = true }
        if let last = unanswered?.last, now - last > Self.maxPause { unanswered = nil }
        unanswered = (unanswered?.first ?? now, now)
    }

    /// Records that only a connection to the leader helps.
    mutating func demandNow(_ now: MonotonicTime) {
        searchAt = Swift.min(searchAt ?? now, now)
        awaitsLeader = true
    }

    /// Records that a connected node can neither serve nor forward requests.
    mutating func recordUselessNode(now: MonotonicTime) { if !wasServed { demandNow(now) } }

    /// Records that a request was sent.
    mutating func recordAttempt(bytes: Int, now: MonotonicTime) {
        let burst = Self.quietInterval * Self.quietBurst
        let cost = Self.quietInterval * Int64(1 + (bytes >> 10))
        // The limit lets a client become quiet soon after a flood.
        drainedAt = Swift.min(Swift.max(drainedAt, now) + cost, now + burst * 2)
        let isBusy = drainedAt - now > burst
        moveAt = isBusy ? Swift.min(moveAt ?? .never, now + Self.moveSpread / 1_000 * share) : nil
    }

    /// Ends the search after a sign of progress, such as the leader of a new term. The next attempt begins a new wait.
    mutating func restartWait() {
        searchAt = nil
        awaitsLeader = false
    }

    /// Records that a node has served or forwarded a request.
    mutating func recordAnswer(isFromLeader: Bool) {
        guard isFromLeader || !awaitsLeader else { return }
        restartWait()
        unanswered = nil
        if isFromLeader { wasServed = true }
    }
}
