import LeaseModel
import LeaseholdBase

@testable import Simulator

/// Queues, capacities, lock-delays and administrative ends.
enum QueueScenarios {
    static let scenarios: [CheckScenario] = queues + slots + administrators + exclusion + capacities

    static let queues: [CheckScenario] = [
        .init(.waitersAreGrantedInOrder, "a later waiter is granted first") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.queue(7, 20, &$0)
            bench.release(5, 8, &$0)
            bench.grantQueued(7, 8, 100, &$0)
        },
        .init(.waitersAreGrantedInOrder, "a new client is granted before waiting ones") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.release(5, 8, &$0)
            bench.grant(9, 110, &$0)
        },
        .init(.waitersAreGrantedInOrder, "an expired waiter is granted") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, ttl: 50, &$0)
            bench.release(5, 8, &$0)
            bench.grantQueued(6, 8, 100, &$0)
        },
        .init(.waitersAreGrantedInOrder, "a waiter that gave up is granted") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, wait: .upTo(.milliseconds(50)), &$0)
            bench.release(5, 8, &$0)
            bench.grantQueued(6, 8, 100, &$0)
        },
        .init(.tokensIncrease, "one entry grants two claims of a lease") {
            var bench = ClaimFixture()
            bench.grant(4, 0, capacity: 2, &$0)
            bench.grant(5, 0, capacity: 2, &$0)
            bench.queue(6, 10, capacity: 2, &$0)
            bench.queue(7, 20, capacity: 2, &$0)
            bench.release(4, 8, &$0)
            bench.release(5, 8, &$0)
            bench.grantQueued(6, 8, 100, &$0)
            bench.grantQueued(7, 8, 100, &$0)
        },
        .init(.requestsTakeEffectOnce, "a request waits twice") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, request: 3, &$0)
            bench.queue(7, 20, request: 3, &$0)
        },
        .init(.endedClaimsStayEnded, "a waiter is removed without a reason") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.end(6, .cancelled, 7, 20, &$0)
        },
        .init(.noEarlyExpiration, "a waiter ends too early") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, ttl: 500, &$0)
            bench.end(6, .expired, 7, 400, &$0)
        },
        .init(.abandonedLeasesBecomeFree, "an expired waiter stays in the queue") {
            var bench = ClaimFixture()
            bench.grant(5, 0, ttl: 60_000, &$0)
            bench.queue(6, 10, ttl: 500, &$0)
            $0.now = 9_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 0 }
        },
        .init(.abandonedLeasesBecomeFree, "a free lease is not granted to a waiter") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.release(5, 8, &$0)
            for second in [1, 9] as [UInt64] {
                $0.now = second * 1_000_000_000
                bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 0 }
            }
        },
        .init(nil, "waiters are granted in order, except after a transfer") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.queue(7, 20, ttl: 100, &$0)
            bench.queue(8, 20, wait: .upTo(.milliseconds(200)), &$0)
            bench.queue(9, 30, &$0)
            let command = ClaimFixture.transfer(5, to: 9)
            bench.end(5, .transferred, 10, 100, by: command, &$0)
            bench.grantQueued(9, 10, 100, by: command, &$0)
            bench.release(9, 11, &$0)
            bench.grantQueued(6, 11, 110, &$0)
            bench.end(7, .expired, 12, 120, &$0)
            bench.end(8, .cancelled, 13, 220, &$0)
            bench.renew(6, 14, 230, says: .holding(token: FencingToken(11), validFor: .seconds(60)), &$0)
        },
    ]

    static let slots: [CheckScenario] = [
        .init(.noEarlyExpiration, "a lease has more holders than slots") {
            var bench = ClaimFixture()
            for index in 5...7 as ClosedRange<UInt64> { bench.grant(index, index, capacity: 2, &$0) }
        },
        .init(.noEarlyExpiration, "a lease is granted during its lock-delay") {
            var bench = ClaimFixture()
            bench.grant(5, 0, lockDelay: 500, &$0)
            bench.expire(5, 6, 1_000, &$0)
            bench.grant(7, 1_499, &$0)
        },
        .init(.noEarlyExpiration, "a lease is granted before the end of its lock-delay in true time") {
            var bench = ClaimFixture()
            bench.grant(5, 0, lockDelay: 500, &$0)
            bench.expire(5, 6, 1_000, &$0)
            bench.grant(7, 1_500, at: 1_400, &$0)
        },
        .init(nil, "slots become free after a release, or after the lock-delay") {
            var bench = ClaimFixture()
            bench.grant(5, 0, capacity: 2, lockDelay: 500, &$0)
            bench.grant(6, 10, capacity: 2, lockDelay: 500, &$0)
            bench.release(6, 7, &$0)
            bench.grant(8, 110, capacity: 2, &$0)
            bench.expire(5, 9, 1_200, &$0)
            bench.grant(10, 1_500, capacity: 2, &$0)
        },
        .init(nil, "a lease without a limit has many holders") {
            var bench = ClaimFixture()
            for index in 5...50 as ClosedRange<UInt64> { bench.grant(index, index, capacity: Limits.unlimited, &$0) }
        },
    ]

    static let administrators: [CheckScenario] = [
        .init(.noEarlyExpiration, "a revoked claim ends before its grace period") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.ledger.recordAdministrativeEnd(
                of: ClaimID(5), .afterGrace(.milliseconds(3_000)), ClaimFixture.entry(6, 100))
            bench.end(5, .revoked, 7, 3_099, &$0)
        },
        .init(.noEarlyExpiration, "a revoked claim ends before its deadline") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.ledger.recordAdministrativeEnd(of: ClaimID(5), .afterGrace(.zero), ClaimFixture.entry(6, 100))
            bench.end(5, .revoked, 7, 999, &$0)
        },
        .init(.endedClaimsStayEnded, "a claim is revoked without a request") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.end(5, .revoked, 7, 1_000, &$0)
        },
        .init(.endedClaimsStayEnded, "a revoked claim is renewed") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.ledger.recordAdministrativeEnd(of: ClaimID(5), .afterGrace(.zero), ClaimFixture.entry(6, 100))
            bench.renew(5, 7, 200, &$0)
        },
        .init(.endedClaimsStayEnded, "a claim is transferred without a request") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.end(5, .transferred, 6, 100, &$0)
        },
        .init(nil, "administrators end claims at the right time, or immediately") {
            var bench = ClaimFixture()
            bench.grant(5, 0, lockDelay: 500, &$0)
            bench.ledger.recordAdministrativeEnd(
                of: ClaimID(5), .afterGrace(.milliseconds(3_000)), ClaimFixture.entry(6, 100))
            bench.renew(5, 7, 200, says: .ending(.revoked, validFor: .milliseconds(2_900)), &$0)
            bench.end(5, .revoked, 8, 3_100, &$0)
            bench.grant(9, 3_600, lockDelay: 500, &$0)
            bench.queue(10, 3_610, &$0)
            bench.end(10, .revoked, 11, 3_620, by: ClaimFixture.forceEnd(10, .afterGrace(.zero)), &$0)
            bench.end(9, .revoked, 12, 3_630, by: ClaimFixture.forceEnd(9, .now), &$0)
            bench.grant(13, 3_640, &$0)
        },
    ]

    static let capacities: [CheckScenario] = [
        .init(.noEarlyExpiration, "a reader joins a writer") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.grant(6, 10, capacity: Limits.shared, &$0)
        },
        .init(.noEarlyExpiration, "a writer joins a reader") {
            var bench = ClaimFixture()
            bench.grant(5, 0, capacity: Limits.shared, &$0)
            bench.grant(6, 10, &$0)
        },
        .init(.noEarlyExpiration, "a reader is granted during the lock-delay of a writer") {
            var bench = ClaimFixture()
            bench.grant(5, 0, lockDelay: 5_000, &$0)
            bench.end(5, .expired, 6, 1_000, &$0)
            bench.grant(7, 2_000, capacity: Limits.shared, &$0)
        },
        .init(.waitersAreGrantedInOrder, "a transfer to a reader overtakes a writer") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.queue(6, 10, &$0)
            bench.queue(7, 20, capacity: Limits.shared, &$0)
            let command = ClaimFixture.transfer(5, to: 7)
            bench.end(5, .transferred, 8, 100, by: command, &$0)
            bench.grantQueued(7, 8, 100, by: command, &$0)
        },
        .init(nil, "readers hold together, beside a writer whose clock is wrong") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.clockTrust.markWrong(3)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, capacity: Limits.shared, &$0)
            exclusion.recordGrant("a", FencingToken(7), of: 5, "client 3", until: 200, capacity: Limits.shared, &$0)
            exclusion.recordExtension("a", FencingToken(5), of: 3, "client 1", until: 200, &$0)
        },
        .init(.fencingWorks, "a read of an earlier tenure is accepted after a write") {
            var resources = FencedResources()
            resources.write("a", FencingToken(5), tenure: 2, isHeld: true, "client 1", &$0)
            resources.read("a", FencingToken(9), tenure: 1, isHeld: false, "client 2", &$0)
        },
        .init(nil, "readers reject an older writer, but not each other") {
            var resources = FencedResources()
            resources.read("a", FencingToken(7), tenure: 3, isHeld: true, "client 3", &$0)
            resources.read("a", FencingToken(6), tenure: 2, isHeld: true, "client 2", &$0)
            resources.write("a", FencingToken(5), tenure: 1, isHeld: false, "client 1", &$0)
        },
    ]

    static let exclusion: [CheckScenario] = [
        .init(.mutualExclusion, "three clients hold a lease with two slots") {
            var exclusion = ExclusionCheck()
            for token in 5...7 as ClosedRange<UInt64> {
                exclusion.recordGrant(
                    "a", FencingToken(token), of: Int(token), "client \(token)", until: 100, capacity: 2, &$0)
            }
        },
        .init(.mutualExclusion, "a permit of a semaphore is granted beside an exclusive holder") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, capacity: 2, &$0)
        },
        .init(nil, "two clients hold a lease with two slots, notified in any order") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, capacity: 2, &$0)
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, capacity: 2, &$0)
            $0.now = 100
            exclusion.recordGrant("a", FencingToken(7), of: 3, "client 1", until: 200, capacity: 2, &$0)
        },
        .init(nil, "a client may still rely on a lease that was revoked immediately") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordRevocation(of: FencingToken(5), leaseName: "a")
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
            exclusion.recordEnd("a", FencingToken(5), of: 3, "client 1", isRevoked: true, &$0)
        },
    ]
}
