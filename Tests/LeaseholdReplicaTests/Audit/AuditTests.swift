import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import XCTest

@testable import LeaseholdReplica

/// What a node writes to its audit log.
final class AuditTests: XCTestCase {
    private let connections = (
        admin: ConnectionID(slot: 3, generation: 1), worker: ConnectionID(slot: 4, generation: 1)
    )

    /// A node with an audit log, an administrator and a client.
    private func node(after position: AuditPosition = .start, on disk: SimulatedDisk = SimulatedDisk()) throws
        -> SingleNode
    {
        var node = try SingleNode(on: disk) {
            $0.auditPosition = position
        }
        for (connection, name) in [(connections.admin, "admin/ana"), (connections.worker, "client/worker")] {
            node.client = connection
            node.connectClient(as: try XCTUnwrap(Identity(name)))
        }
        return node
    }

    private func lines(_ node: SingleNode) -> [String] {
        String(decoding: node.replica.audit?.lines.bytes ?? [], as: UTF8.self).split(separator: "\n").map(String.init)
    }

    /// The new lines without their beginning, which has the index and the time.
    private func takeLines(_ node: inout SingleNode) -> [String] {
        defer { _ = node.replica.takeAuditLines() }
        return lines(node).map { line in
            // The first entry has no time.
            let prefix = line.firstRange(of: #"Z","#) ?? line.firstRange(of: #""index":1,"#)
            return prefix.map { "{" + line[$0.upperBound...] } ?? line
        }
    }

    /// Sends a command with the identity of a connection.
    @discardableResult private func send(
        _ node: inout SingleNode, as identity: String, _ sequence: UInt64, _ command: (RequestHeader) -> Command
    ) throws -> Outcome? {
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime,
            identity: identity)
        node.client = identity.hasPrefix("admin/") ? connections.admin : connections.worker
        node.receiveFromClient(node.frame(command(header), correlation: sequence))
        node.runTurn()
        let response = try node.takeResponses().first
        return response?.header.kind == .outcome ? try response?.outcome().0 : nil
    }

    private func allowWorker(_ node: inout SingleNode) throws {
        let rule = RightsRule(identity: "client/worker", right: .hold, prefix: "")
        try send(&node, as: "admin/ana", 1) { Command($0, .changeRights(.setRules([rule], replacing: 0))) }
    }

    private func acquire(
        _ node: inout SingleNode, _ name: String, _ sequence: UInt64, wait: Wait = .none
    ) throws -> UInt64 {
        let outcome = try send(&node, as: "client/worker", sequence) {
            Command($0, .acquire(Acquire(name: name, holder: "host:1", ttl: .seconds(9), wait: wait)))
        }
        guard case .acquired(let claim, _) = outcome else { return 0 }
        return claim.rawValue
    }

