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
            guard
                case .acquired(let claim, _)? =
                    try node.acquire("jobs/number-\(sequence)", ttl: .seconds(60), sequence: sequence)?.outcome().0
            else { continue }
            frames += node.frame(.renew([Renewal(claimID: claim)]), correlation: 1_000 + sequence)
        }
        var counted: UInt64 = 0
        for round in 0..<400 {
            // All rounds end before the node's next periodic check, which allocates and is not on the hot path.
            node.time += 100_000
            let before = allocations_of_this_thread()
            node.receiveFromClient(frames)
            node.replica.endTurn(now: node.now)
            if round >= 200 { counted += allocations_of_this_thread() - before }
            // The test's own disk is not counted.
            counted += node.performEffects(countsAllocations: round >= 200)
            node.received.removeAll(keepingCapacity: true)
        }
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
