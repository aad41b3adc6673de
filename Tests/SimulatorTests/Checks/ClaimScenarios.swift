import LeaseModel
import LeaseholdBase
import Raft

@testable import Simulator

/// Grants, holds, reads, writes and limits.
enum ClaimScenarios {
    static let scenarios: [CheckScenario] = claims + exclusion + resources + bounds + statuses

    static let claims: [CheckScenario] = [
        .init(.noEarlyExpiration, "a lease is granted while another claim holds") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.grant(6, 500, &$0)
        },
        .init(.noEarlyExpiration, "a claim ends before its deadline in log time") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.expire(5, 6, 999, at: 3_000, &$0)
        },
        .init(.noEarlyExpiration, "a claim ends before its deadline in true time") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.expire(5, 6, 1_000, at: 980, &$0)
        },
        .init(.noEarlyExpiration, "a renewed claim ends at its old deadline") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.renew(5, 6, 800, &$0)
            bench.expire(5, 7, 1_100, &$0)
        },
        .init(.noEarlyExpiration, "a claim expires early after a clock was corrected") {
            var bench = ClaimFixture()
            bench.ledger.clocksWrongUntil = 1_000_000
            bench.grant(5, 2, &$0)
            bench.expire(5, 6, 1_002, at: 980, &$0)
        },
        .init(nil, "a claim expires early although it started with a wrong clock") {
            var bench = ClaimFixture()
            bench.ledger.clocksWrongUntil = 1_000_000
            bench.grant(5, 1, &$0)
            bench.expire(5, 6, 1_001, at: 500, &$0)
        },
        .init(.tokensIncrease, "a token decreases") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.expire(5, 6, 1_000, &$0)
            bench.grant(4, 1_100, &$0)
        },
        .init(.tokensIncrease, "a token differs from the entry's index") {
            var bench = ClaimFixture()
            bench.grant(5, 0, token: 9, &$0)
        },
        .init(.noEffectWithoutRight, "a lease is granted to a client without the right") {
            var bench = ClaimFixture()
            bench.ledger.rights.version = 1
            bench.ledger.rights.rules = [RightsRule(identity: "client/*", right: .hold, prefix: "")]
            bench.grant(5, 0, &$0)
        },
        .init(.endedClaimsStayEnded, "an ended claim is renewed") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.expire(5, 6, 1_000, &$0)
            bench.renew(5, 7, 1_100, &$0)
        },
        .init(.endedClaimsStayEnded, "a claim is renewed after its deadline") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.renew(5, 7, 1_000, &$0)
        },
        .init(.endedClaimsStayEnded, "a claim is renewed under another name") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.renew(5, 7, 100, name: "b", &$0)
        },
        .init(.endedClaimsStayEnded, "the renewal of an active claim is refused") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.renew(5, 7, 100, says: .ended(.expired), &$0)
        },
        .init(.endedClaimsStayEnded, "a release ends another claim") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.release(5, by: 4, 6, &$0)
        },
        .init(.endedClaimsStayEnded, "a claim ends twice") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.release(5, 6, &$0)
            bench.release(5, 7, &$0)
        },
        .init(.endedClaimsStayEnded, "a cancel ends another client's claim") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            let other = RequestID(instance: ClientInstance(7), sequence: RequestSequence(4))
            let command = Command(ClaimFixture.makeHeader(6), .cancel(Cancel(target: other, name: "a")))
            bench.ledger.checkEnd(ClaimID(5), .cancelled, ClaimFixture.entry(6, 100), command, &$0)
        },
        .init(.requestsTakeEffectOnce, "a request is granted twice") {
            var bench = ClaimFixture()
            bench.grant(5, 0, request: 3, &$0)
            bench.release(5, 6, &$0)
            bench.grant(7, 200, request: 3, &$0)
        },
        .init(.abandonedLeasesBecomeFree, "an abandoned lease never becomes free") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            $0.now = 9_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 0 }
        },
        .init(.abandonedLeasesBecomeFree, "an abandoned lease outlives its TTL with a stable leader") {
            var bench = ClaimFixture()
            bench.grant(5, 10_000, &$0)
            $0.now = 14_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) {
                $0 > 10_000_000_000 ? 1 : 0
            }
        },
        .init(.abandonedLeasesBecomeFree, "each new leader restarts the TTL") {
            var bench = ClaimFixture()
            bench.grant(5, 0, ttl: 60_000, &$0)
            $0.now = 90_000_000_000
            bench.ledger.checkExpirationDelays(
                healthySince: 20_000_000_000, logTimeAtStart: 19_000_000_000, bounds: .init(), &$0
            ) { _ in 3 }
        },
        .init(nil, "leases are granted, renewed and released, and expire") {
            var bench = ClaimFixture()
            bench.grant(5, 0, &$0)
            bench.renew(5, 6, 900, &$0)
            bench.grant(7, 950, name: "b", &$0)
            bench.expire(5, 8, 1_900, at: 1_891, &$0)
            bench.renew(5, 9, 1_910, says: .ended(.expired), &$0)
            bench.grant(10, 1_920, &$0)
            bench.release(10, 11, &$0)
            bench.expire(7, 12, 1_950, &$0)
            $0.now = 90_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 0 }
        },
        .init(nil, "an abandoned lease stays held until its deadline, extended by elections") {
            var bench = ClaimFixture()
            bench.grant(5, 0, ttl: 60_000, &$0)
            $0.now = 60_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 0 }
            $0.now = 75_000_000_000
            bench.ledger.checkExpirationDelays(healthySince: 0, logTimeAtStart: 0, bounds: .init(), &$0) { _ in 4 }
        },
    ]

    static let exclusion: [CheckScenario] = [
        .init(.mutualExclusion, "two clients hold a lease") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            $0.now = 99
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
        },
        .init(.mutualExclusion, "one client holds two claims of a lease") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            $0.now = 99
            exclusion.recordGrant("a", FencingToken(6), of: 3, "client 1", until: 200, &$0)
        },
        .init(.mutualExclusion, "a client keeps its lease after another client got it") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            $0.now = 100
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
            $0.now = 150
            exclusion.recordExtension("a", FencingToken(5), of: 3, "client 1", until: 180, &$0)
        },
        .init(.mutualExclusion, "the end of an older claim does not end the newer one") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            $0.now = 100
            exclusion.recordGrant("a", FencingToken(6), of: 3, "client 1", until: 200, &$0)
            exclusion.recordEnd("a", FencingToken(5), of: 3, "client 1", isRevoked: false, &$0)
            $0.now = 150
            exclusion.recordGrant("a", FencingToken(7), of: 4, "client 2", until: 300, &$0)
        },
        .init(.mutualExclusion, "a third holder does not hide the first") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 900, &$0)
            exclusion.clockTrust.markWrong(3)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
            $0.now = 10
            exclusion.recordGrant("a", FencingToken(7), of: 5, "client 3", until: 300, &$0)
        },
        .init(.mutualExclusion, "another client's wrong clock is no excuse") {
            var exclusion = ExclusionCheck()
            exclusion.clockTrust.markWrong(4)
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
        },
        .init(.mutualExclusion, "a clock that was wrong long ago is no excuse") {
            var exclusion = ExclusionCheck()
            exclusion.clockTrust.markWrong(3)
            exclusion.clockTrust.markRight(3, at: 1_000)
            $0.now = 2_000 + ClockReliability.maxRequestAge
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: $0.now + 100, &$0)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: $0.now + 100, &$0)
        },
        .init(.noEarlyExpiration, "a client learns too early that its lease has ended") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordEnd("a", FencingToken(5), of: 3, "client 1", isRevoked: true, &$0)
        },
        .init(.tokensIncrease, "a client gets a token that is not higher") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordEnd("a", FencingToken(5), of: 3, "client 1", isRevoked: false, &$0)
            exclusion.recordGrant("a", FencingToken(5), of: 4, "client 2", until: 100, &$0)
        },
        .init(nil, "clients hold a lease one after another") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            $0.now = 90
            exclusion.recordExtension("a", FencingToken(5), of: 3, "client 1", until: 150, &$0)
            exclusion.recordGrant("b", FencingToken(6), of: 4, "client 2", until: 200, &$0)
            $0.now = 150
            exclusion.recordGrant("a", FencingToken(7), of: 4, "client 2", until: 200, &$0)
            exclusion.recordEnd("a", FencingToken(7), of: 4, "client 2", isRevoked: false, &$0)
            exclusion.recordGrant("a", FencingToken(8), of: 3, "client 1", until: 200, &$0)
        },
        .init(nil, "a client with a wrong clock may hold too long") {
            var exclusion = ExclusionCheck()
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.clockTrust.markWrong(3)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
            exclusion.recordEnd("a", FencingToken(5), of: 3, "client 1", isRevoked: true, &$0)
        },
        .init(nil, "clients may overlap while a node's clock is wrong") {
            var exclusion = ExclusionCheck()
            exclusion.clockTrust = ClockReliability(nodeCount: 3, clientCount: 2)
            exclusion.clockTrust.markWrong(1)
            exclusion.recordGrant("a", FencingToken(5), of: 3, "client 1", until: 100, &$0)
            exclusion.recordGrant("a", FencingToken(6), of: 4, "client 2", until: 200, &$0)
        },
        .init(.readsAreCurrent, "a read misses an entry that was committed before it") {
            ReadCheck.checkFreshness("a", readAt: LogIndex(8), committedAtRequest: LogIndex(9), by: "client 1", &$0)
        },
        .init(.readsAreCurrent, "a read misses a holder") {
            ReadCheck.checkHolders("a", observed: [FencingToken(5)], expected: FencingToken(7), by: "client 1", &$0)
        },
        .init(nil, "reads are current") {
            ReadCheck.checkFreshness("a", readAt: LogIndex(9), committedAtRequest: LogIndex(9), by: "client 1", &$0)
            ReadCheck.checkHolders("a", observed: [FencingToken(5)], expected: FencingToken(5), by: "client 1", &$0)
            ReadCheck.checkHolders("a", observed: [], expected: nil, by: "client 1", &$0)
        },
    ]

    static let resources: [CheckScenario] = [
        .init(.fencingWorks, "a write of an earlier tenure is accepted because its token is higher") {
            var resources = FencedResources()
            resources.write("a", FencingToken(5), tenure: 2, isHeld: true, "client 1", &$0)
            resources.write("a", FencingToken(9), tenure: 1, isHeld: false, "client 2", &$0)
        },
        .init(.fencingWorks, "a write of the current holder is rejected") {
            var resources = FencedResources()
            resources.write("a", FencingToken(9), tenure: 2, isHeld: true, "client 1", &$0)
            resources.write("a", FencingToken(8), tenure: 3, isHeld: true, "client 2", &$0)
        },
        .init(.fencingWorks, "a write of an earlier tenure is rejected, even with wrong clocks") {
            var resources = FencedResources()
            resources.write("a", FencingToken(5), tenure: 2, isHeld: false, "client 1", &$0)
            resources.write("a", FencingToken(5), tenure: 1, isHeld: false, "client 2", &$0)
        },
        .init(nil, "late writes are rejected, and resources are independent") {
            var resources = FencedResources()
            resources.write("a", FencingToken(5), tenure: 1, isHeld: true, "client 1", &$0)
            resources.write("a", FencingToken(5), tenure: 1, isHeld: false, "client 1", &$0)
            resources.write("a", FencingToken(9), tenure: 2, isHeld: true, "client 2", &$0)
            resources.write("a", FencingToken(5), tenure: 1, isHeld: false, "client 1", &$0)
            resources.write("b", FencingToken(6), tenure: 1, isHeld: true, "client 3", &$0)
        },
    ]

    static let bounds: [CheckScenario] = [
        .init(.termsStayStable, "terms grow without bound") {
            var livelock = TermGrowthCheck()
            for second in 10...40 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.sample(healthySince: 0, newestTerm: Term(second), &$0)
            }
        },
        .init(nil, "terms grow while no majority is healthy") {
            var livelock = TermGrowthCheck()
            for second in 10...40 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.sample(healthySince: ($0.now / 15) * 14, newestTerm: Term(second), &$0)
            }
        },
        .init(nil, "elections are rare") {
            var livelock = TermGrowthCheck()
            for second in 10...60 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.sample(healthySince: 0, newestTerm: Term(second / 12), &$0)
            }
        },
        .init(nil, "operators transfer leadership") {
            var livelock = TermGrowthCheck()
            for second in 10...40 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.requestedLeaderChanges += 1
                livelock.sample(healthySince: 0, newestTerm: Term(second), &$0)
            }
        },
        .init(.termsStayStable, "there are more terms than requested transfers") {
            var livelock = TermGrowthCheck()
            for second in 10...40 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.requestedLeaderChanges += 1
                livelock.sample(healthySince: 0, newestTerm: Term(2 * second), &$0)
            }
        },
        .init(nil, "the successor of a leader with a low disk fails at once") {
            var livelock = TermGrowthCheck()
            for (second, term, leader) in [(10, 4, nil), (11, 4, 3), (12, 6, nil)] as [(UInt64, UInt64, Int?)] {
                $0.now = second * 1_000_000_000
                livelock.sample(healthySince: 0, newestTerm: Term(term), leaderWithLowDisk: leader, &$0)
            }
        },
        .init(.termsStayStable, "leaders with low disks take turns") {
            var livelock = TermGrowthCheck()
            for second in 10...20 as ClosedRange<UInt64> {
                $0.now = second * 1_000_000_000
                livelock.sample(healthySince: 0, newestTerm: Term(second), leaderWithLowDisk: Int(second % 2), &$0)
            }
        },
        .init(.limitsHold, "a table exceeds its limit") {
            ResourceLimits.check(.init(name: "links", value: 8, limit: 7), of: "node 1", &$0)
        },
        .init(nil, "a table reaches its limit") {
            ResourceLimits.check(.init(name: "links", value: 7, limit: 7), of: "node 1", &$0)
        },
    ]
}
