import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Clients whose cluster was replaced by another one at the same addresses.
final class ClusterChangeTests: XCTestCase {
    private static let other = ClusterID(high: 9, low: 9)
    private static let third = ClusterID(high: 5, low: 5)

    /// The node at an address.
    enum Node {
        case down
        case names(ClusterID)
        /// It was restored from a backup of the client's cluster.
        case succeeds(ClusterID)
        case uninitialized
    }

    /// Three addresses whose nodes only report their cluster.
    struct World {
        var harness: ClientHarness
        var nodes: [Node]
        var links: [ConnectionID: Int] = [:]
        var hellos: [ClientHello] = []

        init(_ nodes: [Node], _ adjust: (inout ClientConfiguration) -> Void = { _ in }) {
            harness = ClientHarness(adjust)
            self.nodes = nodes
        }

        /// Runs for a time in which every dial and handshake completes at once.
        mutating func run(_ time: Nanoseconds) {
            let end = harness.now + time
            harness.turn()
            while true {
                answerDials()
                guard harness.core.deadline < end else { break }
                harness.now = max(harness.now + Nanoseconds(1), harness.core.deadline)
                harness.turn()
            }
            harness.now = end
            harness.turn()
            answerDials()
        }

        /// Closes all connections.
        mutating func closeConnections() {
            for connection in links.keys.sorted(by: { $0.rawValue < $1.rawValue }) {
                harness.core.closed(connection, now: harness.now)
            }
            links = [:]
            harness.turn()
        }

        private mutating func answerDials() {
            while !harness.dials.isEmpty {
                let dials = harness.dials
                harness.dials.removeAll()
                for dial in dials { answer(dial.id, ClientHarness.addresses.firstIndex(of: dial.address) ?? 0) }
                for ping in harness.takePings() { harness.pong(ping, leader: nil) }
            }
        }

        private mutating func answer(_ dial: DialID, _ node: Int) {
            if case .down = nodes[node] { return harness.core.dialFailed(dial, now: harness.now) }
            harness.connections += 1
            let connection = ConnectionID(harness.connections)
            harness.core.connected(dial, connection, now: harness.now)
            harness.turn()
            guard case .hello(let hello)? = harness.frames.last(where: { $0.connection == connection })?.frame else {
                XCTFail("it does not answerDials")
                return
            }
            hellos.append(hello)
            var own = ClusterID.uninitialized
            var predecessor = ClusterID.uninitialized
            if case .names(let cluster) = nodes[node] { own = cluster }
            if case .succeeds(let cluster) = nodes[node] { (own, predecessor) = (cluster, ClientHarness.cluster) }
            if hello.cluster == .uninitialized || hello.cluster == own {
                links[connection] = node
                harness.welcome(connection, node: UInt64(node + 1), leader: 1, cluster: own, predecessor: predecessor)
            } else {
                var bytes: [UInt8] = []
                ConnectionErrorMessage(code: .wrongCluster, message: "of another").encodeFrame(into: &bytes)
                harness.receive(connection, bytes)
            }
        }
    }

    private static func isChange(_ change: (from: ClusterID, to: ClusterID)) -> Bool {
        change == (ClientHarness.cluster, other)
    }

    /// A client that has reached its cluster, whose nodes are then replaced.
    private func client(_ then: [Node], _ adjust: (inout ClientConfiguration) -> Void = { _ in }) -> World {
        var world = World([.names(ClientHarness.cluster), .names(ClientHarness.cluster), .names(ClientHarness.cluster)])
        {
            $0.connectsEagerly = true
            adjust(&$0)
        }
        world.run(.seconds(1))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        world.nodes = then
        world.closeConnections()
        return world
    }

    func testIdleClientMovesToTheReplacementCluster() throws {
        var world = client([.names(Self.other), .names(Self.other), .down])
        world.run(.seconds(9))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        assertEmpty(world.harness.clusterChanges)
        world.run(.seconds(4))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
        XCTAssertEqual(world.harness.clusterChanges.count, 1)
        XCTAssertTrue(world.harness.clusterChanges.allSatisfy(Self.isChange))
        // The client works in the new cluster.
        _ = try world.harness.acquire()
        world.run(.milliseconds(10))
        XCTAssertNotNil(world.harness.takeRequests().last?.command)
    }

    func testClusterChangeNeedsAgreementOfAllReachableNodes() throws {
        try skipUnlessLongTestsRun()
        let cases: [[Node]] = [
            [Node.names(Self.other), .names(ClientHarness.cluster), .down],
            [.names(Self.other), .names(Self.third), .down],
            [.names(Self.other), .down, .down], [.succeeds(Self.other), .names(ClientHarness.cluster), .down],
            [.names(Self.other), .names(Self.third), .names(Self.other)], [.down, .down, .down],
            [.uninitialized, .down, .uninitialized],
        ]
        forEachCase(cases) { nodes in
            var world = client(nodes)
            world.run(.seconds(120))
            XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
            assertEmpty(world.harness.clusterChanges)
        }
    }

