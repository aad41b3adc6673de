internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Membership changes that operators request.
extension Replica {
    /// Handles a request to change the membership.
    ///
    /// The response follows when the change is complete: its entry is committed, and a joint membership that it began
    /// has ended. If the membership already reflects the change, the response follows at once.
    mutating func handleMembershipChange(
        _ body: RawSpan, _ requester: Requester, as principal: RawSpan, now: TimeReading
    ) {
        guard let request = try? MembershipChangeRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        switch operations.join(request.change, requester) {
        case .joined: return
        case .tooManyRequesters:
            let refusal = Refusal(
                .overloaded, retryAfter: retryDelay, message: "too many wait for this change")
            return refuseRequest(requester, with: refusal)
        case .notInProgress: break
        }
        if raft.membershipChangeInProgress == nil, raft.hasCommittedInTerm, raft.membership.reflects(request.change) {
            return respondMembers(to: requester)
        }
        if let refusal = changeRefusal(for: request) { return refuseRequest(requester, with: refusal) }
        operations.begin(
            request.change, isForced: request.isForced, requester, as: Principal(principal) ?? .anonymous,
            now: now.monotonic)
        proposePendingChange(now: now)
    }

    private mutating func changeRefusal(for request: MembershipChangeRequest) -> Refusal? {
        if case .addLearner = request.change, isLevelChanging {
            let message = "the level of commands may be about to be raised"
            return Refusal(.changeInProgress, retryAfter: retryDelay, message: message)
        }
        if let refusal = levelRefusal(for: request) {
            output.hit(.oldProgramRefused)
            return refusal
        }
        if let pending = operations.change {
            let message = "another change is under way: \(pending.change.summary)"
            return Refusal(.changeInProgress, retryAfter: retryDelay, message: message)
        }
        return nil
    }

    /// Proposes the requested change, unless the new voters still have time to respond.
    private mutating func proposePendingChange(now: TimeReading) {
        guard let pending = operations.change, !pending.isProposed else { return }
        // A new leader may not have applied the block of an administrator yet, which an earlier one has acknowledged.
        if raft.isLeader, pending.principal != .anonymous, raft.log.term(at: appliedIndex) != raft.term { return }
        guard !isBlocked(pending.principal) else {
            let refusal = Refusal(.denied, message: "\(pending.principal) is blocked")
            for requester in operations.finishChange() { refuseRequest(requester, with: refusal) }
            return
        }
        // Renewals that arrived earlier precede it in the log.
        proposeRenewalBatch(now: now)
        let principal = pending.principal.description
        let result = raft.proposeMembershipChange(
            pending.change, isForced: pending.isForced, heardSince: pending.requestedAt, requestedBy: principal,
            now: now)
        switch result {
        case .appended:
            operations.changeProposed()
            log(.info, "membership_change", pending.change.summary)
        case .refused(.losesQuorum) where now.monotonic < pending.requestedAt + configuration.electionTimeout:
            output.hit(.membershipChangeAwaitsVoters)
        case .refused(.notLeader), .refused(.transferring):
            for requester in operations.finishChange() { respondNotLeader(to: requester) }
        case .refused(let refusal):
            let refusal = Refusal(refusal, retryAfter: retryDelay)
            for requester in operations.finishChange() { refuseRequest(requester, with: refusal) }
        }
    }

    var pendingChangeDeadline: MonotonicTime {
        operations.change?.deadline(electionTimeout: configuration.electionTimeout) ?? .never
    }

    /// Answers the operators whose membership change is complete or has expired.
    mutating func checkPendingChange(now: TimeReading) {
        proposePendingChange(now: now)
        guard let pending = operations.change, pending.isProposed else { return }
        if raft.isLeader, raft.membershipChangeInProgress == nil {
            output.hit(.membershipChangeCompleted)
            for requester in operations.finishChange() { respondMembers(to: requester) }
        } else if !raft.isLeader || now.monotonic >= pending.expiresAt {
            for requester in operations.finishChange() { respondOutcomeUnknown(to: requester) }
        }
    }

