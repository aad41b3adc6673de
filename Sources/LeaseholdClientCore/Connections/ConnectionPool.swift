import LeaseholdBase
import LeaseholdWire

/// The endpoints of a client, their connections, and which of them leads the cluster.
///
/// An endpoint is identified by its index, which stays valid. Nodes report the leader; of two reports the one with the
/// higher term is right. A node that names itself is believed until it refuses a request.
///
/// A client without a connection to the leader sends its requests to a follower, which forwards them. It dials the leader
/// only for a reason (``LeaderDemand``), and pauses after failures (``DirectPath``). The answer to a forwarded request is
/// treated like any other: the validity of a lease counts from this client's sending, and an attempt whose answer is lost
/// stays unknown.
///
/// One address may lead to another node with each connection, for example behind a load balancer. If the connected node
/// can neither serve nor forward requests, another connection may reach one that can. `ConnectionPool+LoneEndpoint.swift`
/// has the rules for a client with only one address.
struct ConnectionPool: Sendable {
    /// After a forwarded request timed out, its follower is not used for this time.
    private static let pauseAfterTimeout = Nanoseconds.seconds(1)
    /// The shortest time between two dials of spare connections. Nobody waits for them.
    private static let spareDialInterval = Nanoseconds.seconds(2)
    /// A leader of an older term is tried after this many such reports in a row: a rollback lowers the term.
    private static let maxStaleReports = 20
    private static let maxRecordedChanges = 64
    /// A lone endpoint has a lane for each node that its name stands for, and at least as many as the usual list.
    private static let minLaneCount = 3

    let configuration: ClientConfiguration
    /// The instance for the next hello.
    var instance: ClientInstance
    private(set) var endpoints: [Endpoint]
    /// The endpoint that gets requests for the leader, while the leader is known.
    private(set) var leader: Int?
    /// The term of the report that named ``leader``.
    private(set) var leaderTerm = Term.zero
    /// The leader according to the newest report, connected or not, and the term of that report.
    private(set) var reportedLeader: Int?
    private(set) var reportedTerm = Term.zero
    /// The node that this report names.
    private(set) var reportedNode: NodeID?

    /// When an attempt last timed out. Nodes that have not answered since may be unreachable too.
    private(set) var lastTimeoutAt = MonotonicTime.zero
    /// Reports that named no usable leader, in a row.
    private var searchFailures = 0
    private var staleReports = 0
    /// Connections that were opened, lost or not established, until a driver takes them.
    private(set) var changes: [ConnectionChange] = []
    /// Where the search for a node to dial continues.
    private var searchCursor = 0
    /// No spare connection is dialed before this.
    private var spareDialsPausedUntil = MonotonicTime.zero
    /// When the next spare connection is dialed. Nil while none is planned.
    private var spareDialAt: MonotonicTime?
    /// The dials of spare connections since a connection last ended.
    private var spareDialCount = 0
    var dialTiming: DialTiming
    var demand: LeaderDemand
    /// How long the client can wait for a slow node: while it only renews, or has long waited for a lease. Otherwise zero.
    var patience = Nanoseconds.zero
    /// The longest silence that the deadline of the newest renewal allows.
    var affordableSilence = Nanoseconds.max
    /// Whether the client needs no connection until its next renewal. That spreads the dials after a node has failed.
    var connectsOnDemand = false
    /// The endpoint that was the first to answer the last renewal of managed leases.
    var renewalEndpoint: Int?

    init(_ configuration: ClientConfiguration, instance: ClientInstance, _ random: inout RandomSource) {
        (self.configuration, self.instance) = (configuration, instance)
        endpoints = configuration.endpoints.prefix(ClientLimits.endpoints).map {
            Endpoint(address: $0, isDiscovered: false)
        }
        if endpoints.count > 1, !configuration.beginsAtFirstEndpoint {
            searchCursor = random.integer(in: 0...endpoints.count - 1)
        }
        dialTiming = DialTiming(configuration)
        demand = LeaderDemand(prefersLeader: configuration.prefersLeader, &random)
        addLanes(upTo: Self.minLaneCount)
    }

