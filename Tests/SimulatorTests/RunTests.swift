import LeaseholdBase
import Simulator
import Testing

/// Whole runs take seconds in an unoptimised build, so there are few. `simulate` runs thousands of seeds.
struct RunTests {
    /// Runs a plan up to an event.
    private func run(_ plan: Plan, until event: UInt64, recorder: TraceRecorder? = nil) -> Report {
        var run = Run(plan)
        run.abort = Run.Abort(event: event, reason: "was ended by the test")
        return run.run(recorder: recorder)
    }

    @Test func clientsShareLeasesWithoutFaults() {
        let report = Run(Plan(profile: .quiet, seed: 1, faultDuration: 10_000)).run()
        #expect(report.violations == [] && report.livenessFailures == [])
        #expect(
            report.statistics.elections == 1 && report.statistics.tenures > 5 && report.statistics.acceptedWrites > 5)
    }

    @Test func faultyRunPasses() {
        let report = Run(Plan(profile: .smoke, seed: 1, faultDuration: 4_000)).run()
        #expect(report.violations == [] && report.livenessFailures == [])
        #expect(report.statistics.elections > 0)
    }

    @Test func runsAreDeterministicAndIndependentOfRecorders() {
        let plan = Plan(profile: .swarm, seed: 42, faultDuration: 3_000)
        let recorder = TraceRecorder(keepsHashes: true)
        let (first, second) = (run(plan, until: 4_000), run(plan, until: 4_000, recorder: recorder))
        #expect(first.hash == second.hash && first.statistics == second.statistics)
        #expect(recorder.hashes.count == 3_999 && recorder.events.count > 1_000)
    }

    /// The event that would trap is not reached, and everything before it is reported.
    @Test func abortedRunIsIdenticalUntilItsEnd() throws {
        let plan = Plan(profile: .swarm, seed: 42, faultDuration: 5_000)
        let (whole, part) = (TraceRecorder(), TraceRecorder())
        _ = run(plan, until: 1_500, recorder: whole)
        var run = Run(plan)
        run.abort = Run.Abort(event: 900, reason: "was killed")
        // The abort is reported even if internal invariants are disabled.
        run.disabledProperties = [0]
        var begun: [UInt64] = []
        part.beforeEvent = { begun.append($0) }
        let report = run.run(recorder: part)
        let violation = try #require(report.violations.first)
        #expect(violation.property == 0 && violation.event == 900 && violation.fact == "was killed")
        #expect(report.livenessFailures == [] && report.statistics.events == 900 && begun == Array(1...899))
        #expect(part.events == whole.events.filter { $0.event < 900 } && part.events.count > 100)
    }

    /// Random choices are keyed, so a removed fault changes nothing before its start.
    @Test func removedFaultChangesNothingBeforeIt() throws {
        let plan = Plan(profile: .swarm, seed: 9, faultDuration: 3_000)
        let last = try #require(plan.faults.last)
        var without = plan
        without.faults.removeLast()
        let (one, other) = (TraceRecorder(), TraceRecorder())
        _ = run(plan, until: 5_000, recorder: one)
        _ = run(without, until: 5_000, recorder: other)
        let before = UInt64(last.at) * 1_000_000
        #expect(one.events.contains { $0.at > before } && other.events.contains { $0.at > before })
        let first = one.events.filter { $0.at < before }.map(\.text)
        #expect(first.count > 500)
        #expect(first == other.events.filter { $0.at < before }.map(\.text))
    }
}
