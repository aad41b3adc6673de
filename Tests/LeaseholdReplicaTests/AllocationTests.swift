import CAllocationCounter
import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

final class AllocationTests: XCTestCase {
    /// The hot path: 64 clients renew, and their renewals become one entry.
    func testRenewalsDoNotAllocate() throws {
        try skipUnlessLongTestsRun()
        var node = try SingleNode()
        var frames: [UInt8] = []
        for sequence in 1...64 as ClosedRange<UInt64> {
            let response = try node.acquire("jobs/number-\(sequence)", ttl: .seconds(60), sequence: sequence)
            let outcome = try response?.outcome().0
            guard case .acquired(let claim, _)? = outcome else {
                return XCTFail("acquire \(sequence) got no claim: \(String(describing: outcome))")
            }
            frames += node.frame(.renew([Renewal(claimID: claim)]), correlation: 1_000 + sequence)
        }
        var counted: UInt64 = 0
        var renewedCount = 0
        for round in 0..<400 {
            // All rounds end before the node's next periodic check, which allocates and is not on the hot path.
            node.time += 100_000
            let before = allocations_of_this_thread()
            node.receiveFromClient(frames)
            node.replica.endTurn(now: node.now)
            if round >= 200 { counted += allocations_of_this_thread() - before }
            // The test's own disk is not counted.
            counted += node.performEffects(countsAllocations: round >= 200)
            for response in try node.takeResponses() {
                let (outcome, statuses) = try response.outcome()
                if outcome == .renewed, case .holding? = statuses.first { renewedCount += 1 }
            }
        }
        XCTAssertEqual(renewedCount, 400 * 64, "each round must renew each claim")
        #if DEBUG
        // Debug builds allocate for closures and borrowed views.
        XCTAssertLessThan(Double(counted) / (200 * 64), 20)
        #else
        // Only tables that double as the log grows.
        XCTAssertLessThanOrEqual(counted, 8)
        #endif
        print("\(counted) allocations for \(200 * 64) renewals")
    }
}