    /// Lists a lone endpoint so many times, as far as there is room.
    private mutating func addLanes(upTo count: Int) {
        #if PLANTED_BUGS
        if planted(.loneEndpointHasOneConnection) { return }
        #endif
        while hasLoneEndpoint, endpoints.indices.count(where: isLane) < count, endpoints.count < ClientLimits.endpoints
        {
            endpoints.append(Endpoint(address: endpoints[0].address, isDiscovered: false))
        }
    }

    /// Returns the endpoint at an address, and adds it if there is room.
    ///
    /// In a full table it replaces a discovered endpoint that is not connected.
    /// - Parameter isPinned: Whether a request waits for the endpoint. Such endpoints are not replaced.
    mutating func endpoint(at address: String, isPinned: (Int) -> Bool) -> Int? {
        if let known = endpoints.firstIndex(where: { $0.address == address }) { return known }
        if endpoints.count < ClientLimits.endpoints {
            endpoints.append(Endpoint(address: address, isDiscovered: true))
            return endpoints.count - 1
        }
        for index in endpoints.indices
        where endpoints[index].isDiscovered && endpoints[index].isIdle && !isPinned(index) {
            let generation = endpoints[index].dialGeneration &+ 1
            endpoints[index] = Endpoint(address: address, isDiscovered: true)
            endpoints[index].dialGeneration = generation
            return index
        }
        return nil
    }

    // MARK: Connections

    /// Dials an endpoint, unless it is connected or being dialed.
    mutating func dial(_ index: Int, _ context: inout ClientContext) {
        guard endpoints[index].isIdle else { return }
        context.counts.dials += 1
        endpoints[index].dialTimeout = dialTiming.timeout
        endpoints[index].dialGeneration &+= 1
        endpoints[index].state = .dialing(since: context.now)
        context.effects.append(.dial(dialID(index), address: endpoints[index].address))
    }

    private func dialID(_ index: Int) -> DialID {
        DialID(slot: UInt32(index), dial: endpoints[index].dialGeneration)
    }

    /// Sends the hello over a new connection.
    mutating func beginHandshake(
        _ index: Int, over connection: ConnectionID, resolved: ResolvedName? = nil, cluster: ClusterID,
        proof: IdentityProof? = nil, _ context: inout ClientContext
    ) {
        if isLane(index), let resolved { addLanes(upTo: ResolvedName.nodeCount(of: resolved.addresses)) }
        endpoints[index].resolvedName = resolved
        endpoints[index].aliases = []
        endpoints[index].state = .handshaking(connection, since: context.now)
        (endpoints[index].watchBytesReceived, endpoints[index].watchBytesAcknowledged) = (0, 0)
        let start = context.outgoing.count
        let expected = endpoints[index].omitsClusterInHello ? ClusterID.uninitialized : cluster
        ClientHello(cluster: expected, instance: instance, proof: proof)
            .encodeFrame(into: &context.outgoing)
        queueSend(from: start, to: index, &context)
    }

    /// Completes the handshake.
    mutating func open(_ index: Int, _ connection: ConnectionID, _ welcome: ServerHello, now: MonotonicTime) {
        endpoints[index].state = .open(connection)
        recordChange(.opened, of: index)
        dialTiming.recordSuccess()
        if let node = endpoints[index].node, node != welcome.node { endpoints[index].hasChangedNodes = true }
        endpoints[index].node = welcome.node
        endpoints[index].identity = welcome.identity
        (endpoints[index].forwardingPausedUntil, endpoints[index].forwardingFailures) = (.zero, 0)
        endpoints[index].nextPingAt = now
    }

    /// Closes a connection in its handshake, because the client already has one to the same node.
    mutating func closeDuplicate(
        _ index: Int, of original: Int, shortestTTL: Nanoseconds?, _ context: inout ClientContext
    ) {
        context.marks.hit(.duplicateConnectionClosed)
        close(index, &context)
        endpoints[index].state = .idle
        endpoints[index].node = endpoints[original].node
        endpoints[index].lastSendEffect = -1
        // The client has dialed because of a failure, which may lie in the original connection.
        let timeUntilDead = timeUntilDead(original, now: context.now)
        if endpoints[original].ping == nil { ping(original, shortestTTL: shortestTTL, &context) }
        let address = endpoints[index].reachedAddress
        let isNewAlias = address != endpoints[original].reachedAddress && !endpoints[original].aliases.contains(address)
        if isNewAlias, endpoints[original].aliases.count < AddressRotation.maxAddresses {
            // The next dial avoids this address, so it needs no pause.
            return endpoints[original].aliases.append(address)
        }
        let pause = Swift.min(reconnectDelay(index, shortestTTL: shortestTTL, &context.random), timeUntilDead)
        for other in endpoints.indices where other == index || isFurtherLane(other) {
            endpoints[other].nextDialAt = context.now + pause
            endpoints[other].reconnectCount += 1
        }
    }

