import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdSystem
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class ClusterStatusTests: XCTestCase {
    static func status(
        _ id: UInt64, _ role: NodeRole, term: UInt64 = 7, leader: UInt64? = 2, commit: UInt64 = 40,
        client: String? = nil, staleness: Nanoseconds = .milliseconds(40), members: [UInt64] = [1, 2, 3]
    ) -> NodeStatus {
        var status = NodeStatus(
            cluster: ClusterID(high: 1, low: 2), identity: NodeIdentity(node: NodeID(id), incarnation: Incarnation(9)),
            role: role, term: Term(term), leader: leader.map { NodeID($0) }, last: LogIndex(42),
            commit: LogIndex(commit), applied: LogIndex(commit), process: 4_711,
            clientAddress: client ?? "127.0.0.1:740\(id)", peerAddress: "127.0.0.1:750\(id)", digestHigh: 0xAB,
            digestLow: 0xCD, clock: .normal, levels: CommandLevels(supported: 2, active: 1),
            version: ProgramVersion(number: "1.2.3", commit: id == 1 ? nil : "abc"), staleness: staleness,
            timing: NodeTiming(heartbeat: .milliseconds(50), electionTimeout: .seconds(3)),
            protection: ProtectionStatus(
                kind: .migration, certificateRemaining: .seconds(9 * 86_400), plaintextConnections: 3,
                certificateExpiresSoon: true, certificateRejection: "tls.crt is empty"),
            isDiskLow: true,
            members: members.map {
                MemberStatus(
                    node: NodeID($0), isVoter: true, peerAddress: "127.0.0.1:750\($0)",
                    clientAddress: "127.0.0.1:740\($0)")
            })
        status.automation = AutomationStatus(declared: status.members.map(\.peerAddress), state: .idle, message: "done")
        status.conditions = [NodeCondition(node: NodeID(id), role: role)]
        status.conditions[0].isUpToDate = status.isUpToDate
        return status
    }

    func testLongNamesAndProblemsFitInto100Columns() throws {
        let name = String(repeating: "n", count: 250)
        var status = Self.status(2, .leader, client: name)
        status.conditions[0].version = name
        status.conditions[0].problems = [Problem(.diskLow, "\(name) is full", next: "free some space")]
        let cluster = try XCTUnwrap(ClusterStatus([status]))
        assertAll(cluster.table(isWide: false).split(at: "\n")) { $0.utf8.count <= 100 }
        assertContains(cluster.table(isWide: true), "\nnode 2: \(name) is full; free some space (disk_low)\n")
    }

    func testAllMembersHaveAllKeys() throws {
        let cluster = try XCTUnwrap(ClusterStatus([Self.status(2, .leader), Self.status(1, .follower, commit: 39)]))
        XCTAssertEqual(
            cluster.json.text,
            """
            {"cluster": "00000000000000010000000000000002", "quorum": true, "leader": 2, "voters": 3, \
            "failures_tolerated": 0, "declared": 3, "automation": {"state": "idle", "message": "done"}, \
            "level_available": null, "nodes": [\
            {"id": 1, "role": "follower", "term": 7, "leader": 2, "last": 42, "commit": 39, "applied": 39, \
            "pid": 4711, "client_address": "127.0.0.1:7401", "peer_address": "127.0.0.1:7501", \
            "digest": "00000000000000ab00000000000000cd", "clock": "normal", \
            "version": "1.2.3", "build_commit": null, "level": 1, "level_known": 2, \
            "staleness_ms": 40, "heartbeat_ms": 50, "election_timeout_ms": 3000, "protection": "migration", \
            "certificate_days": 9, "certificate_expires_soon": true, "certificate_invalid": "tls.crt is empty", \
            "plaintext_connections": 3, "disk": "low"}, \
            {"id": 2, "role": "leader", "term": 7, "leader": 2, "last": 42, "commit": 40, "applied": 40, \
            "pid": 4711, "client_address": "127.0.0.1:7402", "peer_address": "127.0.0.1:7502", \
            "digest": "00000000000000ab00000000000000cd", "clock": "normal", \
            "version": "1.2.3", "build_commit": "abc", "level": 1, "level_known": 2, \
            "staleness_ms": 40, "heartbeat_ms": 50, "election_timeout_ms": 3000, "protection": "migration", \
            "certificate_days": 9, "certificate_expires_soon": true, "certificate_invalid": "tls.crt is empty", \
            "plaintext_connections": 3, "disk": "low"}, \
            {"id": 3, "role": "unreachable", "term": null, "leader": null, "last": null, "commit": null, \
            "applied": null, "pid": null, "client_address": "127.0.0.1:7403", "peer_address": "127.0.0.1:7503", \
            "digest": null, "clock": null, "version": null, "build_commit": null, \
            "level": null, "level_known": null, "staleness_ms": null, \
            "heartbeat_ms": null, "election_timeout_ms": null, "protection": null, "certificate_days": null, \
            "certificate_expires_soon": false, "certificate_invalid": null, "plaintext_connections": null, "disk": null}], \
            "quarantine_ms": 0, "pauses": [], "problems": [{"code": "node_unreachable", "node": 3, \
            "cause": "no status from 127.0.0.1:7403: no answer", \
            "next_step": "check the machine, and look for a firewall or a network partition"}]}
            """)
        assertContains(cluster.table(isWide: false), "unreachable")
        let table = cluster.table(isWide: true)
        for column in ["ID", "ADDRESS", "ROLE", "READY", "REACHES", "VERSION"] { assertContains(table, column) }
        assertContains(table, "normal")
        assertContains(table, "1/2")
        assertContains(table, "50/3000 ms")
        assertContains(table, "migration, 9 days, expires soon, new files rejected, 3 plaintext")
        assertContains(table, "1.2.3 (abc)")
        assertNotContains(table, "node raise-level")
        XCTAssertEqual(cluster.leader, NodeID(2))
        XCTAssertEqual(cluster.nodesFollowingLeader, 2)
        XCTAssertNil(ClusterStatus([]))
    }

    /// The node with the newest log knows the members, even if others have a higher term.
    func testRemovedNodesAreLeftOut() throws {
        let cluster = try XCTUnwrap(
            ClusterStatus([
                Self.status(1, .candidate, term: 9, leader: nil, commit: 39, members: [1, 2, 3]),
                Self.status(2, .leader, commit: 40, members: [2, 3, 4]),
                Self.status(5, .follower, term: 0, leader: nil, commit: 0, members: []),
            ]))
        XCTAssertEqual(cluster.nodes.map(\.id), [2, 3, 4].map { NodeID($0) })
        XCTAssertEqual(cluster.leader, NodeID(2))
        let alone = try XCTUnwrap(ClusterStatus([Self.status(5, .follower, term: 0, leader: nil, members: [])]))
        XCTAssertEqual(alone.nodes.map(\.id), [NodeID(5)])
    }

    func testLevelIsAvailableWhenAllMembersSupportIt() throws {
        func cluster(_ supported: [UInt64]) throws -> ClusterStatus {
            let statuses = zip(1...3 as ClosedRange<UInt64>, supported).map { id, level in
                var status = Self.status(id, id == 2 ? .leader : .follower)
                status.levels.supported = level
                return status
            }
            return try XCTUnwrap(ClusterStatus(statuses))
        }
        let upgraded = try cluster([3, 2, 3])
        XCTAssertEqual(upgraded.availableLevel, 2)
        assertContains(upgraded.table(isWide: false), "all nodes support level 2")
        XCTAssertEqual(try upgraded.levelToRequest(), 2)
        for supported in [[1, 1, 1], [2, 2, 1], [2, 2]] as [[UInt64]] {
            XCTAssertNil(try cluster(supported).availableLevel)
        }
        XCTAssertEqual(try cluster([1, 1, 1]).levelToRequest(), 1)
        XCTAssertEqual(try cluster([2, 2]).levelToRequest(), 2)
        let error = assertThrows(CommandError.self) { try cluster([2, 2, 1]).levelToRequest() }
        XCTAssertEqual(error?.code, .notSupported)
        XCTAssertEqual(error?.message.hasSuffix("upgrade node 3 first"), true)
    }

    /// Node 4 runs at the address of node 3, and answers the questions for both.
    func testSilentMemberIsNotConfusedWithItsSuccessor() throws {
        var statuses = [Self.status(2, .leader, members: [2, 3, 4])]
        statuses[0].members[2].clientAddress = "127.0.0.1:7403"
        let successor = Self.status(4, .learner, commit: 39, client: "127.0.0.1:7403", members: [2, 3, 4])
        let cluster = try XCTUnwrap(ClusterStatus(statuses + [successor, successor]))
        XCTAssertEqual(cluster.nodes.map(\.id.rawValue), [2, 3, 4])
        XCTAssertEqual(cluster.nodesFollowingLeader, 2)
        XCTAssertEqual(cluster.nodes.map { $0.status?.role }, [.leader, nil, .learner])
        XCTAssertEqual(cluster.nodes[1].clientAddress, cluster.nodes[2].clientAddress)
    }

    func testLeadersOfOldTermsAreIgnored() throws {
        let cluster = try XCTUnwrap(
            ClusterStatus([
                Self.status(1, .leader, term: 5, leader: 1), Self.status(2, .leader, term: 6),
                Self.status(3, .candidate, term: 8, leader: nil),
            ]))
        XCTAssertEqual(cluster.leader, NodeID(2))
        XCTAssertEqual(cluster.nodesFollowingLeader, 1)
    }

    func testQuorumNeedsAnUpToDateNodeWithALeader() {
        let states: [([NodeStatus], Bool)] = [
            ([Self.status(2, .leader), Self.status(1, .follower)], true),
            ([Self.status(1, .follower)], true),
            ([Self.status(1, .follower, leader: nil), Self.status(3, .candidate, leader: nil)], false),
            ([Self.status(1, .follower, staleness: .seconds(30))], false),
        ]
        for (statuses, hasQuorum) in states { XCTAssertEqual(ClusterStatus(statuses)?.hasQuorum, hasQuorum) }
    }

    func testHealthSaysWhyANodeIsNotReady() {
        func health(_ readiness: NodeReadiness?, _ role: NodeRole = .follower, leader: UInt64? = 2) -> NodeHealth {
            var status = Self.status(1, role, leader: leader)
            status.readiness = readiness
            return NodeHealth(status: status)
        }
        XCTAssertNil(health(.ready).notReadyReason)
        XCTAssertEqual(NodeHealth(status: nil).notReadyReason?.contains("no cluster yet"), true)
        XCTAssertEqual(health(.noRoundTrip, leader: nil).notReadyReason, "it knows no leader")
        XCTAssertEqual(health(.noRoundTrip).notReadyReason?.hasSuffix("with the leader, node 2, within 2s"), true)
        XCTAssertEqual(health(.noRoundTrip, .leader).notReadyReason?.hasSuffix("with a majority within 2s"), true)
        XCTAssertEqual(health(.notVoter, .learner).notReadyReason?.contains("not a voter"), true)
        XCTAssertEqual(health(.stopping).notReadyReason, "it is stopping")
        XCTAssertNotNil(health(nil).notReadyReason)
        assertHasPrefix(health(.catchingUp).json.text, #"{"node": 1, "ready": false, "reason": "its state or its"#)
    }
}
