import LeaseholdBase
import Testing

@testable import Simulator

/// The checks of HTTP clients can fail.
struct HTTPChecksTests {
    private var checks: HTTPChecks
    private var findings = Findings()
    private let lease: Int

    init() {
        var plan = HTTPPlan()
        plan.checksProgress = true
        checks = HTTPChecks(plan)
        lease = checks.lease(named: "a", promptness: .seconds(1))
        findings.now = Self.time(10)
        checks.recordHold(of: lease, by: "one", until: Self.time(20), &findings)
    }

    private static func time(_ seconds: Int) -> UInt64 { UInt64(seconds) * 1_000_000_000 }

    private var properties: [Int] { findings.violations.map(\.property) }

    @Test(arguments: [(19, [11]), (20, [])]) mutating func beliefsMustNotOverlap(second: Int, expected: [Int]) {
        findings.now = Self.time(second)
        checks.recordHold(of: lease, by: "two", until: .max, &findings)
        #expect(properties == expected)
    }

    @Test mutating func lossCountsOnlyWhereProgressIsPromised() {
        let other = checks.lease(named: "b", promptness: nil)
        checks.checkLoss(of: other, by: "two", "", &findings)
        checks.checkLoss(of: lease, by: "one", "", &findings)
        #expect(properties == [38])
    }

    /// The lease is given up at 12 s, and blocked until 17.1 s.
    @Test(arguments: [(false, 18, []), (false, 19, [39]), (true, 27, []), (true, 28, [39])])
    mutating func freeLeaseMustBeTakenInTime(hasFault: Bool, second: Int, expected: [Int]) {
        checks.recordEnd(of: lease, by: "one", at: Self.time(12))
        checks.recordBlock(of: lease, for: .seconds(5), at: Self.time(12))
        if hasFault { checks.recordFault(until: Self.time(13)) }
        findings.now = Self.time(second)
        checks.checkWaiters(&findings)
        #expect(properties == expected)
    }

    @Test func programsGetTheirLeasesAndRunTheSameWayTwice() {
        var plan = Plan(profile: .http, seed: 3, faultDuration: 1_500)
        (plan.faults, plan.nodes, plan.core) = ([], 1, [0])
        plan.declared = DeclaredPlan(list: [0], nodes: 1)
        let (first, second) = (Run(plan).run(), Run(plan).run())
        #expect(first.violations.isEmpty && first.livenessFailures.isEmpty && first.hash == second.hash)
        #expect(first.statistics.httpTenures >= 4)
    }
}