    /// Responds with the committed membership. An uncommitted one may be rolled back. A joining node that saw itself in
    /// it would stop asking, and stay outside.
    mutating func respondMembers(to requester: Requester) {
        #if PLANTED_BUGS
        let membership = planted(.uncommittedMembersReported) ? raft.membership : raft.committedMembership
        #else
        let membership = raft.committedMembership
        #endif
        let (header, list) = (responseHeader(for: requester, .members), MemberList(membership))
        output.send(to: requester.connection) { list.encodeFrame(header, into: &$0) }
    }

    /// Logs once that this node was removed from the cluster. Only when that is committed, because until then it may be
    /// undone.
    mutating func logRemoval() {
        let isRemoved =
            raft.membershipRole == .nonMember && configuration.id <= raft.membership.highestID
            && raft.membershipChangeInProgress == nil
        guard operations.shouldLogRemoval(isRemoved: isRemoved) else { return }
        output.hit(.removalDetected)
        let advice =
            automation == nil
            ? "stop it, and delete its data directory if it is no longer needed"
            : "it joins again as a new member if the leader declares it; otherwise stop it"
        log(.warning, "removed", "this node was removed from the cluster; \(advice)")
    }
}

private func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ", ") }

extension MembershipChange {
    /// A short description for people.
    var summary: String {
        switch self {
        case .addLearner(let member): return "adding node \(member.id) at \(member.peerAddress)"
        case .reconfigure(let promoted, []): return "promoting \(list(promoted))"
        case .reconfigure([], let removed): return "removing \(list(removed))"
        case .reconfigure(let promoted, let removed):
            return "promoting \(list(promoted)), removing \(list(removed))"
        case .setAddresses(let node, let peer, _): return "moving node \(node) to \(peer)"
        }
    }
}

extension Refusal {
    /// The refusal of a membership change by consensus, for operators.
    init(_ refusal: MembershipRefusal, retryAfter: Nanoseconds) {
        switch refusal {
        case .notLeader, .transferring, .nothingCommittedInTerm: self.init(.notReady, retryAfter: retryAfter)
        case .changeInProgress(let index):
            self.init(
                .changeInProgress, retryAfter: retryAfter, message: "the change of entry \(index) is not over yet")
        case .unchanged: self.init(.memberRefused, message: "that changes nothing")
        case .alreadyMember(let node): self.init(.memberRefused, message: "there is a node \(node) already")
        case .unknownMember(let node): self.init(.memberUnknown, message: "there is no node \(node)")
        case .alreadyVoter(let node): self.init(.memberRefused, message: "node \(node) votes already")
        case .namedTwice(let node): self.init(.malformed, message: "node \(node) is named twice")
        case .invalidMember(let node):
            self.init(.memberRefused, message: "node \(node) has no id or no directory of its own")
        case .idUsed(let highest):
            self.init(
                .memberRefused,
                message: "an id is used once only: that of a new node is greater than \(highest), say "
                    + "\(highest.rawValue + 1)")
        case .idTooHigh(let highest):
            self.init(
                .memberRefused,
                message:
                    "that id is far above \(highest), the greatest so far, and all between would be used up: take one "
                    + "up to \(highest.rawValue + Membership.idStepLimit)")
        case .invalidAddress: self.init(.memberRefused, message: "an address is empty or too long")
        case .addressTaken(let node): self.init(.memberRefused, message: "node \(node) has that address")
        case .tooManyMembers: self.init(.memberRefused, message: "there are as many members as there can be")
        case .noVoters: self.init(.losesQuorum, message: "no voter would be left")
        case .notCaughtUp(let node, let behind):
            self.init(
                .notCaughtUp, retryAfter: retryAfter,
                message: "node \(node) does not keep up yet: it is \(behind) entries behind")
        case .unresponsive(let node):
            self.init(.notCaughtUp, retryAfter: retryAfter, message: "node \(node) does not answer")
        case .losesQuorum(let silent):
            self.init(
                .losesQuorum,
                message: "nothing is heard of \(list(silent)), and without them the voters would be no quorum")
        }
    }
}
