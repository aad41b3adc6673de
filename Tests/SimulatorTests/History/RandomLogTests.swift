import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Applies random logs to two state machines with different hash seeds and to the reference model.
final class RandomLogTests: XCTestCase {
    private static let seeds: UInt64 = searchSize(debug: 2, optimized: 3_000)

    func testStateMachineMatchesModel() {
        var coverage = LogCoverage()
        for seed in 0..<Self.seeds {
            var run = ModelRun(seed: seed)
            for _ in 0..<120 where run.differences.isEmpty { run.step() }
            run.finish()
            coverage.add(run.coverage)
            guard run.differences.isEmpty else {
                XCTFail("seed \(seed): \(run.differences.joined(separator: "; "))")
                return
            }
        }
        // Few logs do not reach every case.
        guard Self.seeds >= 3_000 else { return }
        XCTAssertEqual(coverage.missing, [], "random logs must reach every case")
    }
}

/// The cases that random logs have reached.
struct LogCoverage {
    var seen: [String: Int] = [:]
    var marks = MarkSet<StateMachineMark>()

    static let expected = [
        "acquired", "duplicate acquired", "duplicate ended", "renewed", "released", "released expired", "cancelled",
        "cancelled remembered", "cancelled without effect", "cancelled after end", "updated", "settings", "held",
        "ended",
        "request_expired", "key_reused", "overloaded", "claim_unknown", "usage", "name_invalid", "holder_invalid",
        "ttl_out_of_range", "capacity_mismatch", "not_waiting", "transfer_blocked", "event expired", "many expirations",
        "frozen",
        "snapshot",
        "snapshot abandoned",
        "deadline saved", "lease saved", "snapshot loaded", "restore", "quarantined", "event restored",
        "duplicate restored",
        "acquired waiting", "duplicate waiting", "duplicate ending", "renewed waiting", "renewed ending",
        "state_full", "quota", "quota_exceeded", "forced end scheduled", "forced end", "transferred",
        "event revoked",
        "event granted to waiter", "already_done", "quarantine ended", "job forgotten", "job overdue",
        "attempts_exhausted", "rights", "denied", "budget_exceeded", "budget_invalid",
    ]

    var missing: [String] {
        Self.expected.filter { seen[$0] == nil }
            // The tests of rights free a slot for a waiter that has lost its right. Random logs rarely do.
            + StateMachineMark.allCases.filter { !marks.contains($0) && $0 != .waiterWithoutRight }.map { "\($0)" }
    }

    mutating func add(_ other: LogCoverage) {
        for name in Self.expected { if let count = other.seen[name] { seen[name, default: 0] += count } }
        marks.formUnion(other.marks)
    }

    mutating func note(_ name: String) { seen[name, default: 0] += 1 }
}
