import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

/// A caller's request goes to a second node before its first attempt has timed out (rule 5).
final class EarlyAttemptTests: XCTestCase {
    /// A quiet client that is connected to one node, and has had one answer.
    private struct Scene {
        var harness: ClientHarness
        let first: ConnectionID
        let node: UInt64
        let leader: UInt64

        init(
            isAtLeader: Bool = false, seed: UInt64 = 1, roundTrip: Nanoseconds? = .milliseconds(1),
            endpoints: [String] = ClientHarness.addresses, _ adjust: (inout ClientConfiguration) -> Void = { _ in }
        ) throws {
            var harness = ClientHarness(endpoints: endpoints, seed: seed) {
                $0 = .library(endpoints: endpoints, usesTLS: false, connectsEagerly: true)
                $0.surveysEndpoints = false
                adjust(&$0)
            }
            harness.turn()
            let address = try XCTUnwrap(harness.dials.first).address
            node = Self.node(at: address)
            leader = isAtLeader ? node : node % 3 + 1
            let accepted = harness.accept(address)
            first = try XCTUnwrap(accepted)
            harness.welcome(first, node: node, leader: leader)
            self.harness = harness
            guard let roundTrip else { return }
            let request = try release()
            self.harness.now = self.harness.now + roundTrip
            confirm(request)
        }

        static func node(at address: String) -> UInt64 { UInt64(ClientHarness.addresses.firstIndex(of: address)! + 1) }

        /// Returns the first attempt of a new release.
        mutating func release() throws -> SentRequest {
            _ = try harness.core.release(ClaimReference(id: ClaimID(7), name: "jobs/a"), now: harness.now)
            harness.turn()
            return try takeOnlyRequest()
        }

        mutating func confirm(_ request: SentRequest) {
            harness.answer(request, .released(claim: ClaimID(7), .released))
        }

        mutating func takeOnlyRequest() throws -> SentRequest {
            let sent = harness.takeRequests()
            XCTAssertEqual(sent.count, 1)
            return try XCTUnwrap(sent.first)
        }

        /// Lets the first node be silent until the client has dialed a second one, and completes that dial.
        mutating func connectSecondNode() throws -> (connection: ConnectionID, node: UInt64) {
            harness.run(.milliseconds(376))
            XCTAssertEqual(harness.dials.count, 2)
            let address = try XCTUnwrap(harness.dials.last).address
            let accepted = harness.accept(address)
            let connection = try XCTUnwrap(accepted)
            harness.welcome(connection, node: Self.node(at: address), leader: leader)
            return (connection, Self.node(at: address))
        }

        /// Gives the client a second connection, by a stall of the first node.
        mutating func stall() throws {
            let request = try release()
            _ = try connectSecondNode()
            confirm(try takeOnlyRequest())
            confirm(request)
            harness.now = harness.now + .milliseconds(100)
            answerPings()
            harness.results.removeAll()
        }

        mutating func answerPings() {
            for ping in harness.takePings() { harness.pong(ping, leader: leader) }
        }

        /// Runs until just before the timeout of an attempt, and checks that the client only waits.
        mutating func assertOnlyWaits(line: UInt = #line) {
            let dials = harness.dials.count
            XCTAssertEqual(harness.takeRequests().count, 1, line: line)
            harness.run(.milliseconds(990))
            XCTAssertEqual(harness.dials.count, dials, line: line)
            XCTAssertEqual(harness.requests.count + harness.takePings().count, 0, line: line)
        }
    }

    func testDeadFollowerCostsOneDialAndOneAttempt() {
        forEachCase(1...20 as ClosedRange<UInt64>) { seed in
            var scene = try Scene(seed: seed)
            let request = try scene.release()
            scene.harness.run(.milliseconds(249))
            XCTAssertEqual(scene.harness.dials.count, 1)
            let second = try scene.connectSecondNode()
            let early = try scene.takeOnlyRequest()
            XCTAssertEqual(early.connection, second.connection)
            XCTAssertEqual(early.header?.request, request.header?.request)
            XCTAssertNil(scene.harness.core.lastFailure)
            scene.confirm(early)
            XCTAssertEqual(scene.harness.results.count, 2)
            XCTAssertEqual(scene.harness.core.counts.retries, 0)
            XCTAssertEqual(try scene.release().connection, second.connection)
        }
    }

