import LeaseholdBase
import LeaseholdWire
import XCTest

final class ValidityRuleTests: XCTestCase {
    func testDeadlineCountsFromTheSendTimeAndRoundsDown() {
        let rule = ValidityRule()
        // 15 s · 0.99 / 1.01 − 10 ms
        XCTAssertEqual(
            rule.deadline(sentAt: MonotonicTime(1_000), validFor: .seconds(15)), MonotonicTime(1_000 + 14_692_970_297))
        XCTAssertEqual(rule.deadline(sentAt: MonotonicTime(7), validFor: .milliseconds(10)), MonotonicTime(7))
        XCTAssertEqual(rule.deadline(sentAt: MonotonicTime(7), validFor: .zero), MonotonicTime(7))
        XCTAssertEqual(rule.deadline(sentAt: MonotonicTime(7), validFor: Nanoseconds(-5)), MonotonicTime(7))
        XCTAssertGreaterThan(rule.deadline(sentAt: MonotonicTime(7), validFor: .max), MonotonicTime(7))
    }

    /// However the two clocks drift within ρ, the client stops relying on the lease before it expires in the cluster.
    func testClientDeadlineIsNeverAfterTheClustersWithinTheDrift() {
        var random = RandomSource(seed: 11)
        for _ in 0..<2_000 {
            let drift = UInt32(random.below(50_000))
            let rule = ValidityRule(driftPartsPerMillion: drift, margin: .zero)
            let validFor = Nanoseconds(Int64(random.below(86_400_000_000_000)) + 1)
            let held = (rule.deadline(sentAt: MonotonicTime.zero, validFor: validFor) - MonotonicTime.zero).rawValue
            // In real time, the client's clock runs at 1 − ρ, so it waits for held / (1 − ρ). The cluster's clock runs
            // at 1 + ρ, so the lease expires after validFor / (1 + ρ).
            let client = Double(held) / (1 - Double(drift) / 1e6)
            let cluster = Double(validFor.rawValue) / (1 + Double(drift) / 1e6)
            XCTAssertLessThanOrEqual(client, cluster * (1 + 1e-12))
        }
    }

    func testClientCanOnlyBeStricter() {
        let reported = ValidityRule(driftPartsPerMillion: 10_000, margin: .milliseconds(10))
        let own = ValidityRule(driftPartsPerMillion: 20_000, margin: .milliseconds(1))
        XCTAssertEqual(
            reported.strictest(with: own), ValidityRule(driftPartsPerMillion: 20_000, margin: .milliseconds(10)))
    }
}
