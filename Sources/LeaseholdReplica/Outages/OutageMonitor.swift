package import LeaseholdBase
internal import LeaseholdWire

/// Since when and why other nodes are not connected, and what this node has reported about outages.
package struct OutageMonitor: Sendable {
    /// Whether this node has announced to its clients that it lacks a leader.
    var isAnnounced = false
    /// One for each link.
    private(set) var peers: [PeerOutage] = []
    /// Limits the log lines about claim IDs beyond the log, which any client can send.
    var futureClaimLog = Throttle(interval: .seconds(60))
    /// Limits the log lines about a conflict with the leader's log.
    var divergenceLog = Throttle(interval: .seconds(60))
    /// The commit index, and since when later entries have waited. Nil while all entries are committed.
    private var commitWait: (index: LogIndex, since: MonotonicTime)?

    /// How long a cluster with a leader may commit nothing before that is an outage. Requests time out by then.
    static var maxCommitWait: Nanoseconds { .seconds(10) }

    package init() {}

    /// Records the progress of the log. Followers do so too, because stalled leaders transfer to each other.
    package mutating func recordLog(committed: LogIndex, last: LogIndex, now: MonotonicTime) {
        if committed == last {
            commitWait = nil
        } else if commitWait?.index != committed {
            commitWait = (committed, now)
        }
    }

    /// Whether entries have waited too long behind this commit index.
    package func isCommitStalled(at committed: LogIndex, now: MonotonicTime) -> Bool {
        guard let commitWait else { return false }
        return commitWait.index == committed && now - commitWait.since >= Self.maxCommitWait
    }

    /// Records which links are down, and forgets the nodes without a link.
    mutating func update(_ links: [(node: NodeID, isDown: Bool)], now: MonotonicTime) {
        peers.removeAll { peer in !links.contains { $0.node == peer.node } }
        for (node, isDown) in links {
            let index = ensurePeer(node)
            if isDown {
                peers[index].downSince = min(peers[index].downSince, now)
            } else {
                peers[index] = PeerOutage(node: node)
            }
        }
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
        peers.append(PeerOutage(node: node))
        return peers.count - 1
    }

}

/// Whether another node is connected.
struct PeerOutage: Sendable {
    let node: NodeID
    /// Never while it is connected.
    var downSince = MonotonicTime.never
    /// Why the last attempt to connect has failed.
    var lastError: LinkError?
}
