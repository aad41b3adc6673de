import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Enumerates all states that a crash can leave, at every point of small workloads.
final class CrashStateTests: XCTestCase {
    private static let segmentBytes = 1024

    /// Recovers from a disk image and checks that the result is between the acknowledged and the submitted state.
    /// Another recovery, and one after another crash, must give the same result.
    private func check(_ image: SimulatedDisk, _ harness: JournalHarness, _ allowed: ClosedRange<Int>) throws {
        var disk = image
        let found = try recover(&disk)
        let expected = harness.states[allowed]
        try require(expected.contains(found), "\(found.entries.count) entries, requests \(allowed) were possible")
        let again = try recover(&disk)
        disk = disk.durableCopy()
        let afterCrash = try recover(&disk)
        try requireEqual(again, found)
        try requireEqual(afterCrash, found)
    }

    private func recover(_ disk: inout SimulatedDisk) throws -> Recovered {
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &disk, node: JournalHarness.node,
            configuration: JournalHarness.configuration(segmentBytes: Self.segmentBytes), seed: 5,
            visitor: &visitor)
        return visitor
    }

    /// Requests with all kinds of records that fill several segments.
    private func workload() -> [Request] {
        [
            Request(term: Term(1), votedFor: NodeID(1)),
            Request(entries: [Request.item(1, 1, [1, 2, 3])]),
            Request(entries: (2...5).map { Request.item($0, 1, [UInt8](repeating: 5, count: 30)) }),
            Request(
                term: Term(2), votedFor: NodeID(3), truncateAfter: LogIndex(3),
                entries: (4...6).map { Request.item($0, 2, [UInt8](repeating: 6, count: 20)) }),
            Request(entries: [Request.item(7, 2, [UInt8](repeating: 7, count: 200))]),
            Request(term: Term(3), votedFor: nil, truncateAfter: LogIndex(1)),
            Request(entries: [Request.item(2, 3, [9])]),
            Request(entries: (3...9).map { Request.item($0, 3, [UInt8](repeating: 3, count: 40)) }),
            Request(truncateAfter: LogIndex(8), entries: [Request.item(9, 4, [4])]),
        ]
    }

    /// Simulates all possible crashes at this point. Returns their number.
    private func crash(_ harness: JournalHarness) throws -> Int {
        let allowed = Int(harness.journal.flushed.rawValue)...Int(harness.journal.submitted.rawValue)
        let images = harness.disk.crashImages(.fine)
        for image in images.sampled(from: images.count) { try check(image, harness, allowed) }
        // If only the process is killed, no written data is lost.
        try check(harness.disk, harness, allowed)
        return images.count
    }

    /// Performs all effects, with all possible crashes after each.
    private func performAllWithCrashes(_ harness: inout JournalHarness) throws -> Int {
        var images = 0
        while harness.performOne() { images += try crash(harness) }
        return images
    }

    func testAcknowledgedRequestsSurviveAnyCrash() throws {
        var harness = try JournalHarness(segmentBytes: Self.segmentBytes)
        var images = 0
        for (step, request) in workload().enumerated() {
            harness.append(request)
            // Every third batch contains two requests.
            if step % 3 == 2 { continue }
            harness.submit()
            images += try performAllWithCrashes(&harness)
            if step % 2 == 1 {
                harness.now = harness.now + .milliseconds(10)
                harness.journal.tick(now: harness.now, into: &harness.effects)
                images += try performAllWithCrashes(&harness)
            }
        }
        harness.journal.stop(now: harness.now, into: &harness.effects)
        images += try performAllWithCrashes(&harness)
        XCTAssertTrue(harness.journal.isStopped)
        XCTAssertGreaterThanOrEqual(harness.journal.segments.count, 3)
        assertEmpty(harness.violations)
        XCTAssertGreaterThan(images, 2000, "\(images) images")
    }

    func testCrashDuringRecoveryLeavesOneLastSegment() throws {
        var harness = try JournalHarness(segmentBytes: Self.segmentBytes)
        for request in workload().dropLast() {
            harness.append(request)
            harness.flush()
        }
        let flushed = harness.states.count - 1
        var states: [(SimulatedDisk, ClosedRange<Int>)] = [(harness.disk, flushed...flushed)]
        // Remove the unused preallocated segment.
        var clean = harness
        clean.stop()
        states.append((clean.disk, flushed...flushed))
        harness.append(workload()[8])
        harness.submit()
        _ = harness.performOne()
        states.append((harness.disk, flushed...flushed + 1))
        states += harness.disk.crashImages(.coarse).map { ($0, flushed...flushed + 1) }

        for (disk, allowed) in states {
            for calls in 0..<20 {
                var interrupted = disk
                interrupted.script.count = 0
                interrupted.script.failsAfter = calls
                let isWhole = (try? recover(&interrupted)) != nil
                for var image in interrupted.crashImages(.coarse).sampled(from: calls) {
                    image.script.count = 0
                    let segments = image.fileNames.filter { $0.hasSuffix(".seg") }
                    try requireEqual(segments.count, harness.journal.segments.count)
                    try check(image, harness, allowed)
                }
                var killed = interrupted
                killed.script.failsAfter = .max
                try check(killed, harness, allowed)
                if isWhole { break }
                try require(calls < 19, "recovery does not end")
            }
        }
    }

    func testInterruptedInitializationCanBeRepeated() throws {
        let configuration = JournalHarness.configuration(segmentBytes: Self.segmentBytes)
        let identity = DirectoryIdentity(node: JournalHarness.node, incarnation: JournalHarness.incarnation)
        for calls in 0..<20 {
            var disk = SimulatedDisk()
            disk.script.failsAfter = calls
            let isWhole =
                (try? JournalDirectory.initialize(on: &disk, identity: identity, configuration: configuration, seed: 3))
                != nil
            for var image in disk.crashImages(.coarse) {
                if try JournalDirectory.identity(on: &image) == nil {
                    try require(!isWhole, "a completed operation was lost")
                    try JournalDirectory.initialize(
                        on: &image, identity: identity, configuration: configuration, seed: 4)
                }
                let found = try recover(&image)
                try requireEqual(found, Recovered())
            }
            if isWhole { return }
        }
        XCTFail("the call count never reached the end")
    }

    func testRecoveryMakesAnInterruptedInitializationDurable() throws {
        let configuration = JournalHarness.configuration(segmentBytes: Self.segmentBytes)
        let identity = DirectoryIdentity(node: JournalHarness.node, incarnation: JournalHarness.incarnation)
        for calls in 0..<20 {
            var disk = SimulatedDisk()
            disk.script.failsAfter = calls
            let isWhole =
                (try? JournalDirectory.initialize(on: &disk, identity: identity, configuration: configuration, seed: 3))
                != nil
            // Only the process has ended. Its writes are visible, but not all are durable.
            disk.script = DiskCallScript()
            disk.endProcess()
            if try JournalDirectory.identity(on: &disk) == nil {
                try JournalDirectory.initialize(on: &disk, identity: identity, configuration: configuration, seed: 4)
            }
            _ = try recover(&disk)
            var afterCrash = disk.durableCopy()
            try requireEqual(try JournalDirectory.identity(on: &afterCrash), identity, "\(calls) calls")
            XCTAssertEqual(try recover(&afterCrash), Recovered())
            if isWhole { return }
        }
        XCTFail("the call count never reached the end")
    }
}
