import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Acquires that wait in the queue of a lease.
final class QueueTests: XCTestCase {
    /// A client of a single node.
    private func client(seed: UInt64 = 1) -> ClientHarness {
        var harness = ClientHarness(endpoints: ["n1:7401"], seed: seed) { $0.connectsEagerly = true }
        _ = harness.lead()
        return harness
    }

    /// Queues an acquire.
    private func waiting(
        _ harness: inout ClientHarness, _ claim: UInt64 = 10, wait: Wait = .forever, ttl: Nanoseconds = .seconds(15),
        keep: Bool = true, position: UInt32 = 2, timeout: Nanoseconds? = nil
    ) throws -> RequestHandle {
        let request = try harness.acquire("jobs/\(claim)", ttl: ttl, keep: keep, wait: wait, timeout: timeout)
        let sent = try XCTUnwrap(harness.takeRequests().last)
        harness.answer(sent, .acquired(claim: ClaimID(claim), .waiting(position: position)))
        return request
    }

    private func claims(_ request: SentRequest) -> [UInt64] {
        guard case .renew(let items) = request.command else { return [] }
        return items.map(\.claimID.rawValue)
    }

    /// Runs until the next renewal.
    private func nextRenewal(_ harness: inout ClientHarness) throws -> SentRequest {
        for _ in 0..<1_000 where harness.requests.isEmpty {
            harness.run(until: harness.core.deadline)
            for ping in harness.takePings() { harness.pong(ping, leader: harness.leader) }
        }
        return try XCTUnwrap(harness.takeRequests().first { !claims($0).isEmpty })
    }

    private func answer(_ harness: ClientHarness, _ request: RequestHandle) -> AcquiredClaim? {
        guard let result = harness.results.last(where: { $0.request == request })?.result,
            case .done(.acquired(let acquired)) = result
        else { return nil }
        return acquired
    }

    func testTrap67_queuedGrantCountsFromTheConfirmingRenewal() throws {
        var harness = client()
        let request = try waiting(&harness)
        assertEmpty(harness.results)
        XCTAssertEqual(harness.core.queuePosition(of: request), 2)
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
        assertEmpty(harness.core.managedLeases)
        var renewal = try nextRenewal(&harness)
        XCTAssertEqual(claims(renewal), [10])
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        assertEmpty(harness.results)
        XCTAssertEqual(harness.core.queuePosition(of: request), 1)
        renewal = try nextRenewal(&harness)
        harness.now = harness.now + .milliseconds(300)
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let acquired = try XCTUnwrap(answer(harness, request))
        let until = ValidityRule().deadline(sentAt: renewal.sentAt, validFor: .seconds(15))
        XCTAssertEqual(acquired.claim, ClaimID(10))
        XCTAssertEqual(acquired.heldUntil, until)
        XCTAssertEqual(acquired.sentAt, renewal.sentAt)
        let lease = try XCTUnwrap(acquired.lease)
        XCTAssertEqual(harness.core.lease(lease)?.token, FencingToken(44))
        XCTAssertTrue(harness.core.isHeld(lease, at: until - Nanoseconds(1)))
        XCTAssertFalse(harness.core.isHeld(lease, at: until))
        // The lease is renewed like any other.
        let next = try nextRenewal(&harness)
        harness.extend(next, tokens: [44], for: .seconds(15))
        XCTAssertEqual(
            harness.leaseChanges.last?.state,
            .held(until: ValidityRule().deadline(sentAt: next.sentAt, validFor: .seconds(15))))
        XCTAssertEqual(harness.core.managedLeaseCount, 1)
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }

    private func notice(_ claim: UInt64 = 10, ttl: Nanoseconds = .seconds(15)) -> GrantNotice {
        GrantNotice(claim: ClaimID(claim), token: FencingToken(44), ttl: ttl)
    }

