import Foundation
import LeaseholdSystem
import Testing

/// Runs the Swift library through seeded faults. `Tests/LongChecks.md` says what a seed repeats.
///
/// The runs depend on the scheduling of tasks, so only the nightly step `swift-library-faults` enables the search.
struct FaultSearchTests {
    private static func setting(_ name: String) -> UInt64? {
        ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) }
    }

    @Test func seedDecidesThePlan() {
        #expect(SearchPlan(seed: 1) == SearchPlan(seed: 1))
        #expect(SearchPlan(seed: 1) != SearchPlan(seed: 2))
    }

    @Test(.enabled(if: setting("FAULT_SEARCH_SEED") != nil)) func libraryKeepsItsPromisesUnderFaults() async throws {
        let first = try #require(Self.setting("FAULT_SEARCH_SEED"))
        let count = Self.setting("FAULT_SEARCH_COUNT") ?? 1
        var bodies: [SearchPlan.Method] = []
        for seed in first..<first + count {
            // Standard error is not buffered, so the log names the seed even after a crash.
            FileHandle.standardError.write(Data("seed \(seed)\n".utf8))
            let plan = SearchPlan(seed: seed)
            let run = SearchRun()
            do { try await run.run(plan) } catch {
                for (index, step) in plan.steps.enumerated() {
                    print("step \(index), client \(step.client): \(step.action), then \(step.pause)")
                }
                Issue.record("seed \(seed): \(error)")
                return
            }
            bodies += run.workload.observations.withLock { $0.bodies.map(\.method) }
        }
        for method in SearchPlan.Method.allCases {
            let bodyCount = bodies.count { $0 == method }
            print("\(method): \(bodyCount) bodies")
            if count >= 10 { #expect(bodyCount > 0, "the search has never run a body of \(method)") }
        }
    }
}