    func testClientOfADeadLeaderHearsOfTheNextOne() throws {
        var scene = try Scene(isAtLeader: true)
        _ = try scene.release()
        let second = try scene.connectSecondNode()
        scene.harness.answerAttemptUnknown(try scene.takeOnlyRequest(), nil, term: 2)
        scene.harness.run(.milliseconds(200))
        assertEmpty(scene.harness.requests)
        var notice: [UInt8] = []
        LeaderNotice(leader: ClientHarness.hint(second.node, 2)).encodeFrame(into: &notice)
        scene.harness.receive(second.connection, notice)
        scene.harness.run(.milliseconds(20))
        XCTAssertEqual(try scene.takeOnlyRequest().connection, second.connection)
        XCTAssertEqual(scene.harness.dials.count, 2)
    }

    func testNodeThatAnswersItsPingCausesNoDial() throws {
        var scene = try Scene()
        _ = try scene.release()
        scene.harness.run(.milliseconds(240))
        scene.answerPings()
        scene.harness.run(.milliseconds(750))
        XCTAssertEqual(scene.harness.dials.count, 1)
        assertEmpty(scene.harness.requests)
    }

    func testManyCallersCauseOneDialAndTenEarlyAttempts() throws {
        var scene = try Scene()
        for _ in 0..<25 { _ = try scene.release() }
        _ = try scene.connectSecondNode()
        XCTAssertEqual(scene.harness.takeRequests().count, 10)
        XCTAssertEqual(scene.harness.takePings().count, 1)
    }

    func testDialsOfAFleetAreSpreadOverTimeAndNodes() throws {
        var times: Set<Nanoseconds> = []
        var steps: Set<UInt64> = []
        for seed in 1...20 as ClosedRange<UInt64> {
            var scene = try Scene(isAtLeader: true, seed: seed)
            let sentAt = try scene.release().sentAt
            while scene.harness.dials.count == 1 { scene.harness.run(until: scene.harness.core.deadline) }
            times.insert(scene.harness.now - sentAt)
            steps.insert((Scene.node(at: scene.harness.dials[1].address) + 3 - scene.node) % 3)
        }
        XCTAssertEqual(times.count, 20)
        XCTAssertEqual(steps, [1, 2])
    }

    func testOpenConnectionIsUsedWithoutADial() throws {
        var scene = try Scene(isAtLeader: true)
        try scene.stall()
        let request = try scene.release()
        XCTAssertEqual(request.connection, scene.first, "the client has returned to its node")
        scene.harness.run(.milliseconds(249))
        assertEmpty(scene.harness.requests)
        scene.harness.run(.milliseconds(2))
        let early = try scene.takeOnlyRequest()
        XCTAssertTrue(early.isForwardable)
        scene.confirm(early)
        XCTAssertEqual(try scene.release().connection, early.connection, "the leader has not answered its ping")
        XCTAssertEqual(scene.harness.dials.count, 2)
    }

    func testSilenceFollowsTheSlowestRoundTrip() throws {
        var budget = EarlyAttemptBudget()
        XCTAssertNil(budget.allowedSilence)
        budget.recordAnswer(roundTrip: .milliseconds(200))
        XCTAssertEqual(budget.allowedSilence, .milliseconds(600))
        budget.recordAnswer(roundTrip: .milliseconds(1))
        XCTAssertEqual(budget.allowedSilence, .milliseconds(525))
        for _ in 0..<10 { budget.spend() }
        for _ in 0..<10 {
            XCTAssertNil(budget.allowedSilence)
            budget.recordAnswer(roundTrip: .milliseconds(1))
        }
        XCTAssertEqual(budget.allowedSilence, .milliseconds(250))
    }

    func testSomeClientsOnlyWait() throws {
        let scenes = [
            try Scene(roundTrip: nil), try Scene(roundTrip: .milliseconds(400)),
            try Scene(isAtLeader: true, endpoints: [ClientHarness.addresses[0]]),
            try Scene(isAtLeader: true) {
                $0 = .gateway(endpoints: $0.endpoints, isInNode: false, callerTTL: .seconds(15))
                $0.connectsEagerly = true
                $0.surveysEndpoints = false
            },
        ]
        for var scene in scenes {
            _ = try scene.harness.acquire()
            scene.assertOnlyWaits()
        }
    }

    func testSomeRequestsOnlyWait() throws {
        let renewal = Renewal(claimID: ClaimID(7), name: "jobs/a")
        let requests: [(inout ClientCore, MonotonicTime) throws -> RequestHandle] = [
            { try $0.renew([renewal], now: $1) }, { try $0.list(prefix: "jobs/", now: $1) },
            { try $0.listJobs(prefix: "jobs/", now: $1) }, { try $0.transferLeadership(to: nil, now: $1) },
            { try $0.getRecords(RecordsRequest(prefix: "jobs/"), now: $1) },
            { try $0.getStatus(of: $0.configuredAddresses[0], now: $1) },
        ]
        for submit in requests {
            var scene = try Scene(isAtLeader: true) { $0.beginsAtFirstEndpoint = true }
            _ = try submit(&scene.harness.core, scene.harness.now)
            scene.harness.turn()
            scene.assertOnlyWaits()
        }
    }

