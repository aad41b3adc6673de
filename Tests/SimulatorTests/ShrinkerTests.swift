import Simulator
import TestSupport
import XCTest

/// A plan fails here if it contains certain faults or processes.
final class ShrinkerTests: XCTestCase {
    var plan: Plan {
        var plan = Plan(seed: 11)
        plan.profile = .swarm
        plan.nodes = 5
        plan.core = [0, 1, 2]
        plan.clients = 9
        plan.work.names = 6
        plan.work.ttlAtMost = 9_000
        plan.network.tail = 400_000
        plan.clocks.ratePartsPerMillion = 9_000
        for number in 0..<120 {
            let kind = FaultKind.allCases[number % FaultKind.allCases.count]
            plan.faults.append(
                Fault(
                    number: number, kind: kind, at: 500 * number, lasts: 800, target: .processIndices([number % 5, 6]),
                    strength: 600))
        }
        return plan
    }

    func shrunk(violatedAt: Int? = nil, _ fails: @escaping (Plan) -> Bool) -> (plan: Plan, runs: Int) {
        XCTAssertTrue(fails(plan))
        var shrinker = Shrinker(plan, fails: fails)
        shrinker.shrink(violatedAt: violatedAt)
        XCTAssertTrue(fails(shrinker.smallest))
        return (shrinker.smallest, shrinker.runs)
    }

    func testOnlyRelevantFaultsRemain() {
        let (small, runs) = shrunk { plan in
            plan.faults.contains { $0.number == 7 && $0.lasts >= 100 }
                && plan.faults.contains { $0.number == 40 && $0.strength >= 200 }
        }
        XCTAssertEqual(small.faults.map(\.number), [7, 40])
        XCTAssertEqual(small.faults.map(\.lasts), [100, 1])
        XCTAssertEqual(small.faults.map(\.strength), [1, 300])
        assertAll(small.faults) {
            if case .processIndices(let processIndices) = $0.target { processIndices.count == 1 } else { false }
        }
        XCTAssertLessThanOrEqual(small.clients, 2)
        XCTAssertEqual(small.work.names, 1)
        XCTAssertEqual(small.nodes, 1)
        XCTAssertEqual(small.network, NetworkPlan())
        XCTAssertEqual(small.clocks, ClockPlan())
        XCTAssertEqual(small.work.ttlAtMost, WorkPlan().ttlAtMost)
        XCTAssertGreaterThan(small.faultDuration, 20_000)
        XCTAssertLessThan(small.faultDuration, 21_000)
        XCTAssertLessThan(runs, 200)
    }

    func testIndependentFailureLosesAllFaults() {
        let (small, runs) = shrunk { $0.clients >= 3 && $0.nodes >= 3 && $0.faultDuration >= 1_000 }
        assertEmpty(small.faults)
        XCTAssertEqual(small.clients, 3)
        XCTAssertEqual(small.nodes, 3)
        XCTAssertGreaterThanOrEqual(small.faultDuration, 1_000)
        XCTAssertLessThanOrEqual(small.faultDuration, 1_030)
        XCTAssertEqual(small.core, [0, 1, 2])
        XCTAssertLessThan(runs, 60)
    }

    func testFaultsAfterTheViolationAreRemovedFirst() {
        let (small, _) = shrunk(violatedAt: 10_250) { plan in
            // Every earlier fault is needed.
            (0...20).allSatisfy { number in plan.faults.contains { $0.number == number } }
        }
        XCTAssertEqual(small.faults.map(\.number), Array(0...20))
        XCTAssertLessThanOrEqual(small.faultDuration, 10_251)
    }

    func testClientFaultsKeepTheirTargets() {
        var plan = plan
        plan.faults = [
            Fault(number: 1, kind: .clientPause, at: 1, lasts: 5, target: .processIndices([4, 6])),
            Fault(number: 2, kind: .split, at: 1, lasts: 5, target: .processIndices([3]), others: [4]),
            Fault(number: 3, kind: .split, at: 1, lasts: 5, target: .processIndices([0]), others: [4, 7]),
        ]
        var shrinker = Shrinker(plan) { $0.clients >= 4 && $0.faults.contains { $0.number == 3 } && $0.nodes >= 3 }
        shrinker.shrink()
        // The second client has index 6 or higher at first, and index 4 with three nodes.
        XCTAssertEqual(shrinker.smallest.nodes, 3)
        XCTAssertEqual(shrinker.smallest.clients, 4)
        XCTAssertEqual(shrinker.smallest.faults.map(\.number), [3])
        XCTAssertEqual(shrinker.smallest.faults[0].others, [5])
    }

    func testTimeLimitReturnsTheSmallestPlan() {
        var left = 3
        var shrinker = Shrinker(plan, shouldStop: { left <= 0 }) { _ in
            left -= 1
            return true
        }
        shrinker.shrink()
        XCTAssertEqual(shrinker.runs, 3)
    }
}
