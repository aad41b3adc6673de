import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

/// A client whose only endpoint is a name for all nodes, or a load balancer.
final class LoneEndpointTests: XCTestCase {
    private static let stranger = ClusterID(high: 9, low: 9)

    /// A client, and nodes that answer by themselves. The addresses that nodes announce never answer.
    private struct Scene {
        enum Behavior: Equatable {
            case serves, isSilent, knowsNoLeader
            /// It answers hellos and pings, and no request.
            case isSlow
            case belongs(to: ClusterID)
        }

        var harness: ClientHarness
        /// By the ID of the node. All others serve.
        var behaviors: [UInt64: Behavior] = [:]
        /// The addresses of the name, each with the ID of its node. Empty for a load balancer.
        var records: [(address: String, node: UInt64)] = []
        /// The nodes that the load balancer chooses for the next connections. It stays with the last one.
        var balancerChoices: [UInt64] = [1]
        /// Connections that lose all packets.
        var deadConnections: [ConnectionID] = []
        private(set) var nodeOfConnection: [ConnectionID: UInt64] = [:]
        /// The connections over which requests were sent, in order.
        private(set) var usedConnections: [ConnectionID] = []
        private var rotation = AddressRotation()

        init(nameOf nodes: [UInt64] = [], _ adjust: (inout ClientConfiguration) -> Void = { _ in }) {
            records = nodes.map { ("10.0.0.\($0):7401", $0) }
            harness = ClientHarness(endpoints: ["lone:7401"]) {
                $0.prefersLeader = false
                adjust(&$0)
            }
        }

        var openConnections: [ConnectionID] { nodeOfConnection.keys.filter { !harness.closed.contains($0) } }

        mutating func run(_ time: Nanoseconds) {
            let end = harness.now + time
            while harness.now < end {
                for ping in harness.takePings() where answers(ping.0) { harness.pong(ping, leader: leader(at: ping.0)) }
                while !harness.dials.isEmpty { accept(harness.dials.removeFirst()) }
                for request in harness.takeRequests() { answer(request) }
                harness.run(.milliseconds(10))
            }
        }

        mutating func hold() throws -> LeaseHandle {
            _ = try harness.acquire()
            run(.seconds(2))
            return try XCTUnwrap(harness.core.managedLeases.first)
        }

        private func behavior(at connection: ConnectionID) -> Behavior {
            nodeOfConnection[connection].flatMap { behaviors[$0] } ?? .serves
        }

        private func answers(_ connection: ConnectionID) -> Bool {
            behavior(at: connection) != .isSilent && !(deadConnections + harness.closed).contains(connection)
        }

        private func leader(at connection: ConnectionID) -> UInt64? {
            behavior(at: connection) == .knowsNoLeader ? nil : 9
        }

        private mutating func accept(_ dial: (id: DialID, address: String)) {
            guard dial.address == "lone:7401" else { return }
            var node = balancerChoices.count > 1 ? balancerChoices.removeFirst() : balancerChoices[0]
            var resolved: ResolvedName?
            let addresses = records.map(\.address)
            if let first = rotation.order(of: addresses, avoiding: harness.core.occupiedAddresses).first {
                rotation.recordDial(of: addresses[first])
                node = records[first].node
                resolved = ResolvedName(reachedAddress: addresses[first], addresses: addresses)
            }
            let connection = ConnectionID(UInt64(nodeOfConnection.count + 1))
            nodeOfConnection[connection] = node
            harness.core.connected(dial.id, connection, resolved: resolved, now: harness.now)
            harness.turn()
            guard answers(connection) else { return }
            var cluster = ClientHarness.cluster
            if case .belongs(let other) = behavior(at: connection) { cluster = other }
            harness.welcome(connection, node: node, leader: leader(at: connection), cluster: cluster)
        }

        private mutating func answer(_ request: SentRequest) {
            usedConnections.append(request.connection)
            guard answers(request.connection), behavior(at: request.connection) != .isSlow else { return }
            switch (leader(at: request.connection), request.command) {
            case (nil, _) where request.operation == .watch: harness.refuse(request, Refusal(.notReady))
            case (nil, _): harness.notLeader(request, nil)
            case (_, .renew?): harness.extend(request, tokens: [10], for: .seconds(15))
            case (_, .acquire?):
                let status = ClaimStatus.holding(token: FencingToken(10), validFor: .seconds(15))
                harness.answer(request, .acquired(claim: ClaimID(10), status))
            default: break
            }
        }
    }