    func testStandbyThatReturnsToItsQueueOnlyWaits() throws {
        var scene = try Scene()
        _ = try scene.harness.acquire(wait: .forever)
        scene.harness.answer(try scene.takeOnlyRequest(), .acquired(claim: ClaimID(10), .waiting(position: 1)))
        while scene.harness.requests.isEmpty { scene.harness.run(until: scene.harness.core.deadline) }
        scene.harness.answer(try scene.takeOnlyRequest(), .renewed, statuses: [.ended(.expired)])
        while scene.harness.requests.isEmpty { scene.harness.run(until: scene.harness.core.deadline) }
        guard case .acquire = scene.harness.requests.last?.command else { return XCTFail("no acquire") }
        scene.assertOnlyWaits()
    }

    func testStandbyThatRepeatsAFailedWaitOnlyWaits() throws {
        var scene = try Scene()
        _ = try scene.harness.acquire(wait: .forever)
        scene.harness.refuse(try scene.takeOnlyRequest(), Refusal(.denied))
        _ = try scene.harness.acquire(wait: .forever)
        scene.assertOnlyWaits()
    }

    func testGrantOfAnEarlyAttemptIsValidFromItsSending() throws {
        var scene = try Scene()
        _ = try scene.harness.acquire(wait: .forever)
        _ = try scene.takeOnlyRequest()
        _ = try scene.connectSecondNode()
        let early = try scene.takeOnlyRequest()
        scene.harness.run(.milliseconds(100))
        scene.harness.answer(
            early, .acquired(claim: ClaimID(9), .holding(token: FencingToken(9), validFor: .seconds(15))))
        guard case .done(.acquired(let claim)) = scene.harness.results.last?.result else { return XCTFail("no grant") }
        XCTAssertEqual(claim.sentAt, early.sentAt)
    }

    func testStallOfAFollowerMovesNoClientToTheLeader() {
        forEachCase(1...20 as ClosedRange<UInt64>) { seed in
            var scene = try Scene(seed: seed)
            try scene.stall()
            XCTAssertNotEqual(Scene.node(at: scene.harness.dials[1].address), scene.leader)
            XCTAssertTrue(try scene.release().isForwardable)
        }
    }

    func testSlowRequestsShareTheirPings() throws {
        var scene = try Scene()
        var pings = 0
        for _ in 0..<25 {
            _ = try scene.release()
            scene.harness.run(.milliseconds(20))
            for ping in scene.harness.takePings() {
                pings += 1
                scene.harness.pong(ping, leader: scene.leader)
            }
        }
        XCTAssertEqual(pings, 3)
    }

    func testIdleClientRenumbersAfterBothAttemptsHaveExpired() throws {
        var scene = try Scene(isAtLeader: true)
        try scene.stall()
        let request = try scene.release()
        scene.harness.run(.milliseconds(300))
        scene.harness.answer(try scene.takeOnlyRequest(), .refused(.requestExpired))
        scene.harness.answer(request, .refused(.requestExpired))
        assertEmpty(scene.harness.results)
        XCTAssertNotEqual(try scene.takeOnlyRequest().header?.request, request.header?.request)
    }

    func testStallDoesNotTurnARefusalIntoAnUnknownOutcome() {
        forEachCase([true, false]) { isEarlyRefusedFirst in
            var scene = try Scene(isAtLeader: true)
            try scene.stall()
            let request = try scene.release()
            scene.harness.run(.milliseconds(300))
            let early = try scene.takeOnlyRequest()
            for attempt in isEarlyRefusedFirst ? [early, request] : [request, early] {
                assertEmpty(scene.harness.results)
                scene.harness.refuse(attempt, Refusal(.denied))
            }
            guard case .notDone(.refused) = scene.harness.results.last?.result else { return XCTFail("no refusal") }
        }
    }

    func testEarlyPingDoesNotCloseTheConnectionSooner() throws {
        var scene = try Scene()
        _ = try scene.harness.holding(ttl: .seconds(4))
        _ = try scene.release()
        // A renewal would time out after a fifth of the TTL, and its ping after a further quarter.
        scene.harness.run(.milliseconds(1_800))
        XCTAssertFalse(scene.harness.closed.contains(scene.first))
    }
}
