import LeaseholdBase
import XCTest

@testable import LeaseholdClientCore

final class CircuitBreakerTests: XCTestCase {
    private func time(_ milliseconds: UInt64) -> MonotonicTime { MonotonicTime(milliseconds * 1_000_000) }

    /// Returns a breaker that three failures have opened, and when it admits the next request.
    private func opened() throws -> (CircuitBreaker, MonotonicTime) {
        var breaker = CircuitBreaker()
        var random = RandomSource(seed: 1)
        for _ in 1...CircuitBreaker.threshold {
            XCTAssertTrue(breaker.wouldAdmit(now: time(1)))
            breaker.recordFailure(now: time(1), &random)
        }
        let until = try XCTUnwrap(breaker.admitsAt)
        return (breaker, until)
    }

    func testThreeFailuresOpenTheBreakerAndAnAnswerClosesIt() throws {
        var (breaker, until) = try opened()
        XCTAssertFalse(breaker.wouldAdmit(now: time(2)))
        XCTAssertTrue(breaker.wouldAdmit(now: until))
        breaker.recordSuccess()
        XCTAssertTrue(breaker.wouldAdmit(now: time(2)))
        XCTAssertNil(breaker.admitsAt)
    }

    func testHalfOpenBreakerAdmitsOneRequest() throws {
        var (breaker, until) = try opened()
        let (first, second) = (
            breaker.admit(now: until, waiting: .seconds(1)), breaker.admit(now: until, waiting: .seconds(1))
        )
        XCTAssertTrue(first)
        XCTAssertFalse(second)
        var random = RandomSource(seed: 2)
        breaker.recordFailure(now: until, &random)
        XCTAssertFalse(breaker.wouldAdmit(now: until))
    }

    /// The probe may be abandoned or lose its connection, and never report a result.
    func testLostProbeBlocksTheBreakerOnlyForItsTimeout() throws {
        var (breaker, until) = try opened()
        let isAdmitted = breaker.admit(now: until, waiting: .seconds(1))
        XCTAssertTrue(isAdmitted)
        XCTAssertEqual(breaker.admitsAt, until + .seconds(1))
        XCTAssertFalse(breaker.wouldAdmit(now: until + .milliseconds(999)))
        let isNextAdmitted = breaker.admit(now: until + .seconds(1), waiting: .seconds(1))
        XCTAssertTrue(isNextAdmitted)
    }
}
