import LeaseholdBase
import Testing

@testable import LeaseholdClientCore

struct CircuitBreakerTests {
    private func time(_ milliseconds: UInt64) -> MonotonicTime { MonotonicTime(milliseconds * 1_000_000) }

    /// Returns a breaker that three failures have opened, and when it admits the next request.
    private func opened() throws -> (CircuitBreaker, MonotonicTime) {
        var breaker = CircuitBreaker()
        var random = RandomSource(seed: 1)
        for _ in 1...CircuitBreaker.threshold {
            #expect(breaker.wouldAdmit(now: time(1)))
            breaker.recordFailure(now: time(1), &random)
        }
        let until = try #require(breaker.admitsAt)
        return (breaker, until)
    }

    @Test func threeFailuresOpenTheBreakerAndAnAnswerClosesIt() throws {
        var (breaker, until) = try opened()
        #expect(!breaker.wouldAdmit(now: time(2)) && breaker.wouldAdmit(now: until))
        breaker.recordSuccess()
        #expect(breaker.wouldAdmit(now: time(2)) && breaker.admitsAt == nil)
    }

    @Test func halfOpenBreakerAdmitsOneRequest() throws {
        var (breaker, until) = try opened()
        let (first, second) = (
            breaker.admit(now: until, waiting: .seconds(1)), breaker.admit(now: until, waiting: .seconds(1))
        )
        #expect(first && !second)
        var random = RandomSource(seed: 2)
        breaker.recordFailure(now: until, &random)
        #expect(!breaker.wouldAdmit(now: until))
    }

    /// The probe may be abandoned or lose its connection, and never report a result.
    @Test func lostProbeBlocksTheBreakerOnlyForItsTimeout() throws {
        var (breaker, until) = try opened()
        let isAdmitted = breaker.admit(now: until, waiting: .seconds(1))
        #expect(isAdmitted && breaker.admitsAt == until + .seconds(1))
        #expect(!breaker.wouldAdmit(now: until + .milliseconds(999)))
        let isNextAdmitted = breaker.admit(now: until + .seconds(1), waiting: .seconds(1))
        #expect(isNextAdmitted)
    }
}
