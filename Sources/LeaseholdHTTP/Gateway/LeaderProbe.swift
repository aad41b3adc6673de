internal import LeaseholdBase
internal import LeaseholdClientCore

/// Finds out whether a gateway reaches a leader, with a read that a quorum confirms.
///
/// One probe serves all callers. A node's report about its leader is not enough, because it can be outdated.
struct LeaderProbe {
    /// A gateway is ready for this long after it has sent a probe that was answered.
    private static let validity = Nanoseconds.seconds(2)
    private static let interval = Nanoseconds.milliseconds(500)
    /// The timeout of a probe. The client retries during this time. It is longer than the interval, so the next probe
    /// follows at once after a timeout.
    private static let timeout = Nanoseconds.seconds(2)

    private var inFlight: (handle: RequestHandle, sentAt: MonotonicTime)?
    private var nextAt = MonotonicTime.zero
    private var readyUntil = MonotonicTime.zero
    /// When the oldest probe since the last answer was sent. Nil if the last probe was answered.
    private(set) var unansweredSince: MonotonicTime?

    var deadline: MonotonicTime { inFlight == nil ? nextAt : .never }

    /// Whether a leader has answered recently.
    func reachesLeader(now: MonotonicTime) -> Bool { now < readyUntil }

    /// Sends a probe.
    mutating func send(through core: inout ClientCore, now: MonotonicTime) {
        nextAt = now + Self.interval
        guard let handle = try? core.getMembers(timeout: Self.timeout, now: now) else { return }
        inFlight = (handle, now)
        unansweredSince = unansweredSince ?? now
    }

    /// Handles the result of a request, if it is the probe.
    mutating func handle(_ result: RequestResult, of request: RequestHandle) {
        guard let probe = inFlight, probe.handle == request else { return }
        inFlight = nil
        guard case .done = result else { return }
        (readyUntil, unansweredSince) = (probe.sentAt + Self.validity, nil)
    }
}
