import Foundation
import LeaseholdBase
import Simulator
import TestSupport
import XCTest
import simulate

final class ScenarioTests: XCTestCase {
    private func scenario(_ text: String) throws -> Scenario { try Scenario(JSON(parsing: Array(text.utf8)[...])) }

    private func run(_ faults: String, duration: String = "3s", recorder: TraceRecorder? = nil) throws -> Report {
        let text = #"{"clients": [{"ttl": "1s"}], "duration": "\#(duration)", "faults": [\#(faults)]}"#
        return Run(Plan(try scenario(text), seed: 1)).run(recorder: recorder)
    }

    func testAllMistakesAreReportedWithTheirPlacesAndTheValidValues() {
        let text = #"""
            {"nodes": 9, "duration": "5s", "clients": [{"name": "leader", "tll": "5s"}], "faults": [
                {"at": 3, "hung-disk": "holder"}, {"at": "6s", "split": "leader"}, {"at": "3s", "slow-disk": "node 1"}]}
            """#
        XCTAssertThrowsError(try scenario(text)) { error in
            let messages = (error as? Scenario.Mistakes)?.messages ?? []
            XCTAssertEqual(
                messages.map { $0.prefix { $0 != " " } },
                [
                    "nodes", "clients[0].tll", "clients[0].name", "faults[0].at", "faults[0].hung-disk", "faults[1]",
                    "faults[1].at", "faults[2].takes",
                ])
            assertContains(messages.joined(), #"one of "leader", "follower", "node 1""#)
        }
    }

    func testOnlyTheWrittenFaultHappensAndAnOutageIsNoFailure() throws {
        let recorder = TraceRecorder()
        let report = try run(#"{"at": "2s", "crash": ["follower", "follower"]}"#, duration: "5s", recorder: recorder)
        XCTAssertEqual(recorder.events.filter { $0.kind == .faultBegan }.map(\.at), [2_000_000_000])
        XCTAssertEqual(report.story?.targets.map(\.count), [2])
        XCTAssertEqual(report.verdict, .passed)
        assertContains(ScenarioReport.lines(of: report).joined(), "outage: ")
        assertContains(2_000...3_000, report.story?.leases.first?.timeWithoutHolder ?? 0)
    }

    func testFaultWithoutATargetIsNotDropped() throws {
        let report = try run(#"{"at": "2s", "crash": "nodes"}, {"at": "2.5s", "pause": "leader"}"#)
        assertContains(report.story?.obstacle ?? "", "faults[1] cannot begin at 2.5 s")
        XCTAssertFalse(ScenarioReport.lines(of: report).joined().contains("PASSED"))
    }

    func testCrashedClientReturnsAndHoldsAgain() throws {
        let report = try run(#"{"at": "2s", "until": "2.2s", "crash": "holder"}"#, duration: "4s")
        XCTAssertEqual(report.story?.lines.count { $0.text.hasPrefix("client 1 holds") }, 2)
    }

    func testDelayOfAllNodesAffectsTheLinksBetweenThem() throws {
        for otherSide in ["", #", "with": "nodes""#] {
            let fault = #"{"at": "2s", "delayed-packets": "nodes", "up-to": "10s"\#(otherSide)}"#
            assertContains(ScenarioReport.lines(of: try run(fault, duration: "5s")).joined(), "steps down")
        }
    }

    func testProcessThatOneSideOfAPartitionNamesLeavesTheGroupOnTheOtherSide() throws {
        let cases = [
            (sides: #""partition": "nodes", "from": "leader""#, targetCount: 2, hasElection: true),
            (sides: #""partition": "leader", "from": "nodes""#, targetCount: 1, hasElection: true),
            (sides: #""partition": "nodes", "from": "nodes""#, targetCount: 3, hasElection: true),
            (sides: #""partition": "nodes", "from": "follower""#, targetCount: 2, hasElection: false),
            (sides: #""partition": "follower", "from": "nodes""#, targetCount: 1, hasElection: false),
        ]
        for (sides, targetCount, hasElection) in cases {
            let report = try run(#"{"at": "2s", \#(sides)}"#, duration: "4s")
            XCTAssertEqual(report.story?.targets.map(\.count), [targetCount], sides)
            XCTAssertEqual(ScenarioReport.lines(of: report).joined().contains("steps down"), hasElection, sides)
        }
    }

    func testClusterWithoutReachableClientsIsIdleAndHasNoOutage() throws {
        let story = ScenarioReport.lines(of: try run(#"{"at": "2s", "partition": "nodes"}"#, duration: "6s")).joined()
        assertContains(story, "client 1 loses job")
        assertNotContains(story, "outage")
    }

    func testRetransmissionsBackOffWhileTheLossLasts() throws {
        let recorder = TraceRecorder()
        let fault = #"{"at": "2s", "until": "4s", "lost-packets": "nodes", "share": "50%"}"#
        _ = try run(fault, duration: "4s", recorder: recorder)
        let longestDelay = recorder.events.filter { $0.kind == .sent }.map(\.value).max() ?? 0
        // A packet that is lost four times waits for 0.2 + 0.4 + 0.8 + 1.6 s. By then, the fault has ended.
        assertContains(3_000_000_000...3_100_000_000, longestDelay)
    }

    func testTimelineHasTheNameTheStoryAndTheRefusedWrites() throws {
        let clients = #"[{"ttl": "1s"}, {"ttl": "1s"}]"#
        let faults = #"[{"at": "2s", "until": "4s", "pause": "holder"}]"#
        var paused = try scenario(#"{"clients": \#(clients), "duration": "5s", "faults": \#(faults)}"#)
        paused.name = "paused-holder"
        let recorder = TraceRecorder()
        let report = Run(Plan(paused, seed: 1)).run(recorder: recorder)
        let timeline = TimelineBuilder.timeline(of: report, recorder: recorder, command: "")
        XCTAssertEqual(timeline.title, "paused-holder, seed 1")
        XCTAssertEqual(timeline.story?.lines.count(where: \.isFault), 2)
        XCTAssertEqual(timeline.refusedWrites.map { $0[0] }, [3])
        assertContains(4_000_000...4_010_000, timeline.refusedWrites.first?[1] ?? 0)
    }

    func testGuideShowsTheStoredStory() throws {
        let top = URL(fileURLWithPath: #filePath).appendingPathComponent("../../..").standardized
        func read(_ path: String) throws -> String {
            try String(contentsOf: top.appending(path: path), encoding: .utf8)
        }
        let story = try read("Simulation/Scenarios/paused-holder.txt")
        let guide = try read("Simulation/Scenarios/README.md")
        assertContains(guide, try read("Simulation/Scenarios/paused-holder.json"))
        assertContains(guide, story)
    }
}
