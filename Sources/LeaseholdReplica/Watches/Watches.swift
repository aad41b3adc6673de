internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire

/// The watches of this node and the recent events that they are sent.
///
/// Every applied entry is recorded with ``record(_:at:)``. ``deliver(applied:staleness:now:into:)`` then sends events
/// and progress, a limited amount in each turn.
struct Watches: Sendable {
    /// What became of a request to watch.
    enum StartResult: Sendable {
        /// The watch has begun after this position. Its frames have this topic number.
        case started(topic: UInt64, after: EventPosition, isResumed: Bool)
        /// Events after the requested position were discarded. The log now begins after the floor.
        case compacted(after: EventPosition, floor: EventPosition)
    }

    /// The recent events.
    private(set) var log: EventLog
    private(set) var watchers: Watchers
    /// The requests that follow each waiting claim, oldest first. An element is removed when its claim leaves the
    /// queue. Never iterated.
    private var subscribers: [ClaimID: [Requester]] = [:]
    var groupSubscribers = GroupSubscribers()

    init(log: EventLog, watchers: Watchers) {
        self.log = log
        self.watchers = watchers
    }

    var count: Int { watchers.count }

    func count(of connection: ConnectionID) -> Int { watchers[connection]?.watches.count ?? 0 }

    // MARK: Events

    /// Records the index of the cluster's first entry.
    mutating func recordFirstIndex(_ index: LogIndex) { log.firstIndex = index }

    /// Records what an applied entry did to leases.
    mutating func record(_ output: borrowing ApplyOutput, at stamp: EntryStamp) {
        for ordinal in output.events.indices {
            log.append(ordinal, of: output, at: stamp)
            watchers.matchLastEvent(of: log)
        }
    }

    /// Continues after a snapshot that replaced the state. The events before it are not known here.
    mutating func reset(after index: LogIndex) {
        log.reset(after: index)
        watchers.reset(to: log)
        subscribers.removeAll()
    }

    // MARK: Waiting claims

    /// Records that a request follows a waiting claim.
    mutating func follow(_ claim: ClaimID, for requester: Requester) {
        if subscribers[claim]?.count == ReplicaLimits.subscribersPerClaim { subscribers[claim]?.removeFirst() }
        subscribers[claim, default: []].append(requester)
    }

    /// Forgets a claim that has left its queue. Returns the requests that followed it.
    mutating func removeSubscribers(of claim: ClaimID) -> [Requester] {
        subscribers.isEmpty ? [] : subscribers.removeValue(forKey: claim) ?? []
    }

    // MARK: Requests

    /// Begins a watch.
    /// - Parameter applied: The last applied entry. The watch begins after it if the request has no position.
    mutating func start(
        _ request: borrowing WatchRequest, for requester: Requester, ownedBy identity: RawSpan = RawSpan(),
        applied: LogIndex, now: MonotonicTime
    ) -> StartResult {
        let position = request.position ?? .end(of: applied)
        if let floor = log.resyncPosition(after: position) { return .compacted(after: position, floor: floor) }
        let next = log.firstNumber(after: position)
        let isResumed = next < log.end
        let topic = watchers.add(
            requester.correlation, of: requester.connection, to: request.text, isPrefix: request.isPrefix,
            isOfRecords: request.isOfRecords, from: next,
            after: position, ownedBy: identity, log: log, now: now)
        return .started(topic: topic, after: position, isResumed: isResumed)
    }

    /// Counts the bytes that told a client that its watch could not begin.
    mutating func recordSentBytes(_ bytes: Int, to connection: ConnectionID, now: MonotonicTime) {
        watchers.recordSentBytes(bytes, to: connection, now: now)
    }

    /// Ends a watch at its client's request.
    mutating func cancel(_ watch: CorrelationID, of connection: ConnectionID) {
        watchers.remove(watch, of: connection)
    }

    /// Ends all watches of a connection.
    mutating func removeConnection(_ connection: ConnectionID) { watchers.removeConnection(connection) }

    /// Records how many bytes of events a client has acknowledged in total.
    mutating func acknowledge(_ bytes: UInt64, by connection: ConnectionID) {
        watchers.acknowledge(bytes, by: connection)
    }

    // MARK: Delivery

    /// When ``deliver(applied:staleness:now:into:)`` is due.
    var deadline: MonotonicTime { watchers.deadline }

    /// Sends pending events, and tells clients up to which position they have received everything.
    mutating func deliver(
        applied: LogIndex, staleness: Nanoseconds, now: MonotonicTime, into output: inout TurnOutput
    ) {
        watchers.deliverEvents(from: log, now: now, into: &output)
        watchers.sendProgress(applied: applied, staleness: staleness, from: log, now: now, into: &output)
        if watchers.endedWatchCount > 0 { output.hit(.watchCompacted) }
    }

    /// The invariants that do not hold. O(1).
    func violations() -> [String] {
        var found: [String] = []
        if count > ReplicaLimits.watches { found.append("\(count) watches") }
        if log.first > log.end { found.append("the event log ends before it begins") }
        return found
    }
}
