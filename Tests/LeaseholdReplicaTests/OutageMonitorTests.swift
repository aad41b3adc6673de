import LeaseholdBase
import LeaseholdReplica
import XCTest

final class OutageMonitorTests: XCTestCase {
    /// Samples the log once a second for eleven seconds.
    private func isStalled(_ log: (UInt64) -> (committed: UInt64, last: UInt64)) -> Bool {
        var monitor = OutageMonitor()
        for second in UInt64(0)...10 {
            let (committed, last) = log(second)
            let now = MonotonicTime.zero + .seconds(Int64(second))
            monitor.recordLog(committed: LogIndex(committed), last: LogIndex(last), now: now)
        }
        return monitor.isCommitStalled(at: LogIndex(log(10).committed), now: .zero + .seconds(10))
    }

    func testEntriesThatWaitForTenSecondsAreAStall() { XCTAssertTrue(isStalled { (5, 6 + $0) }) }

    func testSlowCommitsAreNoStall() { XCTAssertFalse(isStalled { ($0 / 8, 100) }) }

    func testIdleTimeDoesNotCount() { XCTAssertFalse(isStalled { (5, $0 < 9 ? 5 : 6) }) }
}
