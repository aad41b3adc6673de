internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Leadership transfers that operators request (thesis §3.10).
extension MembershipOperations {
    /// Decides a leader's response to a request.
    ///
    /// The response follows when another node leads. The request is refused if the target is no voter or does not
    /// count, or if this node still leads after an election timeout (trap 23).
    /// - Returns: Nil if the operator waits.
    mutating func handleTransferRequest(
        _ request: TransferRequest, _ requester: Requester, _ raft: borrowing RaftNode
    ) -> OperationResult? {
        let (voters, own) = (raft.membership.voters, raft.id)
        if request.target == own || request.target == nil && request.source ?? own != own { return .transferred }
        guard request.target.map(voters.contains) ?? (voters != [own]) else {
            let message = request.target.map { "node \($0) is no voter of this cluster" } ?? "there is no other voter"
            return .refused(Refusal(.notFound, message: message))
        }
        guard transfer == nil, !raft.isTransferring else { return .retryLater(.overloaded, "a hand-over is under way") }
        transfer = PendingTransfer(requester: requester, target: request.target)
        return nil
    }

    /// Starts the transfer, once a check has shown that its target counts.
    /// - Returns: The result, if the transfer has failed.
    mutating func startTransfer(
        _ raft: inout RaftNode, _ peers: inout Peers, isDiskLow: Bool, now: TimeReading,
        into effects: inout [RaftEffect]
    ) -> OperationResult? {
        guard raft.isLeader, !raft.isTransferring else { return .notLeader }
        let (wanted, leader, voters) = (transfer?.target, raft, raft.membership.voters)
        var target: NodeID?
        let result = transfer?.voterCheck.check(&raft, &peers, isDiskLow: isDiskLow, now: now) { health in
            target = health.bestSuccessor(of: leader) { wanted == nil || wanted == $0.id }
            guard target == nil else { return nil }
            let causes = voters.filter { $0 != leader.id && $0 == wanted ?? $0 }.map { voter in
                let cause =
                    health.counts(voter, among: voters)
                    ? "too few of the nodes that it reaches store new entries"
                    : health.problem(of: voter, among: voters).cause
                return "node \(voter) cannot lead: \(cause)"
            }
            return causes.joined(separator: "; ")
        }
        if case .failed(let reason) = result { return .refused(Refusal(.usage, message: reason)) }
        guard result == .passed else { return nil }
        raft.step(.transferLeadership(to: target), now: now, into: &effects)
        // The election may take one timeout, and the new leader's first message another.
        transfer?.expiresAt = now.monotonic + raft.responseTimeout * 2
        return nil
    }

    /// The result of a started transfer that has succeeded, failed or expired.
    func checkTransfer(_ raft: borrowing RaftNode, now: MonotonicTime, _ output: inout TurnOutput) -> OperationResult? {
        guard let expiresAt = transfer?.expiresAt else { return nil }
        if raft.isLeader {
            guard !raft.isTransferring else { return nil }
            output.hit(.leadershipTransferFailed)
            return .refused(Refusal(.outcomeUnknown, message: "the other node has not taken over in time"))
        }
        guard announcedLeader != nil else { return now >= expiresAt ? .outcomeUnknown : nil }
        output.hit(.leadershipTransferred)
        return .transferred
    }
}