    func testCalmClientHasOneConnection() throws {
        var scene = Scene(nameOf: [1, 2, 3]) { $0.keepsSpareConnection = true }
        _ = try scene.hold()
        scene.run(.seconds(40))
        _ = try scene.harness.core.watch(.name("jobs/a"), now: scene.harness.now)
        scene.run(.seconds(1))
        XCTAssertEqual(scene.nodeOfConnection.count, 1)
    }

    func testDistantClientDialsOnce() throws {
        var harness = ClientHarness(endpoints: ["lone:7401"])
        _ = try harness.acquire()
        harness.run(.milliseconds(499))
        XCTAssertEqual(harness.dials.count, 1)
        harness.run(.milliseconds(1))
        XCTAssertEqual(harness.dials.count, 2)
        XCTAssertEqual(harness.abandoned, [])
    }

    func testHolderAndNewClientLeaveAFailedNode() {
        forEachCase([Scene.Behavior.isSilent, .knowsNoLeader, .isSlow]) { behavior in
            var (holder, newcomer) = (Scene(nameOf: [1, 2, 3]), Scene(nameOf: [1, 2, 3]))
            let lease = try holder.hold()
            holder.behaviors[1] = behavior
            holder.run(.seconds(20))
            XCTAssertEqual(holder.harness.losses(of: lease), [])
            newcomer.behaviors[1] = behavior
            _ = try newcomer.harness.acquire()
            newcomer.run(.seconds(4))
            XCTAssertEqual(newcomer.harness.core.managedLeaseCount, 1)
        }
    }

    func testWatchLeavesANodeThatIsNotReady() throws {
        var scene = Scene(nameOf: [1, 2, 3])
        scene.behaviors[1] = .knowsNoLeader
        _ = try scene.harness.core.watch(.name("jobs/a"), now: scene.harness.now)
        scene.run(.seconds(1))
        XCTAssertEqual(scene.usedConnections.map { scene.nodeOfConnection[$0] }, [1, 2])
    }

    func testRenewalIsNotRepeatedAtTheSameNodeOverAnotherConnection() throws {
        var scene = Scene()
        scene.balancerChoices = [1, 1, 2]
        let lease = try scene.hold()
        scene.behaviors[1] = .isSlow
        scene.run(.seconds(12))
        XCTAssertEqual(Set(scene.usedConnections), [ConnectionID(1), ConnectionID(3)])
        XCTAssertEqual(scene.harness.closed, [ConnectionID(2)])
        XCTAssertEqual(scene.harness.losses(of: lease), [])
    }

    func testDeadConnectionIsReplacedByOneToTheSameNodeBeforeACommandIsStopped() throws {
        let margin = CommandDeadlines.stopMargin(
            ttl: .seconds(15), grace: CommandDeadlines.defaultGrace(ttl: .seconds(15)))
        var scene = Scene { $0.stopMargin = margin }
        let lease = try scene.hold()
        let heldUntil = try XCTUnwrap(scene.harness.core.lease(lease)).heldUntil
        scene.deadConnections = [ConnectionID(1)]
        scene.run(heldUntil - margin - scene.harness.now)
        XCTAssertEqual(scene.openConnections.count, 1)
        XCTAssertGreaterThan(try XCTUnwrap(scene.harness.core.lease(lease)).heldUntil, heldUntil)
    }

    func testClientReturnsToOneConnectionAfterAFault() throws {
        var scene = Scene(nameOf: [1, 2, 3])
        _ = try scene.hold()
        scene.behaviors[1] = .knowsNoLeader
        scene.run(.seconds(15))
        scene.behaviors = [:]
        XCTAssertGreaterThan(scene.openConnections.count, 1)
        scene.run(.seconds(70))
        XCTAssertEqual(scene.openConnections.count, 1)
    }

    func testSlowNodesGetOneHandshakeEach() throws {
        var scene = Scene(nameOf: [1, 2, 3])
        _ = try scene.hold()
        scene.behaviors = [1: .isSlow, 2: .isSlow, 3: .isSlow]
        _ = try scene.harness.acquire("jobs/b", wait: .forever)
        scene.run(.seconds(60))
        XCTAssertEqual(scene.nodeOfConnection.values.sorted(), [1, 2, 3])
    }

