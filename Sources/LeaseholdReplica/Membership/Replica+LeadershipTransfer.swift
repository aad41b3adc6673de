internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Leadership transfers (thesis §3.10).
extension Replica {
    /// Handles an operator's request to transfer leadership.
    ///
    /// The response follows when another node leads. The request is refused if the target is no voter, or if this node
    /// still leads after an election timeout (trap 23).
    mutating func handleTransferRequest(_ body: RawSpan, _ requester: Requester, now: TimeReading) {
        guard let request = try? TransferRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        if request.target == configuration.id { return respondTransferred(to: requester) }
        let voters = raft.membership.voters
        guard request.target.map(voters.contains) ?? (voters != [configuration.id]) else {
            let message = request.target.map { "node \($0) is no voter of this cluster" } ?? "there is no other voter"
            return refuseRequest(requester, with: Refusal(.memberUnknown, message: message))
        }
        guard operations.transfer == nil, !raft.isTransferring else {
            let refusal = Refusal(.overloaded, retryAfter: retryDelay, message: "a hand-over is under way")
            return refuseRequest(requester, with: refusal)
        }
        startTransfer(to: request.target, now: now)
        // The election may take one timeout, and the new leader's first message another.
        operations.beginTransfer(requester, expiresAt: now.monotonic + configuration.electionTimeout * 2)
    }

    /// Starts to transfer leadership. The collected renewals are proposed first, because a leader that transfers its
    /// leadership accepts no proposals.
    mutating func startTransfer(to target: NodeID?, now: TimeReading) {
        proposeRenewalBatch(now: now)
        raft.step(.transferLeadership(to: target), now: now, into: &turn.raftEffects)
    }

    var pendingTransferDeadline: MonotonicTime { operations.transfer?.expiresAt ?? .never }

    /// Answers the operator whose transfer has succeeded, failed or expired.
    mutating func checkPendingTransfer(now: TimeReading) {
        guard let pending = operations.transfer else { return }
        if raft.isLeader {
            guard !raft.isTransferring else { return }
            output.hit(.leadershipTransferFailed)
            let message = "the other node has not taken over in time"
            refuseRequest(pending.requester, with: Refusal(.transferFailed, message: message))
        } else if operations.announcedLeader != nil {
            output.hit(.leadershipTransferred)
            respondTransferred(to: pending.requester)
        } else if now.monotonic >= pending.expiresAt {
            respondOutcomeUnknown(to: pending.requester)
        } else {
            return
        }
        operations.finishTransfer()
    }

    private mutating func respondTransferred(to requester: Requester) {
        let (header, hint) = (responseHeader(for: requester, .transferred), leaderHint)
        output.send(to: requester.connection) { hint.encodeTransferredFrame(header, into: &$0) }
    }
}
