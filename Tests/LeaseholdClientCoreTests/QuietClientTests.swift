import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

/// A client that sends little stays at its node, so that an election causes no handshakes.
final class QuietClientTests: XCTestCase {
    /// A client with one lease, connected to a follower.
    struct Scene {
        var harness: ClientHarness
        let follower: ConnectionID
        let node: UInt64
        let lease: LeaseHandle
        /// The two other nodes. The first one leads.
        var others: [UInt64] { [1, 2, 3].filter { $0 != node } }

        init(seed: UInt64 = 1, ttl: Nanoseconds = .seconds(15), keepsSpare: Bool = false) throws {
            var harness = ClientHarness(seed: seed) {
                ($0.prefersLeader, $0.connectsEagerly, $0.keepsSpareConnection) = (false, true, keepsSpare)
            }
            harness.turn()
            let address = try XCTUnwrap(harness.dials.first).address
            node = UInt64(try XCTUnwrap(ClientHarness.addresses.firstIndex(of: address))) + 1
            let accepted = harness.accept(address)
            follower = try XCTUnwrap(accepted)
            harness.welcome(follower, node: node, leader: node == 1 ? 2 : 1)
            let held = try harness.holding(ttl: ttl)
            lease = try XCTUnwrap(held)
            self.harness = harness
        }

        /// Runs for a time in which each renewal gets an answer at once.
        mutating func run(_ time: Nanoseconds, answer: (inout ClientHarness, SentRequest) -> Void = extend) {
            let end = harness.now + time
            while harness.now < end {
                while !harness.requests.isEmpty {
                    let request = harness.requests.removeFirst()
                    answer(&harness, request)
                }
                harness.run(until: min(end, harness.core.deadline))
            }
        }

        /// Runs until the next renewal, and returns it.
        mutating func awaitRenewal() throws -> SentRequest {
            for _ in 0..<100 where harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
            let sent = harness.takeRequests()
            return try XCTUnwrap(sent.first)
        }

        static func extend(_ harness: inout ClientHarness, _ request: SentRequest) {
            harness.extend(request, tokens: [10], for: .seconds(15))
        }

        static func knowNoLeader(_ harness: inout ClientHarness, _ request: SentRequest) {
            harness.notLeader(request, nil, term: 2)
        }
    }

    func testClientsSpreadOverAllNodesAndStayThere() throws {
        var nodes: Set<UInt64> = []
        for seed in 1...20 as ClosedRange<UInt64> {
            var scene = try Scene(seed: seed)
            scene.run(.seconds(60))
            XCTAssertEqual(scene.harness.dials.count, 1)
            assertEmpty(scene.harness.takePings())
            XCTAssertGreaterThan(scene.harness.core.counts.forwarded, 10)
            assertEmpty(scene.harness.losses(of: scene.lease))
            nodes.insert(scene.node)
        }
        XCTAssertEqual(nodes, [1, 2, 3])
    }

    func testElectionCausesNoDialAndNoPing() {
        forEachCase(1...10 as ClosedRange<UInt64>) { seed in
            var scene = try Scene(seed: seed)
            Scene.knowNoLeader(&scene.harness, try scene.awaitRenewal())
            scene.run(.milliseconds(1_400), answer: Scene.knowNoLeader)
            var notice: [UInt8] = []
            LeaderNotice(leader: ClientHarness.hint(scene.others[1], 2)).encodeFrame(into: &notice)
            scene.harness.receive(scene.follower, notice)
            scene.run(.seconds(30))
            XCTAssertEqual(scene.harness.dials.count, 1)
            assertEmpty(scene.harness.takePings())
            assertEmpty(scene.harness.losses(of: scene.lease))
        }
    }

    /// A follower with a stalled disk forwards renewals, so the client has no reason to leave it.
    func testOutdatedFollowerForwardsEachReadOfAnAssignment() throws {
        var scene = try Scene()
        let (leader, read) = (scene.others[0], AssignmentRequest(group: "orders", knownVersion: 7))
        _ = try scene.harness.core.getAssignment(read, wait: .seconds(60), now: scene.harness.now)
        scene.harness.turn()
        var forwarded: [Bool] = []
        scene.run(.seconds(19)) { harness, request in
            guard request.operation == .assignment else { return Scene.extend(&harness, request) }
            forwarded.append(request.isForwardable)
            guard request.isForwardable else { return harness.notLeader(request, leader) }
            var frame: [UInt8] = []
            AssignmentResponse(metadata: ReadMetadata(index: LogIndex(20)), version: 7, content: .unchanged)
                .encodeFrame(harness.makeHeader(request, .assignment), into: &frame)
            harness.receive(request.connection, frame)
        }
        XCTAssertEqual(forwarded, (0..<10).flatMap { _ in [false, true] })
        XCTAssertEqual(scene.harness.dials.count, 1)
    }

    /// The node may know no leader, name one that it cannot reach, or say nothing.
    func testUselessNodeIsLeftInTime() {
        forEachCase([1, 15] as [Int64], 0..<3) { ttl, failure in
            var scene = try Scene(ttl: .seconds(ttl))
            let leader = scene.others[0]
            scene.run(.seconds(ttl) / 10 * 7) { harness, request in
                if failure < 2 { harness.notLeader(request, failure == 0 ? nil : leader) }
            }
            XCTAssertGreaterThan(scene.harness.dials.count, 1)
        }
    }

