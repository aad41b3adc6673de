import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct LeaseTests {
    /// A client of a single node, with a new lease.
    private func holding(
        ttl: Nanoseconds = .seconds(15), seed: UInt64 = 1
    ) throws -> (harness: ClientHarness, lease: LeaseHandle, connection: ConnectionID) {
        var harness = ClientHarness(endpoints: ["n1:7401"], seed: seed)
        _ = try harness.acquire(ttl: ttl)
        let accepted = harness.accept("n1:7401")
        let connection = try #require(accepted)
        harness.welcome(connection, node: 1, leader: 1)
        let request = try #require(harness.requests.last)
        harness.requests.removeAll()
        harness.answer(request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: ttl)))
        guard case .done(.acquired(let acquired)) = harness.results.last?.result, let lease = acquired.lease else {
            throw ByteDecodingError.invalid
        }
        return (harness, lease, connection)
    }

    private func end(_ sent: MonotonicTime, _ ttl: Nanoseconds = .seconds(15)) -> MonotonicTime {
        ValidityRule().deadline(sentAt: sent, validFor: ttl)
    }

    @Test func trap67_validityCountsFromTheSendTimeOfTheRenewal() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let renewal = try #require(harness.requests.last)
        // The answer takes 2 s.
        harness.now = harness.now + .seconds(2)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        #expect(renewal.sentAt > granted)
        #expect(harness.leaseChanges.last?.state == .held(until: end(renewal.sentAt)))
        #expect(harness.core.isHeld(lease, at: end(renewal.sentAt) - Nanoseconds(1)))
        #expect(!harness.core.isHeld(lease, at: end(renewal.sentAt)))
    }

    /// The connection loses all packets silently. Its node is alive, and leads.
    @Test(arguments: [1, 2, 5, 15])
    func trap62_deadConnectionIsReplacedBeforeTheLeaseExpires(_ seconds: Int64) throws {
        let ttl = Nanoseconds.seconds(seconds)
        for seed in UInt64(0)..<5 {
            var (harness, lease, _) = try holding(ttl: ttl, seed: seed)
            let dials = harness.dials.count
            while harness.dials.count == dials, harness.losses(of: lease).isEmpty { harness.run(.milliseconds(5)) }
            let accepted = harness.accept("n1:7401")
            let connection = try #require(accepted)
            harness.requests.removeAll()
            harness.welcome(connection, node: 1, leader: 1)
            while harness.requests.isEmpty, harness.losses(of: lease).isEmpty { harness.run(.milliseconds(5)) }
            let renewal = try #require(harness.requests.last)
            harness.extend(renewal, tokens: [10], for: ttl)
            #expect(renewal.connection == connection && harness.losses(of: lease).isEmpty)
        }
    }

    /// Answers arrive after the attempt timeout, but they still extend the lease.
    @Test func slowConnectionIsKeptForAShortLease() throws {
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
        #expect(harness.losses(of: lease).isEmpty && !harness.closed.contains(connection))
    }

    @Test func leasesAreRenewedAtAThirdOfTheTTL() throws {
        var intervals: [Nanoseconds] = []
        for seed in UInt64(0)..<20 {
            var (harness, _, _) = try holding(seed: seed)
            var last = harness.now
            for _ in 0..<5 {
                while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
                let renewal = try #require(harness.requests.last)
                harness.requests.removeAll()
                intervals.append(renewal.sentAt - last)
                last = renewal.sentAt
                harness.extend(renewal, tokens: [10], for: .seconds(15))
            }
        }
        for interval in intervals {
            #expect(interval >= .milliseconds(4_500) && interval <= .milliseconds(5_500))
        }
        #expect(Set(intervals).count > 90)
    }

    @Test func allLeasesAreRenewedInOneRequest() throws {
        var (harness, _, _) = try holding()
        for claim in UInt64(11)...30 {
            harness.run(.milliseconds(100))
            _ = try harness.holding(claim, "jobs/\(claim)")
        }
        for _ in 0..<3 {
            harness.requests.removeAll()
            while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
            // All leases are renewed together.
            #expect(harness.requests.count == 1)
            let renewal = try #require(harness.requests.first)
            guard case .renew(let items) = renewal.command else {
                Issue.record("no renewal")
                return
            }
            #expect(items.count == 21 && items.first == Renewal(claimID: ClaimID(10), name: "jobs/a"))
            harness.extend(renewal, tokens: items.map(\.claimID.rawValue), for: .seconds(15))
        }
    }

    @Test func longLeaseIsRenewedLessOftenThanAShortOne() throws {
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
        #expect(short >= 54 && short <= 67 && long == 0)
    }

    @Test func renewalsAreSplitIntoSeveralRequests() throws {
        var (harness, _, _) = try holding()
        for claim in UInt64(11)...1_110 { _ = try harness.holding(claim, "jobs/\(claim)") }
        harness.requests.removeAll()
        harness.run(.seconds(5))
        let counts = harness.requests.map { request -> Int in
            if case .renew(let items) = request.command { return items.count }
            return 0
        }
        #expect(counts.reduce(0, +) == 1_101 && counts.allSatisfy { $0 <= 1_000 } && counts.count == 2)
    }

    @Test func trap62_unansweredRenewalIsNoLoss() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let first = try #require(harness.requests.first)
        harness.run(.milliseconds(1_100))
        #expect(harness.leaseChanges.map(\.state) == [.atRisk(until: end(granted))])
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.milliseconds(1_500))
        let second = try #require(harness.requests.dropFirst().first)
        #expect(second.correlation != first.correlation)
        harness.extend(second, tokens: [10], for: .seconds(15))
        #expect(harness.leaseChanges.last?.state == .held(until: end(second.sentAt)))
        #expect(harness.losses(of: lease).isEmpty)
    }

    @Test func renewalsAreRetriedUntilTheLeaseExpires() throws {
        for ttl in [Nanoseconds.milliseconds(500), .seconds(2), .seconds(15)] {
            var (harness, lease, _) = try holding(ttl: ttl)
            let granted = harness.now
            while harness.losses(of: lease).isEmpty {
                harness.run(until: harness.core.deadline)
                for ping in harness.takePings() { harness.pong(ping, leader: 1) }
            }
            let renewals = harness.requests
            #expect(harness.losses(of: lease) == [.expiredLocally])
            #expect(renewals.count >= 2, "ttl \(ttl): \(renewals.count)")
            for (earlier, later) in zip(renewals, renewals.dropFirst()) {
                // An attempt takes a quarter of the TTL, and the next follows within a tenth.
                #expect(later.sentAt - earlier.sentAt <= ttl / 4 + ttl / 10)
            }
            #expect(harness.now == end(granted, ttl))
            // A lost lease is not renewed (trap 65).
            harness.requests.removeAll()
            harness.run(.seconds(60))
            #expect(harness.requests.isEmpty && harness.core.deadline == .never)
        }
    }

    @Test func trap55_leaseExpiresDuringAHangingRequest() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(until: end(granted) - Nanoseconds(1))
        #expect(harness.losses(of: lease).isEmpty && harness.core.isHeld(lease, at: harness.now))
        #expect(harness.core.deadline <= end(granted))
        harness.run(until: end(granted))
        #expect(harness.losses(of: lease) == [.expiredLocally])
        #expect(!harness.core.isHeld(lease, at: harness.now))
    }

    @Test func otherNodesAreTriedUntilTheLeaseExpires() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(ttl: .seconds(10))
        _ = harness.lead()
        let request = try #require(harness.requests.last)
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
        #expect(harness.core.counts.renewals >= 4)
        #expect(asked.count == 2, "\(asked.count) of the two other nodes were asked")
    }

    @Test func trap48_renewalOfAnEndedClaimIsALoss() throws {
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
            let renewal = try #require(harness.requests.last)
            harness.answer(renewal, .renewed, statuses: [status])
            #expect(harness.losses(of: lease) == [reason])
            #expect(!harness.core.isHeld(lease, at: harness.now))
            harness.run(.seconds(20))
            #expect(harness.losses(of: lease) == [reason])
        }
    }

    @Test func pauseBeyondTheDeadlineIsReportedAsAPause() throws {
        var (harness, lease, _) = try holding()
        let asked = harness.core.deadline
        harness.now = harness.now + .seconds(40)
        harness.turn()
        #expect(harness.losses(of: lease) == [.processPaused(harness.now - asked)])
        // Nothing was sent for the lost lease.
        #expect(harness.requests.isEmpty)
    }

    @Test func shortPauseIsNoLoss() throws {
        var (harness, lease, _) = try holding()
        harness.now = harness.now + .seconds(10)
        harness.turn()
        let renewal = try #require(harness.requests.last)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        #expect(harness.losses(of: lease).isEmpty && harness.core.isHeld(lease, at: harness.now + .seconds(14)))
    }

    @Test func answerReadAfterAPauseDoesNotReviveALostLease() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try #require(harness.requests.last)
        // The process is paused while the answer waits in the socket. It would extend the lease beyond this time.
        harness.now = renewal.sentAt + .milliseconds(14_500)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        #expect(harness.losses(of: lease).count == 1)
        #expect(!harness.core.isHeld(lease, at: harness.now))
        guard case .processPaused = harness.losses(of: lease).first else {
            Issue.record("\(harness.losses(of: lease))")
            return
        }
    }

    @Test func lateRenewalAnswerCountsFromItsOwnSendTime() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let first = try #require(harness.requests.first)
        harness.run(.milliseconds(1_200))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.milliseconds(1_500))
        let second = try #require(harness.requests.dropFirst().first)
        harness.extend(first, tokens: [10], for: .seconds(15))
        #expect(harness.leaseChanges.last?.state == .held(until: end(first.sentAt)))
        harness.extend(second, tokens: [10], for: .seconds(15))
        #expect(harness.leaseChanges.last?.state == .held(until: end(second.sentAt)))
        // An older answer does not shorten the lease.
        #expect(harness.core.isHeld(lease, at: end(second.sentAt) - Nanoseconds(1)))
    }

    @Test func trap59_answerForAnOlderTenureDoesNotAffectANewerOne() throws {
        var (harness, old, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try #require(harness.requests.last)
        // The lease is released during its renewal, and another one takes its slot.
        _ = try harness.core.release(old, now: harness.now)
        harness.turn()
        harness.requests.removeAll()
        let newer = try #require(try harness.holding(77, "jobs/a"))
        harness.answer(renewal, .renewed, statuses: [.ended(.released)])
        #expect(harness.losses(of: newer).isEmpty && harness.core.isHeld(newer, at: harness.now))
        #expect(harness.losses(of: old) == [.released])
        #expect(harness.core.lease(old) == nil && !harness.core.isHeld(old, at: harness.now))
        #expect(try harness.core.release(old, now: harness.now) == nil)
        #expect(harness.core.isHeld(newer, at: harness.now))
    }

    @Test func trap60_releaseEndsTheLeaseLocallyAtOnce() throws {
        var (harness, lease, _) = try holding()
        let handle = try harness.core.release(lease, now: harness.now)
        #expect(handle != nil && !harness.core.isHeld(lease, at: harness.now))
        harness.turn()
        #expect(harness.losses(of: lease) == [.released])
        let release = try #require(harness.requests.last)
        guard case .release(let claim) = release.command else {
            Issue.record("no release")
            return
        }
        #expect(claim == ClaimReference(id: ClaimID(10), name: "jobs/a"))
        harness.requests.removeAll()
        // The release is retried until it is answered, and the claim is not renewed.
        harness.run(.milliseconds(2_500))
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.seconds(1))
        #expect(!harness.requests.isEmpty && harness.requests.allSatisfy { $0.body == release.body })
        harness.answer(try #require(harness.requests.last), .released(claim: ClaimID(10), .released))
        #expect(harness.results.last?.result == .done(.outcome(.released(claim: ClaimID(10), .released))))
        harness.requests.removeAll()
        harness.run(.seconds(30))
        #expect(harness.requests.isEmpty && harness.losses(of: lease) == [.released])
    }

    @Test func releaseByClaimAndCancelByRequestEndTheLease() throws {
        var (harness, lease, _) = try holding()
        _ = try harness.core.release(ClaimReference(id: ClaimID(10)), now: harness.now)
        #expect(!harness.core.isHeld(lease, at: harness.now))
        var (other, second, _) = try holding()
        let request = try #require(other.core.lease(second)?.requestID)
        _ = try other.core.cancel(Cancel(target: request, name: "jobs/a"), now: other.now)
        #expect(!other.core.isHeld(second, at: other.now))
        other.turn()
        #expect(other.losses(of: second) == [.cancelled])
    }

    @Test func trap66_grantOfACancelledAcquireIsNotHeld() throws {
        var (harness, _, _) = try holding()
        _ = try harness.acquire("jobs/b", ttl: .seconds(15))
        let asked = try #require(harness.takeRequests().last)
        guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
        _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/b"), now: harness.now)
        harness.turn()
        harness.answer(asked, .acquired(claim: ClaimID(11), .holding(token: FencingToken(11), validFor: .seconds(15))))
        guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
            throw ByteDecodingError.invalid
        }
        #expect(acquired.lease == nil && acquired.status == .ended(.cancelled) && acquired.heldUntil <= harness.now)
        // The cancel is sent too. Another acquire of the same name can succeed.
        #expect(harness.takeRequests().contains { if case .cancel = $0.command { true } else { false } })
        let next = try harness.holding(12, "jobs/b")
        #expect(try harness.core.isHeld(#require(next), at: harness.now))
    }

    @Test(arguments: [RequestResult.unknown, .notDone(.abandoned), .notDone(.declined(.requestExpired))])
    func trap66_grantIsReleasedWhenItsCancelFailed(cancelEnds: RequestResult) throws {
        var (harness, _, connection) = try holding()
        _ = try harness.acquire("jobs/b", ttl: .seconds(15))
        let asked = try #require(harness.takeRequests().last)
        guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
        let cancel = try harness.core.cancel(
            Cancel(target: header.request, name: "jobs/b"), timeout: .milliseconds(100), now: harness.now)
        if cancelEnds == .notDone(.abandoned) { harness.core.abandon(cancel, now: harness.now) }
        harness.turn()
        if case .notDone(.declined(let error)) = cancelEnds {
            // The cancel is sent under two numbers.
            for _ in 0..<2 {
                let sent = try #require(harness.takeRequests().last)
                harness.answer(sent, .refused(error))
            }
        } else {
            harness.run(.milliseconds(100))
        }
        #expect(harness.results.last?.request == cancel && harness.results.last?.result == cancelEnds)
        _ = harness.takeRequests()
        harness.answer(asked, .acquired(claim: ClaimID(11), .holding(token: FencingToken(11), validFor: .seconds(15))))
        guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
            throw ByteDecodingError.invalid
        }
        #expect(acquired.lease == nil && acquired.status == .ended(.cancelled))
        // No caller can release the claim any more. The client cancels it until that is answered.
        func cancels(_ requests: [SentRequest]) -> [SentRequest] {
            requests.filter {
                if case .cancel(let cancel) = $0.command { cancel.target == header.request } else { false }
            }
        }
        var sent = cancels(harness.takeRequests())
        #expect(sent.count == 1 && sent.first?.connection == connection)
        let resultCount = harness.results.count
        harness.runAnsweringPings(.seconds(2))
        sent += cancels(harness.takeRequests())
        #expect(sent.count >= 2 && Set(sent.map(\.body)).count == 1)
        harness.answer(try #require(sent.last), .cancelled(.ended(claim: ClaimID(11))))
        #expect(harness.core.requestsInFlight == 0 && harness.results.count == resultCount)
    }

    @Test func trap66_cancelledAcquireIsNotRenumbered() throws {
        var (harness, _, _) = try holding()
        _ = try harness.acquire("jobs/b", ttl: .seconds(15))
        let asked = try #require(harness.takeRequests().last)
        guard let header = asked.header, case .acquire = asked.command else { throw ByteDecodingError.invalid }
        _ = try harness.core.cancel(Cancel(target: header.request, name: "jobs/b"), now: harness.now)
        harness.turn()
        // The client had seen no log time for longer than the cluster remembers requests.
        harness.answer(asked, .refused(.requestExpired))
        harness.run(.seconds(2))
        #expect(!harness.takeRequests().contains { if case .acquire = $0.command { true } else { false } })
        #expect(harness.results.last?.result == .notDone(.declined(.requestExpired)))
    }

    @Test func trap65_delayedRenewalOmitsLostLeases() throws {
        var (harness, lease, connection) = try holding()
        let second = try #require(try harness.holding(11, "jobs/b"))
        harness.requests.removeAll()
        harness.core.closed(connection, now: harness.now)
        harness.run(.seconds(6))
        _ = try harness.core.release(lease, now: harness.now)
        let accepted = harness.accept("n1:7401")
        harness.welcome(try #require(accepted), node: 1, leader: 1)
        harness.run(.seconds(1))
        let renewals = harness.requests.compactMap { request -> [Renewal]? in
            if case .renew(let items) = request.command { return items }
            return nil
        }
        #expect(renewals.first == [Renewal(claimID: ClaimID(11), name: "jobs/b")])
        #expect(harness.core.isHeld(second, at: harness.now))
    }

    @Test func clusterMaySlowRenewalsDownToHalfTheTTL() throws {
        for (asked, least, most) in [(6_000, 6_000, 6_000), (12_000, 7_500, 7_500), (1_000, 4_500, 5_500)] {
            var (harness, _, _) = try holding()
            harness.run(.milliseconds(5_500))
            let first = try #require(harness.requests.last)
            harness.requests.removeAll()
            harness.answer(
                first, .renewed, statuses: [.holding(token: FencingToken(10), validFor: .seconds(15))],
                renewEvery: .milliseconds(Int64(asked)))
            harness.run(.seconds(9))
            let second = try #require(harness.requests.first)
            let interval = second.sentAt - first.sentAt
            #expect(interval >= .milliseconds(Int64(least)) && interval <= .milliseconds(Int64(most)))
        }
    }

    @Test func refusedRenewalIsRetriedBeforeTheLeaseExpires() throws {
        var (harness, lease, _) = try holding()
        let granted = harness.now
        harness.run(.milliseconds(5_500))
        let first = try #require(harness.requests.last)
        harness.requests.removeAll()
        harness.refuse(first, Refusal(.overloaded, retryAfter: .seconds(3_600)))
        #expect(harness.leaseChanges.last?.state == .atRisk(until: end(granted)))
        harness.run(.seconds(6))
        let second = try #require(harness.requests.first)
        harness.extend(second, tokens: [10], for: .seconds(15))
        #expect(
            harness.losses(of: lease).isEmpty && harness.leaseChanges.last?.state == .held(until: end(second.sentAt)))
    }

    @Test func refusedRenewalHonorsRetryAfter() throws {
        var (harness, _, _) = try holding()
        harness.run(.milliseconds(5_500))
        let first = try #require(harness.requests.last)
        harness.requests.removeAll()
        harness.refuse(first, Refusal(.overloaded, retryAfter: .seconds(2)))
        harness.run(.milliseconds(1_999))
        #expect(harness.requests.isEmpty)
        harness.run(.milliseconds(60))
        #expect(harness.requests.count == 1)
    }

    @Test func endingLeaseIsHeldToItsEndAndNotRenewed() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try #require(harness.requests.last)
        harness.requests.removeAll()
        harness.answer(
            renewal, .renewed,
            statuses: [.ending(.revoked, validFor: .seconds(12), note: EndNote(by: "ann", note: "upgrade"))])
        let until = end(renewal.sentAt, .seconds(12))
        #expect(harness.leaseChanges.last?.state == .ending(.revoked(by: "ann", note: "upgrade"), until: until))
        harness.run(until: until - Nanoseconds(1))
        #expect(harness.requests.isEmpty && harness.core.isHeld(lease, at: harness.now))
        harness.run(.seconds(1))
        #expect(harness.losses(of: lease) == [.revoked(by: "ann", note: "upgrade")])
    }

    @Test func deniedRenewalIsALoss() throws {
        var (harness, lease, _) = try holding()
        harness.run(.milliseconds(5_500))
        harness.refuse(try #require(harness.requests.last), Refusal(.denied))
        #expect(harness.losses(of: lease) == [.unauthorized])
    }

    @Test func clientMayTightenTheValidityRuleButNotRelaxIt() throws {
        for (own, margin) in [(Nanoseconds.milliseconds(200), Int64(200)), (.milliseconds(1), 10)] {
            var harness = ClientHarness(endpoints: ["n1:7401"]) {
                $0.validityRule = ValidityRule(driftPartsPerMillion: 0, margin: own)
            }
            _ = try harness.acquire()
            let accepted = harness.accept("n1:7401")
            harness.welcome(try #require(accepted), node: 1, leader: 1)
            let request = try #require(harness.requests.last)
            harness.answer(
                request, .acquired(claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(15))))
            guard case .done(.acquired(let acquired)) = harness.results.last?.result else {
                Issue.record("not acquired")
                return
            }
            let rule = ValidityRule(driftPartsPerMillion: 10_000, margin: .milliseconds(margin))
            #expect(acquired.heldUntil == rule.deadline(sentAt: request.sentAt, validFor: .seconds(15)))
        }
    }

    @Test func trap61_leaseCanBeAcquiredAgainAfterALoss() throws {
        var (harness, first, _) = try holding(ttl: .seconds(2))
        harness.runAnsweringPings(.seconds(6))
        #expect(harness.losses(of: first) == [.expiredLocally])
        harness.requests.removeAll()
        let second = try #require(try harness.holding(50, ttl: .seconds(2)))
        #expect(second != first && harness.core.isHeld(second, at: harness.now))
    }

    @Test func lossIsReportedOnce() throws {
        var (harness, lease, connection) = try holding()
        harness.run(.milliseconds(5_500))
        let renewal = try #require(harness.requests.last)
        harness.run(.seconds(20))
        harness.answer(renewal, .renewed, statuses: [.ended(.expired)])
        harness.core.closed(connection, now: harness.now)
        harness.turn()
        harness.core.shutDown(now: harness.now)
        harness.turn()
        #expect(harness.losses(of: lease) == [.expiredLocally])
    }
}