    func testTrap67_noticeCountsFromTheLastAcknowledgedRenewal() throws {
        var harness = client()
        let request = try waiting(&harness)
        let acknowledged = try nextRenewal(&harness)
        harness.answer(acknowledged, .renewed, statuses: [.waiting(position: 1)])
        _ = try nextRenewal(&harness)
        _ = try waiting(&harness, 11)
        harness.core.handleGrantNotice(notice(), now: harness.now)
        harness.turn()
        let until = ValidityRule().deadline(sentAt: acknowledged.sentAt, validFor: .seconds(15))
        XCTAssertEqual(answer(harness, request)?.heldUntil, until)
        assertEmpty(harness.requests)
    }

    func testTrap67_noticeCountsFromTheFirstAttemptOfTheAcquire() throws {
        var harness = client()
        let request = try harness.acquire(ttl: .seconds(15), wait: .forever)
        let first = try XCTUnwrap(harness.takeRequests().last)
        harness.runAnsweringPings(.seconds(2))
        harness.answer(try XCTUnwrap(harness.takeRequests().last), .acquired(claim: ClaimID(10), .waiting(position: 1)))
        harness.core.handleGrantNotice(notice(), now: harness.now)
        harness.turn()
        let until = ValidityRule().deadline(sentAt: first.sentAt, validFor: .seconds(15))
        XCTAssertEqual(answer(harness, request)?.heldUntil, until)
    }

    func testNoticeIsIgnoredAfterACancelOrRelease() {
        forEachCase([true, false]) { isCancel in
            var harness = client()
            let request = try waiting(&harness)
            harness.core.handleGrantNotice(notice(), now: harness.now)
            if isCancel {
                harness.core.abandon(request, now: harness.now)
            } else {
                _ = try harness.core.release(ClaimReference(id: ClaimID(10), name: "jobs/10"), now: harness.now)
            }
            harness.turn()
            XCTAssertEqual(harness.results.count, 1)
            XCTAssertEqual(harness.core.managedLeaseCount, 0)
        }
    }

    func testNoticeNeedsHalfOfTheTTLAndTheRecord() {
        var harness = client()
        var (incomplete, start) = (notice(), harness.now)
        incomplete.granted = GrantedRecord(position: 0, record: nil)
        XCTAssertNil(harness.core.acceptGrant(incomplete, renewedAt: start, now: start))
        XCTAssertNotNil(harness.core.acceptGrant(notice(), renewedAt: start, now: start + .seconds(7)))
        XCTAssertNil(harness.core.acceptGrant(notice(), renewedAt: start, now: start + .milliseconds(7_500)))
    }

    func testLateNoticeRenewsOnlyItsClaim() throws {
        var harness = client()
        let request = try waiting(&harness)
        for claim in UInt64(11)...30 { _ = try waiting(&harness, claim) }
        harness.run(.seconds(2))
        assertEmpty(harness.takeRequests())
        harness.core.handleGrantNotice(notice(ttl: .seconds(3)), now: harness.now)
        harness.core.handleGrantNotice(notice(99), now: harness.now)
        harness.turn()
        let renewal = try XCTUnwrap(harness.takeRequests().last)
        XCTAssertEqual(claims(renewal), [10])
        // Another notice arrives during the renewal, which may have been sent before the grant.
        harness.core.handleGrantNotice(notice(ttl: .seconds(3)), now: harness.now)
        harness.turn()
        assertEmpty(harness.requests)
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        let second = try XCTUnwrap(harness.takeRequests().last)
        XCTAssertEqual(claims(second), [10])
        XCTAssertEqual(second.sentAt, harness.now)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        XCTAssertNotNil(answer(harness, request)?.lease)
        XCTAssertEqual(harness.results.count, 1)
    }

