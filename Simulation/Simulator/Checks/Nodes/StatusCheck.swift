import LeaseholdBase
import LeaseholdWire

/// Checks the status that a node reports (property 18). Each value must have been true between the request and the
/// response. That can be checked if the node did not restart in between, and for the state's digest at any time.
struct StatusCheck {
    /// The node that the client addressed. Nil means any.
    var requestedNode: NodeID?
    var nodeCount: Int
    var hasFixedMembership = true
    /// State of the responding node when the request was sent and when the response arrived.
    var before: NodeObservation
    var after: NodeObservation
    /// The highest index known to be committed.
    var committed: LogIndex
    /// The known leader of the reported term.
    var leader: NodeID?
    /// The expected digest at the reported index, folded to 64 bits.
    var digest: UInt64?

    func check(_ status: NodeStatus, by label: String, _ findings: inout Findings) {
        let node = status.identity.node
        func violate(_ what: String, _ against: String) {
            findings.add(.readsAreCurrent, by: label, "read from node \(node) that \(what)", against)
        }
        if let requestedNode, requestedNode != node {
            violate("it answered as that node", "node \(requestedNode) was asked")
        }
        if status.applied > status.commit || status.commit > status.last {
            violate("it has applied \(status.applied) and committed \(status.commit)", "its log ends at \(status.last)")
        }
        if status.commit > committed {
            violate("\(status.commit) is committed", "the highest commit index of all nodes is \(committed)")
        }
        // Nobody observes a leader that was elected and deposed within one turn.
        if status.role == .leader, let leader, leader != node {
            violate("it leads term \(status.term)", "node \(leader) leads that term")
        }
        if let reported = status.leader, let leader, reported != leader {
            violate("node \(reported) leads term \(status.term)", "node \(leader) leads that term")
        }
        if let digest, ClaimLedger.digest64(status) | 1 != digest {
            violate("its state at \(status.applied) is \(status.digest)", "the log produces another state")
        }
        let members = status.members.map(\.node.rawValue)
        if hasFixedMembership, !members.isEmpty, members != Array(1...UInt64(nodeCount)) {
            violate("the members are \(members)", "the cluster has \(nodeCount) nodes")
        }
        guard before.startCount == after.startCount, before.startCount > 0 else { return }
        let ranges = [
            ("its term", before.term.rawValue, status.term.rawValue, after.term.rawValue),
            ("its commit index", before.commitIndex.rawValue, status.commit.rawValue, after.commitIndex.rawValue),
            ("its applied index", before.appliedIndex.rawValue, status.applied.rawValue, after.appliedIndex.rawValue),
        ]
        for (name, least, reported, most) in ranges where reported < least || reported > most {
            violate("\(name) is \(reported)", "it was \(least) at the time of the request and is \(most) now")
        }
    }
}

extension ClaimLedger {
    /// Folds the digest of a status to 64 bits.
    static func digest64(_ status: NodeStatus) -> UInt64 { status.digestHigh ^ mix64(status.digestLow) }
}

extension ClusterChecks {
    /// Indexed by node.
    var lastObservations: [NodeObservation] { nodeHistories.lastObservations }

    /// Checks the status that a client received.
    ///
    /// - Parameter before: The state of each node when the request was sent.
    func checkStatus(
        _ status: NodeStatus, requestedNode: NodeID?, before: [NodeObservation], by label: String,
        _ findings: inout Findings
    ) {
        // The name of a declared node is `nodeN:7501`.
        let number = UInt64(status.peerAddress.prefix(before: ":").removingPrefix("node") ?? "")
        let nodeIndex = Int(truncatingIfNeeded: number ?? 0) - 1
        guard before.indices.contains(nodeIndex) else {
            return findings.add(
                .readsAreCurrent, by: label, "read the status of node \(status.identity.node)", "there is no such node")
        }
        StatusCheck(
            requestedNode: requestedNode, nodeCount: before.count, hasFixedMembership: hasFixedMembership,
            before: before[nodeIndex],
            after: nodeHistories.lastObservation(of: nodeIndex),
            committed: committedIndex, leader: leaders.leader(of: status.term),
            digest: commitLedger.digest(at: status.applied)
        ).check(status, by: label, &findings)
    }
}
