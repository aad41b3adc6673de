import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft

@testable import LeaseholdReplica

/// Reports of machines with one-letter names, as the machine `a` has received them.
struct DeclaredScene {
    static let cluster = ClusterID(high: 1, low: 1)
    static let now = MonotonicTime.zero + .seconds(1_000)

    var list: NodeList
    var membership = Membership.none
    var own: NodeReport
    var others: [NodeReport] = []

    /// Empty machines.
    init(list names: String) {
        guard let list = NodeList(names.map { DeclaredNode(peerAddress: "\($0)", clientAddress: "client-\($0)") })
        else {
            preconditionFailure("invalid list")
        }
        self.list = list
        let reports = list.names.map { Self.empty($0, in: list) }
        (own, others) = (Self.empty("a", in: list), reports.filter { $0.peerAddress != "a" })
    }

    /// A cluster with a leader. The members have the IDs 1, 2 and so on, the voters first.
    init(list: String, voters: String, learners: String = "") {
        self.init(list: list)
        let members = (voters + learners).enumerated().map { index, name in
            Member(
                id: NodeID(UInt64(index + 1)), peerAddress: "\(name)", clientAddress: "client-\(name)",
                incarnation: Incarnation(UInt64(index + 100)))
        }
        let ids = members.map(\.id)
        membership =
            Membership(
                clusterID: Self.cluster, members: members, voters: Array(ids.prefix(voters.count)),
                learners: Array(ids.dropFirst(voters.count))) ?? .none
        for member in members {
            var report = Self.empty(member.peerAddress, in: self.list)
            report.identity = NodeIdentity(node: member.id, incarnation: member.incarnation)
            (report.cluster, report.membership, report.mayBootstrap) = (Self.cluster, membership, false)
            (report.hasLeader, report.isReady) = (true, true)
            self[member.peerAddress] = report
        }
    }

    static func empty(_ name: String, in list: NodeList) -> NodeReport {
        let number = UInt64(name.utf8.first ?? 0)
        var report = NodeReport(
            peerAddress: name, clientAddress: "client-\(name)", process: Incarnation(1_000 + number),
            identity: NodeIdentity(
                node: list.founderID(of: name) ?? NodeID(1), incarnation: Incarnation(2_000 + number)))
        (report.declared, report.mayBootstrap) = (list.names, true)
        return report
    }

    /// The report of a machine. Nil if it does not answer.
    subscript(name: String) -> NodeReport? {
        get { ([own] + others).first { $0.peerAddress == name } }
        set {
            others.removeAll { $0.peerAddress == name }
            if name == "a", let newValue { own = newValue } else { others += [newValue].compactMap(\.self) }
        }
    }

    /// Each other machine has just answered the request with the sequence number 10.
    var discovery: Discovery {
        var discovery = Discovery(electionTimeout: .milliseconds(500))
        var (sessions, output) = (SessionTable(hashSeed: 1, nextCheck: .never), TurnOutput())
        discovery.setLinks(to: others.map(\.peerAddress), &sessions, &output)
        for (slot, report) in others.enumerated() {
            let connection = ConnectionID(slot: slot, generation: 1)
            _ = discovery.recordDial(of: report.peerAddress, connection)
            discovery.recordRequest(10, on: connection, now: Self.now)
            _ = discovery.recordResponse(report, on: connection, now: Self.now)
        }
        return discovery
    }
}
