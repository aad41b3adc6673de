import LeaseholdBase
import LeaseholdWire

/// The endpoints of a client, and their connections.
///
/// This file opens and closes connections when it is told to. The pool's other files have one topic each:
///
/// - `+Routing`: to which node an attempt goes.
/// - `+Leader`: which node leads.
/// - `+Liveness`: when a silent connection counts as dead.
/// - `+Dialing`: which endpoint is dialed, once `ClientCore+Dialing.swift` wants another connection.
/// - `+LoneEndpoint`: several connections to one address.
/// - `+Deadlines`: when the connections next need a turn.
///
/// Only these files use ``endpoints``. All other code asks the pool. Swift cannot express that, so a test checks it.
struct ConnectionPool: Sendable {
    private static let maxRecordedChanges = 64

    let configuration: ClientConfiguration
    /// No row is ever removed. But a full pool gives the row of an unused endpoint to a new address.
    var endpoints: [PooledEndpoint]
    var leadership = LeaderTracker()
    var demand: LeaderDemand
    var dialPlan: DialPlan
    var dialTiming: DialTiming
    var routeHistory = RouteHistory()

    /// The instance for the next hello.
    private(set) var instance: ClientInstance
    /// How long the client can wait for a slow node. Timeouts and pauses grow with it. Zero for a client with a caller that
    /// waits for an answer.
    private(set) var slowNodeTolerance = Nanoseconds.zero
    /// The longest silence that leaves the newest managed renewal time for a second attempt.
    private(set) var affordableSilence = Nanoseconds.max
    /// Connections that were opened, lost or not established, until a driver takes them.
    private var changes: [ConnectionChange] = []
    private let addressOnlyMarker = AddressOnlyMarker()

    init(_ configuration: ClientConfiguration, instance: ClientInstance, _ random: inout RandomSource) {
        self.configuration = configuration
        self.instance = instance
        endpoints = configuration.endpoints.prefix(ClientLimits.endpoints).map {
            PooledEndpoint(address: $0, isDiscovered: false)
        }
        dialPlan = DialPlan(endpointCount: endpoints.count, beginsAtFirst: configuration.beginsAtFirstEndpoint, &random)
        dialTiming = DialTiming(configuration)
        demand = LeaderDemand(prefersLeader: configuration.prefersLeader, &random)
        addLanes(upTo: Self.minLaneCount)
    }

    mutating func setInstance(_ instance: ClientInstance) { self.instance = instance }
    mutating func setSlowNodeTolerance(_ tolerance: Nanoseconds) { slowNodeTolerance = tolerance }
    mutating func setAffordableSilence(_ silence: Nanoseconds) { affordableSilence = silence }

    // MARK: Questions

    var indices: TableIndices<PooledEndpoint> { endpoints.rows }
    var count: Int { endpoints.count }
    /// The addresses of all endpoints, configured and discovered.
    var addresses: [String] { endpoints.map(\.address) }
    /// Whether any connection is open.
    var isConnected: Bool { endpoints.contains(where: \.isOpen) }

    /// The endpoint at a position, for a search that wraps around. There must be an endpoint.
    func endpoint(wrapping position: Int) -> EndpointIndex { endpoints.row(wrapping: position) }

    /// The endpoint of a connection that is open or in its handshake.
    func endpoint(of connection: ConnectionID) -> EndpointIndex? { endpoints.firstRow { $0.connection == connection } }

    /// The endpoint of a dial that is still wanted.
    func endpoint(of dial: DialID) -> EndpointIndex? {
        guard let index = dial.endpoint, index.rawValue < endpoints.count else { return nil }
        return endpoints[index].isDialing && endpoints[index].dialGeneration == dial.generation ? index : nil
    }

    func address(of index: EndpointIndex) -> String { endpoints[index].address }
    /// The connection of an endpoint, open or in its handshake.
    func connection(at index: EndpointIndex) -> ConnectionID? { endpoints[index].connection }
    func isOpen(_ index: EndpointIndex) -> Bool { endpoints[index].isOpen }
    func isIdle(_ index: EndpointIndex) -> Bool { endpoints[index].isIdle }
    /// The node to which an endpoint has an open connection.
    func connectedNode(at index: EndpointIndex) -> NodeID? { isOpen(index) ? endpoints[index].node : nil }
    /// The only node that is accepted at an endpoint, if another node has directed the client there.
    func expectedNode(at index: EndpointIndex) -> NodeID? { endpoints[index].expectedNode }
    /// The client's identity, as the node at an endpoint has verified it.
    func identity(at index: EndpointIndex) -> String { endpoints[index].identity }

