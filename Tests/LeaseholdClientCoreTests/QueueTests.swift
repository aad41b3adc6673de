import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Acquires that wait in the queue of a lease.
struct QueueTests {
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
        let sent = try #require(harness.takeRequests().last)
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
        return try #require(harness.takeRequests().first { !claims($0).isEmpty })
    }

    private func answer(_ harness: ClientHarness, _ request: RequestHandle) -> AcquiredClaim? {
        guard let result = harness.results.last(where: { $0.request == request })?.result,
            case .done(.acquired(let acquired)) = result
        else { return nil }
        return acquired
    }

    @Test func trap67_queuedGrantCountsFromTheConfirmingRenewal() throws {
        var harness = client()
        let request = try waiting(&harness)
        #expect(harness.results.isEmpty && harness.core.queuePosition(of: request) == 2)
        #expect(harness.core.managedLeaseCount == 0 && harness.core.managedLeases.isEmpty)
        var renewal = try nextRenewal(&harness)
        #expect(claims(renewal) == [10])
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        #expect(harness.results.isEmpty && harness.core.queuePosition(of: request) == 1)
        renewal = try nextRenewal(&harness)
        harness.now = harness.now + .milliseconds(300)
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let acquired = try #require(answer(harness, request))
        let until = ValidityRule().deadline(sentAt: renewal.sentAt, validFor: .seconds(15))
        #expect(acquired.claim == ClaimID(10) && acquired.heldUntil == until && acquired.sentAt == renewal.sentAt)
        let lease = try #require(acquired.lease)
        #expect(harness.core.lease(lease)?.token == FencingToken(44))
        #expect(harness.core.isHeld(lease, at: until - Nanoseconds(1)) && !harness.core.isHeld(lease, at: until))
        // The lease is renewed like any other.
        let next = try nextRenewal(&harness)
        harness.extend(next, tokens: [44], for: .seconds(15))
        #expect(
            harness.leaseChanges.last?.state
                == .held(until: ValidityRule().deadline(sentAt: next.sentAt, validFor: .seconds(15))))
        #expect(harness.core.managedLeaseCount == 1 && harness.core.requestsInFlight == 0)
    }

    private func notice(_ claim: UInt64 = 10, ttl: Nanoseconds = .seconds(15)) -> GrantNotice {
        GrantNotice(claim: ClaimID(claim), token: FencingToken(44), ttl: ttl)
    }

    @Test func trap67_noticeCountsFromTheLastAcknowledgedRenewal() throws {
        var harness = client()
        let request = try waiting(&harness)
        let acknowledged = try nextRenewal(&harness)
        harness.answer(acknowledged, .renewed, statuses: [.waiting(position: 1)])
        _ = try nextRenewal(&harness)
        _ = try waiting(&harness, 11)
        harness.core.handleGrantNotice(notice(), now: harness.now)
        harness.turn()
        let until = ValidityRule().deadline(sentAt: acknowledged.sentAt, validFor: .seconds(15))
        #expect(answer(harness, request)?.heldUntil == until && harness.requests.isEmpty)
    }

    @Test func trap67_noticeCountsFromTheFirstAttemptOfTheAcquire() throws {
        var harness = client()
        let request = try harness.acquire(ttl: .seconds(15), wait: .forever)
        let first = try #require(harness.takeRequests().last)
        harness.runAnsweringPings(.seconds(2))
        harness.answer(try #require(harness.takeRequests().last), .acquired(claim: ClaimID(10), .waiting(position: 1)))
        harness.core.handleGrantNotice(notice(), now: harness.now)
        harness.turn()
        let until = ValidityRule().deadline(sentAt: first.sentAt, validFor: .seconds(15))
        #expect(answer(harness, request)?.heldUntil == until)
    }

    @Test(arguments: [true, false]) func noticeIsIgnoredAfterACancelOrRelease(isCancel: Bool) throws {
        var harness = client()
        let request = try waiting(&harness)
        harness.core.handleGrantNotice(notice(), now: harness.now)
        if isCancel {
            harness.core.abandon(request, now: harness.now)
        } else {
            _ = try harness.core.release(ClaimReference(id: ClaimID(10), name: "jobs/10"), now: harness.now)
        }
        harness.turn()
        #expect(harness.results.count == 1 && harness.core.managedLeaseCount == 0)
    }

    @Test func noticeNeedsHalfOfTheTTLAndTheRecord() {
        var harness = client()
        var (incomplete, start) = (notice(), harness.now)
        incomplete.granted = GrantedRecord(position: 0, record: nil)
        #expect(harness.core.acceptGrant(incomplete, renewedAt: start, now: start) == nil)
        #expect(harness.core.acceptGrant(notice(), renewedAt: start, now: start + .seconds(7)) != nil)
        #expect(harness.core.acceptGrant(notice(), renewedAt: start, now: start + .milliseconds(7_500)) == nil)
    }

    @Test func lateNoticeRenewsOnlyItsClaim() throws {
        var harness = client()
        let request = try waiting(&harness)
        for claim in UInt64(11)...30 { _ = try waiting(&harness, claim) }
        harness.run(.seconds(2))
        #expect(harness.takeRequests().isEmpty)
        harness.core.handleGrantNotice(notice(ttl: .seconds(3)), now: harness.now)
        harness.core.handleGrantNotice(notice(99), now: harness.now)
        harness.turn()
        let renewal = try #require(harness.takeRequests().last)
        #expect(claims(renewal) == [10])
        // Another notice arrives during the renewal, which may have been sent before the grant.
        harness.core.handleGrantNotice(notice(ttl: .seconds(3)), now: harness.now)
        harness.turn()
        #expect(harness.requests.isEmpty)
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        let second = try #require(harness.takeRequests().last)
        #expect(claims(second) == [10] && second.sentAt == harness.now)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        #expect(answer(harness, request)?.lease != nil && harness.results.count == 1)
    }

    /// The answer to a renewal from before the grant arrives after the one that reported the grant.
    @Test func heldLeaseSurvivesALateQueuePosition() throws {
        var harness = client()
        let request = try waiting(&harness)
        let first = try nextRenewal(&harness)
        let second = try nextRenewal(&harness)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let lease = try #require(answer(harness, request)?.lease)
        harness.answer(first, .renewed, statuses: [.waiting(position: 1)])
        #expect(harness.core.isHeld(lease, at: harness.now) && harness.losses(of: lease).isEmpty)
        // The lease is renewed like any other.
        let next = try nextRenewal(&harness)
        #expect(claims(next) == [10])
    }

    @Test func trap66_abandonedQueuedAcquireIsCancelled() throws {
        var harness = client()
        let request = try waiting(&harness)
        harness.core.abandon(request, now: harness.now)
        harness.turn()
        #expect(harness.results.last?.result == .unknown)
        let cancel = try #require(harness.takeRequests().last)
        guard case .cancel(let undone) = cancel.command else { throw ByteDecodingError.invalid }
        #expect(undone.name == "jobs/10" && undone.target.instance == harness.core.instance)
        harness.run(.milliseconds(1_100))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.seconds(1))
        let again = try #require(harness.takeRequests().last)
        #expect(again.body == cancel.body)
        harness.answer(again, .cancelled(.ended(claim: ClaimID(10))))
        #expect(harness.core.requestsInFlight == 0)
        // The claim is not renewed (trap 65).
        harness.run(.seconds(30))
        #expect(!harness.takeRequests().contains { !claims($0).isEmpty } && harness.results.count == 1)
    }

    @Test func waitTimeoutIsConfirmedByTheCluster() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(2)))
        let end = harness.now + .seconds(2)
        let renewal = try nextRenewal(&harness)
        #expect(renewal.sentAt >= end && renewal.sentAt <= end + .milliseconds(20))
        // The log time is behind.
        harness.answer(renewal, .renewed, statuses: [.waiting(position: 1)])
        let second = try nextRenewal(&harness)
        #expect(second.sentAt - renewal.sentAt <= .seconds(1))
        harness.answer(second, .renewed, statuses: [.ended(.cancelled)])
        // The last acquire does not wait, so that the answer names the holder.
        let last = try #require(harness.takeRequests().last)
        guard case .acquire(let acquire) = last.command else { throw ByteDecodingError.invalid }
        #expect(acquire.wait == .none && harness.results.isEmpty)
        let held = LeaseError.CurrentHolder(
            name: "jobs/10", holder: "other", token: FencingToken(9), remaining: .seconds(3))
        harness.answer(last, .refused(.held(held)))
        #expect(harness.results.last?.request == request)
        #expect(harness.results.last?.result == .done(.outcome(.refused(.held(held)))))
        #expect(harness.core.requestsInFlight == 0 && harness.core.managedLeaseCount == 0)
    }

    @Test func waitThatEndsBeforeTheFirstAnswerStillNamesTheHolder() throws {
        var harness = client()
        _ = try harness.acquire(wait: .upTo(.milliseconds(500)))
        let first = try #require(harness.takeRequests().last)
        harness.runAnsweringPings(.milliseconds(600))
        harness.answer(first, .acquired(claim: ClaimID(10), .ended(.cancelled)))
        guard case .acquire(let acquire) = harness.takeRequests().last?.command else { throw ByteDecodingError.invalid }
        #expect(acquire.wait == .none && harness.results.isEmpty)
    }

    @Test func queuedAcquireEndsWhenAnotherClientCancelsIt() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(60)))
        harness.answer(try nextRenewal(&harness), .renewed, statuses: [.ended(.cancelled)])
        #expect(answer(harness, request)?.status == .ended(.cancelled) && harness.takeRequests().isEmpty)
    }

    @Test func unconfirmedWaitTimeoutIsUnknown() throws {
        var harness = client()
        let request = try waiting(&harness, wait: .upTo(.seconds(2)), timeout: .seconds(3))
        harness.run(.milliseconds(4_900))
        #expect(harness.results.isEmpty)
        harness.run(.milliseconds(200))
        #expect(harness.results.last?.request == request && harness.results.last?.result == .unknown)
    }

    @Test func expiredQueuedClaimIsRequeuedForTheRemainingWait() throws {
        for status in [ClaimStatus.ended(.expired), .unknown, .ended(.restored)] {
            var harness = client()
            let request = try waiting(&harness, wait: .upTo(.seconds(60)))
            let renewal = try nextRenewal(&harness)
            harness.answer(renewal, .renewed, statuses: [status])
            harness.run(.seconds(1))
            let again = try #require(harness.takeRequests().last)
            guard let header = again.header, case .acquire(let acquire) = again.command,
                case .upTo(let left) = acquire.wait
            else {
                throw ByteDecodingError.invalid
            }
            #expect(header.request.sequence == RequestSequence(2) && left < .seconds(56) && left > .seconds(50))
            harness.answer(
                again, .acquired(claim: ClaimID(50), .holding(token: FencingToken(50), validFor: .seconds(15))))
            #expect(answer(harness, request)?.claim == ClaimID(50) && harness.core.managedLeaseCount == 1)
        }
    }

    /// The client estimates that the claim has expired, but it may hold the lease by now.
    @Test func trap61_queuedClaimIsConfirmedAfterALongOutage() throws {
        var harness = client()
        let request = try waiting(&harness, ttl: .seconds(1))
        harness.run(.seconds(4))
        _ = harness.takeRequests()
        _ = harness.lead()
        let renewal = try nextRenewal(&harness)
        #expect(claims(renewal) == [10])
        harness.run(.milliseconds(5))
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        #expect(answer(harness, request)?.status == .holding(token: FencingToken(44), validFor: .seconds(1)))
    }

    @Test func acquireReturnsWhenAnAdministratorEndsItsQueuedClaim() throws {
        let note = EndNote(by: "ann", note: "no more of these")
        for status in [ClaimStatus.ended(.revoked, note: note), .ending(.revoked, validFor: .seconds(3), note: note)] {
            var harness = client()
            let request = try waiting(&harness)
            harness.answer(try nextRenewal(&harness), .renewed, statuses: [status])
            #expect(answer(harness, request)?.status == status && answer(harness, request)?.lease == nil)
            // A claim that still holds the lease is released.
            let isGivenBack = harness.takeRequests().contains { if case .release = $0.command { true } else { false } }
            #expect(isGivenBack == (status == .ending(.revoked, validFor: .seconds(3), note: note)))
        }
    }

    /// Its caller renews the claims next, which would flood the log.
    @Test func refusalToFollowClaimsDoesNotEndTheWaitAtOnce() throws {
        var harness = client()
        _ = try harness.core.followClaims([ClaimID(10)], renewedAt: harness.now, timeout: .seconds(5), now: harness.now)
        harness.turn()
        harness.refuse(try #require(harness.takeRequests().last), Refusal(.notSupported))
        #expect(harness.results.isEmpty)
        harness.run(.seconds(1))
        #expect(harness.results.count == 1)
    }

    @Test func lateGrantConfirmationIsRequestedAgain() throws {
        var harness = client()
        let request = try waiting(&harness, ttl: .seconds(1))
        let renewal = try nextRenewal(&harness)
        harness.now = renewal.sentAt + .seconds(2)
        harness.answer(renewal, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        #expect(harness.results.isEmpty)
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        let second = try nextRenewal(&harness)
        harness.answer(second, .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(1))])
        #expect(try harness.core.isHeld(#require(answer(harness, request)?.lease), at: harness.now))
    }

    @Test func trap57_queuedClaimsAreConfirmedAtSpreadTimesAfterAnElection() throws {
        var delays: Set<Nanoseconds> = []
        for seed in UInt64(1)...20 {
            var harness = client(seed: seed)
            _ = try waiting(&harness, ttl: .seconds(60))
            harness.run(.seconds(5))
            let connection = try #require(harness.frames.last?.connection)
            var bytes: [UInt8] = []
            LeaderNotice(leader: ClientHarness.hint(1, 2)).encodeFrame(into: &bytes)
            let changed = harness.now
            harness.receive(connection, bytes)
            let renewal = try nextRenewal(&harness)
            delays.insert(renewal.sentAt - changed)
        }
        #expect(delays.count > 15 && delays.allSatisfy { $0 <= .seconds(2) })
    }

    @Test func queuedClaimCanBeCancelledOrReleased() throws {
        for isReleased in [true, false] {
            var harness = client()
            let request = try harness.acquire("jobs/10", wait: .forever)
            let sent = try #require(harness.takeRequests().last)
            harness.answer(sent, .acquired(claim: ClaimID(10), .waiting(position: 1)))
            guard let header = sent.header, case .acquire = sent.command else { throw ByteDecodingError.invalid }
            if isReleased {
                _ = try harness.core.release(ClaimReference(id: ClaimID(10)), now: harness.now)
            } else {
                _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/10"), now: harness.now)
            }
            harness.turn()
            #expect(answer(harness, request)?.status == .ended(isReleased ? .released : .cancelled))
            #expect(harness.takeRequests().count == 1 && harness.leaseChanges.isEmpty)
        }
    }

    @Test func unmanagedClaimIsRenewedOnlyWhileQueued() throws {
        var harness = client()
        let request = try waiting(&harness, keep: false)
        harness.answer(
            try nextRenewal(&harness), .renewed, statuses: [.holding(token: FencingToken(44), validFor: .seconds(15))])
        let acquired = try #require(answer(harness, request))
        #expect(acquired.lease == nil && acquired.heldUntil > harness.now)
        harness.run(.seconds(30))
        #expect(harness.takeRequests().isEmpty && harness.core.managedLeaseCount == 0)
    }

    @Test func stoppingTheClientEndsQueuedAcquires() throws {
        var harness = client()
        let first = try waiting(&harness)
        harness.core.stopAcquiring(now: harness.now)
        harness.turn()
        #expect(harness.results.map(\.request) == [first] && harness.core.requestsInFlight == 1)
        var other = client()
        _ = try waiting(&other)
        other.core.shutDown(now: other.now)
        other.turn()
        #expect(other.results.map(\.result) == [.unknown] && other.leaseChanges.isEmpty)
    }

    /// Ten thousand queued claims use ten renewals, and no request numbers.
    @Test func thousandsOfQueuedClaimsNeedFewRequests() throws {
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
        #expect(harness.core.requestsInFlight == count)
        while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
        let renewals = harness.takeRequests()
        #expect(renewals.count == 10 && renewals.reduce(0) { $0 + claims($1).count } == count)
        // Other requests are still possible.
        _ = try harness.acquire("another", keep: false)
        #expect(harness.takeRequests().count == 1)
        for request in requests { harness.core.abandon(request, now: harness.now) }
        harness.turn()
        #expect(harness.results.count == count && harness.core.requestsInFlight == count + 1)
    }
}
