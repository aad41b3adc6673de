import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The move to another cluster that has replaced the client's own. ``ClusterView`` explains when that happens.
extension ClientCore {
    /// Records that a node belongs to another cluster, and moves there if nothing ties the client to its own.
    /// - Returns: Whether the client has moved.
    mutating func changeCluster(after welcome: ServerHello, from index: Int) -> Bool {
        let other = welcome.cluster
        connections.recordCluster(other, of: index, isOwn: false, now: context.now)
        guard configuration.clusterID == .uninitialized, welcome.leader.node != nil else { return false }
        context.marks.hit(.otherClusterSeen)
        // Before the first acquire, a cluster without a leader keeps no client. The survey then checks the other one.
        if survey.isWanted, !survey.hasPassed, !cluster.hasShownLeader {
            moveToCluster(other, of: index)
            return true
        }
        guard let since = cluster.recordOtherCluster(other, now: context.now), managedLeaseCount == 0,
            connections.wereAllTried(since: since),
            welcome.predecessor == cluster.id || survey.hasFoundConflict
                || connections.isReportedByMajority(other, since: since)
        else { return false }
        moveToCluster(other, of: index)
        return true
    }

    private mutating func moveToCluster(_ other: ClusterID, of current: Int) {
        context.marks.hit(.clusterChanged)
        context.effects.append(.clusterChanged(from: cluster.id, to: other))
        for index in connections.endpoints.indices where index != current && !connections.endpoints[index].isIdle {
            disconnect(index, at: context.now)
        }
        cluster.change(to: other)
        connections.reset(forClusterOf: current)
        failures.removeAll()
        leases.requestedRenewalInterval = .zero
        for index in requests.indices where requests.isActive(index) { resolveAfterClusterChange(index) }
        watches.restartAll()
    }

    /// Completes a request of the old cluster, or starts it again in the new one.
    private mutating func resolveAfterClusterChange(_ index: Int) {
        switch requests[index].kind {
        // The claims of these requests do not exist in the new cluster.
        case .keepAlive: return requests.remove(index)
        case .undo: return requests.complete(index)
        case .acquire where requests[index].isQueued: return requeue(index)
        default: break
        }
        guard requests[index].areAttemptsResolved else {
            complete(index, with: .unknown)
            // The acquire may have been granted in the old cluster, where nobody can cancel it any more.
            if requests.isActive(index), requests[index].kind == .undo { requests.complete(index) }
            return
        }
        let replaced = Refusal(.wrongCluster, message: "another cluster has replaced the one that the request was for")
        switch requests[index].kind {
        // The caller's request ID, the followed claims and a minimum index belong to the old cluster.
        case _ where requests[index].callerID != nil, .followClaims, .assignment:
            complete(index, with: .notDone(.unreachable(replaced)))
        // An operator's request is meant for one cluster only.
        case _ where requests[index].traits?.isAdministrative == true, .transferLeadership, .changeMembers, .snapshot:
            complete(index, with: .notDone(.unreachable(replaced)))
        case .command where requests[index].command?.kind == .cancel: restart(index)
        case .renew, .transferLease, .command:
            // A restored cluster reports that the claim has ended. Another one might use its ID for a different claim.
            complete(index, with: .notDone(.declined(.ended(.restored))))
        case .acquire, .get, .list, .token, .history, .queue, .status, .settings, .rights, .credentials, .checkIdentity,
            .readIndex,
            .members, .records, .jobs:
            restart(index)
        case .keepAlive, .undo: break
        }
    }

    private mutating func restart(_ index: Int) {
        if requests[index].sequence != nil { requests.releaseNumber(index) }
        requests[index].forgetAttempts()
        requests[index].usesRetryBudget = false
        if requests[index].phase != .ready { requests.makeReady(index) }
    }
}
