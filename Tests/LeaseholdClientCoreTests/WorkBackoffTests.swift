import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

final class WorkBackoffTests: XCTestCase {
    func testLimitDoublesUntilAnAttemptLasts() {
        forEachCase(0..<UInt64(20)) { (seed: UInt64) in
            var (backoff, random) = (WorkBackoff(), RandomSource(seed: seed))
            for limit: Int64 in [200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000] {
                let pause = backoff.recordFailure(after: .seconds(29), &random)
                XCTAssertGreaterThanOrEqual(pause, .milliseconds(limit / 2))
                XCTAssertLessThanOrEqual(pause, .milliseconds(limit))
            }
            let pause = backoff.recordFailure(after: .seconds(30), &random)
            XCTAssertLessThanOrEqual(pause, .milliseconds(200))
        }
    }
}
