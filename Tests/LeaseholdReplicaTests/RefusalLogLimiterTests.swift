import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Testing

/// How often refusals are logged.
struct RefusalLogLimiterTests {
    @Test func repeatedRefusalIsLoggedOncePerInterval() {
        var refusals = RefusalLogLimiter()
        var lines: [UInt64] = []
        for third in 0..<300 {
            let now = MonotonicTime(1_000_000_000) + .milliseconds(333) * Int64(third)
            if let suppressed = refusals.recordRefusal(of: NodeID(4), .wrongCluster, now: now) {
                lines.append(suppressed)
            }
        }
        // Within 100 seconds: at once, and then every 30 seconds.
        #expect(lines == [0, 90, 90, 90])
    }

    @Test func otherNodesAndReasonsAreLoggedAtOnce() {
        var refusals = RefusalLogLimiter()
        let now = MonotonicTime(1)
        #expect(refusals.recordRefusal(of: NodeID(4), .wrongCluster, now: now) == 0)
        #expect(refusals.recordRefusal(of: NodeID(4), .wrongNode, now: now) == 0)
        #expect(refusals.recordRefusal(of: NodeID(5), .wrongCluster, now: now) == 0)
        #expect(refusals.recordRefusal(of: NodeID(5), .wrongCluster, now: now) == nil)
    }

    @Test func rememberedRefusalsAreLimited() {
        var refusals = RefusalLogLimiter()
        for node in 0...UInt64(RefusalLogLimiter.capacity) {
            #expect(refusals.recordRefusal(of: NodeID(node), .wrongCluster, now: MonotonicTime(1)) == 0)
        }
        #expect(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: MonotonicTime(2)) == 0)
        #expect(refusals.recordRefusal(of: NodeID(16), .wrongCluster, now: MonotonicTime(2)) == nil)
    }

    /// A refusal that was logged again recently is not the oldest, even if it was the first.
    @Test func oldestRefusalIsForgottenFirst() {
        var refusals = RefusalLogLimiter()
        for node in 0..<UInt64(RefusalLogLimiter.capacity) {
            #expect(refusals.recordRefusal(of: NodeID(node), .wrongCluster, now: MonotonicTime(1)) == 0)
        }
        let later = MonotonicTime(1) + RefusalLogLimiter.interval
        #expect(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: later) == 0)
        #expect(refusals.recordRefusal(of: NodeID(99), .wrongCluster, now: later) == 0)
        // The new refusal has replaced that of node 1.
        #expect(refusals.recordRefusal(of: NodeID(0), .wrongCluster, now: later) == nil)
        #expect(refusals.recordRefusal(of: NodeID(2), .wrongCluster, now: later) == 0)
        #expect(refusals.recordRefusal(of: NodeID(1), .wrongCluster, now: later) == 0)
    }
}
