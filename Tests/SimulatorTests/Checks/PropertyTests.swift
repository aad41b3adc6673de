import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Every check can fail: it finds its violation, and finds nothing if the property is disabled or the scenario is
/// valid.
final class PropertyTests: XCTestCase {
    static let scenarios =
        LogScenarios.scenarios + ClaimScenarios.scenarios + QueueScenarios.scenarios + LeaderScenarios.scenarios
        + WatchScenarios.scenarios + AuditScenarios.scenarios + CredentialScenarios.scenarios
    static let contradictions = scenarios.filter { $0.property != nil }

    func testViolationsAreFound() {
        forEachCase(Self.contradictions) { story in
            var findings = Findings()
            story.run(&findings)
            XCTAssertEqual(findings.violations.first?.property, story.property)
            assertAll(findings.violations) { $0.property == story.property }
            assertAll(findings.violations) { !$0.fact.isEmpty && !$0.conflictingFact.isEmpty && !$0.process.isEmpty }
        }
    }

    func testDisabledPropertyFindsNothing() {
        forEachCase(Self.contradictions) { story in
            var findings = Findings(disabled: story.property.map { [$0] } ?? [])
            story.run(&findings)
            XCTAssertEqual(findings.violations, [])
        }
    }

    func testValidScenariosPass() {
        forEachCase(Self.scenarios.filter { $0.property == nil }) { story in
            var findings = Findings()
            story.run(&findings)
            XCTAssertEqual(findings.violations, [])
        }
    }

    /// Properties of histories and memberships have their own tests.
    func testEveryPropertyHasAViolatingScenario() {
        let shown = Set(Self.contradictions.compactMap(\.property))
        let expected: Set<Property> = [
            .oneLeaderPerTerm, .oneVotePerTerm, .nothingGoesBack, .logMatching, .leaderCompleteness,
            .stateMachineSafety, .commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing,
            .committedEntriesAreNeverLost, .mutualExclusion, .noEarlyExpiration, .tokensIncrease, .fencingWorks,
            .endedClaimsStayEnded, .abandonedLeasesBecomeFree, .readsAreCurrent, .watchesAreComplete,
            .requestsTakeEffectOnce, .termsStayStable, .limitsHold, .waitersAreGrantedInOrder, .noEffectWithoutRight,
            .credentialsAreCurrent, .auditLinesAreEqual,
        ]
        XCTAssertEqual(shown, expected)
    }

    /// Statistics list the properties in the order of their numbers, and the numbers of parts must not overlap them.
    func testPropertiesAreNumberedInOrder() {
        XCTAssertEqual(Property.allCases.map(\.rawValue), Array(0..<Property.allCases.count))
        XCTAssertLessThanOrEqual(Property.allCases.count, Property.Part.equalSnapshots.rawValue)
    }

    func testViolationDeterminesTheVerdict() {
        func verdict(_ property: Property) -> Verdict {
            Violation(property, detectedAt: 0, event: 0, by: "node 1", fact: "is", conflictingFact: "is not").verdict
        }
        XCTAssertEqual(verdict(.oneLeaderPerTerm), .safety)
        XCTAssertEqual(verdict(.noEarlyExpiration), .safety)
        XCTAssertEqual(verdict(.moduleInvariants), .safety)
        XCTAssertEqual(verdict(.linearizability), .linearizability)
        XCTAssertEqual(verdict(.readsAreCurrent), .linearizability)
        XCTAssertEqual(verdict(.abandonedLeasesBecomeFree), .liveness)
        XCTAssertEqual(verdict(.livenessAfterHealing), .liveness)
        XCTAssertEqual(verdict(.termsStayStable), .liveness)
    }

    func testLeaderWithALowDiskMustNotStay() {
        forEachCase([2, 3] as [UInt64]) { laterTerm in
            var (check, findings) = (LowDiskCheck(), Findings())
            check.sample(Term(2), catchUpTime: .zero, &findings)
            findings.now = LowDiskCheck.maxLeadTime + 1
            check.sample(Term(laterTerm), catchUpTime: .zero, &findings)
            XCTAssertEqual(findings.violations.map(\.property), (laterTerm == 2 ? [.leaderWithLowDiskStepsDown] : []))
        }
    }

