import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft

/// Checks membership changes (property 21): consecutive memberships share their quorums, no log has more than one
/// uncommitted membership, and the membership in effect is part of the log.
struct MembershipLedger {
    private(set) var committed: Membership?
    /// All committed memberships, in the form in which clients receive them.
    private var committedLists: [MemberList] = []
    /// Number of committed memberships.
    private(set) var changeCount = 0
    /// The membership in effect after each node's last turn.
    private(set) var newestMemberships: [Membership]
    /// The previous membership of each node.
    private var formerMemberships: [Membership]

    init(nodeCount: Int) {
        newestMemberships = [Membership](repeating: .none, count: nodeCount)
        formerMemberships = newestMemberships
    }

    /// Records a committed membership entry, in log order.
    mutating func recordCommitted(_ payload: RawSpan, at index: LogIndex, _ findings: inout Findings) {
        guard let membership = try? Membership(payload: payload) else {
            return findings.add(
                .membershipsOverlap, by: "the log", "contains no membership in entry \(index)",
                "the type of that entry says so")
        }
        if committed != nil { findings.countEvaluation(of: .membershipsOverlap) }
        if let before = committed, !membership.sharesQuorums(with: before) {
            findings.add(
                .membershipsOverlap, by: "the log",
                "continues at entry \(index) with voters \(Self.describe(membership))",
                "their quorums need not overlap with those of \(Self.describe(before))")
        }
        committed = membership
        committedLists.append(MemberList(membership))
        changeCount += 1
    }

    /// Checks a node list that a client received. It must be committed, since an uncommitted one may be rolled back.
    func checkMemberList(_ list: MemberList, reportedTo client: String, _ findings: inout Findings) {
        guard !committedLists.contains(MemberList(cluster: list.cluster, members: list.members)) else { return }
        let members = list.members.map { "\($0.node) at \($0.member.peerAddress)" }.joined(separator: ", ")
        findings.add(
            .membershipsOverlap, by: client, "read that the members are \(members)",
            "no committed entry contains this membership")
    }

    /// Checks a node's memberships after a turn.
    ///
    /// - Parameter last: The highest index known to be committed.
    mutating func check(
        _ raft: borrowing RaftNode, _ nodeIndex: Int, last: LogIndex, _ label: String, _ findings: inout Findings
    ) {
        let (committed, newest) = (max(last, raft.commitIndex), raft.newestMembershipIndex)
        if newest > committed {
            let open = raft.membershipIndices.filter { $0 > committed }
            if open.count > 1 {
                findings.add(
                    .membershipsOverlap, by: label, "has uncommitted memberships at \(open) in its log",
                    "only one is allowed after \(last)")
            }
        }
        if let header = raft.header(at: newest), header.kind != .membership {
            findings.add(
                .membershipsOverlap, by: label, "uses a membership of entry \(newest)",
                "that entry does not contain one")
        }
        guard newestMemberships[nodeIndex] != raft.membershipInLog else { return }
        formerMemberships[nodeIndex] = newestMemberships[nodeIndex]
        newestMemberships[nodeIndex] = raft.membershipInLog
    }

    /// The memberships by which a node may have made decisions during its last turn: those before and after it.
    func decidingMemberships(of nodeIndex: Int, now: Membership) -> [Membership] {
        newestMemberships[nodeIndex] == now || newestMemberships[nodeIndex] == .none
            ? [now] : [newestMemberships[nodeIndex], now]
    }

    /// The memberships by which a node may have committed what it sends now. A leader that commits an entry can append
    /// the next membership in the same turn, and only then sends the replies.
    func sendingMemberships(of nodeIndex: Int, now: Membership) -> [Membership] {
        [formerMemberships[nodeIndex], now].filter { $0 != .none }
    }

    private static func describe(_ membership: Membership) -> String {
        let voters = membership.voters.map(\.description).joined(separator: " ")
        return membership.isJoint
            ? "\(voters) and \(membership.outgoing.map(\.description).joined(separator: " "))" : voters
    }
}

extension [Membership] {
    /// Whether, under one of the memberships, a quorum satisfies the condition, with the count for the group that has
    /// the fewest. Stops asking once a group has its quorum, because an answer may take a recovery from disk.
    func checkQuorum(_ isCounted: (NodeID) -> Bool) -> (holds: Bool, count: Int, of: Int) {
        var worst = (holds: false, count: 0, of: 0)
        for membership in self {
            var least = (holds: true, count: 0, of: 0)
            for group in [membership.voters, membership.outgoing] where !group.isEmpty {
                var count = 0
                for node in group where count <= group.count / 2 && isCounted(node) { count += 1 }
                if count <= group.count / 2 { least = (false, count, group.count) }
            }
            if least.holds { return least }
            worst = least
        }
        return worst
    }
}
