import Testing
import simulate

struct DeterminismCheckTests {
    @Test func equalRunsMatch() {
        guard case .same(let hash, let events) = DeterminismCheck.compare([1, 2, 3], [1, 2, 3], final: [3, 3]) else {
            Issue.record("not the same")
            return
        }
        #expect(hash == 3 && events == 3)
    }

    @Test func firstDifferenceIsReported() {
        guard
            case .different(let index, let first, let second) = DeterminismCheck.compare(
                [1, 2, 3, 4], [1, 2, 7, 4], final: [4, 4])
        else {
            Issue.record("taken for the same")
            return
        }
        #expect(index == 2 && first == 3 && second == 7)
    }

    @Test func shorterRunDiffersAtItsEnd() {
        guard case .different(2, nil, 3) = DeterminismCheck.compare([1, 2], [1, 2, 3], final: [2, 3]) else {
            Issue.record("taken for the same")
            return
        }
        guard case .different(2, nil, nil) = DeterminismCheck.compare([1, 2], [1, 2], final: [2, 9]) else {
            Issue.record("the hash over all is not looked at")
            return
        }
    }
}
