internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Membership changes that operators request.
extension MembershipOperations {
    /// Decides a leader's response to a request.
    ///
    /// The response follows when the change is complete: its entry is committed, and a joint membership that it began
    /// has ended. If the membership already reflects the change, the response follows at once.
    /// - Returns: Nil if the operator waits.
    mutating func handleChangeRequest(
        _ request: MembershipChangeRequest, _ requester: Requester, as identity: Identity, levels: CommandLevels,
        _ raft: borrowing RaftNode, _ peers: Peers, now: MonotonicTime,
        _ output: inout TurnOutput
    ) -> OperationResult? {
        switch join(request.change, requester) {
        case .joined: return nil
        case .tooManyRequesters: return .retryLater(.overloaded, "too many wait for this change")
        case .notInProgress: break
        }
        if raft.membershipChangeInProgress == nil, raft.hasCommittedInTerm, raft.membership.reflects(request.change) {
            return .completed
        }
        if let refusal = levelRefusal(for: request, levels, peers) {
            output.hit(.oldProgramRefused)
            return .refused(refusal)
        }
        if let pending = change {
            return .retryLater(.inProgress, "another change is under way: \(pending.change.summary)")
        }
        begin(request.change, isForced: request.isForced, requester, as: identity, now: now)
        return nil
    }

    /// Why the level forbids a membership change, if so.
    private func levelRefusal(for request: MembershipChangeRequest, _ levels: CommandLevels, _ peers: Peers) -> Refusal?
    {
        let reasons = request.promoted.compactMap { node in
            peers[node]?.knownLevel.flatMap { levels.conflict(with: $0, of: node) }
        }
        return reasons.first.map { Refusal(.notSupported, message: $0) }
    }

    /// The change that is not in the log yet, once the rights of its identity are known.
    func changeToPropose(_ raft: borrowing RaftNode, applied: LogIndex) -> PendingMembershipChange? {
        guard let pending = change, !pending.isProposed else { return nil }
        // A new leader may not have applied the block of an administrator yet, which an earlier one has acknowledged.
        if raft.isLeader, pending.identity != .anonymous, raft.log.term(at: applied) != raft.term { return nil }
        return pending
    }

    /// Proposes the requested change, once a check has shown that the new voters work.
    /// - Returns: The result, if the change has failed.
    mutating func propose(
        _ pending: PendingMembershipChange, isBlocked: Bool, to raft: inout RaftNode, _ peers: inout Peers,
        isDiskLow: Bool,
        now: TimeReading, _ output: inout TurnOutput
    ) -> OperationResult? {
        guard !isBlocked else { return .refused(Refusal(.denied, message: "\(pending.identity) is blocked")) }
        switch pending.isForced
            ? nil : change?.voterCheck.check(pending.change, &raft, &peers, isDiskLow: isDiskLow, now: now)
        {
        case .passed, nil: break
        case .pending:
            output.hit(.membershipChangeAwaitsVoters)
            return nil
        case .failed(let reason): return .refused(Refusal(.forceRequired, message: reason))
        }
        switch raft.proposeMembershipChange(pending.change, requestedBy: pending.identity.description, now: now) {
        case .appended:
            change?.isProposed = true
            output.log(.info, "node_change", pending.change.summary)
        case .refused(.notLeader), .refused(.transferring): return .notLeader
        case .refused(let refusal): return .refused(Refusal(refusal, retryAfter: ReplicaLimits.retryDelay))
        }
        return nil
    }

    /// The result of a proposed change that is complete or has expired.
    func checkChange(_ raft: borrowing RaftNode, now: MonotonicTime, _ output: inout TurnOutput) -> OperationResult? {
        guard let pending = change else { return nil }
        guard pending.isProposed else {
            return now >= pending.expiresAt ? .retryLater(.notReady, "the leader has committed nothing yet") : nil
        }
        guard raft.isLeader else { return .outcomeUnknown }
        guard raft.membershipChangeInProgress == nil else { return now >= pending.expiresAt ? .outcomeUnknown : nil }
        output.hit(.membershipChangeCompleted)
        return .completed
    }

    /// Logs once that this node was removed from the cluster. Only when that is committed, because until then it may be
    /// undone.
    mutating func logRemoval(of id: NodeID, _ raft: RaftNode, _ output: inout TurnOutput) {
        let isRemoved =
            raft.membershipRole == .nonMember && id <= raft.membership.highestID
            && raft.membershipChangeInProgress == nil
        guard shouldLogRemoval(isRemoved: isRemoved) else { return }
        output.hit(.removalDetected)
        let advice = "it joins again with a new ID if it is in the leader's --nodes; otherwise stop it"
        output.log(.warning, "removed", "this node was removed from the cluster; \(advice)")
    }
}

extension OperationResult {
    static func retryLater(_ code: ErrorCode, _ message: String) -> OperationResult {
        .refused(Refusal(code, retryAfter: ReplicaLimits.retryDelay, message: message))
    }
}
