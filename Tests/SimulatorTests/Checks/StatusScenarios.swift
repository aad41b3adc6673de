import LeaseModel
import LeaseholdBase
import LeaseholdWire
import Raft

@testable import Simulator

/// Statuses of nodes compared with their known state.
extension ClaimScenarios {
    /// Node 2 follows node 1 in term 4. It went from entry 8 to 12 between request and response.
    private static func checkStatus(
        _ change: (inout NodeStatus, inout StatusCheck) -> Void, _ findings: inout Findings
    ) {
        var (before, after) = (
            NodeObservation(nodeIndex: 1, startCount: 3), NodeObservation(nodeIndex: 1, startCount: 3)
        )
        (before.term, before.commitIndex, before.appliedIndex) = (Term(3), LogIndex(8), LogIndex(8))
        (after.term, after.commitIndex, after.appliedIndex) = (Term(4), LogIndex(12), LogIndex(12))
        var rule = StatusCheck(
            requestedNode: NodeID(2), nodeCount: 3, before: before, after: after, committed: LogIndex(13),
            leader: NodeID(1),
            digest: (6 ^ mix64(9)) | 1)
        var status = NodeStatus(
            cluster: ClusterID(high: 1, low: 1), identity: NodeIdentity(node: NodeID(2), incarnation: Incarnation(5)),
            role: .follower, term: Term(4), leader: NodeID(1), last: LogIndex(14), commit: LogIndex(11),
            applied: LogIndex(10), process: 1, clientAddress: "", peerAddress: "", digestHigh: 6, digestLow: 9,
            members: (1...3).map {
                MemberStatus(node: NodeID($0), isVoter: true, peerAddress: "", clientAddress: "")
            })
        change(&status, &rule)
        rule.check(status, by: "client 1", &findings)
    }

    static let statuses: [CheckScenario] = [
        .init(nil, "a status is correct") { checkStatus({ _, _ in }, &$0) },
        .init(nil, "a status after a restart is lower") {
            checkStatus(
                { status, rule in
                    (status.commit, status.applied, status.term) = (LogIndex(1), LogIndex(1), Term(2))
                    rule.after.startCount = 4
                }, &$0)
        },
        .init(.readsAreCurrent, "another node answers") {
            checkStatus({ _, rule in rule.requestedNode = NodeID(3) }, &$0)
        },
        .init(.readsAreCurrent, "a status is older than the request") {
            checkStatus({ status, _ in (status.commit, status.applied) = (LogIndex(7), LogIndex(7)) }, &$0)
        },
        .init(.readsAreCurrent, "a status has a term that has not started") {
            checkStatus({ status, _ in status.term = Term(5) }, &$0)
        },
        .init(.readsAreCurrent, "a status has a higher commit index than any node") {
            checkStatus(
                { status, rule in
                    status.commit = LogIndex(14)
                    rule.after.startCount = 4
                }, &$0)
        },
        .init(.readsAreCurrent, "a status has a higher applied index than commit index") {
            checkStatus({ status, _ in status.applied = LogIndex(12) }, &$0)
        },
        .init(.readsAreCurrent, "a follower claims to lead") {
            checkStatus({ status, _ in status.role = .leader }, &$0)
        },
        .init(.readsAreCurrent, "a status names another node as the leader") {
            checkStatus({ status, _ in status.leader = NodeID(3) }, &$0)
        },
        .init(.readsAreCurrent, "a status has the wrong state digest") {
            checkStatus({ status, _ in status.digestLow = 8 }, &$0)
        },
        .init(.readsAreCurrent, "a status omits a member") {
            checkStatus({ status, _ in status.members.removeLast() }, &$0)
        },
    ]
}
