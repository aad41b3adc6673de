import Testing

@testable import Leasehold

/// The delays after errors of a leader's body.
struct ErrorPolicyTests {
    @Test func delayLimitDoublesUpToTheLongest() throws {
        var longest = [Duration](repeating: .zero, count: 6)
        for seed in 0..<UInt64(100) {
            var failures = ErrorPolicy.Failures(.retry(from: .seconds(1), upTo: .seconds(8)), seed: seed)
            for index in longest.indices {
                let delay = failures.record(after: .zero)
                longest[index] = max(longest[index], try #require(delay))
            }
        }
        for (delay, limit) in zip(longest, [1, 2, 4, 8, 8, 8].map { Duration.seconds($0) }) {
            #expect(delay > limit / 2 && delay <= limit)
        }
    }

    @Test func longRunResetsTheCountAndTheDelay() {
        for seed in 0..<UInt64(100) {
            var failures = ErrorPolicy.Failures(
                .retry(from: .seconds(1), upTo: .seconds(8), maxFailures: 3), seed: seed)
            let delays = [0, 0, 9, 0, 0].map { failures.record(after: .seconds($0)) }
            #expect(delays.map { $0 != nil } == [true, true, true, true, false])
            #expect(delays[2].map { $0 <= .seconds(1) } == true)
        }
    }
}