    /// A node that waits to join belongs to no cluster. The error is the missing leader.
    func testUninitializedNodeDoesNotNameAnotherCluster() {
        let cases: [(nodes: [Node], reason: ErrorCode)] = [
            ([Node.uninitialized, .down, .down], .unreachable),
            ([.uninitialized, .uninitialized, .uninitialized], .unreachable),
            ([.names(Self.other), .uninitialized, .down], ErrorCode.wrongCluster),
        ]
        forEachCase(cases) { nodes, reason in
            var world = client(nodes)
            _ = try world.harness.core.get(name: "a", timeout: .seconds(5), now: world.harness.now)
            world.run(.seconds(6))
            XCTAssertEqual(world.harness.results.map(\.result.unreachableCode), [reason])
        }
    }

    func testConfiguredClusterIsNeverReplaced() throws {
        var world = client([.succeeds(Self.other), .succeeds(Self.other), .succeeds(Self.other)]) {
            $0.clusterID = ClientHarness.cluster
        }
        _ = try world.harness.acquire(timeout: .seconds(60))
        world.run(.seconds(120))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        assertEmpty(world.harness.clusterChanges)
        assertAll(world.hellos) { $0.cluster == ClientHarness.cluster }
        XCTAssertEqual(world.harness.results.map(\.result.unreachableCode), [.wrongCluster])
    }

    func testContactWithTheOldClusterRestartsTheWait() {
        var world = client([.succeeds(Self.other), .down, .down])
        world.run(.seconds(8))
        world.nodes[1] = .names(ClientHarness.cluster)
        world.run(.seconds(2))
        world.nodes[1] = .down
        world.closeConnections()
        world.run(.seconds(8))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        world.run(.seconds(5))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
    }

