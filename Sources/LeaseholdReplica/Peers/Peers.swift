internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// A node that has connected and is not a member as far as this node knows.
///
/// It may be a leader that was added while this node was away (trap 34), the first member that a joining node hears
/// from, or a leader that has removed this node and needs its responses until it knows (trap 33). It is dialed at the
/// address that it advertises.
struct UnknownPeer: Sendable {
    let member: Member
    /// The connection of its handshake. When that ends, the peer is forgotten.
    let connection: ConnectionID

    static let maxCount = 8
}

/// What ``Peers`` needs to know about its node when a connection begins or the membership changes.
///
/// Pass it to one call, and do not store it: consensus would copy its log at the next change.
struct PeerContext {
    let raft: RaftNode
    let cluster: ClusterID
    let levels: CommandLevels
}

/// The other nodes: a link to each of them, and what they have said about themselves.
struct Peers: Sendable {
    /// This node.
    let own: NodeIdentity
    /// How far this process has written its directory.
    var progress = DirectoryProgress()
    /// Whether the directory has a ``DirectoryFault``. There are no links then.
    var isWithdrawn = false
    /// Where this node is reached.
    let addresses: DeclaredNode
    /// The peer addresses in `--nodes`.
    var declaredNames: [String]
    /// The peer addresses of the members that declared nodes report, while this node's log lacks their membership.
    var reportedNames: [String] = []
    let driftPartsPerMillion: UInt32
    let electionTimeout: Nanoseconds
    private let timeouts: LinkTimeouts

    /// One link for each node that consensus may have to send something to.
    private(set) var links: [PeerLink] = []
    private var probeCount: UInt64 = 0
    /// Connected nodes that are not members.
    private(set) var unknownPeers: [UnknownPeer] = []
    private var learnedAddresses = LearnedAddresses()

    /// How this node's clock compares with the clocks of the other voters.
    var clockStatus = ClockStatus.unknown
    /// Limits the log lines about peers that this node has refused.
    var sentRefusals = RefusalLogLimiter()
    /// Limits the log lines about peers that have refused this node.
    var receivedRefusals = RefusalLogLimiter()
    /// The membership version for which the links were updated last.
    var linkedVersion: ContactsVersion?

    init(configuration: ReplicaConfiguration, incarnation: Incarnation) {
        own = NodeIdentity(node: configuration.id, incarnation: incarnation)
        addresses = configuration.declaration.own
        declaredNames = configuration.declaration.list.names
        driftPartsPerMillion = ReplicaConfiguration.clockDriftPartsPerMillion
        electionTimeout = configuration.electionTimeout
        timeouts = LinkTimeouts(electionTimeout: configuration.electionTimeout)
    }

    // MARK: Links

    /// The position of a node's link.
    func index(of node: NodeID) -> Int? {
        // Not `firstIndex(where:)`: it copies each link, and this runs several times in every turn.
        for index in links.indices where links[index].id == node { return index }
        return nil
    }

    subscript(index: Int) -> PeerLink {
        // With `_read`, Swift 6.3 releases a large property through the freed frame of the coroutine in debug builds.
        @inline(__always) get { links[index] }
        _modify { yield &links[index] }
    }

    /// A copy of the link to a node. Where every turn needs one of its properties, use its position.
    subscript(node: NodeID) -> PeerLink? { index(of: node).map { links[$0] } }

    /// How a node's clock compares with the clock of this node.
    func clockVerdict(of node: NodeID) -> ClockComparison.Verdict {
        guard let index = index(of: node) else { return .unknown }
        return links[index].clock.verdict
    }

    /// The position of the link to a node, if it uses a connection.
    func index(of node: NodeID, using connection: ConnectionID) -> Int? {
        guard let index = index(of: node), links[index].uses(connection) else { return nil }
        return index
    }

    /// The nodes to which messages can be sent.
    var connected: [NodeID] { links.filter { $0.openConnection != nil }.map(\.id) }

    /// The connection over which messages are sent to a node.
    func connection(to node: NodeID) -> ConnectionID? { index(of: node).flatMap { links[$0].openConnection } }

    /// The connection for a message to a node, and the message's envelope.
    /// - Returns: `nil` without an open connection.
    func route(to node: NodeID) -> (connection: ConnectionID, envelope: PeerEnvelope)? {
        guard let index = index(of: node), let connection = links[index].openConnection else { return nil }
        let receiver = NodeIdentity(node: node, incarnation: links[index].incarnation)
        return (connection, PeerEnvelope(sender: own, receiver: receiver, progress: progress))
    }

    /// Records that a probe is sent over a link.
    /// - Returns: Its correlation number.
    mutating func beginProbe(over index: Int, now: MonotonicTime) -> CorrelationID {
        probeCount += 1
        let correlation = CorrelationID(probeCount)
        links[index].recordProbe(correlation, now: now)
        return correlation
    }

    /// Records that something arrived on an open link.
    mutating func recordReceipt(on connection: ConnectionID, now: MonotonicTime) {
        if let index = links.indices.first(where: { links[$0].openConnection == connection }) {
            links[index].recordReceipt(now: now)
        }
    }

    /// Records that requests which were forwarded over an open link wait for their responses.
    mutating func recordForwarding(on connection: ConnectionID, now: MonotonicTime) {
        if let index = links.indices.first(where: { links[$0].openConnection == connection }) {
            links[index].recordForwarding(now: now)
        }
    }

    // MARK: Which nodes have links

