import LeaseholdBase
import LeaseholdReplica
import LeaseholdServer
import Testing

struct RefusalLogTests {
    @Test func refusalsWithinASecondAreCountedInTheNextLine() {
        var log = RefusalLog()
        let messages = [0, 1, 999, 1_000, 2_000].map {
            log.line(for: "refused", now: MonotonicTime(1) + .milliseconds($0))?.message
        }
        #expect(messages == ["refused", nil, nil, "refused (2 similar messages suppressed)", "refused"])
    }
}
