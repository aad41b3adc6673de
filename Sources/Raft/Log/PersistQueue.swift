import LeaseholdBase

/// Tracks which changes were submitted to the journal, and which are durable.
///
/// A request in flight may be for entries that were truncated and rewritten since. Its completion must not count for
/// the new entries (trap 17). So a truncation also lowers the index that each request in flight will prove durable. For
/// example, a request for entries up to 9 proves only 5 once the log was truncated after 5. The new entries 6 to 9 are
/// proved by the later request that contains them.
struct PersistQueue: Sendable {
    struct Request: Sendable, BitwiseCopyable {
        var number: PersistNumber
        var issuedIn: Term
        /// The term and vote that are on disk once the request is complete.
        var term: Term
        var votedFor: NodeID?
        /// The index up to which the current log is on disk once the request is complete.
        var lastIndex: LogIndex
        var issuedAt: MonotonicTime
    }

    /// The index up to which the current log is on disk.
    private(set) var durableIndex: LogIndex
    /// The term and vote on disk.
    private(set) var durableState: HardState
    /// The newest request submitted to the journal.
    private(set) var submitted = PersistNumber.zero
    /// The newest request that the journal has completed.
    private(set) var flushed = PersistNumber.zero
    /// The index up to which the current log was submitted to the journal.
    private(set) var submittedIndex: LogIndex
    private var submittedState: HardState
    private var pendingTruncation: LogIndex?
    private var pendingReset: LogPosition?
    private var resetNumber = PersistNumber.zero
    private var inFlight = Deque<Request>()

    init(durable hardState: HardState, lastIndex: LogIndex) {
        durableIndex = lastIndex
        submittedIndex = lastIndex
        durableState = hardState
        submittedState = hardState
    }

    /// When the oldest request in flight was submitted.
    var oldestIssuedAt: MonotonicTime? { inFlight.first?.issuedAt }
    /// Whether a snapshot replaced the log and the journal has not persisted that yet.
    var isResetPending: Bool { pendingReset != nil || resetNumber > flushed }
    /// The number of requests in flight.
    var inFlightCount: Int { inFlight.count }

    /// Records that the log was truncated. Requests in flight no longer prove the entries after the index durable.
    mutating func recordTruncation(after index: LogIndex) {
        durableIndex = min(durableIndex, index)
        if index < submittedIndex {
            submittedIndex = index
            pendingTruncation = min(pendingTruncation ?? index, index)
        }
        for request in 0..<inFlight.count where inFlight[request].lastIndex > index {
            inFlight[request].lastIndex = index
        }
    }

    /// Records that a durable snapshot replaced the log. The log is durable up to the snapshot, and requests in flight
    /// prove nothing more.
    mutating func recordReset(to position: LogPosition) {
        (durableIndex, submittedIndex) = (position.index, position.index)
        (pendingReset, pendingTruncation) = (position, nil)
        for request in 0..<inFlight.count { inFlight[request].lastIndex = position.index }
    }

    /// Creates a request for everything that changed since the last one. Returns nil if nothing has.
    /// - Parameter baseIndex: The index before the cluster's first entry.
    mutating func submit(
        _ state: HardState, baseIndex: LogIndex = .zero, lastIndex: LogIndex, commit: LogIndex, at now: MonotonicTime
    ) -> PersistRequest? {
        let first = max(submittedIndex, baseIndex).next
        guard state != submittedState || pendingTruncation != nil || pendingReset != nil || lastIndex > submittedIndex
        else {
            return nil
        }
        submitted = submitted.next
        let persist = PersistRequest(
            number: submitted, issuedIn: state.term, hardState: state == submittedState ? nil : state,
            resetPosition: pendingReset, truncateAfter: pendingTruncation, entries: first..<max(first, lastIndex.next),
            commit: commit)
        inFlight.append(
            Request(
                number: submitted, issuedIn: state.term, term: state.term, votedFor: state.votedFor,
                lastIndex: lastIndex, issuedAt: now))
        submittedState = state
        submittedIndex = lastIndex
        if pendingReset != nil { resetNumber = submitted }
        (pendingTruncation, pendingReset) = (nil, nil)
        return persist
    }

    /// Records that the journal has completed a request and all before it. Returns false if there is no such request in
    /// flight.
    mutating func complete(_ number: PersistNumber, issuedIn term: Term) -> Bool {
        guard number > flushed, let first = inFlight.first, number >= first.number else { return false }
        let offset = Int(number.rawValue - first.number.rawValue)
        guard offset < inFlight.count else { return false }
        let request = inFlight[offset]
        guard request.issuedIn == term else { return false }
        durableIndex = request.lastIndex
        durableState = HardState(term: request.term, votedFor: request.votedFor)
        flushed = number
        inFlight.removeFirst(offset + 1)
        return true
    }

    func violations(lastIndex: LogIndex) -> [String] {
        var found: [String] = []
        if durableIndex > submittedIndex {
            found.append("durable index \(durableIndex) is after the submitted index \(submittedIndex)")
        }
        if submittedIndex > lastIndex {
            found.append("submitted index \(submittedIndex) is after the last index \(lastIndex)")
        }
        if submitted.rawValue - flushed.rawValue != UInt64(inFlight.count) {
            found.append("\(inFlight.count) requests are in flight between \(flushed) and \(submitted)")
        }
        return found
    }
}