    /// Tells the driver to close the connection, or to cancel the dial. ``markDisconnected(_:at:shortestTTL:_:)``
    /// follows.
    func close(_ index: Int, _ context: inout ClientContext) {
        if let connection = endpoints[index].connection {
            context.effects.append(.close(connection))
        } else if case .dialing = endpoints[index].state {
            context.effects.append(.cancelDial(dialID(index)))
        }
    }

    /// Closes all connections for good.
    mutating func closeAll(_ context: inout ClientContext) {
        for index in endpoints.indices {
            close(index, &context)
            (endpoints[index].state, endpoints[index].ping, endpoints[index].isLeader) = (.idle, nil, false)
            endpoints[index].dialGeneration &+= 1
        }
        leader = nil
    }

    /// Records the end of a connection or a dial, and schedules the next dial with a random delay.
    /// - Parameters:
    ///   - time: When it ended. A timeout that is noticed late counts from its deadline.
    ///   - shortestTTL: The shortest TTL of the client's leases, if it has any.
    mutating func markDisconnected(
        _ index: Int, at time: MonotonicTime, shortestTTL: Nanoseconds?, _ context: inout ClientContext
    ) {
        let wasOpen = endpoints[index].openConnection != nil
        recordChange(wasOpen ? .closed : .failed, of: index)
        spareDialAt = nil
        if wasOpen {
            spareDialCount = 0
            // Otherwise all clients of a failed node would turn to the same one.
            searchCursor = index + context.random.integer(in: 1...Swift.max(endpoints.count - 1, 1))
        }
        endpoints[index].state = .idle
        (endpoints[index].knowsLeader, endpoints[index].reconnectAt) = (false, .never)
        if !wasOpen {
            endpoints[index].triedAt = context.now
            // Another node may have taken over a configured address. The client must be able to start there again.
            if !endpoints[index].isDiscovered { endpoints[index].expectedNode = nil }
        }
        endpoints[index].dialGeneration &+= 1
        endpoints[index].isLeader = false
        endpoints[index].ping = nil
        endpoints[index].lastSendEffect = -1
        endpoints[index].dialFailures += 1
        var backoff = ClientTiming.dialBackoff
        // A dial must not wait for longer than the retry of a renewal.
        if let ttl = shortestTTL ?? configuration.callerTTL { backoff.longest = Swift.min(backoff.longest, ttl / 10) }
        let delay = backoff.delay(afterFailures: endpoints[index].dialFailures, &context.random)
        endpoints[index].nextDialAt = time + delay
        if leader == index || reportedLeader == index { recordDirectPathFailure(index, at: time, &context) }
        guard leader == index else { return }
        leader = nil
        // What other nodes have reported is older than the end of this connection: the leader may be gone.
        if wasOpen { for other in endpoints.indices { endpoints[other].knowsLeader = false } }
    }

    /// Records a change for the driver. If no driver takes the changes, only the last ones are kept.
    private mutating func recordChange(_ kind: ConnectionChange.Kind, of index: Int) {
        if changes.count >= Self.maxRecordedChanges { changes.removeFirst() }
        changes.append(ConnectionChange(kind: kind, address: endpoints[index].address))
    }

    /// Returns the changes since the last call.
    mutating func takeChanges() -> [ConnectionChange] {
        guard !changes.isEmpty else { return [] }
        defer { changes.removeAll(keepingCapacity: true) }
        return changes
    }

