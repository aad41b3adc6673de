import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Clients that do not reach the leader. Followers forward their requests.
struct ForwardingTests {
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
        let connection = try #require(accepted)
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

    @Test func requestToAFrozenLeaderIsRepeatedAtItsSuccessor() throws {
        var (harness, follower) = try follower { $0.prefersLeader = true }
        let accepted = harness.accept("n2:7402")
        harness.welcome(try #require(accepted), node: 2, leader: 2)
        _ = try harness.acquire()
        let first = try #require(harness.takeRequests().first)
        #expect(first.connection == accepted)
        var notice: [UInt8] = []
        LeaderNotice(leader: ClientHarness.hint(1, 2)).encodeFrame(into: &notice)
        harness.receive(follower, notice)
        harness.run(.milliseconds(20))
        #expect(harness.requests.map(\.connection) == [follower] && harness.requests.first?.body == first.body)
    }

    @Test func followerForwardsWhenTheLeaderRefusesConnections() throws {
        var (harness, connection) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire()
        let request = try #require(harness.takeRequests().first)
        #expect(request.connection == connection && request.isForwardable)
        harness.answer(request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        #expect(harness.results.count == 1 && harness.core.counts.forwarded == 1)
    }

    @Test func readThatIsRedirectedToAnUnreachableLeaderIsForwardedWithoutBackoff() throws {
        var (harness, _) = try follower()
        #expect(refuseDials(&harness, for: .milliseconds(1)) == 1)
        _ = try harness.core.getAssignment(AssignmentRequest(group: "orders"), wait: .zero, now: harness.now)
        harness.turn()
        let request = try #require(harness.takeRequests().first)
        #expect(!request.isForwardable)
        harness.notLeader(request, 2)
        #expect(harness.takeRequests().map(\.isForwardable) == [true])
    }

    /// A firewall drops packets silently. Requests wait for 100 ms, not for the dial timeout.
    @Test func unresponsiveLeaderDelaysForwardingOnlyBriefly() throws {
        var (harness, connection) = try follower()
        _ = try harness.acquire()
        #expect(harness.requests.isEmpty)
        harness.run(.milliseconds(110))
        #expect(harness.requests.map(\.connection) == [connection])
        #expect(harness.requests.map(\.isForwardable) == [true])
    }

    @Test func directPathIsUsedAgainWhenItWorks() throws {
        var (harness, connection) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(300))
        _ = try harness.acquire("jobs/a")
        #expect(harness.takeRequests().map(\.connection) == [connection])
        // The leader is reachable again, and the next dial succeeds.
        let end = harness.now + .seconds(2)
        while !harness.dials.contains(where: { $0.address == "n2:7402" }), harness.now < end {
            harness.run(.milliseconds(10))
        }
        let accepted = harness.accept("n2:7402")
        let leader = try #require(accepted)
        harness.welcome(leader, node: 2, leader: 2)
        _ = harness.takeRequests()
        _ = try harness.acquire("jobs/b")
        let request = try #require(harness.takeRequests().last)
        #expect(request.connection == leader && !request.isForwardable)
    }

    @Test func directPathIsRetriedWithIncreasingPauses() throws {
        var (harness, _) = try follower()
        let early = refuseDials(&harness, for: .seconds(10))
        _ = refuseDials(&harness, for: .seconds(60))
        let late = refuseDials(&harness, for: .seconds(120))
        #expect((4...12).contains(early) && (3...9).contains(late), "\(early) \(late)")
    }

    /// The follower has lost the leader, which may have executed the request.
    @Test func trap25_forwardedAttemptWithoutAnAnswerIsNeverNotDone() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        let handle = try harness.acquire(timeout: .seconds(3))
        let first = try #require(harness.takeRequests().first)
        harness.answerAttemptUnknown(first, 2)
        _ = refuseDials(&harness, for: .milliseconds(300))
        let second = try #require(harness.takeRequests().first)
        // It is the same request. Each later answer resolves only its own attempt.
        #expect(second.body == first.body && second.correlation != first.correlation)
        harness.notLeader(second, nil)
        _ = refuseDials(&harness, for: .seconds(4))
        #expect(harness.results.first?.request == handle && harness.results.first?.result == .unknown)
    }

