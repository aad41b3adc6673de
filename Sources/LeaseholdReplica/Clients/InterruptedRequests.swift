internal import LeaseholdBase

/// Requests that have lost their leader, until their clients are answered.
///
/// Thousands of requests pile up behind a leader that hangs. A write to each of their connections would delay the
/// election that follows. So the responses go out in slices, like ``LeaderNotices``.
struct InterruptedRequests: Sendable {
    struct Request: Sendable, BitwiseCopyable {
        enum Kind { case proposal, read, forwarded }

        let requester: Requester
        let kind: Kind
    }

    /// Requests beyond this number are answered in the current turn.
    static let maxCount = 1 << 16

    private var requests = Deque<Request>()

    var count: Int { requests.count }

    mutating func append(_ kind: Request.Kind, of requester: Requester) {
        requests.append(Request(requester: requester, kind: kind))
    }

    /// Removes the oldest request.
    mutating func popFirst() -> Request? { requests.popFirst() }
}

extension Replica {
    /// Answers the next slice of interrupted requests. A node that stops answers all of them.
    mutating func respondToInterruptedRequests() {
        let deferrable = stopState == .running ? InterruptedRequests.maxCount : 0
        for _ in 0..<max(configuration.failoverMessagesPerTurn, interrupted.count - deferrable) {
            guard let request = interrupted.popFirst() else { return }
            guard sessions[request.requester.connection] != nil else { continue }
            switch request.kind {
            case .proposal: respondOutcomeUnknown(to: request.requester)
            case .read: respondNotLeader(to: request.requester)
            case .forwarded: respondAttemptOutcomeUnknown(to: request.requester)
            }
        }
    }
}