    /// Adds the bytes after an offset to what is sent to an endpoint. Adjacent bytes become one effect.
    mutating func queueSend(from start: Int, to index: Int, _ context: inout ClientContext) {
        guard let connection = endpoints[index].connection else { return }
        let (last, end) = (endpoints[index].lastSendEffect, context.outgoing.count)
        if last >= 0, last < context.effects.count, case .send(connection, let range) = context.effects[last],
            range.upperBound == start
        {
            context.effects[last] = .send(connection, range.lowerBound..<end)
        } else {
            endpoints[index].lastSendEffect = context.effects.count
            context.effects.append(.send(connection, start..<end))
        }
    }

    /// The driver processes the effects now. Bytes that were added to one of them later would never be sent.
    mutating func finishSends() { for index in endpoints.indices { endpoints[index].lastSendEffect = -1 } }

    // MARK: Liveness

    /// Records that a frame arrived.
    /// - Parameter isAnswer: False for a frame that the node sends without a request.
    mutating func recordContact(with index: Int, isAnswer: Bool = true, now: MonotonicTime) {
        endpoints[index].lastReceivedAt = now
        if isAnswer { endpoints[index].lastAnsweredAt = now }
        // The connection works, although the answer to the ping may take longer than a short lease allows.
        if let ping = endpoints[index].ping {
            let limit = ping.sentAt + configuration.dialTimeout * 3
            endpoints[index].ping?.expiresAt = Swift.max(ping.expiresAt, limit)
        }
    }

    mutating func recordAnswer(from index: Int) {
        endpoints[index].breaker.recordSuccess()
        endpoints[index].dialFailures = 0
    }

    /// Records that a connection was lost with a request in flight.
    mutating func recordFailure(of index: Int, at time: MonotonicTime, _ context: inout ClientContext) {
        endpoints[index].breaker.recordFailure(now: time, &context.random)
    }

    /// Lets a request pass the circuit breaker of an endpoint.
    mutating func admitRequest(to index: Int, timeout: Nanoseconds, now: MonotonicTime) {
        _ = endpoints[index].breaker.admit(now: now, waiting: timeout)
    }

    /// Sends a ping. The answer shows that the connection works, and reports the leader.
    /// - Parameter shortestTTL: While leases exist, a dead connection has to be replaced in time to renew them (trap
    ///   62).
    mutating func ping(_ index: Int, shortestTTL: Nanoseconds?, _ context: inout ClientContext) {
        var timeout = configuration.dialTimeout * 3
        if let ttl = shortestTTL ?? configuration.callerTTL {
            timeout = Swift.min(timeout, Swift.max(ttl / 4, .milliseconds(125)))
        }
        let correlation = context.nextCorrelation(slot: ClientContext.CorrelationSlot.ping)
        let start = context.outgoing.count
        Ping(correlation: CorrelationID(correlation)).encodeFrame(into: &context.outgoing)
        queueSend(from: start, to: index, &context)
        endpoints[index].ping = Endpoint.PendingPing(
            correlation: correlation, sentAt: context.now, expiresAt: context.now + timeout)
    }

    /// Asks the connected nodes for the leader, as far as that is due.
    mutating func pingConnectedNodes(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        for index in endpoints.indices
        where endpoints[index].openConnection != nil && endpoints[index].ping == nil
            && context.now >= endpoints[index].nextPingAt
        {
            ping(index, shortestTTL: shortestTTL(), &context)
        }
    }

    /// Handles the answer to a ping. Returns false if no such ping is pending.
    mutating func handlePong(_ correlation: CorrelationID, from index: Int) -> Bool {
        guard endpoints[index].ping?.correlation == correlation.rawValue else { return false }
        endpoints[index].ping = nil
        endpoints[index].dialFailures = 0
        return true
    }

    /// Records that an endpoint did not answer a request in time.
    ///
    /// Nothing happens if the endpoint has answered anything since: it is only slow with this request.
    mutating func recordTimeout(of attempt: Attempt, _ context: inout ClientContext) {
        let index = attempt.endpoint
        guard endpoints[index].openConnection == attempt.connection, endpoints[index].lastAnsweredAt <= attempt.sentAt
        else { return }
        context.marks.hit(.attemptTimedOut)
        suspectConnections(now: context.now)
        endpoints[index].breaker.recordFailure(now: context.now, &context.random)
        if endpoints[index].breaker.admitsAt != nil { context.marks.hit(.breakerOpened) }
        endpoints[index].isLeader = false
        guard leader == index else { return }
        leader = nil
        endpoints[index].nextPingAt = context.now
        recordDirectPathFailure(
            index, pausingAtLeast: DirectPath.pauseAfterTimeout, at: context.now, &context)
    }