    func testLinesNameTheLeaseAndWhoseItIs() throws {
        var node = try node()
        node.allowAllClients()
        _ = takeLines(&node)
        let first = try acquire(&node, "jobs/\"a\"", 1)
        let second = try acquire(&node, "jobs/\"a\"", 2, wait: .forever)
        let end = ForcedEnd(
            claim: ClaimReference(id: ClaimID(first)), mode: .now, by: "Ana", note: "it is stuck")
        try send(&node, as: "admin/ana", 1) { Command($0, .forceEnd(end)) }
        let applied = node.replica.appliedIndex
        let grace = ForcedEnd(claim: ClaimReference(id: ClaimID(second)), mode: .afterGrace(.zero), by: "admin/ana")
        try send(&node, as: "admin/ana", 2) { Command($0, .forceEnd(grace)) }
        try send(&node, as: "client/worker", 3) { Command($0, .release(ClaimReference(id: ClaimID(second)))) }
        func line(_ action: String, _ claim: UInt64, token: UInt64? = nil, _ rest: String = "") -> String {
            #"{"identity":"client/worker","action":"\#(action)","name":"jobs/\"a\"","claim":"c\#(claim)","#
                + #""token":"\#(token ?? claim)","holder":"host:1"\#(rest)}"#
        }
        XCTAssertEqual(
            takeLines(&node),
            [
                line("grant", first),
                line("revoke", first, #","by":"admin/ana","note":"Ana: it is stuck","outcome":"ended""#),
                line("grant", second, token: applied.rawValue),
                line("revoke", second, token: applied.rawValue, #","by":"admin/ana","outcome":"ending""#),
                line("end", second, token: applied.rawValue, #","by":"admin/ana","outcome":"revoked""#),
            ])
    }

    func testLinesSayWhatHasChangedAndWhoDidIt() throws {
        var node = try node()
        XCTAssertEqual(
            takeLines(&node),
            [
                #"{"action":"add_node","subject":"1","note":"127.0.0.1:1","outcome":"voter"}"#
            ])
        try send(&node, as: "admin/ana", 1) { Command($0, .settings([SettingChange(.ttlMinimum, 2_000_000_000)])) }
        let rules = ["a", "b"].map { RightsRule(identity: "client/\($0)", right: .hold, prefix: "jobs/") }
        for (sequence, list) in [[rules[0]], [rules[1]]].enumerated() {
            let version = node.replica.machine.rights.version
            try send(&node, as: "admin/ana", UInt64(sequence + 2)) {
                Command($0, .changeRights(.setRules(list, replacing: version)))
            }
        }
        try send(&node, as: "admin/ana", 4) { Command($0, .changeRights(.block("client/b"))) }
        // A retry changes nothing.
        try send(&node, as: "admin/ana", 4) { Command($0, .changeRights(.block("client/b"))) }
        node.addLearner()
        var body: [UInt8] = []
        MembershipChangeRequest(remove: [SingleNode.second.id]).encode(into: &body)
        XCTAssertEqual(try node.request(.changeMembers, body)?.header.kind, .members)
        let start = #"{"identity":"admin/ana","action":"#
        XCTAssertEqual(
            takeLines(&node),
            [
                start + #""set","subject":"ttl-minimum","outcome":"2s"}"#,
                start + #""add_rule","subject":"client/a","name":"jobs/","note":"hold"}"#,
                start + #""remove_rule","subject":"client/a","name":"jobs/","note":"hold"}"#,
                start + #""add_rule","subject":"client/b","name":"jobs/","note":"hold"}"#,
                start + #""block","subject":"client/b"}"#,
                #"{"identity":"automation","action":"add_node","subject":"2","note":"127.0.0.1:3","outcome":"learner"}"#,
                start + #""remove_node","subject":"2"}"#,
            ])
    }

    func testRefusalsOfACallerShareALine() throws {
        var node = try node()
        _ = takeLines(&node)
        for sequence in 1...5 as ClosedRange<UInt64> {
            let outcome = try send(&node, as: "client/worker", sequence) { Command($0, .forgetJob(name: "a")) }
            XCTAssertNil(outcome)
        }
        node.replica.auditRefusedConnection(from: "10.0.0.9", reason: "unknown \u{1}")
        node.time += 1_000_000_000
        node.runTurn()
        let denied = #"{"identity":"client/worker","action":"denied","name":"a","note":"manage","count":"#
        XCTAssertEqual(
            takeLines(&node),
            [
                denied + "1}", denied + "4}",
                #"{"address":"10.0.0.9","action":"connect","note":"unknown \u0001","count":1}"#,
            ])
    }

    /// Wherever the file ends when the node stops, the next start continues it exactly.
    func testRestartNeitherLosesNorRepeatsLines() throws {
        var node = try node()
        try allowWorker(&node)
        for number in 1...3 as ClosedRange<UInt64> {
            let claim = try acquire(&node, "jobs/\(number)", number * 3)
            _ = try acquire(&node, "jobs/\(number)", number * 3 + 1, wait: .forever)
            // This entry has two lines.
            try send(&node, as: "client/worker", number * 3 + 2) {
                Command($0, .release(ClaimReference(id: ClaimID(claim))))
            }
        }
        let all = lines(node)
        XCTAssertEqual(all.count, 11)
        for count in 0...all.count {
            let file = all.prefix(count).map { $0 + "\n" }.joined() + (count % 2 == 0 ? "" : #"{"index":"#)
            let position = try XCTUnwrap(AuditPosition(endOfFile: Array(file.utf8), isWholeFile: true))
            var disk = node.disk
            disk.endProcess()
            let after = try self.node(after: position, on: disk)
            XCTAssertEqual(Array((all.prefix(count) + lines(after)).prefix(all.count)), all, "\(count) lines")
        }
    }
}
