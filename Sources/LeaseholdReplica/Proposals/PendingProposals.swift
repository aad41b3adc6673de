internal import LeaseStateMachine
internal import LeaseholdBase

/// The sender of a request: where the response goes, and to which attempt it belongs.
struct Requester: Sendable, BitwiseCopyable {
    /// The connection that the request came from.
    var connection: ConnectionID
    /// The number that identifies the attempt on its connection.
    var correlation: CorrelationID
}

/// The commands that this leader has appended and not answered, in the order of their entries.
///
/// A command is answered when its entry is applied *with the term in which it was appended*. Another leader's entry at
/// the same index is another command (traps 15, 16). When leadership is lost, the outcome of all of them is unknown.
struct PendingProposals: Sendable {
    /// A request that waits for an entry.
    struct Request: Sendable, BitwiseCopyable {
        var requester: Requester
        var ticket: Admission.Ticket
        /// What the command may add to the state.
        var growth = PendingGrowth()
        /// How many claims of a renewal entry belong to this request.
        var claimCount = 0
        /// How many of the first claims are answered with their records.
        var wantedRecordCount = 0
    }

    private struct Entry: Sendable, BitwiseCopyable {
        var index: LogIndex
        var term: Term
        /// The number of requests that wait for the entry. Only a renewal entry has more than one.
        var requestCount: Int
    }

    private var entries = Deque<Entry>()
    private var requests = Deque<Request>()
    /// What all commands may add to the state.
    private(set) var growth = PendingGrowth()

    var count: Int { requests.count }
    var isEmpty: Bool { entries.isEmpty }

    /// Adds a command that was appended.
    mutating func add(_ request: Request, index: LogIndex, term: Term) {
        appendEntry(Entry(index: index, term: term, requestCount: 1))
        requests.append(request)
        growth.add(request.growth)
    }

    /// Adds renewals that were appended as one entry.
    mutating func add(_ renewals: [Request], index: LogIndex, term: Term) {
        appendEntry(Entry(index: index, term: term, requestCount: renewals.count))
        for request in renewals { requests.append(request) }
    }

    private mutating func appendEntry(_ entry: Entry) {
        precondition(entries.last.map { $0.index < entry.index } ?? true, "entries are appended in order")
        entries.append(entry)
    }

    /// Removes the requests up to an applied entry, in order.
    /// - Parameter completed: Receives each request, and whether the applied entry is its own. If not, the entry of the
    ///   request was replaced by another leader.
    mutating func complete(index: LogIndex, term: Term, into completed: inout [(request: Request, isApplied: Bool)]) {
        while let entry = entries.first, entry.index <= index {
            entries.removeFirst(1)
            let isApplied = entry.index == index && entry.term == term
            for _ in 0..<entry.requestCount {
                guard let request = requests.popFirst() else { break }
                growth.remove(request.growth)
                completed.append((request, isApplied))
            }
        }
    }

    mutating func removeAll() -> [Request] {
        entries.removeAll()
        growth = PendingGrowth()
        var removed: [Request] = []
        while let request = requests.popFirst() { removed.append(request) }
        return removed
    }

    /// The invariants that do not hold. O(1).
    func violations() -> [String] {
        // Every entry has at least one request.
        entries.count <= requests.count && entries.isEmpty == requests.isEmpty
            ? [] : ["\(requests.count) requests wait for \(entries.count) entries"]
    }
}
