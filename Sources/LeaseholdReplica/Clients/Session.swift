internal import LeaseholdBase
internal import LeaseholdWire

/// What a node knows about one connection.
struct Session: Sendable {
    /// Who is at the other end.
    enum Role: Sendable {
        /// A client whose handshake is not complete.
        case newClient
        case client(ClientInstance)
        /// Another node whose handshake is not complete.
        case newPeer
        /// Another node. It sends over this connection, and receives over one that this node dials.
        case peer(NodeIdentity)
        /// Another node that this one has dialed. This node sends over the connection, and receives responses.
        case link(NodeID)
        /// A declared node that asks for this node's report.
        case discovery
        /// A declared node that this one asks for its report.
        case discoveryLink
    }

    /// What proves the identity of a client.
    enum Proof: Sendable {
        /// The connection itself, by a certificate or by being anonymous.
        case connection
        case credential(CredentialID)
        /// A node of the cluster, which has verified the client and acts for it.
        case member(NodeID, certificate: Identity)
        /// The same with a certificate for any node, which does not tell which member it is.
        case anyNode
    }

    /// The handshake of a client whose proof is being checked.
    struct PendingHandshake: Sendable {
        /// The run of the client.
        var client: ClientInstance
        var protocolVersion: UInt16
    }

    let connection: ConnectionID
    /// Who is at the other end.
    var role: Role
    /// The verified identity of the other end. Connections that this node has dialed have none: the driver checks the
    /// other node before it reports them.
    var identity = Identity.anonymous
    /// What proves the identity.
    var proof = Proof.connection
    /// Why the other end has not proved who it is, although the connection uses TLS. Only a credential can still
    /// identify it.
    var identityProblem: String?
    /// The owner of that certificate, if it has only expired. It proves nothing.
    var expiredIdentity: Identity?
    /// The handshake, while the client's proof is being checked.
    var pendingHandshake: PendingHandshake?
    /// When the certificate that identifies the client is valid.
    var validity: CertificateValidity?
    /// Whether the client has got the warning that its proof will soon end.
    var isWarned = false
    /// Whether the other end has closed the connection while its frames waited.
    var isAbandoned = false
    /// The IP address from which another node has connected, IPv6 in brackets.
    var sourceHost: String?
    /// When the connection was accepted or dialed.
    let openedAt: MonotonicTime
    /// Whether requests of this client were forwarded. Then the leader has no connection to tell it about grants.
    var usesForwarding = false
    /// Whether so much is queued on the connection that its reads are paused.
    var hasBackpressure = false
    var partialFrame: PartialFrame?

    /// The credential that identifies the client, or zero.
    var credential: CredentialID {
        if case .credential(let id) = proof { return id }
        return CredentialID(0)
    }

    /// The node that acts for the client, or zero.
    var actingNode: NodeID {
        if case .member(let node, _) = proof { return node }
        return NodeID(0)
    }

    /// Whether the other end is a client, also before its handshake is complete.
    var isClient: Bool {
        switch role {
        case .newClient, .client: true
        case .newPeer, .peer, .link, .discovery, .discoveryLink: false
        }
    }

    /// Whether the other end has connected to this node, and its hello is not accepted yet.
    var awaitsHello: Bool {
        switch role {
        case .newClient, .newPeer: true
        case .client, .peer, .link, .discovery, .discoveryLink: false
        }
    }

    /// The largest frame that the other end may send now, in bytes.
    var maxFrameBytes: Int { awaitsHello ? WireLimits.firstFrameBytes : WireLimits.frameBytes }

    /// Whether the other end has connected to this node without an identity.
    var isAnonymous: Bool {
        switch role {
        case .link, .discoveryLink: false
        default: identity == .anonymous && identityProblem == nil
        }
    }

    /// Where the other node probably listens, if it advertises a host name. After a move, that name resolves to the old
    /// address for as long as DNS caches keep it.
    func sourceAddress(ofPeerAt advertised: String) -> String? {
        guard let sourceHost, let (host, port) = advertised.split(atLast: ":"), !advertised.hasPrefix("unix:"),
            !host.hasPrefix("["), !host.utf8.allSatisfy({ $0.isDigit || $0 == UInt8(ascii: ".") })
        else { return nil }
        return "\(sourceHost):\(port)"
    }

    /// When the handshake or the current frame times out.
    var deadline: MonotonicTime {
        switch role {
        case .newClient, .newPeer: openedAt + ReplicaLimits.handshakeTimeout
        case .client, .peer, .link, .discovery, .discoveryLink:
            partialFrame.map { $0.startedAt + ReplicaLimits.frameTimeout } ?? .never
        }
    }
}

