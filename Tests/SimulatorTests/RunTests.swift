import LeaseholdBase
import Simulator
import TestSupport
import XCTest

/// Whole runs take seconds in an unoptimised build, so there are few. `simulate` runs thousands of seeds.
final class RunTests: XCTestCase {
    /// Runs a plan up to an event.
    private func run(_ plan: Plan, until event: UInt64, recorder: TraceRecorder? = nil) -> Report {
        var run = Run(plan)
        run.abort = Run.Abort(event: event, reason: "was ended by the test")
        return run.run(recorder: recorder)
    }

    func testClientsShareLeasesWithoutFaults() throws {
        try skipUnlessOptimized()
        let report = Run(Plan(profile: .quiet, seed: 1, faultDuration: 10_000)).run()
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.livenessFailures, [])
        XCTAssertEqual(report.statistics.elections, 1)
        XCTAssertGreaterThan(report.statistics.tenures, 5)
        XCTAssertGreaterThan(report.statistics.acceptedWrites, 5)
    }

    func testFaultyRunPasses() {
        let report = Run(Plan(profile: .smoke, seed: 1, faultDuration: 4_000)).run()
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.livenessFailures, [])
        XCTAssertGreaterThan(report.statistics.elections, 0)
    }

    func testRunsAreDeterministicAndIndependentOfRecorders() {
        let plan = Plan(profile: .swarm, seed: 42, faultDuration: 3_000)
        let recorder = TraceRecorder(keepsHashes: true)
        let (first, second) = (run(plan, until: 4_000), run(plan, until: 4_000, recorder: recorder))
        XCTAssertEqual(first.hash, second.hash)
        XCTAssertEqual(first.statistics, second.statistics)
        XCTAssertEqual(recorder.hashes.count, 3_999)
        XCTAssertGreaterThan(recorder.events.count, 1_000)
    }

    /// The event that would trap is not reached, and everything before it is reported.
    func testAbortedRunIsIdenticalUntilItsEnd() throws {
        let plan = Plan(profile: .swarm, seed: 42, faultDuration: 5_000)
        let (whole, part) = (TraceRecorder(), TraceRecorder())
        _ = run(plan, until: 1_500, recorder: whole)
        var run = Run(plan)
        run.abort = Run.Abort(event: 900, reason: "was killed")
        // The abort is reported even if internal invariants are disabled.
        run.disabledProperties = [.moduleInvariants]
        var begun: [UInt64] = []
        part.beforeEvent = { begun.append($0) }
        let report = run.run(recorder: part)
        let violation = try XCTUnwrap(report.violations.first)
        XCTAssertEqual(violation.property, .moduleInvariants)
        XCTAssertEqual(violation.event, 900)
        XCTAssertEqual(violation.fact, "was killed")
        XCTAssertEqual(report.livenessFailures, [])
        XCTAssertEqual(report.statistics.events, 900)
        XCTAssertEqual(begun, Array(1...899))
        XCTAssertEqual(part.events, whole.events.filter { $0.event < 900 })
        XCTAssertGreaterThan(part.events.count, 100)
    }

    /// Random choices are keyed, so a removed fault changes nothing before its start.
    func testRemovedFaultChangesNothingBeforeIt() throws {
        try skipUnlessOptimized()
        let plan = Plan(profile: .swarm, seed: 9, faultDuration: 3_000)
        let last = try XCTUnwrap(plan.faults.last)
        var without = plan
        without.faults.removeLast()
        let (one, other) = (TraceRecorder(), TraceRecorder())
        _ = run(plan, until: 5_000, recorder: one)
        _ = run(without, until: 5_000, recorder: other)
        let before = UInt64(last.at) * 1_000_000
        assertAny(one.events) { $0.at > before }
        assertAny(other.events) { $0.at > before }
        let first = one.events.filter { $0.at < before }.map(\.text)
        XCTAssertGreaterThan(first.count, 500)
        XCTAssertEqual(first, other.events.filter { $0.at < before }.map(\.text))
    }
}