    @Test func forwardedRefusalIsReportedAsNotDone() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire(timeout: .seconds(1))
        let request = try #require(harness.takeRequests().first)
        harness.notLeader(request, nil)
        _ = refuseDials(&harness, for: .seconds(2))
        #expect(harness.results.map(\.result.unreachableCode) == [.unreachable])
    }

    /// The follower and the leader may delay the request.
    @Test func trap67_forwardedLeaseCountsFromTheClientsSendTime() throws {
        var (harness, _) = try follower()
        _ = refuseDials(&harness, for: .milliseconds(50))
        _ = try harness.acquire(ttl: .seconds(10))
        let request = try #require(harness.takeRequests().first)
        harness.run(.milliseconds(900))
        harness.answer(request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(10))))
        guard case .done(.acquired(let acquired)) = harness.results.first?.result else {
            Issue.record("\(harness.results)")
            return
        }
        #expect(acquired.sentAt == request.sentAt && acquired.heldUntil <= request.sentAt + .seconds(10))
    }

    /// A firewall begins to drop the packets of an open connection to the leader.
    @Test func leaseIsRenewedThroughAFollowerWhenTheLeaderIsUnresponsive() throws {
        var harness = ClientHarness { $0.connectsEagerly = true }
        let silent = harness.lead()
        let lease = try #require(try harness.holding(ttl: .seconds(6)))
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
                harness.welcome(try #require(accepted), node: node, leader: leader)
            }
            for ping in harness.takePings() where ping.0 != silent { harness.pong(ping, leader: leader) }
            for request in harness.takeRequests() where request.connection != silent {
                #expect(request.isForwardable)
                harness.extend(request, tokens: [10], for: .seconds(6))
            }
            harness.run(.milliseconds(10))
        }
        #expect(harness.losses(of: lease) == [] && harness.core.isHeld(lease, at: harness.now))
    }

    /// Only a new connection lets a load balancer choose another node. Overload passes, so it keeps the connection.
    @Test(arguments: [ErrorCode.notReady, .overloaded])
    func singleAddressIsReconnectedWhenItsNodeIsNotReadyForAWatch(code: ErrorCode) throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        let accepted = harness.accept("balancer:7401")
        let connection = try #require(accepted)
        harness.welcome(connection, node: 1, leader: 2)
        let requests = harness.takeRequests()
        harness.refuse(try #require(requests.first { $0.operation == .watch }), Refusal(code))
        #expect(harness.closed == (code == .notReady ? [connection] : []))
    }

    /// Otherwise a later timeout would be reported as `not_ready`.
    @Test func notReadyIsForgottenWhenANodeAcceptsTheClient() throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        var refusal: [UInt8] = []
        ConnectionErrorMessage(code: .notReady, message: "no leader").encodeFrame(into: &refusal)
        let refused = harness.accept("balancer:7401")
        harness.receive(try #require(refused), refusal)
        harness.run(.milliseconds(500))
        #expect(harness.core.lastFailure?.cause == .notReady)
        let accepted = harness.accept("balancer:7401")
        harness.welcome(try #require(accepted), node: 1, leader: 1)
        #expect(harness.core.lastFailure?.cause != .notReady)
    }

    /// Each attempt costs the node a handshake, and an outage can be long.
    @Test func watchAtANodeThatIsNotReadyIsRetriedWithBackoff() throws {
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
        #expect((8...25).contains(attempts), "attempts in ten seconds")
    }

    /// A load balancer may connect the client to a node that is isolated from the others.
    @Test func singleAddressIsReconnectedWhenItsNodeCannotServe() throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.acquire(timeout: .seconds(20))
        let accepted = harness.accept("balancer:7401")
        let first = try #require(accepted)
        harness.dials.removeAll()
        harness.welcome(first, node: 1, leader: nil)
        let end = harness.now + .seconds(2)
        while harness.dials.isEmpty, harness.now < end {
            for ping in harness.takePings() { harness.pong(ping, leader: nil) }
            harness.run(.milliseconds(10))
        }
        #expect(harness.closed == [first])
        let again = harness.accept("balancer:7401")
        let second = try #require(again)
        harness.welcome(second, node: 3, leader: 2)
        _ = refuseDials(&harness, for: .milliseconds(100))
        #expect(harness.takeRequests().map(\.connection) == [second])
    }
}