    /// Whether any node has ever completed a handshake. Until then, there is no follower to turn to.
    private var hasReachedNode: Bool { endpoints.contains { $0.node != nil } }

    /// Pings all connected nodes soon: what cuts a client off from one node often cuts it off from others.
    mutating func suspectConnections(now: MonotonicTime) {
        guard hasReachedNode else { return }
        lastTimeoutAt = now
        for index in endpoints.indices { endpoints[index].nextPingAt = Swift.min(endpoints[index].nextPingAt, now) }
    }

    // MARK: Leader

    /// What a report about the leader changes for the client.
    enum ReportResult {
        case unchanged
        /// Requests go to another endpoint, or to the leader of another term.
        case leaderChanged
        /// The node knows no leader.
        case leaderUnknown
    }

    /// Handles a node's report about the leader.
    /// - Parameter isPinned: Whether a request waits for an endpoint, which must not be replaced then.
    mutating func handleReport(
        _ hint: LeaderHint, from index: Int, isPinned: (Int) -> Bool, _ context: inout ClientContext
    ) -> ReportResult {
        postponePing(index, &context)
        if hint.node != nil { staleReports = hint.term < leaderTerm ? staleReports + 1 : 0 }
        if staleReports > Self.maxStaleReports { (leaderTerm, reportedTerm, staleReports) = (.zero, .zero, 0) }
        let isCurrent = hint.term >= leaderTerm
        endpoints[index].knowsLeader = isCurrent && hint.node != nil && hint.node != endpoints[index].node
        guard let node = hint.node else {
            endpoints[index].isLeader = false
            if leader == index { leader = nil }
            demand.recordUselessNode(now: context.now)
            return .leaderUnknown
        }
        // A term that is older than one with a known leader is over. A node that was paused may not know that yet.
        if isCurrent, node == endpoints[index].node {
            setReportedLeader(index, hint)
            return follow(index, hint.term, &context)
        }
        endpoints[index].isLeader = false
        if leader == index { leader = nil }
        guard isCurrent else {
            context.marks.hit(.staleHintIgnored)
            return .unchanged
        }
        let reported = endpoint(of: node, at: hint.clientAddress, isPinned: isPinned)
        setReportedLeader(reported, hint)
        // A node may name a dead leader until it notices.
        guard let reported, !endpoints[reported].isIdle || context.now >= endpoints[reported].nextDialAt
        else { return .unchanged }
        context.marks.hit(.hintFollowed)
        return follow(reported, hint.term, &context)
    }

    private mutating func endpoint(of node: NodeID, at address: String, isPinned: (Int) -> Bool) -> Int? {
        if let known = endpoints.firstIndex(where: { $0.node == node && $0.openConnection != nil }) { return known }
        guard !address.isEmpty else { return endpoints.firstIndex { $0.node == node } }
        guard let index = endpoint(at: address, isPinned: isPinned) else { return nil }
        endpoints[index].expectedNode = mayReachAnotherNode(index) ? nil : node
        return index
    }

    private mutating func setReportedLeader(_ index: Int?, _ hint: LeaderHint) {
        guard hint.term >= reportedTerm else { return }
        if hint.term > reportedTerm { demand.restartWait() }
        // The history of the direct path belongs to the node as a leader.
        if let index, reportedLeader != index { endpoints[index].directPath = DirectPath() }
        (reportedLeader, reportedTerm, reportedNode) = (index, hint.term, hint.node)
    }

    private mutating func follow(_ index: Int, _ term: Term, _ context: inout ClientContext) -> ReportResult {
        let isNew = leader != index || leaderTerm != term
        if let leader, leader != index { endpoints[leader].isLeader = false }
        (leader, leaderTerm) = (index, term)
        if isNew { for other in endpoints.indices { endpoints[other].reconnectAt = .never } }
        endpoints[index].isLeader = true
        if endpoints[index].openConnection != nil, endpoints[index].directPath.recordUse(now: context.now) {
            context.marks.hit(.directPathRestored)
        }
        searchFailures = 0
        return isNew ? .leaderChanged : .unchanged
    }

