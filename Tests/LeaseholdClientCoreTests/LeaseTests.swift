import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class LeaseTests: XCTestCase {
    /// A client of a single node, with a new lease.
    func holding(
        ttl: Nanoseconds = .seconds(15), seed: UInt64 = 1
    ) throws -> (harness: ClientHarness, lease: LeaseHandle, connection: ConnectionID) {
        var harness = ClientHarness(endpoints: ["n1:7401"], seed: seed)
        _ = try harness.acquire(ttl: ttl)
        let accepted = harness.accept("n1:7401")
        let connection = try XCTUnwrap(accepted)
        harness.welcome(connection, node: 1, leader: 1)
        let request = try XCTUnwrap(harness.requests.last)
        harness.requests.removeAll()
        harness.answer(request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: ttl)))
        guard case .done(.acquired(let acquired)) = harness.results.last?.result, let lease = acquired.lease else {
            throw ByteDecodingError.invalid
        }
        return (harness, lease, connection)
    }

    func end(_ sent: MonotonicTime, _ ttl: Nanoseconds = .seconds(15)) -> MonotonicTime {
        ValidityRule().deadline(sentAt: sent, validFor: ttl)
    }

    func testTrap67_validityCountsFromTheSendTimeOfTheRenewal() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.requests.last)
        // The answer takes 2 s.
        harness.now = harness.now + .seconds(2)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        XCTAssertGreaterThan(renewal.sentAt, granted)
        XCTAssertEqual(harness.leaseChanges.last?.state, .held(until: end(renewal.sentAt)))
        XCTAssertTrue(harness.core.isHeld(lease, at: end(renewal.sentAt) - Nanoseconds(1)))
        XCTAssertFalse(harness.core.isHeld(lease, at: end(renewal.sentAt)))
    }

    /// The connection loses all packets silently. Its node is alive, and leads.
    func testTrap62_deadConnectionIsReplacedBeforeTheLeaseExpires() {
        forEachCase([1, 2, 5, 15]) { (seconds: Int64) in
            let ttl = Nanoseconds.seconds(seconds)
            for seed in UInt64(0)..<5 {
                var (harness, lease, dead) = try holding(ttl: ttl, seed: seed)
                harness.dials.removeAll()
                // The first new connections count as duplicates, until the old one has failed to answer a ping.
                while harness.requests.allSatisfy({ $0.connection == dead }), harness.losses(of: lease).isEmpty {
                    harness.run(.milliseconds(5))
                    guard let connection = harness.accept("n1:7401") else { continue }
                    harness.dials.removeAll()
                    harness.welcome(connection, node: 1, leader: 1)
                }
                harness.extend(try XCTUnwrap(harness.requests.last), tokens: [10], for: ttl)
                XCTAssertEqual(harness.closed.count { $0 == dead }, 1)
                assertEmpty(harness.losses(of: lease))
            }
        }
    }

    /// Answers arrive after the attempt timeout, but they still extend the lease.
    func testSlowConnectionIsKeptForAShortLease() throws {
        var (harness, lease, connection) = try holding(ttl: .seconds(1))
        var (asked, pings) = ([SentRequest](), [(at: MonotonicTime, ping: (ConnectionID, CorrelationID))]())
        let end = harness.now + .seconds(20)
        while harness.now < end {
            harness.run(.milliseconds(5))
            asked += harness.takeRequests()
            pings += harness.takePings().map { (harness.now, $0) }
            while let first = asked.first, first.sentAt + .milliseconds(300) <= harness.now {
                harness.extend(asked.removeFirst(), tokens: [10], for: .seconds(1))
            }
            while let first = pings.first, first.at + .milliseconds(300) <= harness.now {
                harness.pong(pings.removeFirst().ping, leader: 1)
            }
        }
        assertEmpty(harness.losses(of: lease))
        assertNotContains(harness.closed, connection)
    }

    func testLeasesAreRenewedAtAThirdOfTheTTL() throws {
        var intervals: [Nanoseconds] = []
        for seed in UInt64(0)..<20 {
            var (harness, _, _) = try holding(seed: seed)
            var last = harness.now
            for _ in 0..<5 {
                while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
                let renewal = try XCTUnwrap(harness.requests.last)
                harness.requests.removeAll()
                intervals.append(renewal.sentAt - last)
                last = renewal.sentAt
                harness.extend(renewal, tokens: [10], for: .seconds(15))
            }
        }
        for interval in intervals {
            XCTAssertGreaterThanOrEqual(interval, .milliseconds(4_500))
            XCTAssertLessThanOrEqual(interval, .milliseconds(5_500))
        }
        XCTAssertGreaterThan(Set(intervals).count, 90)
    }

    func testAllLeasesAreRenewedInOneRequest() throws {
        var (harness, _, _) = try holding()
        for claim in UInt64(11)...30 {
            harness.run(.milliseconds(100))
            _ = try harness.holding(claim, "jobs/\(claim)")
        }
        for _ in 0..<3 {
            harness.requests.removeAll()
            while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
            // All leases are renewed together.
            XCTAssertEqual(harness.requests.count, 1)
            let renewal = try XCTUnwrap(harness.requests.first)
            guard case .renew(let items) = renewal.command else {
                XCTFail("no renewal")
                return
            }
            XCTAssertEqual(items.count, 21)
            XCTAssertEqual(items.first, Renewal(claimID: ClaimID(10), name: "jobs/a"))
            harness.extend(renewal, tokens: items.map(\.claimID.rawValue), for: .seconds(15))
        }
    }

    func testLongLeaseIsRenewedLessOftenThanAShortOne() throws {
        var (harness, _, _) = try holding(ttl: .seconds(3))
        _ = try harness.holding(11, "jobs/long", ttl: .seconds(300))
        harness.requests.removeAll()
        let end = harness.now + .seconds(60)
        var (short, long) = (0, 0)
        while harness.now < end {
            harness.run(until: min(harness.core.deadline, end))
            for request in harness.takeRequests() {
                guard case .renew(let items) = request.command else { continue }
                short += items.contains { $0.claimID == ClaimID(10) } ? 1 : 0
                long += items.contains { $0.claimID == ClaimID(11) } ? 1 : 0
                harness.answer(
                    request, .renewed,
                    statuses: items.map {
                        .holding(
                            token: FencingToken($0.claimID.rawValue),
                            validFor: $0.claimID == ClaimID(10) ? .seconds(3) : .seconds(300))
                    })
            }
        }
        XCTAssertGreaterThanOrEqual(short, 54)
        XCTAssertLessThanOrEqual(short, 67)
        XCTAssertEqual(long, 0)
    }

    func testRenewalsAreSplitIntoSeveralRequests() throws {
        try skipUnlessLongTestsRun()
        var (harness, _, _) = try holding()
        for claim in UInt64(11)...1_110 { _ = try harness.holding(claim, "jobs/\(claim)") }
        harness.requests.removeAll()
        harness.run(.seconds(5))
        let counts = harness.requests.map { request -> Int in
            if case .renew(let items) = request.command { return items.count }
            return 0
        }
        XCTAssertEqual(counts.reduce(0, +), 1_101)
        assertAll(counts) { $0 <= 1_000 }
        XCTAssertEqual(counts.count, 2)
    }

    func testTrap62_unansweredRenewalIsNoLoss() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let first = try XCTUnwrap(harness.requests.first)
        harness.run(.milliseconds(3_100))
        XCTAssertEqual(harness.leaseChanges.map(\.state), [.atRisk(until: end(granted))])
        harness.runAnsweringPings(.milliseconds(5_500))
        let second = try XCTUnwrap(harness.requests.dropFirst().first)
        XCTAssertNotEqual(second.correlation, first.correlation)
        harness.extend(second, tokens: [10], for: .seconds(15))
        XCTAssertEqual(harness.leaseChanges.last?.state, .held(until: end(second.sentAt)))
        assertEmpty(harness.losses(of: lease))
    }

    func testRenewalsAreRetriedUntilTheLeaseExpires() throws {
        for ttl in [Nanoseconds.milliseconds(500), .seconds(2), .seconds(15)] {
            var (harness, lease, _) = try holding(ttl: ttl)
            let granted = harness.now
            while harness.losses(of: lease).isEmpty {
                harness.run(until: harness.core.deadline)
                for ping in harness.takePings() { harness.pong(ping, leader: 1) }
            }
            let renewals = harness.requests
            XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
            XCTAssertGreaterThanOrEqual(renewals.count, 2, "ttl \(ttl): \(renewals.count)")
            for (earlier, later) in zip(renewals, renewals.dropFirst()) {
                // The only node has half of the TTL for an attempt, and the next follows within a tenth.
                XCTAssertLessThanOrEqual(later.sentAt - earlier.sentAt, ttl / 2 + ttl / 10)
            }
            XCTAssertEqual(harness.now, end(granted, ttl))
            // A lost lease is not renewed (trap 65).
            harness.requests.removeAll()
            harness.run(.seconds(60))
            assertEmpty(harness.requests)
            XCTAssertEqual(harness.core.deadline, .never)
        }
    }

    func testTrap55_leaseExpiresDuringAHangingRequest() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(until: end(granted) - Nanoseconds(1))
        assertEmpty(harness.losses(of: lease))
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
        XCTAssertLessThanOrEqual(harness.core.deadline, end(granted))
        harness.run(until: end(granted))
        XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
    }

    func testOtherNodesAreTriedUntilTheLeaseExpires() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(ttl: .seconds(10))
        _ = harness.lead()
        let request = try XCTUnwrap(harness.requests.last)
        harness.answer(
            request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(10))))
        harness.requests.removeAll()
        var known: Set<String> = [harness.dials[0].address]
        var asked: Set<ConnectionID> = []
        // The leader hangs. The others are alive, and know no new leader.
        let end = harness.now + .seconds(9)
        while harness.now < end {
            for dial in harness.dials where known.insert(dial.address).inserted {
                if let connection = harness.accept(dial.address) {
                    harness.welcome(connection, node: UInt64(known.count) + 10, leader: nil)
                }
            }
            for ping in harness.takePings() where ping.0 != request.connection { harness.pong(ping, leader: nil) }
            for renewal in harness.takeRequests() where renewal.connection != request.connection {
                harness.notLeader(renewal, nil)
                asked.insert(renewal.connection)
            }
            harness.run(.milliseconds(20))
        }
        XCTAssertGreaterThanOrEqual(harness.core.counts.renewals, 4)
        XCTAssertEqual(asked.count, 2, "\(asked.count) of the two other nodes were asked")
    }

    func testTrap48_renewalOfAnEndedClaimIsALoss() throws {
        let table: [(ClaimStatus, LossReason)] = [
            (.ended(.expired), .expired), (.unknown, .claimUnknown),
            (.ended(.revoked, note: EndNote(by: "ann", note: "stuck")), .revoked(by: "ann", note: "stuck")),
            (.ended(.revoked), .revoked(by: "", note: "")),
            (.ended(.transferred, note: EndNote(successor: ClaimID(12))), .transferred(to: ClaimID(12))),
            (.ended(.restored), .restored), (.ended(.released), .released),
            (.ended(.cancelled), .cancelled),
            (.holding(token: FencingToken(11), validFor: .seconds(15)), .claimUnknown),
        ]
        for (status, reason) in table {
            var (harness, lease, _) = try holding()
            harness.run(.milliseconds(5_500))
            let renewal = try XCTUnwrap(harness.requests.last)
            harness.answer(renewal, .renewed, statuses: [status])
            XCTAssertEqual(harness.losses(of: lease), [reason])
            XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
            harness.run(.seconds(20))
            XCTAssertEqual(harness.losses(of: lease), [reason])
        }
    }

    func testPauseBeyondTheDeadlineIsReportedAsAPause() throws {
        var (harness, lease, _) = try holding()
        let asked = harness.core.deadline
        harness.now = harness.now + .seconds(40)
        harness.turn()
        XCTAssertEqual(harness.losses(of: lease), [.processPaused(harness.now - asked)])
        // Nothing was sent for the lost lease.
        assertEmpty(harness.requests)
    }

    func testShortPauseIsNoLoss() throws {
        var (harness, lease, _) = try holding()
        harness.now = harness.now + .seconds(10)
        harness.turn()
        let renewal = try XCTUnwrap(harness.requests.last)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        assertEmpty(harness.losses(of: lease))
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now + .seconds(14)))
    }

    func testAnswerReadAfterAPauseDoesNotReviveALostLease() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.requests.last)
        // The process is paused while the answer waits in the socket. It would extend the lease beyond this time.
        harness.now = renewal.sentAt + .milliseconds(14_500)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        XCTAssertEqual(harness.losses(of: lease).count, 1)
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
        guard case .processPaused = harness.losses(of: lease).first else {
            XCTFail("\(harness.losses(of: lease))")
            return
        }
    }

    func testLateRenewalAnswerCountsFromItsOwnSendTime() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let first = try XCTUnwrap(harness.requests.first)
        harness.runAnsweringPings(.milliseconds(8_600))
        let second = try XCTUnwrap(harness.requests.dropFirst().first)
        harness.extend(first, tokens: [10], for: .seconds(15))
        XCTAssertEqual(harness.leaseChanges.last?.state, .held(until: end(first.sentAt)))
        harness.extend(second, tokens: [10], for: .seconds(15))
        XCTAssertEqual(harness.leaseChanges.last?.state, .held(until: end(second.sentAt)))
        // An older answer does not shorten the lease.
        XCTAssertTrue(harness.core.isHeld(lease, at: end(second.sentAt) - Nanoseconds(1)))
    }

    func testTrap59_answerForAnOlderTenureDoesNotAffectANewerOne() throws {
        var (harness, old, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.requests.last)
        // The lease is released during its renewal, and another one takes its slot.
        _ = try harness.core.release(old, now: harness.now)
        harness.turn()
        harness.requests.removeAll()
        let newer = try XCTUnwrap(try harness.holding(77, "jobs/a"))
        harness.answer(renewal, .renewed, statuses: [.ended(.released)])
        assertEmpty(harness.losses(of: newer))
        XCTAssertTrue(harness.core.isHeld(newer, at: harness.now))
        XCTAssertEqual(harness.losses(of: old), [.released])
        XCTAssertNil(harness.core.lease(old))
        XCTAssertFalse(harness.core.isHeld(old, at: harness.now))
        XCTAssertNil(try harness.core.release(old, now: harness.now))
        XCTAssertTrue(harness.core.isHeld(newer, at: harness.now))
    }

    func testTrap60_releaseEndsTheLeaseLocallyAtOnce() throws {
        var (harness, lease, _) = try holding()
        let handle = try harness.core.release(lease, now: harness.now)
        XCTAssertNotNil(handle)
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
        harness.turn()
        XCTAssertEqual(harness.losses(of: lease), [.released])
        let release = try XCTUnwrap(harness.requests.last)
        guard case .release(let claim) = release.command else {
            XCTFail("no release")
            return
        }
        XCTAssertEqual(claim, ClaimReference(id: ClaimID(10), name: "jobs/a"))
        harness.requests.removeAll()
        // The release is retried until it is answered, and the claim is not renewed.
        harness.run(.milliseconds(2_500))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.seconds(1))
        XCTAssertFalse(harness.requests.isEmpty)
        assertAll(harness.requests) { $0.body == release.body }
        harness.answer(try XCTUnwrap(harness.requests.last), .released(claim: ClaimID(10), .released))
        XCTAssertEqual(harness.results.last?.result, .done(.outcome(.released(claim: ClaimID(10), .released))))
        harness.requests.removeAll()
        harness.run(.seconds(30))
        assertEmpty(harness.requests)
        XCTAssertEqual(harness.losses(of: lease), [.released])
    }

    func testReleaseByClaimAndCancelByRequestEndTheLease() throws {
        var (harness, lease, _) = try holding()
        _ = try harness.core.release(ClaimReference(id: ClaimID(10)), now: harness.now)
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
        var (other, second, _) = try holding()
        let request = try XCTUnwrap(other.core.lease(second)?.requestID)
        _ = try other.core.cancel(Cancel(target: request, name: "jobs/a"), now: other.now)
        XCTAssertFalse(other.core.isHeld(second, at: other.now))
        other.turn()
        XCTAssertEqual(other.losses(of: second), [.cancelled])
    }

    func testTrap66_grantOfACancelledAcquireIsNotHeld() throws {
        var (harness, _, _) = try holding()
        _ = try harness.acquire("jobs/b", ttl: .seconds(15))
        let asked = try XCTUnwrap(harness.takeRequests().last)
        guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
        _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/b"), now: harness.now)
        harness.turn()
        harness.answer(asked, .acquired(claim: ClaimID(11), .holding(token: FencingToken(11), validFor: .seconds(15))))
        guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
            throw ByteDecodingError.invalid
        }
        XCTAssertNil(acquired.lease)
        XCTAssertEqual(acquired.status, .ended(.cancelled))
        XCTAssertLessThanOrEqual(acquired.heldUntil, harness.now)
        // The cancel is sent too. Another acquire of the same name can succeed.
        assertAny(harness.takeRequests()) { if case .cancel = $0.command { true } else { false } }
        let next = try harness.holding(12, "jobs/b")
        XCTAssertTrue(try harness.core.isHeld(XCTUnwrap(next), at: harness.now))
    }

    func testTrap66_grantIsReleasedWhenItsCancelFailed() {
        let cases: [RequestResult] = [
            RequestResult.unknown, .notDone(.abandoned), .notDone(.declined(.requestExpired)),
        ]
        forEachCase(cases) { cancelEnds in
            var (harness, _, connection) = try holding()
            _ = try harness.acquire("jobs/b", ttl: .seconds(15))
            let asked = try XCTUnwrap(harness.takeRequests().last)
            guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
            let cancel = try harness.core.cancel(
                Cancel(target: header.request, name: "jobs/b"), timeout: .milliseconds(100), now: harness.now)
            if cancelEnds == .notDone(.abandoned) { harness.core.abandon(cancel, now: harness.now) }
            harness.turn()
            if case .notDone(.declined(let error)) = cancelEnds {
                // The cancel is sent under two numbers.
                for _ in 0..<2 {
                    let sent = try XCTUnwrap(harness.takeRequests().last)
                    harness.answer(sent, .refused(error))
                }
            } else {
                harness.run(.milliseconds(100))
            }
            XCTAssertEqual(harness.results.last?.request, cancel)
            XCTAssertEqual(harness.results.last?.result, cancelEnds)
            _ = harness.takeRequests()
            harness.answer(
                asked, .acquired(claim: ClaimID(11), .holding(token: FencingToken(11), validFor: .seconds(15))))
            guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
                throw ByteDecodingError.invalid
            }
            XCTAssertNil(acquired.lease)
            XCTAssertEqual(acquired.status, .ended(.cancelled))
            // No caller can release the claim any more. The client cancels it until that is answered.
            func cancels(_ requests: [SentRequest]) -> [SentRequest] {
                requests.filter {
                    if case .cancel(let cancel) = $0.command { cancel.target == header.request } else { false }
                }
            }
            var sent = cancels(harness.takeRequests())
            XCTAssertEqual(sent.count, 1)
            XCTAssertEqual(sent.first?.connection, connection)
            let resultCount = harness.results.count
            harness.runAnsweringPings(.seconds(2))
            sent += cancels(harness.takeRequests())
            XCTAssertGreaterThanOrEqual(sent.count, 2)
            XCTAssertEqual(Set(sent.map(\.body)).count, 1)
            harness.answer(try XCTUnwrap(sent.last), .cancelled(.ended(claim: ClaimID(11))))
            XCTAssertEqual(harness.core.requestsInFlight, 0)
            XCTAssertEqual(harness.results.count, resultCount)
        }
    }

    func testTrap66_cancelledAcquireIsNotRenumbered() throws {
        var (harness, _, _) = try holding()
        _ = try harness.acquire("jobs/b", ttl: .seconds(15))
        let asked = try XCTUnwrap(harness.takeRequests().last)
        guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
        _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/b"), now: harness.now)
        harness.turn()
        // The client had seen no log time for longer than the cluster remembers requests.
        harness.answer(asked, .refused(.requestExpired))
        harness.run(.seconds(2))
        assertNone(harness.takeRequests()) { if case .acquire = $0.command { true } else { false } }
        XCTAssertEqual(harness.results.last?.result, .notDone(.declined(.requestExpired)))
    }

    func testTrap65_delayedRenewalOmitsLostLeases() throws {
        var (harness, lease, connection) = try holding()
        let second = try XCTUnwrap(try harness.holding(11, "jobs/b"))
        harness.requests.removeAll()
        harness.core.closed(connection, now: harness.now)
        harness.run(.seconds(6))
        _ = try harness.core.release(lease, now: harness.now)
        let accepted = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(accepted), node: 1, leader: 1)
        harness.run(.seconds(1))
        let renewals = harness.requests.compactMap { request -> [Renewal]? in
            if case .renew(let items) = request.command { return items }
            return nil
        }
        XCTAssertEqual(renewals.first, [Renewal(claimID: ClaimID(11), name: "jobs/b")])
        XCTAssertTrue(harness.core.isHeld(second, at: harness.now))
    }

    func testRefusedRenewalIsRetriedBeforeTheLeaseExpires() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let first = try XCTUnwrap(harness.requests.last)
        harness.requests.removeAll()
        harness.refuse(first, Refusal(.overloaded, retryAfter: .seconds(3_600)))
        XCTAssertEqual(harness.leaseChanges.last?.state, .atRisk(until: end(granted)))
        harness.run(.seconds(6))
        let second = try XCTUnwrap(harness.requests.first)
        harness.extend(second, tokens: [10], for: .seconds(15))
        assertEmpty(harness.losses(of: lease))
        XCTAssertEqual(harness.leaseChanges.last?.state, .held(until: end(second.sentAt)))
    }

    func testRefusedRenewalHonorsRetryAfter() throws {
        var (harness, _, _) = try holding()
        harness.run(.milliseconds(5_500))
        let first = try XCTUnwrap(harness.requests.last)
        harness.requests.removeAll()
        harness.refuse(first, Refusal(.overloaded, retryAfter: .seconds(2)))
        harness.run(.milliseconds(1_999))
        assertEmpty(harness.requests)
        harness.run(.milliseconds(60))
        XCTAssertEqual(harness.requests.count, 1)
    }

    func testEndingLeaseIsHeldToItsEndAndNotRenewed() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.requests.last)
        harness.requests.removeAll()
        harness.answer(
            renewal, .renewed,
            statuses: [.ending(.revoked, validFor: .milliseconds(10_400), note: EndNote(by: "ann", note: "upgrade"))])
        let until = end(renewal.sentAt, .milliseconds(10_400))
        XCTAssertEqual(harness.leaseChanges.last?.state, .ending(.revoked(by: "ann", note: "upgrade"), until: until))
        harness.run(until: until - Nanoseconds(1))
        assertEmpty(harness.requests)
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
        harness.run(.seconds(1))
        XCTAssertEqual(harness.losses(of: lease), [.revoked(by: "ann", note: "upgrade")])
    }

    func testDeniedRenewalIsALoss() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        harness.refuse(try XCTUnwrap(harness.requests.last), Refusal(.denied))
        XCTAssertEqual(harness.losses(of: lease), [.unauthorized])
    }

    func testClientMayTightenTheValidityRuleButNotRelaxIt() throws {
        for (own, margin) in [(Nanoseconds.milliseconds(200), Int64(200)), (.milliseconds(1), 10)] {
            var harness = ClientHarness(endpoints: ["n1:7401"]) {
                $0.validityRule = ValidityRule(driftPartsPerMillion: 0, margin: own)
            }
            _ = try harness.acquire()
            let accepted = harness.accept("n1:7401")
            harness.welcome(try XCTUnwrap(accepted), node: 1, leader: 1)
            let request = try XCTUnwrap(harness.requests.last)
            harness.answer(
                request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(15))))
            guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
                XCTFail("not acquired")
                return
            }
            let rule = ValidityRule(driftPartsPerMillion: 10_000, margin: .milliseconds(margin))
            XCTAssertEqual(acquired.heldUntil, rule.deadline(sentAt: request.sentAt, validFor: .seconds(15)))
        }
    }

    func testTrap61_leaseCanBeAcquiredAgainAfterALoss() throws {
        var (harness, first, _) = try holding(ttl: .seconds(2))
        harness.runAnsweringPings(.seconds(6))
        XCTAssertEqual(harness.losses(of: first), [.expiredLocally])
        harness.requests.removeAll()
        let second = try XCTUnwrap(try harness.holding(50, ttl: .seconds(2)))
        XCTAssertNotEqual(second, first)
        XCTAssertTrue(harness.core.isHeld(second, at: harness.now))
    }

    func testLossIsReportedOnce() throws {
        var (harness, lease, connection) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try XCTUnwrap(harness.requests.last)
        harness.run(.seconds(20))
        harness.answer(renewal, .renewed, statuses: [.ended(.expired)])
        harness.core.closed(connection, now: harness.now)
        harness.turn()
        harness.core.shutDown(now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
    }
}
