internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Gets fresh evidence of which nodes count, before a leader changes the voters or transfers its leadership.
///
/// In an idle cluster nothing shows that a disk hangs, and a node that has just failed still seems to be there. So the
/// leader appends an empty entry and probes all links. Only nodes that store the entry and answer the probe count.
struct VoterCheck: Sendable {
    enum Result: Hashable {
        case passed
        /// The nodes still have time.
        case pending
        case failed(String)
    }

    /// A round that has ended this long ago is repeated.
    private static let lifetime = Nanoseconds.seconds(1)

    private var round: (term: Term, index: LogIndex, startedAt: MonotonicTime)?
    /// Why the last round has failed.
    private(set) var lastObjection: String?

    /// Begins or continues the round in a leader. It fails after ``RaftNode/storageTimeout``.
    /// - Parameter objection: What speaks against the operation, given the nodes that have answered so far.
    mutating func check(
        _ raft: inout RaftNode, _ peers: inout Peers, isDiskLow: Bool, now: TimeReading,
        objection: (VoterHealth) -> String?
    ) -> Result {
        let timeout = raft.storageTimeout
        guard let round, round.term == raft.term, now.monotonic < round.startedAt + timeout + Self.lifetime else {
            // Repeated entries would use up the reserve of a full disk.
            if lastObjection != nil, let reason = objection(VoterHealth(raft, peers, isDiskLow: isDiskLow)) {
                lastObjection = reason
                return .failed(reason)
            }
            guard case .appended(let index, let term) = raft.propose(.empty, payload: RawSpan(), now: now) else {
                return .failed("the leader accepts no entries at the moment")
            }
            self.round = (term, index, now.monotonic)
            for link in peers.links.indices { peers[link].requestProbe(now: now.monotonic) }
            return .pending
        }
        let health = VoterHealth(
            raft, peers, isDiskLow: isDiskLow, storing: round.index, reportedSince: round.startedAt)
        guard let reason = objection(health) else { return .passed }
        guard now.monotonic >= round.startedAt + timeout else { return .pending }
        lastObjection = reason
        return .failed(reason)
    }

    /// Checks that the voters after a change have a working majority. A change that consensus refuses passes.
    mutating func check(
        _ change: MembershipChange, _ raft: inout RaftNode, _ peers: inout Peers, isDiskLow: Bool, now: TimeReading
    ) -> Result {
        guard let next = try? raft.membership(after: change), next.isJoint else { return .passed }
        return check(&raft, &peers, isDiskLow: isDiskLow, now: now) { $0.objection(to: next.voters) }
    }
}

extension VoterHealth {
    /// The verdict of a leader.
    /// - Parameters:
    ///   - index: An entry that a node must have stored.
    ///   - time: Links that were reported before this time do not count.
    init(
        _ raft: RaftNode, _ peers: Peers, isDiskLow: Bool, storing index: LogIndex = .zero,
        reportedSince time: MonotonicTime = .zero
    ) {
        func defect(isBehind: Bool, isDiskLow: Bool) -> Defect? {
            return isDiskLow ? .diskLow : isBehind ? .behind : nil
        }
        let own = Node(
            raft.id, defect: defect(isBehind: raft.isOwnDiskLagging || raft.durableIndex < index, isDiskLow: isDiskLow),
            links: peers.connected)
        let others = raft.peers.map { peer in
            guard let link = peers[peer.id], link.openConnection != nil, let report = link.reportedLinks,
                report.at >= time
            else { return Node(peer.id, defect: .silent) }
            let found = defect(isBehind: peer.isLagging || peer.matchIndex < index, isDiskLow: link.isDiskLow == true)
            return Node(peer.id, defect: found ?? (peer.isResponsive ? nil : .silent), links: report.nodes)
        }
        self.init(term: raft.term, nodes: [own] + others)
    }

    /// The follower that counts, can win an election, and has the most links; among those, the one with the longest log.
    func bestSuccessor(of raft: RaftNode, where isEligible: (PeerProgress) -> Bool = { _ in true }) -> NodeID? {
        let voters = raft.membership.voters
        // A node that stores nothing cannot vote either. One that this leader does not reach may well vote.
        func canWin(_ id: NodeID) -> Bool {
            raft.membership.isQuorum { $0 == id || self[id].links.contains($0) && self[$0].defect != .behind }
        }
        return raft.peers.filter {
            voters.contains($0.id) && counts($0.id, among: voters) && canWin($0.id) && isEligible($0)
        }
        .max { (self[$0.id].links.count, $0.matchIndex) < (self[$1.id].links.count, $1.matchIndex) }?.id
    }
}
