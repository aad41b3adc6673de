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
    mutating func recordCluster(of welcome: ServerHello, at index: EndpointIndex) {
        let isServing = welcome.cluster == cluster.id && welcome.leader.node != nil
        connections.recordCluster(of: index, isServing: isServing, now: context.now)
        guard let resolved = connections.resolvedName(ofConfigured: index) else { return }
        clusterReports.record(welcome.cluster, at: connections.address(of: index), resolved: resolved, now: context.now)
    }

    /// Records that a node belongs to another cluster, and moves there if nothing ties the client to its own.
    /// - Returns: Whether the client has moved.
    mutating func changeCluster(after welcome: ServerHello, from index: EndpointIndex) -> Bool {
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
    private mutating func moveToCluster(_ other: ClusterID, of current: EndpointIndex?) {
        precondition(pinnedCluster == nil || pinnedCluster == other, "a client never leaves its pinned cluster")
        survey.cancelRound(&context)
        context.marks.hit(.clusterChanged)
        context.effects.append(.clusterChanged(from: cluster.id, to: other))
        for index in connections.indices where index != current && !connections.isIdle(index) {
            disconnect(index, at: context.now)
        }
        cluster.change(to: other)
        connections.forgetCluster(keeping: current)
        failures.removeAll()
        for index in requests.indices where requests.isActive(index) { resolveAfterClusterChange(index) }
        watches.restartAll()
    }

    /// Completes a request of the old cluster, or starts it again in the new one.
    private mutating func resolveAfterClusterChange(_ request: RequestIndex) {
        // The claims of these requests do not exist in the new cluster.
        if requests[request].kind.isInternal { return requests.remove(request) }
        if requests[request].phase == .queued { return requeue(request) }
        guard requests[request].isWithoutEffect else {
            complete(request, with: .unknown)
            // The cancel of an acquire has taken its row. But only the old cluster could execute that cancel.
            if requests.isActive(request), requests[request].kind == .undo { requests.remove(request) }
            return
        }
        if let reason = reasonAgainstNewCluster(of: request) {
            complete(request, with: .notDone(reason))
        } else {
            requests.restart(request)
        }
    }

    /// Why a request that was meant for the old cluster must not be sent to the new one. Nil if it may be.
    private func reasonAgainstNewCluster(of request: RequestIndex) -> NotDone? {
        let message = "another cluster has replaced the one that the request was for"
        let replaced = NotDone.unreachable(Refusal(.wrongCluster, message: message))
        // The caller's request ID belongs to the old cluster, and an operator's request is meant for one cluster only.
        if requests[request].message.callerID != nil || requests[request].message.traits?.isAdministrative == true {
            return replaced
        }
        switch requests[request].kind {
        case .acquire, .read, .managedRenewal, .undo: return nil
        case .followClaims, .assignment, .transferLeadership, .changeMembers, .snapshot: return replaced
        case .command where requests[request].message.command?.kind == .cancel: return nil
        case .command where requests[request].message.command?.isRecordWriteWithoutClaim == true: return replaced
        // The command names a claim. A restored cluster would report its end, and another one might use its ID again.
        case .command, .callerRenewal, .transferLease: return .declined(.ended(.restored))
        }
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
