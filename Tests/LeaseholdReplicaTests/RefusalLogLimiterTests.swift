import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import XCTest

/// How often refusals are logged.
final class RefusalLogLimiterTests: XCTestCase {
    func testRepeatedRefusalIsLoggedOncePerInterval() {
        var refusals = RefusalLogLimiter()
        var lines: [UInt64] = []
        for third in 0..<300 {
            let now = MonotonicTime(1_000_000_000) + .milliseconds(333) * Int64(third)
            if let suppressed = refusals.recordRefusal(of: NodeID(4), .wrongCluster, now: now) {
                lines.append(suppressed)
            }
        }
        // Within 100 seconds: at once, and then every 30 seconds.
        XCTAssertEqual(lines, [0, 90, 90, 90])
    }

    func testOtherNodesAndReasonsAreLoggedAtOnce() {
        var refusals = RefusalLogLimiter()
        let now = MonotonicTime(1)
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(4), .wrongCluster, now: now), 0)
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(4), .wrongNode, now: now), 0)
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(5), .wrongCluster, now: now), 0)
        XCTAssertNil(refusals.recordRefusal(of: NodeID(5), .wrongCluster, now: now))
    }

    func testRememberedRefusalsAreLimited() {
        var refusals = RefusalLogLimiter()
        for node in 0...UInt64(RefusalLogLimiter.capacity) {
            XCTAssertEqual(refusals.recordRefusal(of: NodeID(node), .wrongCluster, now: MonotonicTime(1)), 0)
        }
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: MonotonicTime(2)), 0)
        XCTAssertNil(refusals.recordRefusal(of: NodeID(16), .wrongCluster, now: MonotonicTime(2)))
    }

    /// A refusal that was logged again recently is not the oldest, even if it was the first.
    func testOldestRefusalIsForgottenFirst() {
        var refusals = RefusalLogLimiter()
        for node in 0..<UInt64(RefusalLogLimiter.capacity) {
            XCTAssertEqual(refusals.recordRefusal(of: NodeID(node), .wrongCluster, now: MonotonicTime(1)), 0)
        }
        let later = MonotonicTime(1) + RefusalLogLimiter.interval
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: later), 0)
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(99), .wrongCluster, now: later), 0)
        // The new refusal has replaced that of node 1.
        XCTAssertNil(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: later))
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(2), .wrongCluster, now: later), 0)
        XCTAssertEqual(refusals.recordRefusal(of: NodeID(1), .wrongCluster, now: later), 0)
    }
}
