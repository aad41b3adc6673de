import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Clients that do not reach the leader. Followers forward their requests.
final class ForwardingTests: XCTestCase {
    /// A client with one address, connected to node 1, which follows node 2.
    private func follower(
        _ adjust: (inout ClientConfiguration) -> Void = { _ in }
    ) throws -> (harness: ClientHarness, follower: ConnectionID) {
        var harness = ClientHarness(endpoints: ["n1:7401"]) {
            $0.connectsEagerly = true
            adjust(&$0)
        }
        harness.turn()
        let accepted = harness.accept("n1:7401")
        let connection = try XCTUnwrap(accepted)
        harness.welcome(connection, node: 1, leader: 2)
        return (harness, connection)
    }

    /// Runs for a time in which every dial fails. Returns how often the leader was dialed.
    private func refuseDials(_ harness: inout ClientHarness, for time: Nanoseconds) -> Int {
        var failed = 0
        let end = harness.now + time
        while harness.now < end {
            while let dial = harness.dials.first {
                harness.dials.removeFirst()
                if dial.address == "n2:7402" { failed += 1 }
                harness.core.dialFailed(dial.id, now: harness.now)
            }
            harness.turn()
            harness.run(until: min(end, harness.now + .milliseconds(10)))
        }
        return failed
    }

    func testRequestToAFrozenLeaderIsRepeatedAtItsSuccessor() throws {
        var (harness, follower) = try follower { $0.prefersLeader = true }
        let accepted = harness.accept("n2:7402")
        harness.welcome(try XCTUnwrap(accepted), node: 2, leader: 2)
        _ = try harness.acquire()
        let first = try XCTUnwrap(harness.takeRequests().first)
        XCTAssertEqual(first.connection, accepted)
        var notice: [UInt8] = []
        LeaderNotice(leader: ClientHarness.hint(1, 2)).encodeFrame(into: &notice)
        harness.receive(follower, notice)
        harness.run(.milliseconds(20))
        XCTAssertEqual(harness.requests.map(\.connection), [follower])
        XCTAssertEqual(harness.requests.first?.body, first.body)
    }

    func testFollowerForwardsWhenTheLeaderRefusesConnections() throws {
        var (harness, connection) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire()
        let request = try XCTUnwrap(harness.takeRequests().first)
        XCTAssertEqual(request.connection, connection)
        XCTAssertTrue(request.isForwardable)
        harness.answer(request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.core.counts.forwarded, 1)
    }

    func testReadThatIsRedirectedToAnUnreachableLeaderIsForwardedWithoutBackoff() throws {
        var (harness, _) = try follower()
        XCTAssertEqual(refuseDials(&harness, for: .milliseconds(1)), 1)
        _ = try harness.core.getAssignment(AssignmentRequest(group: "orders"), wait: .zero, now: harness.now)
        harness.turn()
        let request = try XCTUnwrap(harness.takeRequests().first)
        XCTAssertFalse(request.isForwardable)
        harness.notLeader(request, 2)
        XCTAssertEqual(harness.takeRequests().map(\.isForwardable), [true])
    }

    /// A firewall drops packets silently. Requests wait for 100 ms, not for the dial timeout.
    func testUnresponsiveLeaderDelaysForwardingOnlyBriefly() throws {
        var (harness, connection) = try follower()
        _ = try harness.acquire()
        assertEmpty(harness.requests)
        harness.run(.milliseconds(110))
        XCTAssertEqual(harness.requests.map(\.connection), [connection])
        XCTAssertEqual(harness.requests.map(\.isForwardable), [true])
    }

