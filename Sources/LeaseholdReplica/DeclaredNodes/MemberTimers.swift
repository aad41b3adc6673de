internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import Raft

/// For how long the leaders of the cluster have seen each member silent, and each one caught up.
///
/// Only a leader that reaches a majority counts. The other nodes copy its timers from its reports, so that the next leader
/// continues them. While a node does neither, it may miss a member's return, and its timers run backwards.
struct MemberTimers: Sendable {
    /// What this leader has seen of a member in its own term.
    private struct Contact: Sendable {
        let id: NodeID
        let lastAt: MonotonicTime?
        let unanswered: Nanoseconds
        let catchUp: CatchUpProgress
    }

    /// The maximum time per sample. A node that was paused has observed nothing.
    private static let maxStep = Nanoseconds.seconds(1)

    private(set) var timers: [MemberTimer] = []
    private var sampledAt = MonotonicTime.zero
    private var term = Term.zero
    private var contacts: [Contact] = []

    /// The timers of a member. Those of the leader itself are zero.
    subscript(id: NodeID) -> MemberTimer { timers.first { $0.id == id } ?? MemberTimer(id: id) }

    /// For how long a member has not answered this leader in this term.
    func unanswered(_ id: NodeID) -> Nanoseconds { contacts.first { $0.id == id }?.unanswered ?? .zero }

    /// How a member has been catching up with this leader.
    func catchUp(of id: NodeID) -> CatchUpProgress { contacts.first { $0.id == id }?.catchUp ?? CatchUpProgress() }

    /// Counts the time since the last call, in a leader that reaches a majority.
    mutating func sample(
        _ peers: [PeerProgress], sending snapshots: OutgoingSnapshots, in term: Term, now: MonotonicTime
    ) {
        let step = term == self.term ? min(now - sampledAt, Self.maxStep) : .zero
        if term != self.term { (self.term, contacts) = (term, []) }
        rewind(until: now, except: Self.maxStep)
        func isSilent(_ peer: PeerProgress) -> Bool {
            peer.lastContactAt == contacts.first { $0.id == peer.id }?.lastAt
        }
        timers = peers.map { peer in
            var timer = self[peer.id]
            timer.silent = isSilent(peer) ? min(timer.silent + step, AutomationTimes.replacementDelay) : .zero
            if peer.isCaughtUp {
                timer.caughtUp = min(timer.caughtUp + step, AutomationTimes.promotionDelay)
            } else {
                // A new leader does not know yet whether the member keeps up.
                timer.caughtUp = peer.matchIndex == .zero ? max(timer.caughtUp - step, .zero) : .zero
            }
            return timer
        }
        contacts = peers.map { peer in
            let isFitToVote = self[peer.id].caughtUp >= AutomationTimes.promotionDelay
            var catchUp = isFitToVote ? CatchUpProgress() : catchUp(of: peer.id)
            catchUp.record(peer, snapshots[peer.id], step: step)
            return Contact(
                id: peer.id, lastAt: peer.lastContactAt,
                unanswered: isSilent(peer) ? unanswered(peer.id) + step : .zero,
                catchUp: catchUp)
        }
    }

    /// Takes the timers from the report of another node.
    mutating func copy(_ reported: [MemberTimer], now: MonotonicTime) { (timers, sampledAt) = (reported, now) }

    /// Subtracts the time since the last call, in which no leader is known to have watched the members.
    mutating func rewind(until now: MonotonicTime, except observed: Nanoseconds = .zero) {
        let time = max(now - exchange(&sampledAt, with: now) - observed, .zero)
        for index in timers.indices {
            timers[index].silent = max(timers[index].silent - time, .zero)
            timers[index].caughtUp = max(timers[index].caughtUp - time, .zero)
        }
    }
}

extension [MemberTimer] {
    /// Whether no time was counted, as in a node that has just started.
    var areZero: Bool { allSatisfy { $0.silent == .zero && $0.caughtUp == .zero } }
}