    /// Each attempt to reach another node costs a handshake, and an outage can be long.
    func testHandshakesBecomeRareInAnOutage() {
        forEachCase([[], [1, 2, 3]] as [[UInt64]]) { nodes in
            var scene = Scene(nameOf: nodes)
            scene.behaviors = [1: .knowsNoLeader, 2: .knowsNoLeader, 3: .knowsNoLeader]
            _ = try scene.harness.acquire(timeout: .seconds(100))
            scene.run(.seconds(60))
            assertContains(8...20, scene.nodeOfConnection.count, "handshakes in a minute")
        }
    }

    func testNameOfFiveNodesLeadsToTheOnlyOneThatServes() throws {
        var scene = Scene(nameOf: [1, 2, 3, 4, 5])
        for node: UInt64 in 1...4 { scene.behaviors[node] = .knowsNoLeader }
        _ = try scene.hold()
        XCTAssertEqual(scene.harness.closed, [])
    }

    func testAddressOfAFormerLeaderDoesNotKeepTheLanesFromBeingDialed() throws {
        var harness = ClientHarness(endpoints: ["lone:7401"]) { $0.prefersLeader = false }
        func connect(_ address: String, node: UInt64, leader: UInt64?) throws -> ConnectionID {
            let accepted = harness.accept(address)
            let connection = try XCTUnwrap(accepted)
            harness.dials.removeAll()
            harness.welcome(connection, node: node, leader: leader)
            return connection
        }
        _ = try harness.acquire()
        harness.core.closed(try connect("lone:7401", node: 2, leader: 1), now: harness.now)
        harness.run(.milliseconds(500))
        _ = try connect("lone:7401", node: 1, leader: nil)

        // The lanes fail, so the address of the former leader has the best record.
        var dialsOfLanes = 0
        for _ in 0..<500 {
            if let lane = harness.dials.firstIndex(where: { $0.address == "lone:7401" }) {
                dialsOfLanes += 1
                harness.core.dialFailed(harness.dials.remove(at: lane).id, now: harness.now)
            } else if !harness.dials.isEmpty {
                _ = try connect("n1:7401", node: 1, leader: nil)
            }
            for ping in harness.takePings() { harness.pong(ping, leader: nil) }
            for request in harness.takeRequests() { harness.notLeader(request, nil) }
            harness.run(.milliseconds(10))
        }
        XCTAssertGreaterThanOrEqual(dialsOfLanes, 10)
    }

    func testClientMovesOnlyIfMostNodesOfItsNameBelongToTheOtherCluster() {
        forEachCase([(strangers: [3], moves: false), (strangers: [2, 3], moves: true)]) { strangers, moves in
            for production in [Scene.Behavior.knowsNoLeader, .isSilent] {
                var scene = Scene(nameOf: [1, 2, 3])
                scene.records += (1...3).map { ("[fd::\($0)]:7401", $0) }
                _ = try scene.hold()
                for node in 1...3 {
                    scene.behaviors[UInt64(node)] = strangers.contains(node) ? .belongs(to: Self.stranger) : production
                }
                scene.deadConnections = scene.openConnections
                _ = try scene.harness.acquire("jobs/b", timeout: .seconds(100))
                scene.run(.seconds(60))
                XCTAssertEqual(scene.harness.clusterChanges.map(\.to), moves ? [Self.stranger] : [], "\(production)")
            }
        }
    }

    func testRetriesArePlannedForTheStopOfTheWork() throws {
        var scene = Scene(nameOf: [1, 2, 3]) { $0.stopMargin = .milliseconds(7_500) }
        let lease = try scene.hold()
        let heldUntil = try XCTUnwrap(scene.harness.core.lease(lease)).heldUntil
        XCTAssertGreaterThan(heldUntil - scene.harness.now, .seconds(12), "the validity is not shortened")
        scene.behaviors[1] = .isSilent
        scene.run(heldUntil - .milliseconds(7_500) - scene.harness.now)
        XCTAssertGreaterThan(try XCTUnwrap(scene.harness.core.lease(lease)).heldUntil, heldUntil)
    }
}
