import LeaseModel
import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdClientCore

final class ClusterViewTests: XCTestCase {
    private let own = ClusterID(high: 1, low: 1)
    private let other = ClusterID(high: 2, low: 2)
    private let third = ClusterID(high: 3, low: 3)

    private func time(_ seconds: UInt64) -> MonotonicTime { MonotonicTime((seconds + 100) * 1_000_000_000) }

    private func view() -> ClusterView {
        var view = ClusterView(ClientConfiguration(endpoints: []))
        view.adopt(own)
        return view
    }

    func testReplacementMustBeReportedWithoutInterruption() {
        var view = view()
        XCTAssertNil(view.recordOtherCluster(other, now: time(0)))
        XCTAssertNil(view.recordOtherCluster(other, now: time(9)))
        XCTAssertEqual(view.recordOtherCluster(other, now: time(10)), time(0))
        // Another cluster, or the client's own, restarts the wait.
        XCTAssertNil(view.recordOtherCluster(third, now: time(11)))
        XCTAssertNil(view.recordOtherCluster(other, now: time(12)))
        view.recordOwnLeader()
        XCTAssertFalse(view.isSearchingForReplacement(now: time(12)))
        XCTAssertNil(view.recordOtherCluster(other, now: time(21)))
    }

    func testClaimsOfCallersDelayTheChange() {
        var view = view()
        view.recordCallerClaim(until: time(30))
        for second in UInt64(0)..<30 { XCTAssertNil(view.recordOtherCluster(other, now: time(second))) }
        XCTAssertEqual(view.recordOtherCluster(other, now: time(30)), time(20))
    }

    func testChangeForgetsTheLogTimeOfTheOldCluster() {
        var view = view()
        view.recordLogTime(LogTime(500))
        view.recordCallerClaim(until: time(30))
        view.change(to: other)
        XCTAssertEqual(view.id, other)
        XCTAssertEqual(view.newestLogTime, .zero)
        XCTAssertEqual(view.callerClaimsEndAt, .zero)
    }

    func testStrictestValidityRuleApplies() {
        var configuration = ClientConfiguration(endpoints: [])
        configuration.validityRule = ValidityRule(driftPartsPerMillion: 0, margin: .seconds(1))
        var view = ClusterView(configuration)
        let hint = LeaderHint(node: nil, clientAddress: "", term: .zero)
        view.apply(
            ServerHello(
                cluster: own, node: NodeID(1), validityRule: ValidityRule(driftPartsPerMillion: 10_000, margin: .zero),
                logTime: .zero, leader: hint))
        XCTAssertEqual(view.validityRule, ValidityRule(driftPartsPerMillion: 10_000, margin: .seconds(1)))
    }
}