    private mutating func postponePing(_ index: Int, _ context: inout ClientContext) {
        searchFailures += 1
        let delay = ClientTiming.leaderSearchBackoff.delay(afterFailures: searchFailures, &context.random)
        endpoints[index].nextPingAt = context.now + Swift.max(delay, patientPause, .milliseconds(1))
    }

    /// Dials the next endpoint while no leader is known, unless a dial that began recently may still succeed.
    mutating func dialNext(_ context: inout ClientContext) {
        guard !endpoints.isEmpty, hedgeEnd(now: context.now) == nil else { return }
        var next: Int?
        for step in endpoints.indices {
            let index = (searchCursor + step) % endpoints.count
            guard endpoints[index].isIdle, context.now >= nextDialTime(index) else { continue }
            if let next, dialRank(next) <= dialRank(index) { continue }
            next = index
        }
        guard let next else { return }
        searchCursor = next + 1
        dial(next, &context)
    }

    // MARK: Spare connection

    /// The node to dial for a spare connection, and when. Nil if there is such a connection, or no other node is known.
    var nextSpareDial: (endpoint: Int, at: MonotonicTime)? {
        guard let current = endpoints.firstIndex(where: { $0.openConnection != nil }) else { return nil }
        var next: Int?
        for step in endpoints.indices {
            let index = (searchCursor + step) % endpoints.count
            // A node can have several addresses.
            guard endpoints[index].node != endpoints[current].node, !isFurtherLane(index) else { continue }
            guard endpoints[index].isIdle else { return nil }
            // The end of a connection alone does not count. Otherwise a node would get no clients after its restart.
            if let next, Swift.max(endpoints[next].dialFailures, 1) <= Swift.max(endpoints[index].dialFailures, 1) {
                continue
            }
            next = index
        }
        return next.map { ($0, Swift.max(endpoints[$0].nextDialAt, spareDialAt ?? .zero)) }
    }

    /// Plans a connection to a second node, and dials it when that is due.
    mutating func dialSpare(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        guard let next = nextSpareDial else { return spareDialAt = nil }
        guard spareDialAt != nil else {
            let delays = DialTiming.spareDelays(afterFailures: spareDialCount, shortestTTL: shortestTTL())
            let delay = context.random.duration(in: delays)
            spareDialAt = Swift.max(context.now + delay, spareDialsPausedUntil)
            // This spreads the clients over the nodes.
            searchCursor = context.random.integer(in: 0...endpoints.count - 1)
            return
        }
        guard context.now >= next.at else { return }
        context.marks.hit(.spareDialed)
        spareDialCount += 1
        (spareDialAt, spareDialsPausedUntil) = (nil, context.now + Self.spareDialInterval)
        dial(next.endpoint, &context)
        endpoints[next.endpoint].dialTimeout = dialTiming.longestTimeout
    }

    // MARK: Direct path and forwarding

    /// Records that the direct path to the leader failed.
    mutating func recordDirectPathFailure(
        _ index: Int, pausingAtLeast pause: Nanoseconds = .zero, at time: MonotonicTime, _ context: inout ClientContext
    ) {
        guard hasReachedNode else { return }
        endpoints[index].directPath.recordFailure(pausingAtLeast: pause, now: time, &context.random)
    }

    /// Tries the direct path to the leader from time to time while followers forward requests.
    mutating func probeDirectPath(shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext) {
        guard let index = leader ?? reportedLeader, context.now >= nextDirectPathProbe(index) else { return }
        if endpoints[index].isIdle {
            dial(index, &context)
        } else if endpoints[index].openConnection != nil, endpoints[index].ping == nil {
            ping(index, shortestTTL: shortestTTL(), &context)
        }
    }

    /// Stops using a follower for a while after it failed to forward a request.
    mutating func pauseForwarding(_ index: Int, isTimeout: Bool = false, _ context: inout ClientContext) {
        endpoints[index].forwardingFailures += 1
        if !isTimeout { demand.recordUselessNode(now: context.now) }
        let delay = ClientTiming.leaderSearchBackoff.delay(
            afterFailures: endpoints[index].forwardingFailures, &context.random)
        let shortest: Nanoseconds = isTimeout ? Self.pauseAfterTimeout : .milliseconds(1)
        endpoints[index].forwardingPausedUntil = context.now + Swift.max(shortest, delay)
    }

