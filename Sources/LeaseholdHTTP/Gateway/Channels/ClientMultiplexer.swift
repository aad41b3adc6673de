package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdWire

/// Runs the clients of a gateway over a few connections, without I/O.
///
/// Each identity has a client. Where that client would dial a node, it gets a channel in a connection that all of them
/// share. The node checks the proof of each channel, and treats it as a connection of its own. The gateway's own
/// client has no proof. It gets real connections, and never a channel.
///
///     client of identity A ── channel 1 ──┐
///     client of identity B ── channel 2 ──┴── shared connection ──► node
///     own client ──────────────────────────── own connection ─────► node
///
/// In each turn the driver calls ``beginTurn(now:)``, reports the events of its sockets, and calls ``run(now:hasPolled:)``.
/// Then it performs ``effects``, and passes ``events`` to the ``GatewayCore``. A turn costs nothing for an idle client.
package struct ClientMultiplexer {
    /// What the driver does next.
    package enum Effect: Equatable {
        /// Connect, and report the result with the tag. If the address is a name, try its addresses in `avoiding` last.
        /// A shared connection carries credentials, so report a failure if others could read it.
        case dial(tag: UInt64, address: String, avoiding: [String], node: NodeID?, isShared: Bool)
        case cancelDial(tag: UInt64)
        /// Send these bytes of ``ClientMultiplexer/outgoing``.
        case send(ConnectionID, Range<Int>)
        /// Close the connection. Do not report it as closed.
        case close(ConnectionID)
    }

    struct Client {
        /// Nil for the gateway's own client.
        let proof: IdentityProof?
        let generation: Int
        /// How many effects of the core have been performed in this turn.
        var performedEffects = 0
        /// Whether the client is in the queue of clients with undelivered watch events.
        var isWatchQueued = false
    }

    struct Channel {
        enum State { case unsent, handshaking, open, closed }

        /// The ID under which the client knows this channel as a connection. Its raw value is the number of the
        /// channel.
        let id: ConnectionID
        let client: Int
        /// The index of the shared connection.
        let carrier: Int
        var state = State.unsent
        var unacknowledgedBytes = 0
    }

    /// The limit on shared connections. An address has one connection for each node that clients expect there, and one
    /// for clients that accept any node.
    package static var maxSharedConnections: Int { 2 * ClientLimits.endpoints }
    /// The limit on all connections.
    package static var maxConnections: Int { maxSharedConnections + ClientLimits.endpoints }

    /// The clients. Call ``scheduleTurn(of:)`` after each change.
    package var cores: [ClientCore] = []
    /// The results of requests and the events of watches in this turn.
    package private(set) var events: [GatewayCore.ClientEvent] = []
    /// The clients that took part in this turn.
    package private(set) var usedClients: [Int] = []
    /// What the driver does next, in order. Reports to the multiplexer may append further effects.
    package internal(set) var effects: [Effect] = []
    /// The bytes that ``Effect/send(_:_:)`` refers to.
    package internal(set) var outgoing: [UInt8] = []

    /// The configured addresses of the nodes.
    let endpoints: [String]
    /// Indexed like ``cores``.
    var clients: [Client] = []
    var schedule = ClientSchedule()
    var carriers: [SharedConnection] = []
    /// Indexed by the slot of the ID.
    var channels: [Channel] = []
    var freeChannels: [Int] = []
    var lastDialTag: UInt64 = 0
    /// The cluster that all clients use: that of the gateway's node, or the one that a survey has chosen. Nil until it
    /// is known.
    package private(set) var cluster: ClusterID?
    private var isPinned = false
    /// See ``ClientCore/surveyAddresses(_:)``. The driver updates them while ``cluster`` is nil.
    package var surveyAddresses: [[String]]
    private var ownDials: [(tag: UInt64, endpoint: DialID)] = []
    private var ownConnections: [ConnectionID] = []
    /// The clients with undelivered watch events, in the order in which they are served.
    private var watchQueue = Deque<Int>()
    private let watchedBytesPerTurn: Int
    /// How many more bytes of events this turn may read.
    private var watchAllowance = 0
    private static var own: Int { GatewayCore.ownClient }

    package init(endpoints: [String], watchedBytesPerTurn: Int = HTTPLimits.watchedBytesPerTurn) {
        (self.endpoints, self.watchedBytesPerTurn) = (endpoints, watchedBytesPerTurn)
        surveyAddresses = endpoints.map { [$0] }
    }

    // MARK: The cluster

    /// Makes all clients use the cluster of the gateway's node, and no other. The driver calls this before each run.
    ///
    /// The clients must not choose a cluster by their endpoints. These come from the node's list, which may name a
    /// machine of another cluster.
    /// - Parameter nodeCluster: Uninitialized while the node is starting or empty. The gateway then serves no cluster.
    package mutating func pin(to nodeCluster: ClusterID) {
        isPinned = true
        setCluster(nodeCluster)
    }

    private mutating func setCluster(_ new: ClusterID) {
        guard new != cluster else { return }
        cluster = new
        for client in cores.indices { passCluster(to: client) }
    }

    private mutating func passCluster(to client: Int) {
        guard let cluster else { return }
        if isPinned { cores[client].pin(to: cluster) } else { cores[client].skipSurvey(choosing: cluster) }
        schedule.schedule(client)
    }

    // MARK: Clients

    /// Runs a client at the next unused index, or in place of one that has shut down and had its last turn.
    /// - Parameter proof: For whom the client acts. Nil only for the gateway's own client.
    package mutating func start(_ core: ClientCore, at index: Int, as proof: IdentityProof?) {
        precondition((proof == nil) == (index == Self.own), "no caller gets the identity of the gateway")
        if index < cores.count {
            let old = clients[index]
            cores[index] = core
            clients[index] = Client(proof: proof, generation: old.generation + 1, isWatchQueued: old.isWatchQueued)
        } else {
            cores.append(core)
            clients.append(Client(proof: proof, generation: 0))
        }
        passCluster(to: index)
        schedule.schedule(index)
    }

    /// Lets a client take part in the next turn.
    package mutating func scheduleTurn(of client: Int) { schedule.schedule(client) }

    // MARK: The turn

    /// When ``run(now:hasPolled:)`` is due.
    package var deadline: MonotonicTime {
        guard watchQueue.isEmpty else { return .zero }
        return carriers.indices.reduce(schedule.deadline) { min($0, carriers[$1].deadline) }
    }

    /// Forgets the events of the last turn.
    package mutating func beginTurn(now: MonotonicTime) {
        events.removeAll(keepingCapacity: true)
        watchAllowance = watchedBytesPerTurn
        for client in usedClients {
            // Perform the remaining effects before clearing them. A call since the last turn may have added some, for
            // example by abandoning a request.
            performEffects(of: client, now)
            cores[client].clearEffects()
            clients[client].performedEffects = 0
        }
        usedClients.removeAll(keepingCapacity: true)
    }

    /// Runs the clients that are scheduled or due, and maintains the shared connections.
    /// - Parameter hasPolled: Whether the driver has just reported its sockets. Otherwise no shared connection times out,
    ///   because its answer may have arrived while this process was stalled.
    /// - Parameter nonce: Draws a number for ``ClientCore/setNonce(_:)``.
    package mutating func run(now: MonotonicTime, hasPolled: Bool, nonce: () -> UInt64 = { 0 }) {
        schedule.scheduleDue(now: now)
        deliverWatchEvents(now)
        // The second pass sends the hellos of the channels that the first one has asked for.
        for _ in 0..<2 {
            while let client = schedule.takeNext() {
                if cluster == nil { cores[client].surveyAddresses(surveyAddresses) }
                if cores[client].needsNonce { cores[client].setNonce(nonce()) }
                cores[client].endTurn(now: now)
                if cluster == nil, cores[client].hasSurveyed { setCluster(cores[client].clusterID) }
                schedule.setDeadline(cores[client].deadline, of: client)
                performEffects(of: client, now)
                usedClients.append(client)
            }
            for carrier in carriers.indices { maintain(carrier, now, hasPolled: hasPolled) }
        }
    }

    /// Delivers waiting watch events to the clients in round-robin order, until the budget of the turn is spent.
    private mutating func deliverWatchEvents(_ now: MonotonicTime) {
        while watchAllowance > 0, let client = watchQueue.popFirst() {
            watchAllowance -= cores[client].deliverWatchEvents(atMost: watchAllowance, now: now)
            clients[client].isWatchQueued = false
            scheduleAfterInput(client)
        }
    }

    /// Lets a client that has handled input take part in the turn, and queues it if some of its events wait.
    mutating func scheduleAfterInput(_ client: Int) {
        schedule.schedule(client)
        guard cores[client].hasWatchBacklog, !exchange(&clients[client].isWatchQueued, with: true) else { return }
        watchQueue.append(client)
    }

    /// Forgets the effects that the driver has performed.
    package mutating func clearEffects() {
        effects.removeAll(keepingCapacity: true)
        outgoing.removeAll(keepingCapacity: true)
    }

    private mutating func performEffects(of client: Int, _ now: MonotonicTime) {
        while clients[client].performedEffects < cores[client].context.effects.count {
            let effect = cores[client].context.effects[clients[client].performedEffects]
            clients[client].performedEffects += 1
            switch effect {
            case .completed, .leaseChanged, .watchUpdated: events.append((client, effect))
            // Follow a client to a restored cluster, so that clients that start later begin there too.
            case .clusterChanged(let old, let new): if old == cluster, !isPinned { cluster = new }
            case _ where client == Self.own: performOwnEffect(effect)
            case .dial(let endpoint, let address): requestChannel(to: address, for: endpoint, of: client, now)
            // Nothing to do: `openChannels` skips a dial that its client no longer waits for.
            case .cancelDial: break
            case .send(let channel, let range):
                let bytes = cores[client].context.outgoing
                unsafe send(bytes.span.bytes.extracting(range), overChannel: channel)
            case .close(let channel): closeChannel(channel, now)
            }
        }
    }

    private mutating func performOwnEffect(_ effect: ClientEffect) {
        switch effect {
        case .dial(let endpoint, let address):
            lastDialTag += 1
            ownDials.append((lastDialTag, endpoint))
            let node = cores[Self.own].expectedNode(of: endpoint)
            let occupied = cores[Self.own].occupiedAddresses
            effects.append(.dial(tag: lastDialTag, address: address, avoiding: occupied, node: node, isShared: false))
        case .cancelDial(let endpoint):
            guard let position = ownDials.firstIndex(where: { $0.endpoint == endpoint }) else { return }
            effects.append(.cancelDial(tag: ownDials.remove(at: position).tag))
        case .send(let connection, let range):
            let bytes = cores[Self.own].context.outgoing
            send(over: connection) { unsafe $0.append(bytes: bytes.span.bytes.extracting(range)) }
        case .close(let connection):
            ownConnections.removeAll { $0 == connection }
            effects.append(.close(connection))
        case .completed, .leaseChanged, .watchUpdated, .clusterChanged: break
        }
    }

    /// Sends the bytes that `encode` appends. Adjacent bytes of one connection become one effect.
    mutating func send(over connection: ConnectionID, _ encode: (inout [UInt8]) -> Void) {
        var start = outgoing.count
        encode(&outgoing)
        if case .send(connection, let earlier)? = effects.last {
            start = earlier.lowerBound
            effects.removeLast()
        }
        effects.append(.send(connection, start..<outgoing.count))
    }

    // MARK: Events of the driver

    /// Whether a connection leads to a node.
    package func owns(_ connection: ConnectionID) -> Bool {
        ownConnections.contains(connection) || carrier(using: connection) != nil
    }

    /// Reports the result of a dial.
    /// - Parameter connection: Nil if the dial has failed.
    /// - Parameter resolved: Where the dial has led, if the address is a name.
    package mutating func dialEnded(
        tag: UInt64, with connection: ConnectionID?, resolved: ResolvedName? = nil, now: MonotonicTime
    ) {
        guard let position = ownDials.firstIndex(where: { $0.tag == tag }) else {
            return sharedDialEnded(tag: tag, with: connection, resolved: resolved, now)
        }
        let endpoint = ownDials.remove(at: position).endpoint
        schedule.schedule(Self.own)
        guard let connection else { return cores[Self.own].dialFailed(endpoint, now: now) }
        ownConnections.append(connection)
        cores[Self.own].connected(endpoint, connection, resolved: resolved, now: now)
    }

    /// Handles the unconsumed input of a connection, and returns how many bytes it has consumed.
    package mutating func received(_ connection: ConnectionID, _ bytes: RawSpan, now: MonotonicTime) -> Int {
        if let carrier = carrier(using: connection) { return receive(bytes, on: carrier, now) }
        defer { scheduleAfterInput(Self.own) }
        return cores[Self.own].received(connection, bytes, now: now)
    }

    /// Reports that a connection has ended.
    package mutating func closed(_ connection: ConnectionID, now: MonotonicTime) {
        if let carrier = carrier(using: connection) { return handleDisconnection(of: carrier, now) }
        ownConnections.removeAll { $0 == connection }
        schedule.schedule(Self.own)
        cores[Self.own].closed(connection, now: now)
    }

    private func carrier(using connection: ConnectionID) -> Int? {
        carriers.indices.first { carriers[$0].connection == connection }
    }
}
