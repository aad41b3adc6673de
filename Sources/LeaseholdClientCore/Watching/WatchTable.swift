import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The watches of a client, and the node that serves them.
///
/// One node serves all watches, so that they need at most one more connection. If it disconnects, falls silent or lags
/// behind, another node continues each watch from its position.
struct WatchTable: Sendable {
    /// The node that serves the watches.
    private struct Server {
        var endpoint: EndpointIndex
        /// When the node was chosen.
        var since: MonotonicTime
        /// Since when the node is behind the position of a watch.
        var laggingSince: MonotonicTime?

        /// When the node has been silent for too long.
        func silenceDeadline(lastReceivedAt: MonotonicTime) -> MonotonicTime {
            Swift.max(lastReceivedAt, since) + ClientTiming.watchTimeout
        }
    }

    private let configuration: ClientConfiguration
    /// Indexed by slot.
    private var watches: [Watch?] = []
    private(set) var count = 0
    private var generation: UInt32 = 0
    private var server: Server?
    /// The position among the endpoints at which the search for a server continues. Nil before the first search.
    private var searchPosition: Int?
    /// No server is chosen before this.
    private var nextSearchAt = MonotonicTime.zero
    /// Nodes that failed to serve the watches, in a row.
    private var failures = 0
    /// Whether the watches have left a node although it was connected, and have not reached another one since. Only then do
    /// they dial a further lane.
    private var hasLeftConnectedNode = false

    init(_ configuration: ClientConfiguration) { self.configuration = configuration }

    // MARK: Watches

    mutating func add(_ scope: WatchScope, after position: EventPosition?) -> WatchHandle {
        generation &+= 1
        let slot = watches.firstIndex { $0 == nil } ?? watches.count
        if slot == watches.count { watches.append(nil) }
        let handle = WatchHandle(slot: UInt32(slot), generation: generation)
        watches[slot] = Watch(handle: handle, scope: scope, position: position)
        if !configuration.trustsWatchPositions { watches[slot]?.unverifiedPosition = position }
        count += 1
        return handle
    }

    mutating func remove(
        _ watch: WatchHandle, _ connections: inout ConnectionPool, _ context: inout ClientContext
    ) {
        guard let slot = slot(of: watch) else { return }
        cancel(slot, &connections, &context)
        watches[slot] = nil
        count -= 1
    }

    mutating func removeAll() {
        watches.removeAll()
        count = 0
        server = nil
    }

    func position(of watch: WatchHandle) -> EventPosition? { slot(of: watch).flatMap { watches[$0]?.position } }

    func confirmedAt(_ watch: WatchHandle) -> MonotonicTime {
        slot(of: watch).flatMap { watches[$0]?.confirmedAt } ?? .zero
    }

    private func slot(of watch: WatchHandle) -> Int? {
        let slot = Int(watch.slot)
        return slot < watches.count && watches[slot]?.handle == watch ? slot : nil
    }

    /// The endpoint that serves at least one watch.
    var servingEndpoint: EndpointIndex? {
        watches.contains { if case .served = $0?.state { true } else { false } } ? server?.endpoint : nil
    }

    /// Whether the leader is wanted, because other nodes have failed to serve the watches.
    var needsLeader: Bool { failures >= 2 && count > 0 }

    // MARK: The server

    /// Chooses a server if there is none, and requests the watches that it does not serve yet.
    /// - Parameter handledUntil: Frames that have arrived since then may still wait in the ``WatchBacklog``.
    /// - Returns: An endpoint whose connection the caller closes.
    mutating func maintain(
        handledUntil: MonotonicTime, _ connections: inout ConnectionPool, _ context: inout ClientContext
    ) -> EndpointIndex? {
        guard count > 0 else {
            server = nil
            return nil
        }
        if server == nil { chooseServer(connections, &context) }
        guard let server else { return nil }
        switch connections.progress(of: server.endpoint) {
        case .idle(let nextDialAt):
            if context.now >= nextDialAt {
                connections.dial(server.endpoint, &context)
            } else {
                serverLost(now: context.now)
            }
        case .connecting(let timesOutAt):
            guard context.now >= timesOutAt else { return nil }
            context.marks.hit(.dialTimedOut)
            return server.endpoint
        case .open(let lastReceivedAt):
            hasLeftConnectedNode = false
            guard context.now < server.silenceDeadline(lastReceivedAt: lastReceivedAt), handledUntil < answerDeadline
            else {
                context.marks.hit(.watchMovedForSilence)
                return move(&connections, &context)
            }
            if hasCompactedWatches {
                if mustAskNextNode(connections) { return move(&connections, &context) }
                for slot in watches.indices where watches[slot]?.state == .compacted { resync(slot, &context.marks) }
            }
            for slot in watches.indices {
                guard case .idle(let until)? = watches[slot]?.state, context.now >= until else { continue }
                request(slot, at: server.endpoint, &connections, &context)
            }
        }
        return nil
    }

