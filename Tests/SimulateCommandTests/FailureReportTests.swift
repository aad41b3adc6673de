import Simulator
import TestSupport
import XCTest
import simulate

final class FailureReportTests: XCTestCase {
    func report(property: Property, nodes: Int, events: Int) -> [String] {
        var plan = Plan(seed: 99)
        plan.nodes = nodes
        var report = Report(plan: plan)
        let long = String(repeating: "words without end ", count: 40)
        report.violations = [
            Violation(
                property, detectedAt: 12_345_678_901, event: 4_711, by: "client 2",
                fact: "holds name-1 with token 17, \(long)", conflictingFact: "client 1 holds it with token 16, \(long)"
            )
        ]
        report.nodeSummaries = (1...nodes).map { "node \($0) follower \(long)" }
        report.activeFaults = (1...20).map { "#\($0) split \(long)" }
        let trace = (0..<events).map { index in
            TraceEvent(
                at: UInt64(index), event: UInt64(index), .client, process: nodes + index % 3, text: "says \(index)")
        }
        return FailureReport(report, events: trace, command: "simulate run 99").lines
    }

    func testReportFitsOnAScreen() {
        forEachCase([3, 5], [0, 5, 10_000]) { nodes, events in
            let lines = report(property: .mutualExclusion, nodes: nodes, events: events)
            XCTAssertLessThanOrEqual(lines.count, 25)
            assertAll(lines) { $0.count <= 110 }
            XCTAssertEqual(lines[0], "seed 99 profile quiet FAILED: safety")
            XCTAssertEqual(lines[1], "  property 11, mutual exclusion in true time, at 12.345678 s, event 4711")
            assertHasPrefix(lines[2], "  client 2 holds name-1 with token 17")
            assertAny(lines) { $0.hasPrefix("  but client 1 holds it with token 16") }
            XCTAssertEqual(lines.last, "  run again: simulate run 99")
            // Only events of the processes in the violation appear, newest last.
            assertNone(lines) { $0.contains("client 3") }
            // Events after the violation would hide its cause.
            if events > 100 { assertContains(lines[lines.count - 2], "says 4711") }
        }
    }

    func testStuckRunReportsWhatIsMissing() {
        var stuck = Report(plan: Plan(seed: 5))
        stuck.livenessFailures = ["no leader within 20 s of healing"]
        assertContains(FailureReport(stuck, events: [], command: "again").lines, "  no leader within 20 s of healing")
        assertHasSuffix(FailureReport(stuck, events: [], command: "again").lines[0], "FAILED: liveness")
    }
}