/// The connections, by slot. The ID of an earlier connection in the same slot finds nothing.
struct SessionTable: Sendable {
    private var slots: [Session?] = []
    /// The slots of clients, by their instances.
    private var clients = LookupTable(segmentBits: 4)
    /// The sessions of channels, by their own slots. They count as no connections, and get no leader notices.
    private var channels: [Session?] = []
    /// The newest channel of each client. Its sender can repeat an instance far more often than that of connections, so
    /// only one is kept. Never iterated.
    private var channelByClient: [ClientInstance: ConnectionID] = [:]
    private let hash: SeededHash
    /// The number of clients, also those whose handshake is not complete.
    private(set) var clientCount = 0
    /// How many clients and nodes have connected to this node without an identity.
    private(set) var anonymousCount = 0
    /// The number of connections of each identity but the anonymous one. Never iterated.
    private var countByIdentity: [Identity: Int] = [:]
    /// The slots of the connections that other nodes keep to this one, in ascending order.
    private var peerSlots: [Int] = []
    /// The slots that may have a deadline, each once. Most connections have none.
    private var timedSlots: [Int] = []
    /// By slot: whether it is in ``timedSlots``.
    private var isTimed: [Bool] = []
    /// When timeouts are checked next.
    private(set) var nextCheck: MonotonicTime
    var credentialClock = CredentialClock()

    init(hashSeed: UInt64, nextCheck: MonotonicTime) {
        hash = SeededHash(seed: hashSeed)
        self.nextCheck = nextCheck
    }

    /// The session of a connection. `nil` if it has ended.
    subscript(connection: ConnectionID) -> Session? {
        if let slot = connection.channelSlot {
            return slot < channels.count && channels[slot]?.connection == connection ? channels[slot] : nil
        }
        guard connection.slot < slots.count, let session = slots[connection.slot], session.connection == connection
        else { return nil }
        return session
    }

    // MARK: Changes

    mutating func insert(_ session: Session) {
        if let slot = session.connection.channelSlot {
            while channels.count <= slot { channels.append(nil) }
            return channels[slot] = session
        }
        let slot = session.connection.slot
        precondition(slot <= 1 << 20, "a driver's table is no larger than its limit of connections")
        while slots.count <= slot {
            slots.append(nil)
            isTimed.append(false)
        }
        if let earlier = slots[slot] { remove(earlier.connection) }
        slots[slot] = session
        count(session, by: 1)
    }

    /// Adds a session to the counts and indices, or removes it from them.
    /// - Parameter change: 1 or −1.
    private mutating func count(_ session: Session, by change: Int) {
        let slot = session.connection.slot
        if session.isClient { clientCount += change }
        if session.isAnonymous { anonymousCount += change }
        if session.identity != .anonymous {
            let count = connectionCount(of: session.identity) + change
            countByIdentity[session.identity] = count > 0 ? count : nil
        }
        if case .peer = session.role {
            let position = peerSlots.firstIndex { $0 >= slot } ?? peerSlots.count
            if change > 0 { peerSlots.insert(slot, at: position) } else { peerSlots.remove(at: position) }
        }
        if change > 0, session.deadline != .never, !exchange(&isTimed[slot], with: true) { timedSlots.append(slot) }
    }

    /// Changes a session, if it exists.
    mutating func update(_ connection: ConnectionID, _ change: (inout Session) -> Void) {
        if let slot = connection.channelSlot, var session = self[connection] {
            change(&session)
            return channels[slot] = session
        }
        guard connection.slot < slots.count, slots[connection.slot]?.connection == connection else { return }
        if var session = slots[connection.slot] {
            count(session, by: -1)
            change(&session)
            count(session, by: 1)
            slots[connection.slot] = session
        }
    }

    /// Records that a client has completed its handshake.
    mutating func registerClient(on connection: ConnectionID, as client: ClientInstance) {
        guard self[connection] != nil else { return }
        update(connection) { $0.role = .client(client) }
        if connection.isChannel { return channelByClient[client] = connection }
        clients.insert(UInt32(connection.slot), hash: hash(client.rawValue))
    }

    @discardableResult
    mutating func remove(_ connection: ConnectionID) -> Session? {
        guard let session = self[connection] else { return nil }
        if let slot = connection.channelSlot {
            if case .client(let client) = session.role, channelByClient[client] == connection {
                channelByClient[client] = nil
            }
            channels[slot] = nil
            return session
        }
        if case .client(let client) = session.role {
            clients.remove(UInt32(connection.slot), hash: hash(client.rawValue))
        }
        slots[connection.slot] = nil
        count(session, by: -1)
        return session
    }

