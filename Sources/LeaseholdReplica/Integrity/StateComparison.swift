internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Compares the checkpoints of this node with those that other members have reported.
///
/// Suppose that a bit flips in the memory of one node. As a leader, that node could grant a lease that is held, so it must
/// stop. But a mismatch does not show which node is wrong, and a false alarm must not stop a healthy majority. So a node
/// stops only if a majority of all voters has the same version, the same entry, and one other digest. Any other mismatch is
/// left to the operator.
struct StateComparison: Sendable {
    static var advice: String { "see the manual: operate/troubleshooting.md, The states of nodes differ" }

    /// The members whose newest common checkpoint with this node differs.
    let differing: [NodeID]
    /// Whether states differ, and this node and those that agree with it are no majority.
    let isDisputed: Bool
    /// An entry after which a majority agrees on another state.
    let outvotedAt: LogIndex?

    init(_ own: [StateCheckpoint], of node: NodeID, version: String, reports: [NodeReport], membership: Membership) {
        let members = reports.filter { Self.isFromSoundMember($0, of: membership) }
        var agreeing = [node]
        var differing: [NodeID] = []
        for report in members {
            // A member that lags far behind has no checkpoint in common with this node, and counts for neither side.
            let newestCommon = report.checkpoints.last { other in own.contains { $0.index == other.index } }
            guard let newestCommon else { continue }
            if own.contains(newestCommon) {
                agreeing.append(report.identity.node)
            } else {
                differing.append(report.identity.node)
            }
        }
        let isConfirmedByMajority = membership.isQuorum(agreeing.contains)
        self.differing = differing.sorted()
        isDisputed = !differing.isEmpty && !isConfirmedByMajority

        // During an upgrade, a mismatch may come from a bug in either version. The majority need not be right then.
        let sameVersion = members.filter { $0.condition?.version == version }
        outvotedAt = Self.checkpointOfMajority(contradicting: own, in: sameVersion, membership)?.index
    }

    /// A removed node, a former directory of a member, and a node that has left consensus must not help to stop this node.
    private static func isFromSoundMember(_ report: NodeReport, of membership: Membership) -> Bool {
        guard report.cluster == membership.clusterID, let member = membership.member(report.identity.node) else {
            return false
        }
        let isThatMember = member.incarnation == report.identity.incarnation && member.peerAddress == report.peerAddress
        return isThatMember && report.fault == nil
    }

    /// Returns a checkpoint that a majority of the voters has reported, and that contradicts a checkpoint of this node.
    private static func checkpointOfMajority(
        contradicting own: [StateCheckpoint], in reports: [NodeReport], _ membership: Membership
    ) -> StateCheckpoint? {
        reports.lazy.flatMap(\.checkpoints).first { checkpoint in
            guard own.contains(where: checkpoint.contradicts) else { return false }
            return membership.isQuorum { voter in
                reports.contains { $0.identity.node == voter && $0.checkpoints.contains(checkpoint) }
            }
        }
    }
}

extension StateCheckpoint {
    /// Whether the same entry has led to different states.
    ///
    /// After a rollback that no node has seen, one index can have two entries. Their states differ although neither is
    /// damaged, and replacing a node would discard its committed writes. The wall-clock time tells such entries apart.
    fileprivate func contradicts(_ other: StateCheckpoint) -> Bool {
        let isSameEntry = index == other.index && wallTime == other.wallTime
        return isSameEntry && digest != other.digest
    }
}

extension Automation {
    /// Compares the states, and logs a new mismatch.
    /// - Returns: Whether this node must leave consensus.
    mutating func compareStates(_ context: AutomationContext, _ output: inout TurnOutput) -> Bool {
        guard fault == nil, context.isInitialized else { return false }
        let comparison = StateComparison(
            context.checkpoints, of: context.identity.node, version: context.condition.version, reports: trustedReports,
            membership: context.membership)
        if let index = comparison.outvotedAt {
            output.log(
                .error, "state_diverged",
                "after entry \(index), a majority agrees on another state than this node. It stops serving and "
                    + "restarts, and keeps its data for a diagnosis; check the memory of this machine, and report it")
            return true
        }
        let isNewMismatch = differingStates.isEmpty && !comparison.differing.isEmpty
        if isNewMismatch, mismatchLog.allow(now: context.now) {
            let nodes = NodeID.list(comparison.differing)
            output.log(
                .error, "state_disputed", "the state differs from that of node \(nodes); \(StateComparison.advice)")
        }
        differingStates = comparison.differing
        isStateDisputed = comparison.isDisputed
        return false
    }
}