    /// How far the connection of an endpoint has got.
    enum Progress {
        case idle(nextDialAt: MonotonicTime)
        /// The dial or the handshake is under way. Its timeout here allows nothing for a slow node.
        case connecting(timesOutAt: MonotonicTime)
        case open(lastReceivedAt: MonotonicTime)
    }

    func progress(of index: EndpointIndex) -> Progress {
        switch endpoints[index].state {
        case .idle: .idle(nextDialAt: endpoints[index].nextDialAt)
        case .dialing(let since), .handshaking(_, let since):
            .connecting(timesOutAt: since + endpoints[index].dialTimeout)
        case .open: .open(lastReceivedAt: endpoints[index].lastReceivedAt)
        }
    }

    // MARK: Endpoints

    /// Returns the endpoint at an address, and adds it if necessary. Nil if there is no room.
    ///
    /// In a full pool, it replaces a discovered endpoint that is not connected.
    /// - Parameter isPinned: Whether a request waits for an endpoint. Such endpoints are not replaced.
    mutating func findOrAddEndpoint(at address: String, isPinned: (EndpointIndex) -> Bool) -> EndpointIndex? {
        if let known = endpoints.firstRow(where: { $0.address == address }) { return known }
        if endpoints.count < ClientLimits.endpoints {
            return endpoints.appendRow(PooledEndpoint(address: address, isDiscovered: true))
        }
        guard let unused = indices.first(where: { endpoints[$0].isDiscovered && isIdle($0) && !isPinned($0) })
        else { return nil }
        endpoints[unused] = PooledEndpoint(address: address, replacing: endpoints[unused])
        return unused
    }

    // MARK: Opening connections

    /// Dials an endpoint, unless it is connected or being dialed.
    /// - Parameter timeout: Replaces that of the ``DialTiming``.
    mutating func dial(_ index: EndpointIndex, timeout: Nanoseconds? = nil, _ context: inout ClientContext) {
        guard isIdle(index) else { return }
        context.counts.dials += 1
        endpoints[index].beginDial(timeout: timeout ?? dialTiming.timeout, now: context.now)
        context.effects.append(.dial(dialID(of: index), address: address(of: index)))
    }

    private func dialID(of index: EndpointIndex) -> DialID {
        DialID(endpoint: index, generation: endpoints[index].dialGeneration)
    }

    /// Sends the hello over a new connection.
    mutating func beginHandshake(
        _ index: EndpointIndex, over connection: ConnectionID, resolved: ResolvedName? = nil, cluster: ClusterID,
        proof: IdentityProof? = nil, _ context: inout ClientContext
    ) {
        if isLane(index), let resolved { addLanes(upTo: ResolvedName.nodeCount(of: resolved.addresses)) }
        endpoints[index].beginHandshake(over: connection, resolved: resolved, now: context.now)
        let start = context.outgoing.count
        let expected = endpoints[index].omitsClusterInHello ? ClusterID.uninitialized : cluster
        ClientHello(cluster: expected, instance: instance, proof: proof).encodeFrame(into: &context.outgoing)
        queueSend(from: start, to: index, &context)
    }

    /// Completes the handshake.
    mutating func open(_ index: EndpointIndex, _ connection: ConnectionID, _ welcome: ServerHello, now: MonotonicTime) {
        endpoints[index].open(connection, welcome, now: now)
        recordChange(.opened, of: index)
        dialTiming.recordSuccess()
    }

    // MARK: Closing connections

    /// Tells the driver to close the connection, or to cancel the dial. The caller then records the end.
    func close(_ index: EndpointIndex, _ context: inout ClientContext) {
        if let connection = endpoints[index].connection {
            context.effects.append(.close(connection))
        } else if endpoints[index].isDialing {
            context.effects.append(.cancelDial(dialID(of: index)))
        }
    }

    /// Closes all connections for good.
    mutating func closeAll(_ context: inout ClientContext) {
        for index in indices {
            close(index, &context)
            endpoints[index].abandonConnection()
            leadership.stopFollowing(index)
        }
    }

    /// Records the end of a connection or a dial, and pauses the dials of its endpoint for a random time.
    /// - Parameters:
    ///   - time: When it ended. A timeout that is noticed late counts from its deadline.
    ///   - shortestTTL: The shortest TTL of the client's leases, if it has any.
    mutating func recordEnd(
        of index: EndpointIndex, at time: MonotonicTime, shortestTTL: Nanoseconds?, _ context: inout ClientContext
    ) {
        let wasOpen = isOpen(index)
        recordChange(wasOpen ? .closed : .failed, of: index)
        dialPlan.recordEnd(of: index, wasOpen: wasOpen, endpointCount: endpoints.count, &context.random)
        endpoints[index].end(now: context.now)
        var backoff = ClientTiming.dialBackoff
        // A dial must not wait for longer than the retry of a renewal.
        if let ttl = shortestTTL ?? configuration.callerTTL { backoff.longest = Swift.min(backoff.longest, ttl / 10) }
        let delay = backoff.delay(afterFailures: endpoints[index].dialFailures, &context.random)
        endpoints[index].pauseDials(until: time + delay)
        forgetLeader(afterEndOf: index, wasOpen: wasOpen, at: time, &context)
    }

