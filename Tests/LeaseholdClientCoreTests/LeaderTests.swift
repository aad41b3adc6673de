import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class LeaderTests: XCTestCase {
    /// A client with a single configured address, so that the test knows which node is dialed first.
    private func alone(_ adjust: (inout ClientConfiguration) -> Void = { _ in }) -> ClientHarness {
        ClientHarness(endpoints: ["n1:7401"], adjust)
    }

    func testFollowerRedirectsTheClientToTheLeader() throws {
        var harness = alone()
        _ = try harness.acquire()
        let follower = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(follower), node: 1, leader: 2)
        assertEmpty(harness.requests)
        XCTAssertEqual(harness.dials.map(\.address), ["n1:7401", "n2:7402"])
        let leader = harness.accept("n2:7402")
        harness.welcome(try XCTUnwrap(leader), node: 2, leader: 2)
        XCTAssertEqual(harness.requests.map(\.connection), [leader])
    }

    /// A driver that uses TLS refuses any other node.
    func testRedirectedClientExpectsTheNodeThatWasNamed() throws {
        var harness = alone()
        _ = try harness.acquire()
        XCTAssertNil(harness.core.expectedNode(of: try XCTUnwrap(harness.dials.last).id))
        let follower = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(follower), node: 1, leader: 2)
        XCTAssertEqual(harness.core.expectedNode(of: try XCTUnwrap(harness.dials.last).id), NodeID(2))
    }

    func testAddressOfTheUserAcceptsAnotherNodeAfterAFailure() throws {
        var harness = ClientHarness(endpoints: ["n1:7401", "n2:7402"])
        _ = try harness.acquire()
        let isFirst = harness.dials.last?.address == "n1:7401"
        let follower = harness.accept(isFirst ? "n1:7401" : "n2:7402")
        harness.welcome(try XCTUnwrap(follower), node: isFirst ? 1 : 2, leader: isFirst ? 2 : 1)
        let directed = try XCTUnwrap(harness.dials.last)
        XCTAssertEqual(harness.core.expectedNode(of: directed.id), NodeID(isFirst ? 2 : 1))
        harness.core.dialFailed(directed.id, now: harness.now)
        while harness.dials.last?.id == directed.id { harness.run(.milliseconds(20)) }
        XCTAssertNil(harness.core.expectedNode(of: try XCTUnwrap(harness.dials.last).id))
    }

    func testHolderKeepsAConnectionToASecondNode() {
        forEachCase([false, true]) { keepsSpare in
            var harness = ClientHarness { ($0.connectsEagerly, $0.keepsSpareConnection) = (true, keepsSpare) }
            let leader = harness.lead()
            XCTAssertEqual(harness.dials.count, 1, "there is no lease yet")
            _ = try harness.holding()
            /// Runs with a leader that answers, until there are so many dials or the longest delay has passed.
            func run(untilDials count: Int) {
                for _ in 0..<1_501 where harness.dials.count < count {
                    harness.runAnsweringPings(.milliseconds(20))
                    for request in harness.takeRequests() { harness.extend(request, tokens: [10], for: .seconds(15)) }
                }
            }
            run(untilDials: 2)
            XCTAssertEqual(harness.dials.count, (keepsSpare ? 2 : 1))
            guard keepsSpare else { return }
            // A node that cannot be reached is replaced, without haste.
            harness.core.dialFailed(try XCTUnwrap(harness.dials.last).id, now: harness.now)
            let failedAt = harness.now
            run(untilDials: 3)
            XCTAssertEqual(harness.dials.count, 3)
            XCTAssertGreaterThanOrEqual(harness.now - failedAt, .milliseconds(1_950))
            let address = try XCTUnwrap(harness.dials.last).address
            let node = UInt64(ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1
            let accepted = harness.accept(address)
            let spare = try XCTUnwrap(accepted)
            harness.welcome(spare, node: node, leader: harness.leader)
            run(untilDials: 4)
            XCTAssertEqual(harness.dials.count, 3)
            // The node becomes the leader. The next renewal needs no new connection.
            harness.core.closed(leader, now: harness.now)
            harness.turn()
            for ping in harness.takePings() where ping.0 == spare { harness.pong(ping, leader: node, term: 2) }
            _ = harness.takeRequests()
            harness.run(.seconds(6))
            XCTAssertEqual(harness.takeRequests().first?.connection, spare)
        }
    }

    func testRedirectDoesNotUseTheRetryBudget() throws {
        var harness = alone { $0.retryBurst = 1 }
        _ = try harness.acquire()
        let first = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(first), node: 1, leader: 1)
        let asked = try XCTUnwrap(harness.requests.first)
        harness.notLeader(asked, 2, term: 2)
        let second = harness.accept("n2:7402")
        harness.welcome(try XCTUnwrap(second), node: 2, leader: 2, term: 2)
        XCTAssertEqual(harness.requests.count, 2)
        XCTAssertEqual(harness.requests.last?.connection, second)
        XCTAssertEqual(harness.requests.last?.body, asked.body)
        XCTAssertEqual(harness.core.counts.retries, 0)
    }

    func testRequestsWaitForTheLeader() throws {
        var harness = ClientHarness()
        for number in 0..<20 {
            _ = try harness.core.get(name: "jobs/\(number)", timeout: .seconds(2), now: harness.now)
        }
        harness.turn()
        var pings = 0
        var known: Set<String> = []
        let end = harness.now + .seconds(2)
        while harness.now < end {
            for dial in harness.dials where known.insert(dial.address).inserted {
                if let connection = harness.accept(dial.address) {
                    harness.welcome(connection, node: UInt64(known.count), leader: nil)
                }
            }
            for ping in harness.takePings() {
                pings += 1
                harness.pong(ping, leader: nil)
            }
            harness.run(.milliseconds(10))
        }
        // During an election, the client sends a few pings instead of twenty requests to each node.
        assertEmpty(harness.requests)
        XCTAssertGreaterThan(pings, 10)
        XCTAssertLessThan(pings, 200)
        XCTAssertEqual(harness.results.count, 20)
        for (_, result) in harness.results { XCTAssertEqual(result.unreachableCode, .unreachable) }
    }

    /// Nodes must not be kept from electing a leader by thousands of requests that they have to refuse.
    func testManyReleasesWaitForTheLeader() {
        let cases: [(count: Int, sent: Int)] = [(10, 10), (1_000, 0)]
        forEachCase(cases) { count, sent in
            var harness = alone()
            for number in 1...UInt64(count) {
                _ = try harness.core.release(ClaimReference(id: ClaimID(number), name: "jobs/a"), now: harness.now)
            }
            harness.turn()
            let accepted = harness.accept("n1:7401")
            let follower = try XCTUnwrap(accepted)
            harness.welcome(follower, node: 1, leader: nil)
            XCTAssertEqual(harness.requests.count, sent)
            harness.runAnsweringPings(.seconds(1))
            XCTAssertGreaterThanOrEqual(harness.requests.count, count)
        }
    }

    func testLeaderNoticeIsFollowedAtOnce() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        harness.turn()
        let address = try XCTUnwrap(harness.dials.first?.address)
        let first = harness.accept(address)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        harness.welcome(try XCTUnwrap(first), node: node, leader: nil)
        assertEmpty(harness.requests)
        var bytes: [UInt8] = []
        LeaderNotice(leader: ClientHarness.hint(node, 4)).encodeFrame(into: &bytes)
        harness.receive(try XCTUnwrap(first), bytes)
        XCTAssertEqual(harness.requests.map(\.connection), [first])
    }

    func testHintsOfAnOlderTermAreIgnored() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        let connection = harness.lead()
        let old = UInt64((ClientHarness.addresses.firstIndex(of: harness.dials[0].address) ?? 0) + 1)
        let new = old % 3 + 1
        harness.notLeader(harness.requests[0], new, term: 5)
        let next = harness.accept(ClientHarness.addresses[Int(new) - 1])
        harness.welcome(try XCTUnwrap(next), node: new, leader: new, term: 5)
        XCTAssertEqual(harness.requests.last?.connection, next)
        var bytes: [UInt8] = []
        LeaderNotice(leader: ClientHarness.hint(old, 4)).encodeFrame(into: &bytes)
        harness.receive(connection, bytes)
        _ = try harness.acquire("jobs/b")
        XCTAssertEqual(harness.requests.last?.connection, next)
    }

    func testNewLeaderIsFoundAfterTheOldOneDied() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        let connection = harness.lead()
        let first = try XCTUnwrap(harness.requests.first)
        let killedAt = harness.now
        harness.core.closed(connection, now: harness.now)
        harness.turn()
        let dead = harness.dials[0].address
        var known: Set<String> = [dead]
        // The other nodes elect a leader after 100 ms.
        while harness.requests.count < 2, harness.now < killedAt + .seconds(1) {
            for dial in harness.dials {
                if dial.address == dead {
                    harness.core.dialFailed(dial.id, now: harness.now)
                } else if known.insert(dial.address).inserted, let next = harness.accept(dial.address) {
                    let node = UInt64((ClientHarness.addresses.firstIndex(of: dial.address) ?? 0) + 1)
                    harness.welcome(next, node: node, leader: nil)
                }
            }
            for ping in harness.takePings() {
                let elected = harness.now >= killedAt + .milliseconds(100)
                harness.pong(ping, leader: elected ? leaderOtherThan(dead) : nil, term: elected ? 2 : 1)
            }
            harness.run(.milliseconds(1))
        }
        XCTAssertEqual(harness.requests.last?.body, first.body)
        XCTAssertLessThanOrEqual(harness.now, killedAt + .milliseconds(300))
        XCTAssertEqual(harness.core.counts.attempts, 2)
    }

    private func leaderOtherThan(_ address: String) -> UInt64 {
        UInt64(((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1) % 3 + 1)
    }

    func testSecondNodeIsDialedAfterTheHedgeDelay() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 1)
        harness.run(.milliseconds(100))
        XCTAssertEqual(harness.dials.count, 2)
        XCTAssertEqual(Set(harness.dials.map(\.address)).count, 2)
        harness.run(.milliseconds(900))
        assertContains(harness.abandoned, harness.dials[0].id)
    }

    func testReportOfAnOlderDialIsIgnored() throws {
        var harness = alone()
        _ = try harness.acquire()
        let old = harness.dials[0].id
        harness.run(.seconds(3))
        XCTAssertEqual(harness.abandoned.first, old)
        XCTAssertGreaterThan(harness.dials.count, 1)
        harness.core.connected(old, ConnectionID(99), now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.closed, [ConnectionID(99)])
        let frames = harness.frames.filter { $0.connection == ConnectionID(99) }
        assertEmpty(frames)
        harness.core.dialFailed(old, now: harness.now)
        harness.turn()
    }

    func testDeadNodeIsDialedWithIncreasingPauses() throws {
        var harness = alone()
        _ = try harness.acquire(timeout: .seconds(20))
        let end = harness.now + .seconds(10)
        var failed = 0
        while harness.now < end {
            while failed < harness.dials.count {
                harness.core.dialFailed(harness.dials[failed].id, now: harness.now)
                failed += 1
            }
            harness.turn()
            harness.run(.milliseconds(5))
        }
        // A lone endpoint is dialed as often as a list of three.
        XCTAssertGreaterThan(failed, 3 * 10)
        XCTAssertLessThan(failed, 3 * 30)
    }

    /// A lease of half a second would expire during a pause of one second.
    func testShortLeaseReconnectsQuickly() throws {
        var harness = alone { $0.connectsEagerly = true }
        _ = harness.lead()
        let lease = try XCTUnwrap(try harness.holding(ttl: .milliseconds(500)))
        for _ in 0..<6 {
            let connection = ConnectionID(harness.connections)
            let before = harness.dials.count
            harness.core.closed(connection, now: harness.now)
            harness.turn()
            harness.run(.milliseconds(50))
            XCTAssertGreaterThan(harness.dials.count, before)
            _ = harness.lead()
            if let renewal = harness.takeRequests().last {
                harness.extend(renewal, tokens: [10], for: .milliseconds(500))
            }
        }
        XCTAssertEqual(harness.losses(of: lease), [])
    }

    func testNodeOfAnotherClusterIsDisconnected() throws {
        var harness = alone { $0.clusterID = ClusterID(high: 9, low: 9) }
        _ = try harness.acquire(timeout: .seconds(1))
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        XCTAssertEqual(harness.closed, [connection])
        assertEmpty(harness.requests)
        harness.run(.seconds(2))
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.wrongCluster])
    }

    func testInvalidBytesCloseTheConnectionAndTheRequestIsRetried() throws {
        var harness = alone()
        _ = try harness.acquire()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        let first = try XCTUnwrap(harness.requests.first)
        harness.receive(try XCTUnwrap(connection), [0, 0, 0, 0, 1, 2, 3, 4])
        XCTAssertEqual(harness.closed, [connection])
        XCTAssertEqual(harness.core.counts.protocolErrors, 1)
        harness.run(.milliseconds(30))
        let again = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(again), node: 1, leader: 1)
        harness.run(.milliseconds(30))
        XCTAssertEqual(harness.requests.last?.body, first.body)
        XCTAssertEqual(harness.requests.last?.connection, again)
    }

    func testAnswerOfTheWrongKindClosesTheConnection() throws {
        var harness = alone()
        _ = try harness.core.get(name: "a", now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        let request = try XCTUnwrap(harness.requests.first)
        var body: [UInt8] = []
        ReadMetadata(index: LogIndex(1)).encode(into: &body)
        LeaseViewPage(leases: [], hasMore: false, index: LogIndex(1)).encode(into: &body)
        var bytes: [UInt8] = []
        harness.makeHeader(request, .page).encodeFrame(body: body.span.bytes, into: &bytes)
        harness.receive(try XCTUnwrap(connection), bytes)
        XCTAssertEqual(harness.closed, [connection])
        assertEmpty(harness.results)
    }

    /// This refusal makes the client discard the bytes of a request. Only a command can be encoded again.
    func testOutcomeForARequestThatIsNoCommandClosesTheConnection() throws {
        var harness = alone()
        _ = try harness.core.transferLeadership(to: nil, now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        let request = try XCTUnwrap(harness.requests.first)
        harness.answer(request, .refused(.requestExpired))
        XCTAssertEqual(harness.closed, [connection])
        assertEmpty(harness.results)
    }

    func testIncompleteFrameIsNotConsumed() throws {
        var harness = alone()
        _ = try harness.acquire()
        let accepted = harness.accept("n1:7401")
        let connection = try XCTUnwrap(accepted)
        var bytes: [UInt8] = []
        ServerHello(cluster: ClientHarness.cluster, node: NodeID(1), logTime: LogTime(1), leader: ClientHarness.hint(1))
            .encodeFrame(into: &bytes)
        for count in 0..<bytes.count {
            let part = Array(bytes.prefix(count))
            let consumed = harness.core.received(connection, part.span.bytes, now: harness.now)
            XCTAssertEqual(consumed, 0)
        }
        harness.receive(connection, bytes)
        XCTAssertEqual(harness.requests.count, 1)
    }

    func testUnresponsiveEndpointIsProbedByOneRequestAtATime() throws {
        var harness = alone { $0.attemptTimeout = .milliseconds(100) }
        for number in 0..<5 {
            _ = try harness.core.get(name: "jobs/\(number)", timeout: .seconds(60), now: harness.now)
        }
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        XCTAssertEqual(harness.requests.count, 5)
        let end = harness.now + .seconds(3)
        // The node answers only pings.
        while harness.now < end {
            for ping in harness.takePings() { harness.pong(ping, leader: 1) }
            harness.run(.milliseconds(5))
        }
        // The breaker admits one probe in each pause. Without it there would be hundreds of attempts.
        XCTAssertGreaterThan(harness.requests.count, 5)
        XCTAssertLessThan(harness.requests.count, 25)
        // Urgent requests ignore the breaker.
        let before = harness.requests.count
        _ = try harness.core.release(ClaimReference(id: ClaimID(4)), now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.requests.count, before + 1)
        let probe = try XCTUnwrap(harness.requests.last)
        harness.answer(probe, .released(claim: ClaimID(4), .released))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.milliseconds(700))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        XCTAssertGreaterThanOrEqual(harness.requests.count, before + 6)
    }

    func testRetriesAreLimitedToATenthOfTheLoad() throws {
        var harness = alone { $0.retryBurst = 10 }
        let total = 200
        var offered = 0
        _ = try harness.core.get(name: "a", timeout: .seconds(60), now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1)
        // All attempts are refused, and a new request follows every 10 ms for 2 s.
        while offered < total {
            offered += 1
            _ = try harness.core.get(name: "a", timeout: .seconds(60), now: harness.now)
            harness.turn()
            for request in harness.takeRequests() { harness.refuse(request, Refusal(.overloaded)) }
            harness.run(.milliseconds(10))
        }
        XCTAssertLessThanOrEqual(harness.core.counts.retries, 10 + total / 10 + 6)
        XCTAssertGreaterThan(harness.core.counts.retries, total / 20)
    }

    func testReleasesTryAllNodesWithoutALeader() throws {
        var harness = ClientHarness { $0.attemptTimeout = .milliseconds(200) }
        _ = try harness.core.release(ClaimReference(id: ClaimID(4)), timeout: .seconds(5), now: harness.now)
        harness.turn()
        var known: Set<String> = []
        let end = harness.now + .seconds(3)
        while harness.now < end {
            for dial in harness.dials where known.insert(dial.address).inserted {
                if let connection = harness.accept(dial.address) {
                    harness.welcome(connection, node: UInt64(known.count), leader: nil)
                }
            }
            for ping in harness.takePings() { harness.pong(ping, leader: nil) }
            harness.run(.milliseconds(10))
        }
        XCTAssertEqual(Set(harness.requests.map(\.connection)).count, 3)
    }

    func testAnyNodeAnswersAStaleRead() throws {
        var harness = alone()
        _ = try harness.core.get(name: "a", stale: true, now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: nil)
        XCTAssertEqual(harness.requests.count, 1)
    }

    func testEndpointTableIsBounded() throws {
        var harness = alone()
        _ = try harness.acquire(timeout: .seconds(3_600))
        let accepted = harness.accept("n1:7401")
        let connection = try XCTUnwrap(accepted)
        harness.welcome(connection, node: 1, leader: nil)
        for node in UInt64(10)..<200 {
            var bytes: [UInt8] = []
            LeaderNotice(leader: ClientHarness.hint(node, node)).encodeFrame(into: &bytes)
            harness.receive(connection, bytes)
            if let dial = harness.dials.last { harness.core.dialFailed(dial.id, now: harness.now) }
            harness.turn()
        }
        XCTAssertGreaterThan(Set(harness.dials.map(\.address)).count, 100)
        XCTAssertEqual(harness.core.knownAddresses.count, ClientLimits.endpoints)
        XCTAssertEqual(harness.core.knownAddresses.first, "n1:7401")
    }
}