    /// The answer to a renewal from before the grant arrives after the one that reported the grant.
    func testHeldLeaseSurvivesALateQueuePosition() throws {
        var harness = client()
        let request = try waiting(&harness)
        let first = try nextRenewal(&harness)
        let second = try nextRenewal(&harness)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let lease = try XCTUnwrap(answer(harness, request)?.lease)
        harness.answer(first, .renewed, statuses: [.waiting(position: 1)])
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
        assertEmpty(harness.losses(of: lease))
        // The lease is renewed like any other.
        let next = try nextRenewal(&harness)
        XCTAssertEqual(claims(next), [10])
    }

    func testTrap66_abandonedQueuedAcquireIsCancelled() throws {
        var harness = client()
        let request = try waiting(&harness)
        harness.core.abandon(request, now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.results.last?.result, .unknown)
        let cancel = try XCTUnwrap(harness.takeRequests().last)
        guard case .cancel(let undone) = cancel.command else { throw ByteDecodingError.invalid }
        XCTAssertEqual(undone.name, "jobs/10")
        XCTAssertEqual(undone.target.instance, harness.core.instance)
        harness.run(.milliseconds(1_100))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.seconds(1))
        let again = try XCTUnwrap(harness.takeRequests().last)
        XCTAssertEqual(again.body, cancel.body)
        harness.answer(again, .cancelled(.ended(claim: ClaimID(10))))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        // The claim is not renewed (trap 65).
        harness.run(.seconds(30))
        assertNone(harness.takeRequests()) { !claims($0).isEmpty }
        XCTAssertEqual(harness.results.count, 1)
    }

    func testWaitTimeoutIsConfirmedByTheCluster() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(2)))
        let end = harness.now + .seconds(2)
        let renewal = try nextRenewal(&harness)
        XCTAssertGreaterThanOrEqual(renewal.sentAt, end)
        XCTAssertLessThanOrEqual(renewal.sentAt, end + .milliseconds(20))
        // The log time is behind.
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        let second = try nextRenewal(&harness)
        XCTAssertLessThanOrEqual(second.sentAt - renewal.sentAt, .seconds(1))
        harness.answer(second, .renewed, statuses: [.ended(.cancelled)])
        // The last acquire does not wait, so that the answer names the holder.
        let last = try XCTUnwrap(harness.takeRequests().last)
        guard case .acquire(let acquire) = last.command else { throw ByteDecodingError.invalid }
        XCTAssertEqual(acquire.wait, .none)
        assertEmpty(harness.results)
        let held = LeaseError.CurrentHolder(
            name: "jobs/10", holder: "other", token: FencingToken(9), remaining: .seconds(3))
        harness.answer(last, .refused(.held(held)))
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result, .done(.outcome(.refused(.held(held)))))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
    }

    func testWaitThatEndsBeforeTheFirstAnswerStillNamesTheHolder() throws {
        var harness = client()
        _ = try harness.acquire(wait: .upTo(.milliseconds(500)))
        let first = try XCTUnwrap(harness.takeRequests().last)
        harness.runAnsweringPings(.milliseconds(600))
        harness.answer(first, .acquired(claim: ClaimID(10), .ended(.cancelled)))
        guard case .acquire(let acquire) = harness.takeRequests().last?.command else { throw ByteDecodingError.invalid }
        XCTAssertEqual(acquire.wait, .none)
        assertEmpty(harness.results)
    }

    func testQueuedAcquireEndsWhenAnotherClientCancelsIt() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(60)))
        harness.answer(try nextRenewal(&harness), .renewed, statuses: [.ended(.cancelled)])
        XCTAssertEqual(answer(harness, request)?.status, .ended(.cancelled))
        assertEmpty(harness.takeRequests())
    }

    func testUnconfirmedWaitTimeoutIsUnknown() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(2)), timeout: .seconds(3))
        harness.run(.milliseconds(4_900))
        assertEmpty(harness.results)
        harness.run(.milliseconds(200))
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result, .unknown)
    }

    func testExpiredQueuedClaimIsRequeuedForTheRemainingWait() throws {
        for status in [ClaimStatus.ended(.expired), .unknown, .ended(.restored)] {
            var harness = client()
            let request = try waiting(&harness, wait: .upTo(.seconds(60)))
            let renewal = try nextRenewal(&harness)
            harness.answer(renewal, .renewed, statuses: [status])
            harness.run(.seconds(1))
            let again = try XCTUnwrap(harness.takeRequests().last)
            guard let header = again.header, case .acquire(let acquire) = again.command,
                case .upTo(let left) = acquire.wait
            else {
                throw ByteDecodingError.invalid
            }
            XCTAssertEqual(header.request.sequence, RequestSequence(2))
            XCTAssertLessThan(left, .seconds(56))
            XCTAssertGreaterThan(left, .seconds(50))
            harness.answer(
                again, .acquired(claim: ClaimID(50), .holding(token: FencingToken(50), validFor: .seconds(15))))
            XCTAssertEqual(answer(harness, request)?.claim, ClaimID(50))
            XCTAssertEqual(harness.core.managedLeaseCount, 1)
        }
    }

    /// The client estimates that the claim has expired, but it may hold the lease by now.
    func testTrap61_queuedClaimIsConfirmedAfterALongOutage() throws {
        var harness = client()
        let request = try waiting(&harness, ttl: .seconds(1))
        harness.run(.seconds(4))
        _ = harness.takeRequests()
        _ = harness.lead()
        let renewal = try nextRenewal(&harness)
        XCTAssertEqual(claims(renewal), [10])
        harness.run(.milliseconds(5))
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        XCTAssertEqual(answer(harness, request)?.status, .holding(token: FencingToken(44), validFor: .seconds(1)))
    }

    func testAcquireReturnsWhenAnAdministratorEndsItsQueuedClaim() throws {
        let note = EndNote(by: "ann", note: "no more of these")
        for status in [ClaimStatus.ended(.revoked, note: note), .ending(.revoked, validFor: .seconds(3), note: note)] {
            var harness = client()
            let request = try waiting(&harness)
            harness.answer(try nextRenewal(&harness), .renewed, statuses: [status])
            XCTAssertEqual(answer(harness, request)?.status, status)
            XCTAssertNil(answer(harness, request)?.lease)
            // A claim that still holds the lease is released.
            let isGivenBack = harness.takeRequests().contains { if case .release = $0.command { true } else { false } }
            XCTAssertEqual(isGivenBack, (status == .ending(.revoked, validFor: .seconds(3), note: note)))
        }
    }

    /// Its caller renews the claims next, which would flood the log.
    func testRefusalToFollowClaimsDoesNotEndTheWaitAtOnce() throws {
        var harness = client()
        _ = try harness.core.followClaims([ClaimID(10)], renewedAt: harness.now, timeout: .seconds(5), now: harness.now)
        harness.turn()
        harness.refuse(try XCTUnwrap(harness.takeRequests().last), Refusal(.notSupported))
        assertEmpty(harness.results)
        harness.run(.seconds(1))
        XCTAssertEqual(harness.results.count, 1)
    }

    func testLateGrantConfirmationIsRequestedAgain() throws {
        var harness = client()
        let request = try waiting(&harness, ttl: .seconds(1))
        let renewal = try nextRenewal(&harness)
        harness.now = renewal.sentAt + .seconds(2)
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        assertEmpty(harness.results)
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        let second = try nextRenewal(&harness)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        XCTAssertTrue(try harness.core.isHeld(XCTUnwrap(answer(harness, request)?.lease), at: harness.now))
    }

    func testTrap57_queuedClaimsAreConfirmedAtSpreadTimesAfterAnElection() throws {
        var delays: Set<Nanoseconds> = []
        for seed in UInt64(1)...20 {
            var harness = client(seed: seed)
            _ = try waiting(&harness, ttl: .seconds(60))
            harness.run(.seconds(5))
            let connection = try XCTUnwrap(harness.frames.last?.connection)
            var bytes: [UInt8] = []
            LeaderNotice(leader: ClientHarness.hint(1, 2)).encodeFrame(into: &bytes)
            let changed = harness.now
            harness.receive(connection, bytes)
            let renewal = try nextRenewal(&harness)
            delays.insert(renewal.sentAt - changed)
        }
        XCTAssertGreaterThan(delays.count, 15)
        assertAll(delays) { $0 <= .seconds(2) }
    }

    func testQueuedClaimCanBeCancelledOrReleased() throws {
        for isReleased in [true, false] {
            var harness = client()
            let request = try harness.acquire("jobs/10", wait: .forever)
            let sent = try XCTUnwrap(harness.takeRequests().last)
            harness.answer(sent, .acquired(claim: ClaimID(10), .waiting(position: 1)))
            guard let header = sent.header, case .acquire = sent.command else { throw ByteDecodingError.invalid }
            if isReleased {
                _ = try harness.core.release(ClaimReference(id: ClaimID(10)), now: harness.now)
            } else {
                _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/10"), now: harness.now)
            }
            harness.turn()
            XCTAssertEqual(answer(harness, request)?.status, .ended(isReleased ? .released : .cancelled))
            XCTAssertEqual(harness.takeRequests().count, 1)
            assertEmpty(harness.leaseChanges)
        }
    }

    func testUnmanagedClaimIsRenewedOnlyWhileQueued() throws {
        var harness = client()
        let request = try waiting(&harness, keep: false)
        harness.answer(
            try nextRenewal(&harness), .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let acquired = try XCTUnwrap(answer(harness, request))
        XCTAssertNil(acquired.lease)
        XCTAssertGreaterThan(acquired.heldUntil, harness.now)
        harness.run(.seconds(30))
        assertEmpty(harness.takeRequests())
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
    }

    func testStoppingTheClientEndsQueuedAcquires() throws {
        var harness = client()
        let first = try waiting(&harness)
        harness.core.stopAcquiring(now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.results.map(\.request), [first])
        XCTAssertEqual(harness.core.requestsInFlight, 1)
        var other = client()
        _ = try waiting(&other)
        other.core.shutDown(now: other.now)
        other.turn()
        XCTAssertEqual(other.results.map(\.result), [.unknown])
        assertEmpty(other.leaseChanges)
    }

    /// Ten thousand queued claims use ten renewals, and no request numbers.
    func testThousandsOfQueuedClaimsNeedFewRequests() throws {
        try skipUnlessLongTestsRun()
        var harness = client()
        let count = 10_000
        var requests: [RequestHandle] = []
        for first in stride(from: 0, to: count, by: 500) {
            for claim in first..<first + 500 {
                let wanted = Acquire(name: "jobs/\(claim)", holder: "h", ttl: .seconds(60), wait: .forever)
                requests.append(try harness.core.acquire(wanted, isManaged: true, now: harness.now))
            }
            harness.turn()
            var answers: [UInt8] = []
            var connection = ConnectionID(0)
            for (index, request) in harness.takeRequests().enumerated() {
                var body: [UInt8] = []
                Outcome.acquired(claim: ClaimID(UInt64(first + index + 1)), .waiting(position: 1))
                    .encode(statuses: [ClaimStatus]().span, into: &body)
                harness.makeHeader(request, .outcome).encodeFrame(body: body.span.bytes, into: &answers)
                connection = request.connection
            }
            harness.receive(connection, answers)
        }
        XCTAssertEqual(harness.core.requestsInFlight, count)
        while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
        let renewals = harness.takeRequests()
        XCTAssertEqual(renewals.count, 10)
        XCTAssertEqual(renewals.reduce(0) { $0 + claims($1).count }, count)
        // Other requests are still possible.
        _ = try harness.acquire("another", keep: false)
        XCTAssertEqual(harness.takeRequests().count, 1)
        for request in requests { harness.core.abandon(request, now: harness.now) }
        harness.turn()
        XCTAssertEqual(harness.results.count, count)
        XCTAssertEqual(harness.core.requestsInFlight, count + 1)
    }
}
