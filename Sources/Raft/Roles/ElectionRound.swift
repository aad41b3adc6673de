import LeaseholdBase

/// One round of votes or pre-votes.
///
/// It knows its term, so that responses from other terms are never counted (trap 7).
struct ElectionRound: Hashable, Sendable {
    struct Ballot: Hashable, Sendable {
        var voter: NodeID
        var granted: Bool
    }

    /// The term that the node wants to lead.
    let term: Term
    /// Whether the leader asked for this election. Then voters do not refuse because that leader is alive.
    let isTransfer: Bool
    /// When the votes were requested. A candidate does so once its own vote is durable.
    var requestedAt: MonotonicTime?
    private(set) var ballots: [Ballot] = []

    init(term: Term, isTransfer: Bool = false) {
        self.term = term
        self.isTransfer = isTransfer
    }

    var hasRequestedVotes: Bool { requestedAt != nil }

    /// Records a voter's response. A grant stays, even if an older refusal arrives after it.
    mutating func recordVote(from voter: NodeID, granted: Bool) {
        guard let position = ballots.firstIndex(where: { $0.voter == voter }) else {
            ballots.append(Ballot(voter: voter, granted: granted))
            return
        }
        ballots[position].granted = ballots[position].granted || granted
    }

    /// The result of the round so far.
    func tally(_ membership: Membership) -> Quorum.Tally {
        Quorum.tally(membership) { voter in ballots.first { $0.voter == voter }?.granted }
    }
}
