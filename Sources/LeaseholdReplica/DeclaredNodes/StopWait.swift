internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// A voter that was asked to stop, and keeps serving while the live majority needs it.
///
/// Several voters may be asked at once. So each announces its request first, and counts only nodes that have answered
/// since. Of two that wait, the one with the lower ID counts as staying. It cannot count on the other in turn, because
/// it has seen that one's announcement before it answered.
struct StopWait: Sendable {
    enum Verdict {
        case keepServing
        /// The other voters are a live majority, or this node is no voter.
        case safe
        /// There is no live majority to protect.
        case noMajority
        case expired
    }

    /// The sequence number of this node's last report before the request.
    private let lastRunningSequence: UInt64
    let startedAt: MonotonicTime
    private let deadline: MonotonicTime
    /// When this node last saw a leader, or a majority that answers.
    private var majoritySeenAt: MonotonicTime
    var isLogged = false

    init(lastRunningSequence: UInt64, limit: Nanoseconds, now: MonotonicTime) {
        self.lastRunningSequence = lastRunningSequence
        (startedAt, deadline, majoritySeenAt) = (now, now + limit, now)
    }

    /// Decides whether this node may exit now.
    /// - Parameters:
    ///   - own: This node's report.
    ///   - membership: The newest in its log.
    ///   - health: Which voters count. Nil without a leader's verdict.
    ///   - timeout: How long an election or an answer may take.
    mutating func check(
        own: NodeReport, membership: Membership, leader: NodeID?, health: VoterHealth?, _ discovery: Discovery,
        timeout: Nanoseconds,
        now: MonotonicTime
    ) -> Verdict {
        let id = own.identity.node
        guard membership.isVoter(id) else { return .safe }
        guard membership.members.count > 1 else { return .noMajority }
        guard now < deadline else { return .expired }
        let others = discovery.contacts.filter {
            $0.report.cluster == own.cluster && $0.answered?.sequence ?? 0 > lastRunningSequence
        }.map(\.report)
        func report(of node: NodeID) -> NodeReport? { others.first { $0.identity.node == node } }
        if own.hasLeader || membership.isQuorum({ $0 == id || report(of: $0)?.stopStage ?? .exiting != .exiting }) {
            majoritySeenAt = now
        }
        guard now - majoritySeenAt < timeout else { return .noMajority }
        // A change that this node has not seen may count on it.
        guard let health, let leader, leader == id || report(of: leader) != nil,
            others.allSatisfy({ $0.newestMembershipIndex <= own.newestMembershipIndex })
        else { return .keepServing }
        func stays(_ node: NodeID) -> Bool {
            guard let report = report(of: node) else { return false }
            return report.stopStage == .running || report.stopStage == .waiting && node < id
        }
        let isSafe = [membership.voters, membership.outgoing].allSatisfy { voters in
            voters.isEmpty || health.hasWorkingMajority(among: voters, without: voters.filter { !stays($0) })
        }
        return isSafe ? .safe : .keepServing
    }
}