    func testDirectPathIsUsedAgainWhenItWorks() throws {
        var (harness, connection) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(300))
        _ = try harness.acquire("jobs/a")
        XCTAssertEqual(harness.takeRequests().map(\.connection), [connection])
        // The leader is reachable again, and the next dial succeeds.
        let end = harness.now + .seconds(2)
        while !harness.dials.contains(where: { $0.address == "n2:7402" }), harness.now < end {
            harness.run(.milliseconds(10))
        }
        let accepted = harness.accept("n2:7402")
        let leader = try XCTUnwrap(accepted)
        harness.welcome(leader, node: 2, leader: 2)
        _ = harness.takeRequests()
        _ = try harness.acquire("jobs/b")
        let request = try XCTUnwrap(harness.takeRequests().last)
        XCTAssertEqual(request.connection, leader)
        XCTAssertFalse(request.isForwardable)
    }

    func testDirectPathIsRetriedWithIncreasingPauses() throws {
        try skipUnlessLongTestsRun()
        var (harness, _) = try follower()
        let early = refuseDials(&harness, for: .seconds(10))
        _ = refuseDials(&harness, for: .seconds(60))
        let late = refuseDials(&harness, for: .seconds(120))
        assertContains((4...12), early, "\(early) \(late)")
        assertContains((3...9), late, "\(early) \(late)")
    }

    /// The follower has lost the leader, which may have executed the request.
    func testTrap25_forwardedAttemptWithoutAnAnswerIsNeverNotDone() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        let handle = try harness.acquire(timeout: .seconds(3))
        let first = try XCTUnwrap(harness.takeRequests().first)
        harness.answerAttemptUnknown(first, 2)
        _ = refuseDials(&harness, for: .milliseconds(300))
        let second = try XCTUnwrap(harness.takeRequests().first)
        // It is the same request. Each later answer resolves only its own attempt.
        XCTAssertEqual(second.body, first.body)
        XCTAssertNotEqual(second.correlation, first.correlation)
        harness.notLeader(second, nil)
        _ = refuseDials(&harness, for: .seconds(4))
        XCTAssertEqual(harness.results.first?.request, handle)
        XCTAssertEqual(harness.results.first?.result, .unknown)
    }

    func testForwardedRefusalIsReportedAsNotDone() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire(timeout: .seconds(1))
        let request = try XCTUnwrap(harness.takeRequests().first)
        harness.notLeader(request, nil)
        _ = refuseDials(&harness, for: .seconds(2))
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.unreachable])
    }

    /// The follower and the leader may delay the request.
    func testTrap67_forwardedLeaseCountsFromTheClientsSendTime() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire(ttl: .seconds(10))
        let request = try XCTUnwrap(harness.takeRequests().first)
        harness.run(.milliseconds(900))
        harness.answer(request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(10))))
        guard case .done(.acquired(let acquired)) = harness.results.first?.result else {
            XCTFail("\(harness.results)")
            return
        }
        XCTAssertEqual(acquired.sentAt, request.sentAt)
        XCTAssertLessThanOrEqual(acquired.heldUntil, request.sentAt + .seconds(10))
    }

    /// A firewall begins to drop the packets of an open connection to the leader.
    func testLeaseIsRenewedThroughAFollowerWhenTheLeaderIsUnresponsive() throws {
        var harness = ClientHarness { $0.connectsEagerly = true }
        let silent = harness.lead()
        let lease = try XCTUnwrap(try harness.holding(ttl: .seconds(6)))
        let leader = harness.leader
        let end = harness.now + .seconds(30)
        while harness.now < end {
            while let dial = harness.dials.first {
                // Followers accept connections, and the leader does not.
                let node = UInt64((ClientHarness.addresses.firstIndex(of: dial.address) ?? 0) + 1)
                guard node != leader else {
                    harness.dials.removeFirst()
                    continue
                }
                let accepted = harness.accept(dial.address)
                harness.dials.removeAll { $0.address == dial.address }
                harness.welcome(try XCTUnwrap(accepted), node: node, leader: leader)
            }
            for ping in harness.takePings() where ping.0 != silent { harness.pong(ping, leader: leader) }
            for request in harness.takeRequests() where request.connection != silent {
                XCTAssertTrue(request.isForwardable)
                harness.extend(request, tokens: [10], for: .seconds(6))
            }
            harness.run(.milliseconds(10))
        }
        XCTAssertEqual(harness.losses(of: lease), [])
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
    }

    /// Otherwise a later timeout would be reported as `not_ready`.
    func testNotReadyIsForgottenWhenANodeAcceptsTheClient() throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        var refusal: [UInt8] = []
        ConnectionErrorMessage(code: .notReady, message: "no leader").encodeFrame(into: &refusal)
        let refused = harness.accept("balancer:7401")
        harness.receive(try XCTUnwrap(refused), refusal)
        harness.run(.milliseconds(500))
        XCTAssertEqual(harness.core.lastFailure?.cause, .notReady)
        let accepted = harness.accept("balancer:7401")
        harness.welcome(try XCTUnwrap(accepted), node: 1, leader: 1)
        XCTAssertNotEqual(harness.core.lastFailure?.cause, .notReady)
    }

    /// Each attempt costs the node a handshake, and an outage can be long.
    func testWatchAtANodeThatIsNotReadyIsRetriedWithBackoff() throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        var attempts = 0
        for _ in 0..<1_000 {
            harness.run(.milliseconds(10))
            if let connection = harness.accept("balancer:7401") {
                harness.welcome(connection, node: 1, leader: nil)
            }
            for request in harness.takeRequests() where request.operation == .watch {
                attempts += 1
                harness.refuse(request, Refusal(.notReady, retryAfter: .milliseconds(100)))
            }
        }
        assertContains((8...25), attempts, "attempts in ten seconds")
    }
}
