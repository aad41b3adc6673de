import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

/// The checks of HTTP clients can fail.
final class HTTPChecksTests: XCTestCase {
    private var checks: HTTPChecks!
    private var findings: Findings!
    private var lease: Int!

    override func setUp() {
        findings = Findings()
        var plan = HTTPPlan()
        plan.checksProgress = true
        checks = HTTPChecks(plan)
        lease = checks.lease(named: "a", promptness: .seconds(1))
        findings.now = Self.time(10)
        checks.recordHold(of: lease, by: "one", until: Self.time(20), &findings)
    }

    private static func time(_ seconds: Int) -> UInt64 { UInt64(seconds) * 1_000_000_000 }

    private var properties: [Property] { findings.violations.map(\.property) }

    func testBeliefsMustNotOverlap() {
        let cases: [(second: Int, expected: [Property])] = [(19, [.mutualExclusion]), (20, [])]
        forEachCase(cases) { second, expected in
            findings.now = Self.time(second)
            checks.recordHold(of: lease, by: "two", until: .max, &findings)
            XCTAssertEqual(properties, expected)
        }
    }

    func testLossCountsOnlyWhereProgressIsPromised() {
        let other = checks.lease(named: "b", promptness: nil)
        checks.checkLoss(of: other, by: "two", "", &findings)
        checks.checkLoss(of: lease, by: "one", "", &findings)
        XCTAssertEqual(properties, [.httpClientsKeepTheirLeases])
    }

    /// The lease is given up at 12 s, and blocked until 17.1 s.
    func testFreeLeaseMustBeTakenInTime() {
        let cases: [(hasFault: Bool, second: Int, expected: [Property])] = [
            (false, 18, []), (false, 19, [.freeLeasesReachHTTPClients]), (true, 27, []),
            (true, 28, [.freeLeasesReachHTTPClients]),
        ]
        forEachCase(cases) { hasFault, second, expected in
            checks.recordEnd(of: lease, by: "one", at: Self.time(12))
            checks.recordBlock(of: lease, for: .seconds(5), at: Self.time(12))
            if hasFault { checks.recordFault(until: Self.time(13)) }
            findings.now = Self.time(second)
            checks.checkWaiters(&findings)
            XCTAssertEqual(properties, expected)
        }
    }

    func testProgramsGetTheirLeasesAndRunTheSameWayTwice() throws {
        try skipUnlessOptimized()
        var plan = Plan(profile: .http, seed: 3, faultDuration: 1_500)
        (plan.faults, plan.nodes, plan.core) = ([], 1, [0])
        plan.declared = DeclaredPlan(list: [0], nodes: 1)
        let (first, second) = (Run(plan).run(), Run(plan).run())
        assertEmpty(first.violations)
        assertEmpty(first.livenessFailures)
        XCTAssertEqual(first.hash, second.hash)
        XCTAssertGreaterThanOrEqual(first.statistics.httpTenures, 4)
    }
}