    /// When the watches next need attention.
    func nextDeadline(_ connections: ConnectionPool, now: MonotonicTime) -> MonotonicTime {
        guard count > 0 else { return .never }
        let soonest = now + .milliseconds(1)
        guard let server else { return Swift.max(nextSearchAt, soonest) }
        switch connections.progress(of: server.endpoint) {
        case .idle(let nextDialAt): return Swift.max(nextDialAt, soonest)
        case .connecting(let timesOutAt): return timesOutAt
        case .open(let lastReceivedAt):
            var deadline = Swift.min(server.silenceDeadline(lastReceivedAt: lastReceivedAt), answerDeadline)
            for watch in watches {
                if case .idle(let until)? = watch?.state { deadline = Swift.min(deadline, Swift.max(until, soonest)) }
            }
            return deadline
        }
    }

    /// When the node should have answered all requests for watches.
    private var answerDeadline: MonotonicTime {
        watches.reduce(.never) { time, watch in
            guard let watch, watch.state == .requested else { return time }
            return Swift.min(time, watch.requestedAt + ClientTiming.watchTimeout)
        }
    }

    /// Chooses another node at each attempt. After two failures the leader is tried every second time: it is certainly
    /// a member, while a removed node would never report anything again.
    private mutating func chooseServer(_ connections: ConnectionPool, _ context: inout ClientContext) {
        guard context.now >= nextSearchAt, connections.count > 0 else { return }
        func isReachable(_ index: EndpointIndex) -> Bool {
            guard connections.isIdle(index) else { return true }
            let isNeedless = connections.isFurtherLane(index) && !hasLeftConnectedNode
            return !isNeedless && connections.isDialDue(index, now: context.now)
        }
        // While the client looks for a node that still has the next events, it asks all nodes in turn.
        let isLookingForEvents = watches.contains { ($0?.compactedCount ?? 0) > 0 }
        if !isLookingForEvents, failures >= 2, failures % 2 == 0, let leader = connections.leader, isReachable(leader) {
            context.marks.hit(.watchAtLeader)
            server = Server(endpoint: leader, since: context.now)
            return
        }
        // The clients of a gateway share the connection of a lane, so they all begin with the first one.
        let start =
            searchPosition ?? (connections.hasLoneEndpoint ? 0 : context.random.integer(in: 0...connections.count - 1))
        searchPosition = start
        for step in 0..<connections.count {
            let index = connections.endpoint(wrapping: start + step)
            guard isReachable(index) else { continue }
            searchPosition = index.rawValue + 1
            server = Server(endpoint: index, since: context.now)
            return
        }
        nextSearchAt = connections.earliestDialTime
    }

    /// Leaves the server if its connection has ended.
    mutating func handleDisconnection(of endpoint: EndpointIndex, at time: MonotonicTime) {
        if server?.endpoint == endpoint { serverLost(now: time) }
    }

    /// Another node continues the watches from their positions.
    private mutating func serverLost(now: MonotonicTime) {
        server = nil
        failures += 1
        nextSearchAt = now
        for slot in watches.indices {
            if case .idle? = watches[slot]?.state { continue }
            watches[slot]?.state = .idle(until: .zero)
        }
    }

    /// Moves the watches away from a node that is connected but does not serve them.
    /// - Returns: The endpoint, if only a new connection in its place can reach another node. The caller closes the connection.
    private mutating func move(_ connections: inout ConnectionPool, _ context: inout ClientContext) -> EndpointIndex? {
        for slot in watches.indices { cancel(slot, &connections, &context) }
        let previous = server?.endpoint
        serverLost(now: context.now)
        hasLeftConnectedNode = true
        guard let previous, previous != connections.leader, connections.needsReplacement(previous) else { return nil }
        return previous
    }

    // MARK: Requests

