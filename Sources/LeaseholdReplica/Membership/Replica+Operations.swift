internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Connects ``MembershipOperations`` with clients and consensus.
extension Replica {
    mutating func handleMembershipChange(
        _ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        guard let request = try? MembershipChangeRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        let result = operations.handleChangeRequest(
            request, requester, as: Identity(identity) ?? .anonymous, levels: levels,
            raft, peers, now: now.monotonic, &output)
        if let result { respond(to: requester, with: result) } else { advanceMembershipChange(now: now) }
    }

    /// Proposes the requested change, and responds once it has a result.
    mutating func advanceMembershipChange(now: TimeReading) {
        var failure: OperationResult?
        if let pending = operations.changeToPropose(raft, applied: appliedIndex) {
            // Renewals that arrived earlier precede it in the log.
            proposeRenewalBatch(now: now)
            failure = operations.propose(
                pending, isBlocked: isBlocked(pending.identity), to: &raft, &peers, isDiskLow: journal.isDiskLow,
                now: now, &output)
        }
        guard let result = failure ?? operations.checkChange(raft, now: now.monotonic, &output) else { return }
        for requester in operations.finishChange() { respond(to: requester, with: result) }
    }

    mutating func handleTransferRequest(_ body: RawSpan, _ requester: Requester, now: TimeReading) {
        guard let request = try? TransferRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        let result = operations.handleTransferRequest(request, requester, raft)
        if let result { respond(to: requester, with: result) } else { advanceTransfer(now: now) }
    }

    /// Starts the requested transfer, and responds once it has a result.
    mutating func advanceTransfer(now: TimeReading) {
        var failure: OperationResult?
        if operations.transfer?.expiresAt == nil {
            proposeRenewalBatch(now: now)
            failure = operations.startTransfer(
                &raft, &peers, isDiskLow: journal.isDiskLow, now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
        }
        guard let result = failure ?? operations.checkTransfer(raft, now: now.monotonic, &output),
            let requester = operations.transfer.take()?.requester
        else { return }
        respond(to: requester, with: result)
    }

    /// Starts to transfer leadership. The collected renewals are proposed first, because a leader that transfers its
    /// leadership accepts no proposals.
    mutating func startTransfer(to target: NodeID?, now: TimeReading) {
        proposeRenewalBatch(now: now)
        raft.step(.transferLeadership(to: target), now: now, into: &turn.raftEffects)
    }

    mutating func respond(to requester: Requester, with result: OperationResult) {
        switch result {
        case .completed: respondMembers(to: requester)
        case .transferred:
            let (header, hint) = (responseHeader(for: requester, .transferred), leaderHint)
            output.send(to: requester.connection) { hint.encodeTransferredFrame(header, into: &$0) }
        case .refused(let refusal): refuseRequest(requester, with: refusal)
        case .notLeader: respondNotLeader(to: requester)
        case .outcomeUnknown: respondOutcomeUnknown(to: requester)
        }
    }

    /// Responds with the committed membership. An uncommitted one may be rolled back. A joining node that saw itself in
    /// it would stop asking, and stay outside.
    mutating func respondMembers(to requester: Requester) {
        let membership = raft.committedMembership
        let header = responseHeader(for: requester, .members)
        var list = MemberList(membership)
        if let verdict {
            list.unhealthy = list.members.map(\.node).filter { !verdict.counts($0, among: membership.voters) }
        }
        output.send(to: requester.connection) { list.encodeFrame(header, into: &$0) }
    }
}