    /// Records a change for the driver. If no driver takes the changes, only the last ones are kept.
    private mutating func recordChange(_ kind: ConnectionChange.Kind, of index: EndpointIndex) {
        if changes.count >= Self.maxRecordedChanges { changes.removeFirst() }
        changes.append(ConnectionChange(kind: kind, address: address(of: index)))
    }

    /// Returns the changes since the last call.
    mutating func takeChanges() -> [ConnectionChange] {
        guard !changes.isEmpty else { return [] }
        defer { changes.removeAll(keepingCapacity: true) }
        return changes
    }

    // MARK: Sending

    /// Sends the bytes after an offset in the context to an endpoint. Adjacent bytes become one effect.
    mutating func queueSend(from start: Int, to index: EndpointIndex, _ context: inout ClientContext) {
        endpoints[index].queueSend(from: start, &context)
    }

    /// Ends the effects of this turn. The driver performs them now, so bytes that were added later would never be sent.
    mutating func finishSends() { for index in indices { endpoints[index].finishSends() } }

    /// Counts bytes of watched events.
    mutating func recordWatchBytes(_ count: Int, from index: EndpointIndex) {
        endpoints[index].watchReceipts.record(byteCount: count)
    }

    /// Acknowledges the bytes of watched events if at least so many are pending. The node then sends more.
    mutating func acknowledgeWatchBytes(
        from index: EndpointIndex, atLeast minimum: UInt64, _ context: inout ClientContext
    ) {
        guard let total = endpoints[index].watchReceipts.takeAcknowledgement(atLeast: minimum) else { return }
        let start = context.outgoing.count
        PushAcknowledgement(bytes: total).encodeFrame(into: &context.outgoing)
        queueSend(from: start, to: index, &context)
    }

    // MARK: Clusters

    /// Where the newest connection to a configured endpoint has led. Nil for a discovered endpoint.
    func resolvedName(ofConfigured index: EndpointIndex) -> ResolvedName? {
        guard !endpoints[index].isDiscovered else { return nil }
        let address = address(of: index)
        return endpoints[index].resolvedName ?? ResolvedName(reachedAddress: address, addresses: [address])
    }

    /// The addresses of the open connections to nodes that belong to a cluster: as they were dialed, and where they have led.
    var connectedMembers: [(address: String, reachedAddress: String)] {
        // An empty node calls itself node 0.
        endpoints.filter { $0.isOpen && $0.node != NodeID(0) }.map { ($0.address, $0.reachedAddress) }
    }

    /// Whether every address is connected, or was tried since a time.
    func wereAllTried(since time: MonotonicTime) -> Bool {
        let tried = endpoints.filter { endpoint in endpoint.isOpen || endpoint.triedAt.map { $0 >= time } == true }
        return endpoints.allSatisfy { endpoint in tried.contains { $0.address == endpoint.address } }
    }

    /// Records that a node has named its cluster.
    /// - Parameter isServing: Whether that is the client's cluster, and the node knows a leader.
    mutating func recordCluster(of index: EndpointIndex, isServing: Bool, now: MonotonicTime) {
        endpoints[index].recordCluster(isServing: isServing, now: now)
    }

    /// Lets the next hello ask for the node's cluster instead of naming one.
    mutating func askForCluster(_ index: EndpointIndex) {
        endpoints[index].forgetTrial()
        // Any lane may be the next to reach this node.
        for other in indices where other == index || isLane(other) { endpoints[other].omitClusterInHello() }
    }

    /// Forgets everything that was reported about the previous cluster.
    /// - Parameter current: The endpoint whose connection leads to the new cluster, if there is one.
    mutating func forgetCluster(keeping current: EndpointIndex?) {
        leadership.forgetCluster()
        for index in indices {
            endpoints[index].forgetNode()
            if index != current { endpoints[index].forgetTrial() }
        }
    }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    var brokenInvariant: String? {
        if endpoints.count > ClientLimits.endpoints { return "\(endpoints.count) endpoints" }
        if let leader, leader.rawValue >= count { return "the leader is no endpoint" }
        return endpoints.first { $0.ping != nil && !$0.isOpen }.map { "a ping to \($0.address) without connection" }
    }
}