    /// Schedules a reconnection to the address of a node that can neither serve nor forward requests, if that may reach
    /// another node.
    mutating func scheduleReconnection(
        _ index: Int, shortestTTL: @autoclosure () -> Nanoseconds?, _ context: inout ClientContext
    ) {
        guard endpoints[index].node != nil, endpoints[index].reconnectAt == .never,
            mayReachAnotherNode(index)
        else { return }
        endpoints[index].reconnectAt = context.now + reconnectDelay(index, shortestTTL: shortestTTL(), &context.random)
    }

    /// Records that a node served or forwarded a request.
    mutating func recordUsefulAnswer(from index: Int, isFromLeader: Bool) {
        demand.recordAnswer(isFromLeader: isFromLeader)
        dialTiming.recordAnswer()
        (endpoints[index].reconnectAt, endpoints[index].reconnectCount) = (.never, 0)
        endpoints[index].forwardingFailures = 0
        endpoints[index].refusesRenewals = false
        guard isLane(index) else { return }
        // The address works. At the next silence, any lane may be dialed at once.
        for lane in endpoints.indices where isLane(lane) {
            endpoints[lane].dialFailures = 0
            endpoints[lane].reconnectCount = 0
            endpoints[lane].nextDialAt = .zero
        }
    }

    mutating func recordRefusedRenewal(at index: Int) { endpoints[index].refusesRenewals = true }

    /// Handles a reconnection that is due.
    /// - Returns: Whether the caller closes the connection.
    mutating func beginReconnection(_ index: Int, _ context: inout ClientContext) -> Bool {
        endpoints[index].reconnectAt = .never
        guard needsReplacement(index) else { return false }
        context.marks.hit(.reconnectedElsewhere)
        // Lanes share the pause. Otherwise each of them would cause handshakes for as long as an outage lasts.
        for other in endpoints.indices where other == index || isLane(other) {
            endpoints[other].reconnectAt = .never
            endpoints[other].reconnectCount += 1
        }
        return true
    }

    // MARK: Clusters

    /// Records that a node has named its cluster.
    /// - Parameter isServing: Whether that is the client's cluster, and the node knows a leader.
    mutating func recordCluster(of index: Int, isServing: Bool, now: MonotonicTime) {
        endpoints[index].triedAt = now
        if isServing { endpoints[index].omitsClusterInHello = false }
    }

    /// Lets the next hello ask for the node's cluster instead of naming one.
    mutating func askForCluster(_ index: Int) {
        endpoints[index].triedAt = nil
        // Any lane may be the next to reach this node.
        for other in endpoints.indices where other == index || isLane(other) {
            endpoints[other].omitsClusterInHello = true
        }
    }

    /// Forgets everything that was reported about another cluster.
    mutating func reset(forClusterOf current: Int?) {
        (leader, leaderTerm, searchFailures) = (nil, .zero, 0)
        (reportedLeader, reportedTerm, reportedNode) = (nil, .zero, nil)
        for index in endpoints.indices {
            (endpoints[index].node, endpoints[index].isLeader, endpoints[index].omitsClusterInHello) = (
                nil, false, false
            )
            (endpoints[index].knowsLeader, endpoints[index].expectedNode) = (false, nil)
            if index != current { endpoints[index].triedAt = nil }
        }
    }

    // MARK: Watches

    /// Counts bytes of watched events.
    mutating func recordWatchBytes(_ count: Int, from index: Int) {
        endpoints[index].watchBytesReceived += UInt64(count)
    }

    /// Acknowledges the bytes of watched events, so that the node sends more, if at least so many are pending.
    mutating func acknowledgeWatchBytes(from index: Int, atLeast minimum: UInt64, _ context: inout ClientContext) {
        let pending = endpoints[index].watchBytesReceived - endpoints[index].watchBytesAcknowledged
        guard pending >= minimum else { return }
        let start = context.outgoing.count
        PushAcknowledgement(bytes: endpoints[index].watchBytesReceived).encodeFrame(into: &context.outgoing)
        endpoints[index].watchBytesAcknowledged = endpoints[index].watchBytesReceived
        queueSend(from: start, to: index, &context)
    }
}
