import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// One identity asks for more than a node can take on.
final class FloodTests: XCTestCase {
    /// A node with an administrator and three clients. Only `tenant` and `victim` have rights.
    private struct Scene {
        static let identities = ["admin/ana", "client/tenant", "client/victim", "client/nobody"]
        var node: SingleNode
        private var sequence: UInt64 = 0

        init(_ configure: (inout AdmissionLimits) -> Void = { _ in }) throws {
            node = try SingleNode(journalBytesMax: 64 << 20) {
                configure(&$0.admissionLimits)
            }
            for identity in Self.identities {
                node.client = connection(of: identity)
                node.connectClient(as: try XCTUnwrap(Identity(identity)))
            }
            try allow(["client/tenant", "client/victim"])
        }

        func connection(of identity: String) -> ConnectionID {
            ConnectionID(slot: 3 + (Self.identities.firstIndex(of: identity) ?? 9), generation: 1)
        }

        mutating func allow(_ identities: [String]) throws {
            let rules = identities.map { RightsRule(identity: $0, right: .hold, prefix: "") }
            let version = node.replica.machine.rights.version
            send(as: "admin/ana") { Command($0, .changeRights(.setRules(rules, replacing: version))) }
            _ = try responses(to: "admin/ana")
        }

        /// Delivers a command without ending the turn.
        mutating func send(as identity: String, _ make: (RequestHeader) -> Command) {
            sequence += 1
            let header = RequestHeader(
                request: RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence)),
                lowestUnanswered: RequestSequence(sequence), newestSeen: node.replica.appliedLogTime,
                identity: identity)
            var body: [UInt8] = []
            make(header).encode(into: &body)
            send(.command, body, as: identity)
        }

        mutating func send(_ operation: RequestOperation, _ body: [UInt8], as identity: String) {
            var frame: [UInt8] = []
            _ = ClientRequestHeader(correlation: CorrelationID(sequence), timeout: .seconds(5), operation: operation)
                .encodeFrame(body: body.span.bytes, into: &frame)
            _ = node.replica.received(connection(of: identity), frame.span.bytes, now: node.now)
        }

        mutating func acquire(_ name: String, as identity: String, ttl: Int64 = 60, value: [UInt8] = []) {
            send(as: identity) {
                Command($0, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(ttl), value: value)))
            }
        }

        mutating func renew(_ claim: ClaimID, as identity: String) {
            send(as: identity) { _ in .renew([Renewal(claimID: claim, identity: identity)]) }
        }

        /// Runs turns until the node is idle, and returns the responses to one identity.
        mutating func responses(to identity: String) throws -> [SingleNode.Response] {
            node.client = connection(of: identity)
            repeat { node.runTurn() } while node.replica.deadline <= node.now.monotonic
            XCTAssertEqual(node.replica.violations(), [])
            return try node.takeResponses()
        }

        mutating func claim(_ name: String, as identity: String, ttl: Int64 = 60) throws -> ClaimID {
            acquire(name, as: identity, ttl: ttl)
            _ = try responses(to: identity)
            return ClaimID(node.replica.appliedIndex.rawValue)
        }

        /// The refusals of an identity's requests that are waiting to be sent.
        func refusalCount(of identity: String) -> Int {
            node.replica.effects.count { if case .send(connection(of: identity), _) = $0 { true } else { false } }
        }
    }

    private func get(_ name: String, isStale: Bool = false) -> [UInt8] {
        var body: [UInt8] = []
        GetRequest.encode(name: name, stale: isStale, into: &body)
        return body
    }

    // MARK: Shares

    func testFloodOfCommandsLeavesRoomForOthers() throws {
        var scene = try Scene { ($0.ordinary.proposalWork, $0.urgent.proposalWork) = (400_000, 400_000) }
        let claim = try scene.claim("victim/a", as: "client/victim")
        for number in 0..<1_000 {
            scene.acquire("tenant/\(number)", as: "client/tenant")
            scene.renew(ClaimID(1), as: "client/tenant")
        }
        XCTAssertGreaterThan(scene.refusalCount(of: "client/tenant"), 1_000)
        XCTAssertLessThanOrEqual(scene.node.replica.pendingProposalWork, 600_000)
        scene.renew(claim, as: "client/victim")
        scene.acquire("victim/b", as: "client/victim")
        scene.send(as: "admin/ana") { Command($0, .changeRights(.block("client/tenant"))) }
        XCTAssertEqual(scene.refusalCount(of: "admin/ana"), 0)
        XCTAssertEqual(try scene.responses(to: "client/victim").map(\.header.kind), [.outcome, .outcome])
        XCTAssertEqual(scene.node.replica.machine.rights.blocked, ["client/tenant"])
    }

    /// A completion is charged for all waiters of its lease, even if it is refused and can be repeated.
    func testCommandLargerThanItsQueueLeavesRoomForOthers() {
        forEachCase([false, true]) { isQueueInUse in
            var scene = try Scene { $0.urgent.proposalWork = 50 * Work.claimChange }
            let own = try scene.claim("victim/a", as: "client/victim")
            let held = try scene.claim("tenant/a", as: "client/tenant")
            let waiter = Acquire(name: "tenant/a", holder: "h", ttl: .seconds(60), wait: .forever)
            for _ in 0..<100 { scene.send(as: "client/tenant") { Command($0, .acquire(waiter)) } }
            _ = try scene.responses(to: "client/tenant")
            if isQueueInUse { scene.renew(own, as: "client/victim") }
            for _ in 0..<3 {
                scene.send(as: "client/tenant") { Command($0, .complete(ClaimReference(id: held, name: "tenant/b"))) }
            }
            scene.renew(own, as: "client/victim")
            XCTAssertEqual(scene.refusalCount(of: "client/tenant"), 2)
            XCTAssertEqual(scene.refusalCount(of: "client/victim"), 0)
        }
    }

    func testFloodOfRecordsLeavesRoomForOthers() throws {
        var scene = try Scene()
        var renewals: [(identity: String, renewal: Renewal)] = []
        for identity in ["client/tenant", "client/victim"] {
            let write = RecordWrite(
                name: identity, content: [UInt8](repeating: 1, count: Limits.recordBytes), version: 0)
            scene.send(as: identity) { Command($0, .writeRecord(write)) }
            var renewal = Renewal(claimID: try scene.claim(identity, as: identity), identity: identity)
            renewal.wantsRecord = true
            renewals.append((identity, renewal))
        }
        for ((identity, renewal), count) in zip(renewals, [1_000, 1]) {
            for _ in 0..<count { scene.send(as: identity) { _ in .renew([renewal]) } }
        }
        XCTAssertGreaterThan(
            try XCTUnwrap(try scene.responses(to: "client/victim").first).body.count, Limits.recordBytes)
        // A follower reserves room for the record, and reveals its size to no other identity.
        let sizes = try [renewals[0].renewal, Renewal(claimID: renewals[0].renewal.claimID)].map { item -> Int in
            var renewal = item
            var body: [UInt8] = []
            renewal.wantsRecord = true
            Command.renew([renewal]).encode(into: &body)
            return scene.node.replica.machine.heldRecordBytes(wantedBy: try CommandView(body.span.bytes), upTo: 1 << 20)
        }
        XCTAssertGreaterThan(sizes[0], Limits.recordBytes)
        XCTAssertEqual(sizes[1], 0)
    }

    func testDeniedReadsCountAgainstTheShare() throws {
        var scene = try Scene()
        let rules = (0..<Limits.rulesPerIdentity).map {
            RightsRule(identity: "client/tenant", right: .read, prefix: "\($0)/" + String(repeating: "a", count: 250))
        }
        let version = scene.node.replica.machine.rights.version
        scene.send(as: "admin/ana") { Command($0, .changeRights(.setRules(rules, replacing: version))) }
        _ = try scene.responses(to: "admin/ana")
        for _ in 0..<200 { scene.send(.get, get("b", isStale: true), as: "client/tenant") }
        assertContains((1 << 20..<ReplicaLimits.localReadBytesPerTurn), scene.node.replica.outgoing.count)
    }

    func testReadsOfSettingsAreChargedForTheQuotas() throws {
        var scene = try Scene()
        for number in 0..<Limits.quotas {
            scene.send(as: "admin/ana") { Command($0, .quota(Quota(prefix: "\(number)/", maxClaims: 1))) }
        }
        _ = try scene.responses(to: "admin/ana")
        for _ in 0..<200 { scene.send(.settings, [], as: "client/nobody") }
        scene.node.replica.endTurn(now: scene.node.now)
        assertContains((1..<200), scene.node.replica.pendingReadCount)
    }

    func testLargeCommandsCannotFillTheUncommittedLog() throws {
        let bytes = 2 * ReplicaLimits.proposalWork / Work.byte
        let scene = try Scene()
        XCTAssertLessThan(bytes + 2 * ReplicaLimits.commandBytes, scene.node.replica.configuration.uncommittedBytes)
    }

    func testFloodOfReadsLeavesRoomForOthers() throws {
        var scene = try Scene { ($0.ordinary.reads, $0.urgent.reads) = (100, 100) }
        for name in ["a", "k8s/n/a"] {
            for identity in ["client/tenant", "client/nobody"] {
                for _ in 0..<200 { scene.send(.get, get(name), as: identity) }
            }
            scene.send(.get, get(name), as: "client/victim")
        }
        XCTAssertEqual(try scene.responses(to: "client/victim").map(\.header.kind), [.lease, .lease])
    }

    func testFloodOfStaleReadsLeavesRoomForOthers() throws {
        var scene = try Scene()
        for number in 0..<140 {
            scene.acquire("tenant/\(number)", as: "client/tenant", value: [UInt8](repeating: 1, count: 4_096))
        }
        _ = try scene.responses(to: "client/tenant")
        var body: [UInt8] = []
        ListRequest.encode(prefix: "", after: "", limit: 0, stale: true, into: &body)
        for _ in 0..<20 { scene.send(.list, body, as: "client/tenant") }
        scene.send(.get, get("a", isStale: true), as: "client/victim")
        XCTAssertLessThan(scene.node.replica.outgoing.count, 2 << 20)
        XCTAssertEqual(try scene.responses(to: "client/victim").map(\.header.kind), [.lease])
    }

    func testFloodLeavesRoomToForwardRenewals() throws {
        var scene = try ForwardingTests.Scene()
        let (victim, flooder) = (scene.follower.node.client, ConnectionID(slot: 30, generation: 1))
        scene.follower.node.client = flooder
        scene.follower.node.connectClient(as: try XCTUnwrap(Identity("client/nobody")))
        var renewal: [UInt8] = []
        Command.renew([Renewal(claimID: ClaimID(1))]).encode(into: &renewal)
        scene.give(flooder) { bytes in
            let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(5), operation: .command)
            for _ in 0..<ReplicaLimits.forwardedRequests / 2 {
                let start = header.begin(in: &bytes, isForwardable: true)
                bytes += renewal
                FrameWriter.finish(at: start, in: &bytes)
            }
        }
        scene.follower.node.runTurn()
        assertContains(scene.follower.node.replica.marks, .shareUsedUp)
        scene.follower.node.client = victim
        scene.ask(.command, renewal)
        let (forwarded, responses) = try scene.take()
        XCTAssertEqual(forwarded.count, 1)
        assertEmpty(responses)
    }

    func testThrottledIdentityIsNamedOnceAndCounted() throws {
        var scene = try Scene { $0.ordinary.reads = 4 }
        for _ in 0..<2 {
            for _ in 0..<10 { scene.send(.get, get("a"), as: "client/tenant") }
            _ = try scene.responses(to: "client/tenant")
        }
        let lines = scene.node.logged.filter { $0.event == "throttled" }.map(\.message)
        XCTAssertEqual(
            lines,
            [
                "client/tenant has used its share of reads: 7 of its requests were refused as overloaded; if it "
                    + "misbehaves, run: leasehold rule block client/tenant"
            ])
        var page = MetricsPage()
        scene.node.replica.writeMetrics(to: &page, now: scene.node.now)
        assertContains(page.text, #"leasehold_throttled_total{identity="client/tenant"} 14"#)
    }

    // MARK: The work of a turn

    func testTurnEndsWhenItHasDoneItsWork() throws {
        var scene = try Scene { $0.applyWorkPerTurn = 10 * Work.entry }
        let before = scene.node.replica.appliedIndex
        for number in 0..<100 { scene.acquire("tenant/\(number)", as: "client/tenant") }
        scene.node.runTurn()
        XCTAssertEqual(scene.node.replica.raft.commitIndex, before + 100)
        XCTAssertLessThanOrEqual(scene.node.replica.appliedIndex, before + 20)
        XCTAssertLessThanOrEqual(scene.node.replica.deadline, scene.node.now.monotonic)
        // The read sees every committed entry, although most are not applied yet.
        scene.send(.get, get("tenant/99"), as: "client/victim")
        let response = try XCTUnwrap(try scene.responses(to: "client/victim").first)
        XCTAssertEqual(try ReadMetadata(decoding: response.body.span.bytes).index, before + 100)
    }

    func testCredentialIsNotAcceptedWhileItsRevocationWaitsForATurn() throws {
        var scene = try Scene { $0.applyWorkPerTurn = 1 }
        let secret = [UInt8](repeating: 1, count: CredentialHash.byteCount)
        let decoded = CredentialHash(secret.span.bytes)
        let hash = try XCTUnwrap(decoded)
        scene.send(as: "admin/ana") {
            Command($0, .changeCredentials(.create(hash, identity: "client/victim", note: "")))
        }
        _ = try scene.responses(to: "admin/ana")
        let credential = CredentialID(scene.node.replica.appliedIndex.rawValue)
        XCTAssertNil(scene.node.replica.refusal(ofCredential: credential))
        for number in 0..<20 { scene.acquire("tenant/\(number)", as: "client/tenant") }
        scene.send(as: "admin/ana") { Command($0, .changeCredentials(.revoke(credential))) }
        scene.node.runTurn()
        XCTAssertEqual(scene.node.replica.refusal(ofCredential: credential)?.code, .notReady)
    }

    func testCommandsAreChargedForAMassExpiration() throws {
        try skipUnlessLongTestsRun()
        var scene = try Scene()
        let count = ReplicaLimits.maxUnchargedDueWork / Work.claimChange + 1
        for number in 0..<count { scene.acquire("t/\(number)", as: "client/tenant", ttl: 1) }
        _ = try scene.responses(to: "client/tenant")
        for _ in 0..<9 {
            scene.node.time += 100_000_000
            scene.node.runTurn()
        }
        XCTAssertEqual(scene.node.replica.machine.claimCount, count)
        scene.node.time += 100_000_000
        for number in 0..<100 { scene.acquire("u/\(number)", as: "client/tenant") }
        XCTAssertLessThan(scene.node.replica.pendingProposalCount, 30)
    }

    // MARK: Identities without rights

    func testIdentityWithoutRightsAndClaimsCausesNoEntry() throws {
        var scene = try Scene()
        let claim = ClaimReference(id: try scene.claim("victim/a", as: "client/victim"))
        let (last, nobody) = (scene.node.replica.raft.lastIndex, "client/nobody")
        let unknown = ClaimReference(id: ClaimID(1 << 40))
        scene.send(as: nobody) { Command($0, .release(claim)) }
        scene.send(as: nobody) { Command($0, .complete(claim)) }
        scene.send(as: nobody) { Command($0, .update(Update(claim: unknown, value: [1]))) }
        scene.send(as: nobody) { Command($0, .transfer(LeaseTransfer(claim: unknown, successor: claim.id))) }
        scene.send(as: nobody) {
            Command(
                $0,
                .cancel(Cancel(target: RequestID(instance: ClientInstance(1), sequence: RequestSequence(1)), name: "a"))
            )
        }
        scene.renew(claim.id, as: nobody)
        let outcomes = try scene.responses(to: nobody).map { try $0.outcome() }
        XCTAssertEqual(
            outcomes.map(\.0),
            [Outcome](repeating: .refused(.claimUnknown), count: 4) + [
                .refused(.denied(identity: nobody, .hold, name: "a")), .renewed,
            ])
        XCTAssertEqual(outcomes.last?.1, [.unknown])
        XCTAssertEqual(scene.node.replica.raft.lastIndex, last)
    }

    func testFormerHolderLearnsHowItsClaimHasEnded() throws {
        var scene = try Scene()
        let claim = try scene.claim("victim/a", as: "client/victim")
        try scene.allow(["client/tenant"])
        scene.send(as: "client/victim") { Command($0, .release(ClaimReference(id: claim))) }
        XCTAssertEqual(try scene.responses(to: "client/victim").first?.outcome().0, .released(claim: claim, .released))
        let last = scene.node.replica.raft.lastIndex
        scene.renew(claim, as: "client/victim")
        XCTAssertEqual(try scene.responses(to: "client/victim").first?.outcome().1, [.ended(.released)])
        XCTAssertEqual(scene.node.replica.raft.lastIndex, last)
    }

    /// The node knows neither the rule nor the claim when the renewal arrives.
    func testLeaderThatLagsDoesNotCallALiveClaimUnknown() throws {
        var scene = try Scene { $0.applyWorkPerTurn = 1 }
        let version = scene.node.replica.machine.rights.version
        let rule = RightsRule(identity: "client/*", right: .hold, prefix: "")
        for number in 0..<20 { scene.acquire("tenant/\(number)", as: "client/tenant") }
        scene.send(as: "admin/ana") { Command($0, .changeRights(.setRules([rule], replacing: version))) }
        let header = RequestHeader(
            request: RequestID(instance: ClientInstance(5), sequence: RequestSequence(1)),
            lowestUnanswered: RequestSequence(1), newestSeen: scene.node.replica.appliedLogTime,
            identity: "client/nobody")
        var acquire: [UInt8] = []
        Command(header, .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(60)))).encode(into: &acquire)
        // As an earlier leader would have appended it.
        _ = scene.node.replica.raft.propose(.command, payload: acquire.span.bytes, now: scene.node.now)
        let claim = ClaimID(scene.node.replica.raft.lastIndex.rawValue)
        scene.node.runTurn()
        XCTAssertLessThan(scene.node.replica.appliedIndex.rawValue, claim.rawValue - 1)
        scene.renew(claim, as: "client/nobody")
        XCTAssertEqual(try scene.responses(to: "client/nobody").map { try $0.refusal().code }, [.notReady])
    }

    func testOverlongNameIsInvalidBeforeItIsDenied() {
        let cases: [RequestOperation] = [RequestOperation.get, .list, .history, .watch]
        forEachCase(cases) { operation in
            var scene = try Scene()
            let name = String(repeating: "\u{1}", count: 60_000)
            var body: [UInt8] = []
            switch operation {
            case .list: ListRequest.encode(prefix: name, after: "", limit: 1, stale: true, into: &body)
            case .history: HistoryRequest.encode(name: name, into: &body)
            case .watch: WatchRequest.encode(.prefix(name), after: nil, into: &body)
            default: body = get(name)
            }
            scene.send(operation, body, as: "client/nobody")
            let response = try XCTUnwrap(try scene.responses(to: "client/nobody").first)
            var reader = ByteReader(response.body.span.bytes)
            XCTAssertEqual(try LeaseError(decoding: &reader), .nameInvalid)
        }
    }

    func testConnectionHasPriorityOnlyWhileItsIdentityMayHold() throws {
        var scene = try Scene()
        let senders = ["client/tenant", "client/victim", "client/nobody"]
        var preferred: [String] { senders.filter { scene.node.replica.holders.includes(scene.connection(of: $0)) } }
        for sender in senders { scene.renew(ClaimID(1), as: sender) }
        XCTAssertEqual(preferred, ["client/tenant", "client/victim"])
        try scene.allow(["client/victim"])
        XCTAssertEqual(preferred, ["client/victim"])
    }

    func testPingsCountAgainstTheirSenderAndTheProblemNamesIt() throws {
        var scene = try Scene()
        var overload = OverloadDetector()
        var ping: [UInt8] = []
        Ping(correlation: CorrelationID(1)).encodeFrame(into: &ping)
        var now = scene.node.now.monotonic
        scene.renew(ClaimID(1), as: "client/tenant")
        for _ in 0..<12 {
            now = now + .seconds(1)
            overload.recordTurn(holderCount: 10, renewals: (.seconds(1), now), otherRequests: nil)
            scene.node.replica.holders.beginTurn(overload, now: now)
            scene.renew(ClaimID(1), as: "client/victim")
            scene.node.client = scene.connection(of: "client/tenant")
            for _ in 0..<9 { scene.node.receiveFromClient(ping) }
        }
        let problem = try XCTUnwrap(scene.node.replica.holders.load.problem(at: "client port", now: now))
        assertContains(problem.cause, "refuses new claims of client/tenant")
    }
}
