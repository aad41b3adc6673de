import LeaseholdBase
import LeaseholdWire

/// The reports of nodes about the leader. A welcome, a pong, a redirect and a leader notice each contain one.
extension ConnectionPool {
    /// What a report about the leader changes for the client.
    enum ReportResult {
        case unchanged
        /// The client follows another endpoint, or the leader of another term.
        case leaderChanged
        /// The node knows no leader.
        case leaderUnknown
    }

    /// The endpoint that the client follows as the leader. It need not be connected yet.
    var leader: EndpointIndex? { leadership.leader }

    /// The leader in the newest report, whether the client can reach it or not.
    var reportedLeaderID: NodeID? { leadership.reportedNode }

    /// Whether the client follows the node at its first endpoint as the leader. It may know that node under a second address.
    var followsFirstNode: Bool {
        guard let leader, let node = connectedNode(at: leader) else { return false }
        return node == endpoints.first?.node
    }

    /// Handles a node's report about the leader.
    /// - Parameter isPinned: Whether a request waits for an endpoint, which must not be replaced then.
    mutating func handleReport(
        _ hint: LeaderHint, from index: EndpointIndex, isPinned: (EndpointIndex) -> Bool, _ context: inout ClientContext
    ) -> ReportResult {
        let isCurrent = leadership.beginReport(hint)
        postponeNextPing(to: index, &context)
        let namesItself = hint.node != nil && hint.node == endpoints[index].node
        endpoints[index].forwarding.recordLeaderKnown(isCurrent && hint.node != nil && !namesItself)
        if isCurrent, namesItself {
            recordReportedLeader(hint, at: index)
            return follow(index, in: hint.term, &context)
        }
        leadership.stopFollowing(index)
        guard let node = hint.node else {
            demand.recordUselessNode(now: context.now)
            return .leaderUnknown
        }
        guard isCurrent else {
            context.marks.hit(.staleHintIgnored)
            return .unchanged
        }
        let reported = endpoint(of: node, at: hint.clientAddress, isPinned: isPinned)
        recordReportedLeader(hint, at: reported)
        guard let reported else { return .unchanged }
        // A node may name a dead leader until it notices. So the client does not follow an endpoint that has just failed.
        let hasJustFailed = isIdle(reported) && context.now < endpoints[reported].nextDialAt
        guard !hasJustFailed else { return .unchanged }
        context.marks.hit(.hintFollowed)
        return follow(reported, in: hint.term, &context)
    }

    /// Returns the endpoint of a reported node, and adds it if its address is new.
    private mutating func endpoint(
        of node: NodeID, at address: String, isPinned: (EndpointIndex) -> Bool
    ) -> EndpointIndex? {
        if let connected = endpoints.firstRow(where: { $0.node == node && $0.isOpen }) { return connected }
        guard !address.isEmpty else { return endpoints.firstRow { $0.node == node } }
        guard let index = findOrAddEndpoint(at: address, isPinned: isPinned) else { return nil }
        let expected = mayReachAnotherNode(index) ? nil : node
        endpoints[index].expect(expected)
        return index
    }

    private mutating func recordReportedLeader(_ hint: LeaderHint, at index: EndpointIndex?) {
        guard hint.term >= leadership.reportedTerm else { return }
        if hint.term > leadership.reportedTerm { demand.restartWait() }
        // The failures of a direct path count only while its node leads.
        if let index, index != leadership.reportedLeader { endpoints[index].directPath = DirectPath() }
        leadership.recordReportedLeader(hint, at: index)
    }

    private mutating func follow(_ index: EndpointIndex, in term: Term, _ context: inout ClientContext) -> ReportResult
    {
        if isOpen(index), endpoints[index].directPath.recordUse(now: context.now) {
            context.marks.hit(.directPathRestored)
        }
        guard leadership.follow(index, in: term) else { return .unchanged }
        for other in indices { endpoints[other].reconnection.cancel() }
        return .leaderChanged
    }

    /// Lets a node wait for its next ping, for longer with each report that has led to no leader.
    private mutating func postponeNextPing(to index: EndpointIndex, _ context: inout ClientContext) {
        let backoff = ClientTiming.leaderSearchBackoff.delay(
            afterFailures: leadership.fruitlessReports, &context.random)
        let pause = Swift.max(backoff, slowNodePause, .milliseconds(1))
        endpoints[index].schedulePing(at: context.now + pause)
    }

    /// Stops following the leader if its connection or its dial has ended.
    mutating func forgetLeader(
        afterEndOf index: EndpointIndex, wasOpen: Bool, at time: MonotonicTime, _ context: inout ClientContext
    ) {
        if index == leader || index == leadership.reportedLeader { pauseDirectPath(to: index, at: time, &context) }
        guard index == leader else { return }
        leadership.stopFollowing(index)
        guard wasOpen else { return }
        // The leader may be gone. What other nodes have reported about it is older than the end of this connection.
        for other in indices { endpoints[other].forwarding.recordLeaderKnown(false) }
    }
}
