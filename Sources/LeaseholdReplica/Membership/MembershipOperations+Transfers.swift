internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Leadership transfers that operators request (thesis §3.10).
extension MembershipOperations {
    /// Decides a leader's response to a request.
    ///
    /// The response follows when another node leads. The request is refused if the target is no voter, or if this node
    /// still leads after an election timeout (trap 23).
    /// - Returns: Nil if the operator waits. The caller then starts the transfer.
    mutating func handleTransferRequest(
        _ request: TransferRequest, _ requester: Requester, _ raft: borrowing RaftNode,
        now: MonotonicTime
    ) -> OperationResult? {
        let (voters, own) = (raft.membership.voters, raft.id)
        if request.target == own || request.target == nil && request.source ?? own != own { return .transferred }
        guard request.target.map(voters.contains) ?? (voters != [own]) else {
            let message = request.target.map { "node \($0) is no voter of this cluster" } ?? "there is no other voter"
            return .refused(Refusal(.memberUnknown, message: message))
        }
        guard transfer == nil, !raft.isTransferring else { return .retryLater(.overloaded, "a hand-over is under way") }
        // The election may take one timeout, and the new leader's first message another.
        beginTransfer(requester, expiresAt: now + raft.responseTimeout * 2)
        return nil
    }

    /// Ends a transfer that has succeeded, failed or expired.
    mutating func checkTransfer(
        _ raft: borrowing RaftNode, now: MonotonicTime, _ output: inout TurnOutput
    ) -> (requester: Requester, result: OperationResult)? {
        guard let pending = transfer else { return nil }
        let result: OperationResult
        if raft.isLeader {
            guard !raft.isTransferring else { return nil }
            output.hit(.leadershipTransferFailed)
            result = .refused(Refusal(.transferFailed, message: "the other node has not taken over in time"))
        } else if announcedLeader != nil {
            output.hit(.leadershipTransferred)
            result = .transferred
        } else {
            guard now >= pending.expiresAt else { return nil }
            result = .outcomeUnknown
        }
        finishTransfer()
        return (pending.requester, result)
    }
}
