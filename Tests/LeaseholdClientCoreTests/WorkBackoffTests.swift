import LeaseholdBase
import LeaseholdClientCore
import Testing

struct WorkBackoffTests {
    @Test(arguments: 0..<UInt64(20)) func limitDoublesUntilAnAttemptLasts(seed: UInt64) {
        var (backoff, random) = (WorkBackoff(), RandomSource(seed: seed))
        for limit: Int64 in [200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000] {
            let pause = backoff.recordFailure(after: .seconds(29), &random)
            #expect(pause >= .milliseconds(limit / 2) && pause <= .milliseconds(limit))
        }
        let pause = backoff.recordFailure(after: .seconds(30), &random)
        #expect(pause <= .milliseconds(200))
    }
}
