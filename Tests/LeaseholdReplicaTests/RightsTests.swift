import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

/// What a node allows its clients.
final class RightsTests: XCTestCase {
    private let connections = (
        admin: ConnectionID(slot: 3, generation: 1), worker: ConnectionID(slot: 4, generation: 1)
    )

    /// A node with an administrator and a client. The client's frames are collected.
    private func node() throws -> SingleNode {
        var node = try SingleNode()
        for (connection, name) in [(connections.admin, "admin/ana"), (connections.worker, "client/worker")] {
            node.client = connection
            node.connectClient(as: try XCTUnwrap(Identity(name)))
        }
        return node
    }

    /// The administrator's command that changes the rights.
    private func command(_ change: RightsChange, _ node: SingleNode, sequence: UInt64) -> Command {
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime,
            identity: "admin/ana")
        return Command(header, .changeRights(change))
    }

    /// Changes the rights as the administrator.
    private func change(_ change: RightsChange, _ node: inout SingleNode, sequence: UInt64) throws {
        let frame = node.frame(command(change, node, sequence: sequence), correlation: 7)
        _ = node.replica.received(connections.admin, frame.span.bytes, now: node.now)
        node.runTurn()
    }

    private func denial(_ response: SingleNode.Response?) throws -> LeaseError {
        let response = try XCTUnwrap(response)
        XCTAssertEqual(response.header.kind, .invalidRequest)
        var reader = ByteReader(response.body.span.bytes)
        return try LeaseError(decoding: &reader)
    }

    private func list(_ prefix: String, wantsIdentities: Bool = false) -> [UInt8] {
        var body: [UInt8] = []
        ListRequest.encode(
            prefix: prefix, after: "", limit: 10, stale: true, wantsIdentities: wantsIdentities, into: &body)
        return body
    }

    private func watch(_ prefix: String) -> [UInt8] {
        var body: [UInt8] = []
        WatchRequest.encode(.prefix(prefix), after: nil, into: &body)
        return body
    }

    private func readRule(_ prefix: String) -> RightsRule {
        RightsRule(identity: "client/*", right: .read, prefix: prefix)
    }

    func testClientsDoNotAdminister() throws {
        var node = try node()
        let expected = LeaseError.denied(identity: "client/worker", .administer, name: "")
        var (transfer, removal): ([UInt8], [UInt8]) = ([], [])
        TransferRequest(target: nil).encode(into: &transfer)
        MembershipChangeRequest(remove: [NodeID(1)]).encode(into: &removal)
        XCTAssertEqual(try denial(node.request(.transfer, transfer)), expected)
        XCTAssertEqual(try denial(node.request(.changeMembers, removal)), expected)
        XCTAssertEqual(try denial(node.request(.rights, [])), expected)
        XCTAssertEqual(try node.request(.members, [])?.header.kind, .members)
    }

    func testFollowersLeaveDenialsToTheLeader() throws {
        var node = try node()
        let configuration = node.replica.configuration
        node.replica = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        XCTAssertFalse(node.replica.isLeader)
        XCTAssertEqual(try node.request(.rights, [])?.header.kind, .notLeader)
        // Every node serves snapshots from its own disk.
        XCTAssertEqual(try denial(node.request(.snapshot, [])), .denied(identity: "client/worker", .backup, name: ""))
    }

    /// A worker would otherwise keep asking an isolated node, although the cluster has restored its right.
    func testOnlyACurrentNodeDeniesAnAssignment() throws {
        var follower = try ScriptedFollower()
        commit(readRule("jobs/"), at: &follower, sequence: 1)
        follower.node.client = connections.worker
        follower.node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        func read(from index: LogIndex) throws -> SingleNode.Response {
            var body: [UInt8] = []
            AssignmentRequest(group: "orders", minIndex: index).encode(into: &body)
            return try XCTUnwrap(try follower.node.request(.assignment, body))
        }
        func expectNotReady(_ response: SingleNode.Response) throws {
            try requireEqual(response.header.kind, .refused)
            let refusal = try Refusal(decoding: response.body.span.bytes)
            XCTAssertEqual(refusal.code, .notReady)
        }
        let applied = follower.node.replica.appliedIndex
        XCTAssertEqual(try denial(read(from: applied)).code, "denied")
        try expectNotReady(read(from: applied.next))
        follower.node.time += 2_000_000_000
        XCTAssertEqual(try read(from: applied).header.kind, .notLeader)
    }

    /// A follower may lack the first rule for a caller. Status and metrics need no rule, and must work without a leader.
    func testFollowerLeavesTheDenialOfACallerToTheLeader() {
        let cases: [(name: String, needsRights: Bool, expected: ResponseKind)] = [
            ("client/worker", true, ResponseKind.identityStatus), ("client/new", false, .identityStatus),
            ("client/new", true, .notLeader),
        ]
        forEachCase(cases) { name, needsRights, expected in
            var follower = try ScriptedFollower()
            commit(RightsRule(identity: "client/worker", right: .read, prefix: "jobs/"), at: &follower, sequence: 1)
            follower.node.client = connections.admin
            follower.node.connectClient(as: try XCTUnwrap(Identity("admin/ana")))
            var body: [UInt8] = []
            IdentityCheckRequest(.certificate(try XCTUnwrap(Identity(name))), needsRights: needsRights).encode(
                into: &body)
            XCTAssertEqual(try follower.node.request(.checkIdentity, body)?.header.kind, expected)
        }
    }

    func testReadsNeedARightToAllNamesTheyCover() throws {
        var node = try node()
        XCTAssertEqual(try denial(node.request(.list, list(""))), .denied(identity: "client/worker", .read, name: ""))
        let rule = RightsRule(identity: "client/*", right: .read, prefix: "jobs/")
        try change(.setRules([rule], replacing: 0), &node, sequence: 1)
        XCTAssertEqual(node.replica.machine.rights.rules, [rule])
        XCTAssertEqual(try node.request(.list, list("jobs/a"))?.header.kind, .page)
        XCTAssertEqual(
            try denial(node.request(.list, list("job"))),
            .denied(identity: "client/worker", .read, name: "job", readable: ["jobs/"]))
    }

    func testQuotasAndIdentitiesAreOnlyForThoseWhoMayReadThem() throws {
        var node = try node()
        func header(_ number: UInt64, _ identity: String) -> RequestHeader {
            RequestHeader(
                request: RequestID(instance: ClientInstance(9), sequence: RequestSequence(number)),
                lowestUnanswered: RequestSequence(number), newestSeen: node.replica.appliedLogTime,
                identity: identity)
        }
        for (number, prefix) in [(UInt64(1), "jobs/"), (2, "secret/")] {
            let quota = Quota(prefix: prefix, maxClaims: 5)
            let frame = node.frame(Command(header(number, "admin/ana"), .quota(quota)), correlation: number)
            _ = node.replica.received(connections.admin, frame.span.bytes, now: node.now)
            node.runTurn()
        }
        try change(
            .setRules([RightsRule(identity: "client/*", right: .hold, prefix: "jobs/")], replacing: 0), &node,
            sequence: 3)
        let acquire = Acquire(name: "jobs/a", holder: "h", ttl: .seconds(9))
        node.receiveFromClient(node.frame(Command(header(4, "client/worker"), .acquire(acquire)), correlation: 4))
        node.runTurn()
        _ = try node.takeResponses()
        func read() throws -> (quotas: [String], identities: [String]) {
            let settings = try XCTUnwrap(try node.request(.settings, []))
            let page = try XCTUnwrap(try node.request(.list, list("jobs/", wantsIdentities: true)))
            return (
                try SettingsResponse(decoding: settings.body.span.bytes).quotas.map(\.quota.prefix),
                try LeasePageResponse(decoding: page.body.span.bytes, details: page.details.span.bytes).identities
            )
        }
        let worker = try read()
        XCTAssertEqual(worker.quotas, ["jobs/"])
        XCTAssertEqual(worker.identities, [])
        node.client = connections.admin
        let admin = try read()
        XCTAssertEqual(admin.quotas, ["jobs/", "secret/"])
        XCTAssertEqual(admin.identities, ["client/worker"])
    }

    /// The entry that removes a right may be old, so only the repeated request is denied.
    func testWatchEndsWithTheRightToRead() throws {
        var node = try node()
        node.allowAllClients()
        for _ in 1...2 { XCTAssertEqual(try node.request(.watch, watch("jobs/"))?.header.kind, .watchStarted) }
        try change(.setRules([readRule("jobs/")], replacing: 0), &node, sequence: 1)
        XCTAssertEqual(node.replica.watchCount, 2)
        try change(.setRules([readRule("other/")], replacing: node.replica.machine.rights.version), &node, sequence: 2)
        assertEmpty(try node.takeResponses())
        XCTAssertEqual(node.replica.watchCount, 0)
        XCTAssertNil(try node.request(.members, []), "the connection is closed")
        node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        XCTAssertEqual(
            try denial(node.request(.watch, watch("jobs/"))),
            .denied(identity: "client/worker", .read, name: "jobs/", readable: ["other/"]))
    }

    /// A denial ends a watch. A node that was cut off or removed may not know a rule that allows it.
    func testNodeWithoutALeaderDoesNotDenyAWatch() throws {
        var node = try node()
        try change(.setRules([readRule("other/")], replacing: 0), &node, sequence: 1)
        try change(.block("client/other"), &node, sequence: 2)
        node.replica = try Replica.open(node.replica.configuration, disk: &node.disk, seed: 8, now: node.now)
        node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        let response = try XCTUnwrap(try node.request(.watch, watch("jobs/")))
        XCTAssertEqual(response.header.kind, .refused)
        XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .notReady)
        XCTAssertEqual(node.replica.watchCount, 0)
    }

    /// Commits a rule at a follower.
    private func commit(_ rule: RightsRule, at follower: inout ScriptedFollower, sequence: UInt64) {
        let change = RightsChange.setRules([rule], replacing: follower.node.replica.machine.rights.version)
        var payload: [UInt8] = []
        command(change, follower.node, sequence: sequence).encode(into: &payload)
        follower.send(.command, payload, isCommitted: true)
    }

    /// A follower that lacks one entry, and whose rules deny the watch that its client has asked for.
    private func followerWithDeniedWatch() throws -> ForwardingTests.Scene {
        var scene = try ForwardingTests.Scene()
        commit(readRule("other/"), at: &scene.follower, sequence: 1)
        scene.follower.node.client = connections.worker
        scene.follower.node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        scene.ask(.watch, watch("jobs/"), isForwardable: false)
        try scene.answerReadIndex(scene.follower.node.replica.appliedIndex.next)
        assertEmpty(try scene.take().responses)
        return scene
    }

    /// A follower with heartbeats can still lack the latest entry.
    func testFollowerCatchesUpBeforeItDeniesAWatch() {
        forEachCase([true, false]) { isGranted in
            var follower = try followerWithDeniedWatch().follower
            commit(readRule(isGranted ? "jobs/" : "third/"), at: &follower, sequence: 2)
            let response = try follower.node.takeResponses().first
            if isGranted {
                XCTAssertEqual(response?.header.kind, .refused)
                XCTAssertEqual(try follower.node.request(.watch, watch("jobs/"))?.header.kind, .watchStarted)
            } else {
                XCTAssertEqual(
                    try denial(response), .denied(identity: "client/worker", .read, name: "jobs/", readable: ["third/"])
                )
            }
        }
    }

    func testFollowerThatDoesNotCatchUpRefusesAWatchAsNotReady() throws {
        var follower = try followerWithDeniedWatch().follower
        follower.runSeconds(4, leading: true)
        assertEmpty(try follower.node.takeResponses())
        follower.runSeconds(1, leading: true)
        XCTAssertEqual(try follower.node.takeResponses().map(\.header.kind), [.refused])
    }

    func testDeniedWatchesLeaveRoomForNewCredentials() throws {
        var scene = try followerWithDeniedWatch()
        for _ in 0..<ReplicaLimits.pendingRefusals * 3 / 4 { scene.ask(.watch, watch("jobs/"), isForwardable: false) }
        XCTAssertEqual(try scene.take().responses.map(\.kind), [.refused])
        let client = ConnectionID(slot: 30, generation: 1)
        scene.follower.node.replica.accepted(client, on: .client, as: .anonymous, now: scene.follower.node.now)
        scene.give(client) {
            ClientHello(instance: ClientInstance(3), proof: .credential([1])).encodeFrame(into: &$0)
        }
        let bytes = [UInt8](repeating: 1, count: CredentialHash.byteCount)
        let hash = CredentialHash(bytes.span.bytes)
        scene.follower.node.replica.credentialHashed(client, try XCTUnwrap(hash))
        scene.turn()
        assertNone(scene.sent, "the credential waits for its check") { $0.connection == client }
    }

    func testPausedReadNeedsItsRightUntilItIsAnswered() throws {
        var node = try node()
        node.allowAllClients()
        node.replica.setBackpressure(on: node.client, true)
        var body: [UInt8] = []
        ListRequest.encode(prefix: "jobs/", after: "", limit: 10, stale: false, into: &body)
        let early = try node.request(.list, body)
        XCTAssertNil(early)
        XCTAssertEqual(node.replica.pendingReadCount, 1)
        try change(
            .setRules([RightsRule(identity: "client/*", right: .read, prefix: "other/")], replacing: 0), &node,
            sequence: 1)
        node.replica.setBackpressure(on: node.client, false)
        node.runTurn()
        XCTAssertEqual(try denial(node.takeResponses().first), .denied(identity: "client/worker", .read, name: "jobs/"))
    }

    func testBlockEndsConnectionsAndRefusesNewOnes() throws {
        var node = try node()
        let before = node.replica.clientConnectionCount
        try change(.block("client/worker"), &node, sequence: 1)
        XCTAssertEqual(node.replica.clientConnectionCount, before - 1)
        node.client = ConnectionID(slot: 5, generation: 1)
        node.connectClient(as: try XCTUnwrap(Identity("client/worker")))
        XCTAssertEqual(node.replica.clientConnectionCount, before - 1)
        // A member that nobody listens to would be worse than a removed one.
        try change(.block("node/1"), &node, sequence: 2)
        // The administrator would not get the answer.
        try change(.block("admin/ana"), &node, sequence: 3)
        XCTAssertEqual(node.replica.machine.rights.blocked, ["client/worker"])
    }
}
