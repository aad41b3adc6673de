import LeaseholdBase
import XCTest

@testable import LeaseholdReplica

final class ReplicaMetricsTests: XCTestCase {
    func testLeaderThatIsFoundAgainInItsTermIsNoChange() {
        var metrics = ReplicaMetrics()
        for term: UInt64 in [1, 1, 1, 3, 3] { metrics.recordLeader(in: Term(term)) }
        XCTAssertEqual(metrics.leaderChanges, 2)
    }
}