    func testClusterChangeWaitsForTheEndOfTheTenure() throws {
        var world = client([.names(ClientHarness.cluster), .down, .down])
        world.run(.seconds(3))
        _ = try world.harness.acquire(ttl: .seconds(30))
        world.run(.milliseconds(1))
        let request = try XCTUnwrap(world.harness.takeRequests().last)
        world.harness.answer(
            request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(30))))
        guard case .done(.acquired(let acquired))? = world.harness.results.last?.result else {
            return XCTFail("not granted")
        }
        let lease = try XCTUnwrap(acquired.lease)
        world.nodes = [.names(Self.other), .names(Self.other), .names(Self.other)]
        world.closeConnections()
        while world.harness.now < acquired.heldUntil - .milliseconds(100) {
            world.run(.milliseconds(50))
            XCTAssertTrue(world.harness.core.isHeld(lease, at: world.harness.now))
            XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        }
        // No renewal is sent to the other cluster.
        assertEmpty(world.harness.takeRequests())
        world.run(.seconds(3))
        XCTAssertEqual(world.harness.losses(of: lease), [.expiredLocally])
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
        XCTAssertEqual(world.harness.core.managedLeaseCount, 0)
    }

    /// The caller renews these claims itself.
    func testUnmanagedClaimDelaysTheClusterChange() throws {
        var world = client([.names(ClientHarness.cluster), .down, .down])
        world.run(.seconds(3))
        _ = try world.harness.acquire(ttl: .seconds(30), keep: false)
        world.run(.milliseconds(1))
        let request = try XCTUnwrap(world.harness.takeRequests().last)
        world.harness.answer(
            request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(30))))
        world.nodes = [.names(Self.other), .names(Self.other), .names(Self.other)]
        world.closeConnections()
        world.run(.seconds(28))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        world.run(.seconds(5))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
    }

    func testClusterChangeCompletesEarlierRequests() throws {
        var world = client([.names(ClientHarness.cluster), .down, .down])
        world.run(.seconds(3))
        let long = Nanoseconds.seconds(60)
        let now = world.harness.now
        // This request is sent, and its answer is lost.
        let lost = try world.harness.acquire("jobs/lost", timeout: long)
        XCTAssertEqual(world.harness.takeRequests().count, 1)
        world.nodes = [.names(Self.other), .names(Self.other), .names(Self.other)]
        world.closeConnections()
        // These requests are made when the old cluster no longer exists.
        let claim = ClaimReference(id: ClaimID(10), name: "jobs/b")
        let acquire = try world.harness.acquire("jobs/new", timeout: long)
        let renew = try world.harness.core.renew(
            [Renewal(claimID: ClaimID(10), name: "jobs/b")], timeout: long, now: now)
        let release = try world.harness.core.release(claim, timeout: long, now: now)
        let update = try world.harness.core.submit(.update(Update(claim: claim, value: [])), timeout: long, now: now)
        let settings = try world.harness.core.submit(.settings([]), timeout: long, now: now)
        let write = try world.harness.core.writeRecord(
            RecordWrite(name: "jobs/d", content: []), timeout: long, now: now)
        let get = try world.harness.core.get(name: "jobs/c", timeout: long, now: now)
        world.run(.seconds(14))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
        func result(_ request: RequestHandle) -> RequestResult? {
            world.harness.results.first { $0.request == request }?.result
        }
        XCTAssertEqual(result(lost), .unknown)
        for request in [renew, release, update] {
            XCTAssertEqual(result(request), .notDone(.declined(.ended(.restored))))
        }
        XCTAssertEqual(result(settings)?.unreachableCode, .wrongCluster)
        XCTAssertEqual(result(write)?.unreachableCode, .wrongCluster)
        // The others continue, and no cancel of an old acquire is sent to the new cluster.
        let sent = world.harness.takeRequests()
        XCTAssertNil(result(acquire))
        XCTAssertNil(result(get))
        XCTAssertEqual(Set(sent.map(\.operation)), [.command, .get])
        for request in sent {
            guard let command = request.command else { continue }
            guard let header = request.header, case .acquire(let wanted) = command else {
                XCTFail("\(command)")
                continue
            }
            // The request carries the log time of the new cluster.
            XCTAssertEqual(wanted.name, "jobs/new")
            XCTAssertEqual(header.newestSeen, LogTime(5_000))
        }
        XCTAssertEqual(world.harness.core.requestsInFlight, 2)
    }

    /// A late release names a claim of the old cluster.
    func testTenureOfThePreviousClusterIsNotReleasedInTheNewOne() throws {
        final class Held: ManagedTenure {
            let lease: LeaseHandle
            let details: HeldLease
            init(_ lease: LeaseHandle, _ details: HeldLease) { (self.lease, self.details) = (lease, details) }
            func withValidity<Answer>(_ body: (inout TenureValidity, MonotonicTime) -> Answer) -> Answer {
                var validity = TenureValidity(heldUntil: details.heldUntil, now: .zero)
                return body(&validity, .zero)
            }
        }
        var world = client([.names(ClientHarness.cluster), .down, .down])
        world.run(.seconds(3))
        _ = try world.harness.acquire(ttl: .seconds(5))
        world.run(.milliseconds(1))
        let request = try XCTUnwrap(world.harness.takeRequests().last)
        world.harness.answer(
            request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(5))))
        guard case .done(.acquired(let acquired))? = world.harness.results.last?.result, let lease = acquired.lease
        else {
            XCTFail("not granted")
            return
        }
        let details = try XCTUnwrap(world.harness.core.lease(lease))
        var tenures = TenureRegistry<Held>()
        let tenure = Held(lease, details)
        XCTAssertTrue(tenures.add(tenure, isAbandoned: false, &world.harness.core, now: world.harness.now))
        world.nodes = [.names(Self.other), .names(Self.other), .names(Self.other)]
        world.closeConnections()
        world.run(.seconds(20))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
        let now = world.harness.now
        assertThrows(SubmissionError.invalid(.ended(.restored))) {
            _ = try tenures.release(tenure, timeout: nil, &world.harness.core, now: now)
        }
        XCTAssertEqual(world.harness.core.requestsInFlight, 0)
    }

    func testIdleClientStopsDialing() throws {
        var world = World([.names(ClientHarness.cluster), .names(ClientHarness.cluster), .names(ClientHarness.cluster)])
        _ = try world.harness.core.get(name: "a", timeout: .seconds(1), now: world.harness.now)
        world.run(.seconds(2))
        world.nodes = [.names(Self.other), .names(Self.third), .down]
        world.closeConnections()
        _ = try world.harness.core.get(name: "a", timeout: .seconds(1), now: world.harness.now)
        world.run(.seconds(60))
        XCTAssertEqual(world.harness.core.clusterID, ClientHarness.cluster)
        let before = world.hellos.count
        world.run(.seconds(60))
        XCTAssertEqual(world.hellos.count, before)
        // Now all nodes report the same cluster. The next request starts the move, although it times out itself.
        world.nodes[1] = .names(Self.other)
        _ = try world.harness.core.get(name: "a", timeout: .seconds(1), now: world.harness.now)
        world.run(.seconds(15))
        XCTAssertEqual(world.harness.core.clusterID, Self.other)
    }
}