    func testOverloadedLeaderAttractsNoConnections() throws {
        var scene = try Scene()
        scene.run(.seconds(12)) { harness, request in harness.refuse(request, Refusal(.overloaded)) }
        XCTAssertEqual(scene.harness.dials.count, 1)
        XCTAssertGreaterThan(scene.harness.core.counts.renewals, 4)
    }

    func testClientLeavesAFollowerThatHasNoRoomToForward() throws {
        var scene = try Scene()
        scene.run(.seconds(12)) { harness, request in harness.refuse(request, Refusal(.overloaded, scope: .forwarder)) }
        XCTAssertGreaterThan(scene.harness.dials.count, 1)
    }

    func testLeaderIsKnownWithoutAConnectionToIt() throws {
        let scene = try Scene()
        XCTAssertEqual(scene.harness.core.knownLeader, NodeID(scene.others[0]))
    }

    func testStaleAnswersDoNotKeepAClientAtANodeWithoutALeader() throws {
        var scene = try Scene()
        Scene.knowNoLeader(&scene.harness, try scene.awaitRenewal())
        for _ in 0..<8 {
            _ = try scene.harness.core.followClaims(
                [ClaimID(1)], renewedAt: scene.harness.now, timeout: .seconds(5), now: scene.harness.now)
            scene.harness.turn()
            for request in scene.harness.takeRequests() {
                var bytes: [UInt8] = []
                FollowedClaims.changed(nil).encodeFrame(
                    scene.harness.makeHeader(request, .followedClaims), into: &bytes)
                scene.harness.receive(request.connection, bytes)
            }
            scene.run(.milliseconds(400), answer: Scene.knowNoLeader)
        }
        XCTAssertGreaterThan(scene.harness.dials.count, 1)
    }

    func testNewClientLeavesANodeWithoutALeaderAtOnce() throws {
        var harness = ClientHarness { $0.prefersLeader = false }
        _ = try harness.acquire()
        let accepted = harness.accept(try XCTUnwrap(harness.dials.first).address)
        harness.welcome(try XCTUnwrap(accepted), node: 9, leader: nil)
        XCTAssertEqual(harness.dials.count, 2)
    }

    func testBusyClientsMoveToTheLeaderAtDifferentTimes() throws {
        var times: Set<Int> = []
        for seed in 1...10 as ClosedRange<UInt64> {
            var scene = try Scene(seed: seed)
            var count = 0
            while scene.harness.dials.count == 1, count < 1_000 {
                _ = try scene.harness.acquire("jobs/b", keep: false)
                let sent = scene.harness.takeRequests()
                XCTAssertEqual(sent.count, 1, "no request waits for the new connection")
                for request in sent { scene.harness.answer(request, .refused(.nameInvalid)) }
                scene.harness.run(.milliseconds(10))
                count += 1
            }
            assertContains((32...140), count)
            XCTAssertEqual(scene.harness.dials.last?.address, ClientHarness.hint(scene.others[0]).clientAddress)
            times.insert(count)
        }
        XCTAssertGreaterThan(times.count, 5)
    }

    func testSpareConnectionsAreDialedOverTwoTTLs() throws {
        var seconds: Set<Int> = []
        for seed in 1...20 as ClosedRange<UInt64> {
            var scene = try Scene(seed: seed, keepsSpare: true)
            var waited = 0
            while scene.harness.dials.count == 1, waited <= 30 {
                scene.run(.seconds(1))
                waited += 1
            }
            assertContains((5...30), waited)
            XCTAssertNotEqual(scene.harness.dials[1].address, scene.harness.dials[0].address)
            seconds.insert(waited)
        }
        XCTAssertGreaterThan(seconds.count, 10)
    }

    func testFirstRetryOfASpareDialComesSooner() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            var scene = try Scene(seed: seed, keepsSpare: true)
            for _ in 0..<30 where scene.harness.dials.count == 1 { scene.run(.seconds(1)) }
            scene.harness.core.dialFailed(scene.harness.dials[1].id, now: scene.harness.now)
            scene.harness.turn()
            scene.run(.milliseconds(5_100))
            XCTAssertEqual(scene.harness.dials.count, 3)
        }
    }

    func testSecondDialWaitsWhileNoRequestDoes() throws {
        var scene = try Scene()
        scene.harness.core.closed(scene.follower, now: scene.harness.now)
        scene.harness.turn()
        scene.run(.milliseconds(900))
        XCTAssertEqual(scene.harness.dials.count, 2)
    }

    /// A node with a queue of handshakes needs longer than the first timeout.
    func testDialTimeoutGrowsUpToAQuarterOfTheTTL() {
        var timing = DialTiming(ClientConfiguration(endpoints: ["n1:7401", "n2:7401"]))
        for _ in 0..<8 { timing.recordTimeout(shortestTTL: .seconds(6), endpointCount: 2) }
        XCTAssertEqual(timing.timeout, .milliseconds(1_500))
        XCTAssertEqual(timing.hedgeDelay, .milliseconds(600))
    }

    /// Any of the nodes may be the first to return after an outage.
    func testSilentNodesDoNotDelayTheDialsOfOthers() {
        forEachCase([3, 5]) { count in
            var harness = ClientHarness(endpoints: (1...count).map { "n\($0):7401" }) { $0.connectsEagerly = true }
            harness.turn()
            harness.run(.seconds(30))
            for _ in 0..<10 {
                let earlier = harness.dials.count
                harness.run(.seconds(7))
                XCTAssertEqual(Set(harness.dials[earlier...].map(\.address)).count, count)
            }
        }
    }
}