    private mutating func request(
        _ slot: Int, at endpoint: EndpointIndex, _ connections: inout ConnectionPool, _ context: inout ClientContext
    ) {
        guard let watch = watches[slot] else { return }
        let correlation = context.nextCorrelation(slot: ClientContext.CorrelationSlot.watch)
        let start = context.outgoing.count
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: ClientTiming.watchTimeout, operation: .watch)
        _ = header.begin(in: &context.outgoing)
        WatchRequest.encode(watch.scope, after: watch.position, into: &context.outgoing)
        FrameWriter.finish(at: start, in: &context.outgoing)
        connections.queueSend(from: start, to: endpoint, &context)
        watches[slot]?.correlation = correlation
        watches[slot]?.state = .requested
        watches[slot]?.requestedAt = context.now
    }

    /// Tells the server that a watch has ended.
    private mutating func cancel(
        _ slot: Int, _ connections: inout ConnectionPool, _ context: inout ClientContext
    ) {
        guard let watch = watches[slot], !watch.isIdle else { return }
        watches[slot]?.state = .idle(until: .zero)
        guard let server, connections.isOpen(server.endpoint) else { return }
        let start = context.outgoing.count
        let correlation = context.nextCorrelation(slot: ClientContext.CorrelationSlot.watch)
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: .zero, operation: .cancelWatch)
        _ = header.begin(in: &context.outgoing)
        CancelWatchRequest(watch: CorrelationID(watch.correlation)).encode(into: &context.outgoing)
        FrameWriter.finish(at: start, in: &context.outgoing)
        connections.queueSend(from: start, to: server.endpoint, &context)
    }

    // MARK: Messages of the server

    /// Handles the answer to a request for a watch.
    /// - Returns: An endpoint whose connection the caller closes.
    mutating func handleAnswer(
        _ answer: borrowing ClientResponseView, from endpoint: EndpointIndex, _ connections: inout ConnectionPool,
        _ context: inout ClientContext
    ) throws(ByteDecodingError) -> EndpointIndex? {
        let correlation = answer.header.correlation.rawValue
        guard server?.endpoint == endpoint,
            let slot = watches.firstIndex(where: { $0?.correlation == correlation && $0?.state == .requested })
        else {
            context.marks.hit(.lateAnswerIgnored)
            return nil
        }
        switch answer.header.kind {
        case .watchStarted:
            let served = try WatchStartedResponse(decoding: answer.body)
            watches[slot]?.state = .served(topic: served.topic)
            guard let watch = watches[slot], watch.position == nil else { return nil }
            watches[slot]?.position = served.position
            context.effects.append(
                .watchUpdated(watch.handle, .begins(after: served.position, isResync: watch.needsResync)))
        case .refused:
            let refusal = try Refusal(decoding: answer.body)
            context.marks.hit(.watchRefused)
            // Each attempt at a node that is not ready may need a new connection, so the delay grows.
            let backoff = refusal.code == .notReady ? Int64(1 + Swift.min(failures, 9)) : 1
            let delay = Swift.max(refusal.retryAfter, .milliseconds(100) * backoff)
            let retryAt = context.now + delay / 2 + context.random.duration(in: .zero...delay)
            watches[slot]?.state = .idle(until: retryAt)
            // If the node serves no watch at all, another node is tried.
            guard watches.allSatisfy({ $0?.isIdle ?? true }) else { return nil }
            let replaceable = move(&connections, &context)
            nextSearchAt = retryAt
            // A node that is not ready may stay so, and a load balancer chooses another one only for a new connection.
            if refusal.code == .notReady { return replaceable }
        case .invalidRequest:
            var reader = ByteReader(answer.body)
            let error = try LeaseError(decoding: &reader)
            if let handle = watches[slot]?.handle { context.effects.append(.watchUpdated(handle, .refused(error))) }
            watches[slot] = nil
            count -= 1
        default: throw .invalid
        }
        return nil
    }

    /// Delivers events to each watch of their topic whose position lies within the range that they cover.
    /// - Returns: False at the limit of the turn. Another call continues with the remaining watches.
    mutating func handleEvents(
        _ events: borrowing WatchedEvents, from endpoint: EndpointIndex, _ context: inout ClientContext
    ) throws(ByteDecodingError) -> Bool {
        guard server?.endpoint == endpoint else { return true }
        for slot in watches.indices {
            guard let watch = watches[slot], watch.state == .served(topic: events.topic),
                let position = watch.position, events.from <= position, position < events.through
            else { continue }
            guard context.watchAllowance > 0 else { return false }
            context.watchAllowance -= events.bytes.byteCount
            let start = context.watchedEvents.count
            try events.forEach(after: position) { context.watchedEvents.append($0) }
            watches[slot]?.position = events.through
            watches[slot]?.compactedCount = 0
            let end = context.watchedEvents.count
            if end > start { context.effects.append(.watchUpdated(watch.handle, .events(start..<end))) }
        }
        return true
    }

    /// Handles a node's report that it has sent all events up to a position, and how current its own state is.
    /// - Returns: An endpoint whose connection the caller closes.
    mutating func handleMark(
        _ mark: WatchProgress, from endpoint: EndpointIndex, receivedAt: MonotonicTime,
        _ connections: inout ConnectionPool,
        _ context: inout ClientContext
    ) -> EndpointIndex? {
        guard server?.endpoint == endpoint else { return nil }
        var isLagging = false
        for slot in watches.indices {
            guard let watch = watches[slot], case .served(let topic) = watch.state, let position = watch.position
            else { continue }
            if position < mark.through { watches[slot]?.position = mark.through }
            if position.index > mark.applied, position != watch.unverifiedPosition {
                isLagging = true
            } else if topic != 0, Swift.max(position, mark.through) >= .end(of: mark.applied) {
                watches[slot]?.confirmedAt = Swift.max(watch.confirmedAt, receivedAt - mark.staleness)
            }
        }
        let laggingSince = isLagging ? server?.laggingSince ?? context.now : nil
        server?.laggingSince = laggingSince
        let lag = laggingSince.map { context.now - $0 } ?? .zero
        // Each failed node gives the next one more time: the whole cluster may be without a leader.
        let tolerance = ClientTiming.watchTimeout * Int64(1 + Swift.min(failures, 9))
        guard mark.staleness >= tolerance || lag >= tolerance else {
            if mark.staleness < ClientTiming.watchTimeout { failures = 0 }
            return nil
        }
        context.marks.hit(.watchMovedForLag)
        return move(&connections, &context)
    }

    // MARK: Discarded events

    /// Handles a node's report that it has discarded the next events of a watch.
    mutating func handleCompaction(
        of correlation: CorrelationID, through floor: EventPosition, from endpoint: EndpointIndex,
        _ marks: inout MarkSet<ClientMark>
    ) {
        guard server?.endpoint == endpoint,
            let slot = watches.firstIndex(where: { $0?.correlation == correlation.rawValue && $0?.isIdle == false })
        else { return }
        if watches[slot]?.state == .served(topic: 0) {
            // The node never sent an event of this watch. Another node may have kept more.
            watches[slot]?.compactedCount += 1
            watches[slot]?.state = .compacted
        } else if let position = watches[slot]?.position, position >= floor {
            // Events for other watches of the same leases have advanced this watch further than the node knows. Request
            // it again from its position (trap 54).
            watches[slot]?.state = .idle(until: .zero)
        } else {
            resync(slot, &marks)
        }
    }

    /// Whether the node has answered for all watches, and has discarded the next events of some.
    private var hasCompactedWatches: Bool {
        watches.allSatisfy { $0?.state != .requested } && watches.contains { $0?.state == .compacted }
    }

    /// Whether to ask another node for the discarded events. At most three nodes are asked. The watches restart at the
    /// last one, because it is known to be ahead of them, and other endpoints may no longer be members.
    private func mustAskNextNode(_ connections: ConnectionPool) -> Bool {
        let asked = watches.reduce(0) { $1?.state == .compacted ? Swift.max($0, $1?.compactedCount ?? 0) : $0 }
        return asked < Swift.min(connections.count, 3)
    }

    /// Restarts a watch with the events from now on, and reports that events were missed.
    private mutating func resync(_ slot: Int, _ marks: inout MarkSet<ClientMark>) {
        marks.hit(.watchResynced)
        forgetPosition(slot)
    }

    private mutating func forgetPosition(_ slot: Int) {
        guard var watch = watches[slot] else { return }
        watch.state = .idle(until: .zero)
        watch.position = nil
        watch.needsResync = true
        watch.compactedCount = 0
        watches[slot] = watch
    }

    /// Restarts all watches in another cluster, whose events have other positions.
    mutating func restartAll() {
        server = nil
        for slot in watches.indices { forgetPosition(slot) }
    }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    var brokenInvariant: String? {
        let active = watches.count { $0 != nil }
        if count != active { return "\(active) watches are counted as \(count)" }
        if server == nil, watches.contains(where: { $0.map { !$0.isIdle } ?? false }) {
            return "a watch without a server"
        }
        return nil
    }
}
