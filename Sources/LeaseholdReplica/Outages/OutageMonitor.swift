internal import LeaseholdBase
internal import LeaseholdWire

/// The outages that this node looks for: the leader, the quorum, each other node, its own progress, and the quarantine
/// after a restore.
struct OutageMonitor: Sendable {
    /// Restarts and elections take less.
    static let reportAfter: Nanoseconds = .seconds(2)
    /// A follower may have to receive a long log, or wait for a slow disk.
    static let stallReportAfter: Nanoseconds = .seconds(10)

    /// Whether the clients were told that this node lacks a leader.
    var isAnnounced = false
    var leader: Outage
    var quorum = Outage(reportAfter: reportAfter)
    /// One for each link.
    private(set) var peers: [PeerOutage] = []
    var progress = Outage(reportAfter: stallReportAfter)

    var quarantine = Outage(reportAfter: .zero)
    /// Limits the log lines about claim IDs beyond the log, which any client can send.
    var futureClaimLog = Throttle(interval: .seconds(60))
    /// The last applied entry at the last check.
    var lastApplied = LogIndex.zero
    /// Limits the log lines about a conflict with the leader's log.
    var divergenceLog = Throttle(interval: Outage.reportInterval)

    /// - Parameter electionTimeout: The shortest one. An election may need several.
    init(electionTimeout: Nanoseconds) {
        leader = Outage(reportAfter: max(Self.reportAfter, electionTimeout * 4))
    }

    /// Records whether another node is connected.
    /// - Returns: What to log, if anything.
    mutating func updatePeer(_ node: NodeID, isDown: Bool, now: MonotonicTime) -> Outage.Report? {
        let index = ensurePeer(node)
        if !isDown { peers[index].lastError = nil }
        return peers[index].outage.update(isDown: isDown, now: now)
    }

    func peer(_ node: NodeID) -> PeerOutage? { peers.first { $0.node == node } }

    mutating func recordError(_ error: LinkError, of node: NodeID) {
        let index = ensurePeer(node)
        peers[index].lastError = error
    }

    /// Forgets the error of an earlier dial. The refusal of a handshake may still apply.
    mutating func recordDial(of node: NodeID) {
        guard let index = peers.firstIndex(where: { $0.node == node }), peers[index].lastError?.kind != .refused else {
            return
        }
        peers[index].lastError = nil
    }

    private mutating func ensurePeer(_ node: NodeID) -> Int {
        if let index = peers.firstIndex(where: { $0.node == node }) { return index }
        peers.append(PeerOutage(node: node, outage: Outage(reportAfter: Self.reportAfter)))
        return peers.count - 1
    }

    /// Forgets the nodes to which there is no link.
    mutating func removePeers(where isGone: (NodeID) -> Bool) { peers.removeAll { isGone($0.node) } }
}

/// Whether another node is connected.
struct PeerOutage: Sendable {
    let node: NodeID
    var outage: Outage
    /// Why the last attempt to connect has failed.
    var lastError: LinkError?
}