    /// Keeps links to these members and to connected unknown peers, and to no other node.
    /// - Parameters:
    ///   - connectionFrom: The connection that another node keeps to this one.
    ///   - leader: An unknown peer that leads is never replaced by another.
    /// - Returns: The connections to close, in order.
    mutating func updateLinks(
        members: [Member], leader: NodeID?, connectionFrom: (NodeID) -> ConnectionID?
    ) -> [ConnectionID] {
        unknownPeers.removeAll { peer in members.contains { $0.id == peer.member.id } }
        // A removed member is answered for as long as it talks to this node.
        for link in links where !members.contains(where: { $0.id == link.id }) {
            guard !unknownPeers.contains(where: { $0.member.id == link.id }), let connection = connectionFrom(link.id)
            else { continue }
            let member = Member(
                id: link.id, peerAddress: link.addresses.primary, clientAddress: "",
                incarnation: link.incarnation)
            addUnknownPeer(UnknownPeer(member: member, connection: connection), leader: leader)
        }
        return setLinks(to: members + unknownPeers.map(\.member))
    }

    /// Keeps links to these nodes and to no other.
    /// - Returns: The connections to close, in order.
    mutating func setLinks(to members: [Member]) -> [ConnectionID] {
        var unused: [ConnectionID] = []
        for link in links where !members.contains(where: { $0.id == link.id }) { unused += link.connections }
        links.removeAll { link in !members.contains { $0.id == link.id } }
        for member in members where member.id != own.node { unused += updateLink(to: member) }
        return unused
    }

    private mutating func updateLink(to member: Member) -> [ConnectionID] {
        guard let index = index(of: member.id) else {
            links.append(makeLink(to: member))
            return []
        }
        var unused: [ConnectionID] = []
        if links[index].addresses.primary != member.peerAddress {
            if links[index].openConnection != nil {
                // The other node has proved its identity, whatever its address is.
                links[index].addresses.primary = member.peerAddress
            } else {
                unused = links[index].connections
                links[index] = makeLink(to: member)
            }
        }
        links[index].addresses.alternatives = learnedAddresses.addresses(of: member.id)
        if member.incarnation != .unknown { links[index].incarnation = member.incarnation }
        return unused
    }

    private func makeLink(to member: Member) -> PeerLink {
        var link = PeerLink(
            id: member.id, address: member.peerAddress, incarnation: member.incarnation,
            driftPartsPerMillion: driftPartsPerMillion, timeouts: timeouts)
        link.addresses.alternatives = learnedAddresses.addresses(of: member.id)
        return link
    }

    // MARK: Addresses

    /// Learns an address of a member, and dials it next.
    /// - Returns: Whether it is new.
    mutating func learnAddress(_ address: String, of index: Int, now: MonotonicTime) -> Bool {
        let node = links[index].id
        guard !links[index].addresses.all.contains(address), learnedAddresses.add(address, of: node) else {
            return false
        }
        links[index].addresses.alternatives = learnedAddresses.addresses(of: node)
        links[index].prioritizeAddress(address, now: now)
        return true
    }

    /// Records the address from which a node has connected, so that this node can dial it there.
    mutating func recordSourceAddress(
        _ address: String, of node: NodeID, now: MonotonicTime, _ output: inout TurnOutput
    ) {
        guard let index = index(of: node), links[index].addresses.source != address else { return }
        links[index].addresses.source = address
        if learnAddress(address, of: index, now: now) { output.hit(.addressLearned) }
    }

    // MARK: Nodes that are not members

    /// Adds a connected node that is not a member. If there are too many, another one is forgotten, but not the leader.
    mutating func addUnknownPeer(_ peer: UnknownPeer, leader: NodeID?) {
        unknownPeers.removeAll { $0.member.id == peer.member.id }
        if unknownPeers.count >= UnknownPeer.maxCount,
            let index = unknownPeers.firstIndex(where: { $0.member.id != leader })
        {
            unknownPeers.remove(at: index)
        }
        unknownPeers.append(peer)
    }

    /// Forgets the nodes of a connection that has ended.
    /// - Returns: Whether a link may no longer be needed.
    mutating func forgetPeers(on connection: ConnectionID) -> Bool {
        let count = unknownPeers.count
        unknownPeers.removeAll { $0.connection == connection }
        return unknownPeers.count < count
    }

    // MARK: Levels

    /// The highest command level that a member supports. `nil` if it has not reported it on an open connection.
    func currentLevel(of node: NodeID, ownLevel: UInt64) -> UInt64? {
        guard node != own.node else { return ownLevel }
        guard let index = index(of: node), links[index].openConnection != nil else { return nil }
        return links[index].knownLevel
    }

    // MARK: Copies of directories

    /// The position of the link with evidence about a data directory.
    func index(withEvidenceOf identity: NodeIdentity) -> Int? {
        guard let index = index(of: identity.node), links[index].evidence?.incarnation == identity.incarnation else {
            return nil
        }
        return index
    }

    /// Likewise for the sender of a report, whose certificate proves only its name.
    func index(withEvidenceOf report: NodeReport) -> Int? {
        index(withEvidenceOf: report.identity).flatMap { links[$0].addresses.primary == report.peerAddress ? $0 : nil }
    }

    /// The invariants that do not hold. O(peers²).
    func violations() -> [String] {
        var found: [String] = []
        for index in links.indices {
            if links[index].id == own.node { found.append("there is a link to this node itself") }
            for other in 0..<index where links[other].id == links[index].id {
                found.append("there are two links to node \(links[index].id)")
            }
        }
        if unknownPeers.count > UnknownPeer.maxCount { found.append("\(unknownPeers.count) unknown peers") }
        return found
    }
}
