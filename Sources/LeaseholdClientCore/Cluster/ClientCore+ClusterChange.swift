import LeaseModel
package import LeaseholdBase
import LeaseholdWire

/// The move to another cluster that has replaced the client's own. ``ClusterView`` explains when that happens.
extension ClientCore {
    /// Uses the cluster that another survey of the same endpoints has chosen, unless the client's own survey has passed.
    package mutating func skipSurvey(choosing chosen: ClusterID) {
        if !survey.hasPassed { useCluster(chosen) }
    }

    /// Uses only this cluster from now on, whatever the endpoints say. With `uninitialized`, the client uses no cluster.
    package mutating func pin(to pinned: ClusterID) {
        pinnedCluster = pinned
        failures.removeAll()
        useCluster(pinned)
    }

    private mutating func useCluster(_ chosen: ClusterID) {
        survey.pass(&context)
        cluster.adopt(chosen)
        if cluster.id != chosen { moveToCluster(chosen, of: nil) }
    }

    /// Records which cluster the node behind an endpoint belongs to.
    mutating func recordCluster(of welcome: ServerHello, at index: Int) {
        let isServing = welcome.cluster == cluster.id && welcome.leader.node != nil
        connections.recordCluster(of: index, isServing: isServing, now: context.now)
        clusterReports.record(welcome.cluster, at: connections.endpoints[index], now: context.now)
    }

    /// Records that a node belongs to another cluster, and moves there if nothing ties the client to its own.
    /// - Returns: Whether the client has moved.
    mutating func changeCluster(after welcome: ServerHello, from index: Int) -> Bool {
        let other = welcome.cluster
        assert(other != cluster.id && other != .uninitialized, "the node must belong to another cluster")
        recordCluster(of: welcome, at: index)
        let isPinned = pinnedCluster != nil
        let hasLeader = welcome.leader.node != nil
        guard !isPinned, hasLeader else { return false }
        context.marks.hit(.otherClusterSeen)
        if !mayReviseFirstChoice {
            guard let since = cluster.recordOtherCluster(other, now: context.now),
                isReplaced(byClusterOf: welcome, since: since)
            else { return false }
        }
        moveToCluster(other, of: index)
        return true
    }

    /// Suppose that the first node to answer is a remnant of an old cluster, which will never have a leader. The client
    /// has sent no acquire yet, so it may move at once. The survey then checks the new choice.
    private var mayReviseFirstChoice: Bool {
        let isFirstAcquireWaiting = survey.isWanted && !survey.hasPassed
        return isFirstAcquireWaiting && !cluster.hasShownLeader
    }

    /// Whether another cluster has taken the place of the client's own, as after a restore or a reinstall.
    /// - Parameter since: The time from which the reports of endpoints count.
    private func isReplaced(byClusterOf welcome: ServerHello, since: MonotonicTime) -> Bool {
        // Only the old cluster can renew the client's leases. An endpoint that was not tried may still lead to it.
        guard managedLeaseCount == 0, connections.wereAllTried(since: since) else { return false }
        // A restore begins with a single node, so one endpoint is enough for a successor.
        let isSuccessor = welcome.predecessor == cluster.id
        // The survey has found two clusters, and the operator may have stopped the one that the client had reached first. If
        // that cluster only has an outage, the move does no harm: the survey must still pass before an acquire.
        let isUndecided = survey.obstacle != nil
        // One wrong address must not attract the client during an outage. After a reinstall, most endpoints agree.
        let isReinstall = clusterReports.isReportedByMajority(
            welcome.cluster, of: configuration.endpoints, since: since)
        return isSuccessor || isUndecided || isReinstall
    }

    /// - Parameter current: The endpoint whose connection already leads to the other cluster, if there is one.
    private mutating func moveToCluster(_ other: ClusterID, of current: Int?) {
        precondition(pinnedCluster == nil || pinnedCluster == other, "a client never leaves its pinned cluster")
        survey.cancelRound(&context)
        context.marks.hit(.clusterChanged)
        context.effects.append(.clusterChanged(from: cluster.id, to: other))
        for index in connections.endpoints.indices where index != current && !connections.endpoints[index].isIdle {
            disconnect(index, at: context.now)
        }
        cluster.change(to: other)
        connections.reset(forClusterOf: current)
        failures.removeAll()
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
        case .command where requests[index].command?.isRecordWriteWithoutClaim == true:
            complete(index, with: .notDone(.unreachable(replaced)))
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

extension Command.Operation {
    /// Whether the command writes a record, and names no existing claim.
    fileprivate var isRecordWriteWithoutClaim: Bool {
        guard case .writeRecord(let write) = self else { return false }
        return switch write.claim {
        case .none, .acquire, .vacate: true
        case .keep, .renew, .release, .complete, .lock: false
        }
    }
}
