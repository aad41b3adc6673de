internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Compares the checkpoints of this node with those that other members have reported.
///
/// A false alarm must not stop a healthy majority. So a node gives up only if a majority of all voters has the same
/// version, the same entry, and one other digest. Any other mismatch is left to the operator.
struct StateComparison: Sendable {
    static var advice: String { "see the manual: operate/troubleshooting.md, The states of nodes differ" }

    /// The members whose newest common checkpoint with this node differs.
    let differing: [NodeID]
    /// Whether states differ, and this node and those that agree with it are no majority.
    let isDisputed: Bool
    /// An entry after which a majority agrees on another state.
    let outvotedAt: LogIndex?

    init(_ own: [StateCheckpoint], of node: NodeID, version: String, reports: [NodeReport], membership: Membership) {
        let members = reports.filter { report in
            let member = membership.member(report.identity.node)
            return report.fault == nil && report.cluster == membership.clusterID
                && member?.incarnation == report.identity.incarnation && member?.peerAddress == report.peerAddress
        }
        func nodes(agreeing: Bool) -> [NodeID] {
            members.filter { report in
                let common = report.checkpoints.last { other in own.contains { $0.index == other.index } }
                return common.map(own.contains) == agreeing
            }.map(\.identity.node).sorted()
        }
        differing = nodes(agreeing: false)
        isDisputed = !differing.isEmpty && !membership.isQuorum((nodes(agreeing: true) + [node]).contains)
        let judges = members.filter { $0.condition?.version == version }
        outvotedAt =
            judges.lazy.flatMap(\.checkpoints).first { other in
                own.contains { $0.index == other.index && $0.wallTime == other.wallTime && $0.digest != other.digest }
                    && membership.isQuorum { id in
                        judges.contains { $0.identity.node == id && $0.checkpoints.contains(other) }
                    }
            }?.index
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
        #if PLANTED_BUGS
        if planted(.divergedNodeStays) { return false }
        #endif
        if let index = comparison.outvotedAt {
            output.log(
                .error, "state_diverged",
                "after entry \(index), a majority agrees on another state than this node. It stops serving and "
                    + "restarts, and keeps its data for a diagnosis; check the memory of this machine, and report it")
            return true
        }
        if differingStates.isEmpty, !comparison.differing.isEmpty, mismatchLog.allow(now: context.now) {
            let nodes = NodeID.list(comparison.differing)
            output.log(
                .error, "state_mismatch", "the state differs from that of node \(nodes); \(StateComparison.advice)")
        }
        (differingStates, isStateDisputed) = (comparison.differing, comparison.isDisputed)
        return false
    }
}