    func testSkippedComparisonIsNotCounted() {
        var (check, findings) = (TermGrowthCheck(), Findings())
        findings.now = TermGrowthCheck.settlingTime
        for _ in 0..<2 { check.sample(healthySince: nil, newestTerm: Term(1), &findings) }
        XCTAssertEqual(findings.evaluations[Property.termsStayStable.rawValue], 0)
        for _ in 0..<2 { check.sample(healthySince: 0, newestTerm: Term(1), &findings) }
        XCTAssertEqual(findings.evaluations[Property.termsStayStable.rawValue], 1)
    }

    /// A claim that ends while a majority is healthy is checked when its deadline passes, if a majority is healthy
    /// until then.
    func testOnlyRequiredExpirationsAreCounted() {
        var bench = ClaimFixture()
        var findings = Findings()
        func checkAt(_ now: UInt64) {
            findings.now = now
            bench.ledger.checkExpirationDelays(healthySince: 1, logTimeAtStart: 0, bounds: .init(), &findings) { _ in 0
            }
        }
        bench.grant(1, 0, &findings)
        bench.expire(1, 2, 2_000, &findings)
        checkAt(60_000_000_000)
        XCTAssertEqual(bench.ledger.expirations, 1)
        XCTAssertEqual(bench.ledger.checkedExpirations, 0)
        bench.grant(3, 2_000, &findings)
        bench.expire(3, 4, 4_000, &findings)
        checkAt(2_000_000_000)
        XCTAssertEqual(bench.ledger.expirations, 2)
        XCTAssertEqual(bench.ledger.checkedExpirations, 0)
        checkAt(60_000_000_000)
        XCTAssertEqual(bench.ledger.checkedExpirations, 1)
        bench.grant(5, 4_000, &findings)
        bench.expire(5, 6, 6_000, &findings)
        bench.ledger.stopDelayChecks()
        checkAt(120_000_000_000)
        XCTAssertEqual(bench.ledger.expirations, 3)
        XCTAssertEqual(bench.ledger.checkedExpirations, 1)
        XCTAssertEqual(findings.violations, [])
    }

    /// Elections while no majority was healthy do not extend later deadlines.
    func testElectionsExtendDeadlinesOnceObserved() {
        var times = ElectionTimes(samplePeriod: 100)
        times.recordElectionCount(3, by: 1_000)
        times.recordElectionCount(6, by: 2_000)
        times.recordElectionCount(6, by: 3_000)
        XCTAssertEqual(times.count(since: 3_000), 0)
        XCTAssertEqual(times.count(since: 2_101), 0)
        XCTAssertEqual(times.count(since: 2_100), 3)
        XCTAssertEqual(times.count(since: 0), 6)
        times.recordElectionCount(7, by: 4_000)
        XCTAssertEqual(times.count(since: 3_000), 1)
    }

    func testMajorityIsHealthyOnlyIfAllItsNodesAre() {
        var health = MajorityHealth(nodeCount: 3)
        let all = [0b110, 0b101, 0b011]
        for tick in 0...30 as ClosedRange<UInt64> {
            health.sample(at: tick * 100_000_000, healthyNodes: 0b111, reachableNodes: all)
        }
        XCTAssertEqual(health.healthySince, 0)
        // Node 2 cannot reach node 1, but reaches node 0. Two majorities are healthy, and the third is not.
        health.sample(at: 3_100_000_000, healthyNodes: 0b111, reachableNodes: [0b110, 0b001, 0b001])
        XCTAssertEqual(health.healthySince, 0)
        // The healthy nodes have no link.
        health.sample(at: 3_200_000_000, healthyNodes: 0b110, reachableNodes: [0b110, 0b001, 0b001])
        XCTAssertNil(health.healthySince)
        health.sample(at: 3_300_000_000, healthyNodes: 0b110, reachableNodes: all)
        XCTAssertEqual(health.healthySince, 3_300_000_000)
        health.recordDisturbance(of: [2], at: 3_350_000_000)
        XCTAssertEqual(health.healthySince, 3_350_000_000)
        // A fault between two nodes affects the majorities that contain both.
        health.recordDisturbance(of: [0], from: [1, 2], at: 3_360_000_000)
        XCTAssertEqual(health.healthySince, 3_350_000_000)
        health.recordDisturbance(of: [1], from: [0, 2], at: 3_370_000_000)
        XCTAssertEqual(health.healthySince, 3_370_000_000)
        // After a long time without samples, nothing is known.
        health.sample(at: 9_000_000_000, healthyNodes: 0b110, reachableNodes: all)
        XCTAssertEqual(health.healthySince, 9_000_000_000)
    }
}