    // MARK: Lookup

    /// A connection of a client, if it has one.
    /// - Complexity: O(1).
    func connection(of client: ClientInstance) -> ConnectionID? {
        var probe = clients.probe(hash(client.rawValue))
        while let slot = clients.next(&probe) {
            if let session = slots[Int(slot)], case .client(client) = session.role { return session.connection }
        }
        return channelByClient[client]
    }

    /// How many connections an identity has to this node.
    /// - Complexity: O(1).
    func connectionCount(of identity: Identity) -> Int { countByIdentity[identity] ?? 0 }

    /// The number of slots, used or not.
    var slotCount: Int { slots.count }

    /// The number of slots that ``connections`` visits: also those of channels.
    var allSlotCount: Int { slots.count + channels.count }

    /// The client at a position below ``allSlotCount``, if its handshake is complete.
    func client(atAnySlot slot: Int) -> Session? {
        let session = slot < slots.count ? slots[slot] : channels[slot - slots.count]
        if case .client = session?.role { return session }
        return nil
    }

    /// The connection in a slot, if it is that of a client whose handshake is complete.
    func clientConnection(at slot: Int) -> ConnectionID? {
        if case .client? = slots[slot]?.role { slots[slot]?.connection } else { nil }
    }

    /// The clients whose handshake is complete, in the order of slots.
    var clientConnections: [ConnectionID] { slots.indices.compactMap(clientConnection) }

    /// All connections in the order of slots, and then all channels.
    var connections: [ConnectionID] { slots.compactMap { $0?.connection } + channels.compactMap { $0?.connection } }

    /// The connections that other nodes keep to this one, in the order of slots.
    var peerConnections: [ConnectionID] { peerSlots.compactMap { slots[$0]?.connection } }

    /// The connection that another node keeps to this one. If there are several, the one in the last slot.
    func connection(fromPeer node: NodeID) -> ConnectionID? {
        var found: ConnectionID?
        for slot in peerSlots {
            if case .peer(let sender)? = slots[slot]?.role, sender.node == node { found = slots[slot]?.connection }
        }
        return found
    }

    /// Whether another node keeps a connection to this one that comes from a certain data directory.
    func isConnected(from sender: NodeIdentity) -> Bool {
        peerSlots.contains { if case .peer(sender)? = slots[$0]?.role { true } else { false } }
    }

    // MARK: Timeouts

    /// Records how much of a frame has arrived.
    /// - Parameters:
    ///   - partialBytes: The size of the incomplete frame with which the received bytes end, or zero.
    ///   - isNew: Whether another frame was complete before it.
    mutating func trackFrame(_ session: Session, partialBytes: Int, isNew: Bool, now: MonotonicTime) {
        if partialBytes == 0 {
            if session.partialFrame != nil { update(session.connection) { $0.partialFrame = nil } }
        } else if isNew || session.partialFrame == nil {
            update(session.connection) { $0.partialFrame = PartialFrame(byteCount: partialBytes, now: now) }
            nextCheck = min(nextCheck, now + ReplicaLimits.frameTimeout)
        }
    }

    /// Records a read, after which this many bytes are buffered. Returns whether it has brought bulk data.
    mutating func recordRead(on connection: ConnectionID, bufferedBytes: Int, now: MonotonicTime) -> Bool {
        var isBulk = bufferedBytes >= PartialFrame.bulkBytes
        update(connection) { isBulk = $0.partialFrame?.recordRead(bufferedBytes: bufferedBytes, now: now) ?? isBulk }
        return isBulk
    }

    /// The connections whose handshake or frame has timed out. They are checked again after a second.
    mutating func checkTimeouts(now: MonotonicTime) -> [(ConnectionID, ConnectionErrorCode)] {
        nextCheck = now + .seconds(1)
        var late: [(ConnectionID, ConnectionErrorCode)] = []
        for slot in timedSlots { isTimed[slot] = slots[slot].map { $0.deadline != .never } ?? false }
        timedSlots = timedSlots.filter { isTimed[$0] }
        for slot in timedSlots {
            guard let session = slots[slot], session.deadline <= now else { continue }
            switch session.role {
            // The node could not find out in time whether the client's credential is new.
            case .newClient where session.pendingHandshake != nil: late.append((session.connection, .notReady))
            case .newClient, .newPeer: late.append((session.connection, .handshakeTimeout))
            case .client, .peer, .link, .discovery, .discoveryLink: late.append((session.connection, .frameTimeout))
            }
        }
        return late
    }
}
