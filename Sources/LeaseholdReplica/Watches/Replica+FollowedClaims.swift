internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire

/// Notices for a gateway whose callers wait. No connection has the instance of such a claim, so the gateway names it.
///
/// Every node serves these requests from the entries that it has applied, so a leader change does not affect them.
extension Replica {
    /// Responds whether all claims of a request wait. If they do, it responds again when one leaves its queue.
    /// - Complexity: O(claims).
    mutating func handleFollowClaimsRequest(
        _ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        guard let claims = try? FollowClaimsRequest(decoding: body).claims else {
            return refuseRequest(requester, with: .unreadable)
        }
        // A claim ID is the index of its acquire. A follower applies that entry a moment after the leader.
        if let refusal = refusal(ofLocalReadAt: LogIndex(claims.max()?.rawValue ?? 0), now: now) {
            return refuseRequest(requester, with: refusal)
        }
        var shortestTTL = Limits.ttl.upperBound
        for claim in claims {
            guard let ttl = machine.ttl(ofWaiter: claim, identity: identity) else {
                return respond(to: requester, with: .changed(grantNotice(of: claim, for: requester.connection)))
            }
            shortestTTL = min(shortestTTL, ttl)
        }
        for claim in claims { watches.follow(claim, for: requester) }
        respond(to: requester, with: .waiting(shortestTTL: shortestTTL))
    }

    /// Responds to the requests that follow the claims which the last applied entry has granted or ended.
    mutating func notifyClaimSubscribers() {
        for event in turn.applyOutput.events {
            switch event.kind {
            case .granted, .ended: break
            case .queued, .updated, .record: continue
            }
            for requester in watches.removeSubscribers(of: event.claimID) where sessions[requester.connection] != nil {
                respond(to: requester, with: .changed(grantNotice(of: event.claimID, for: requester.connection)))
            }
        }
    }

    private mutating func respond(to requester: Requester, with claims: FollowedClaims) {
        let header = responseHeader(for: requester, .followedClaims)
        output.send(to: requester.connection) { claims.encodeFrame(header, into: &$0) }
    }

    /// Why this node cannot answer from its own state, which must include an entry. Nil if it can.
    func refusal(ofLocalReadAt index: LogIndex, now: TimeReading) -> Refusal? {
        let isCurrent = staleness(at: now) <= ReplicaLimits.maxFollowerStaleness && stopState == .running
        if isCurrent, index <= appliedIndex { return nil }
        // A client can name any index, which must not make the node look unhealthy.
        let message =
            isCurrent
            ? "the log has not reached the index that the request names; use an index or claim ID of this cluster" : ""
        return Refusal(.notReady, scope: isCurrent ? .request : .node, retryAfter: .milliseconds(10), message: message)
    }
}
