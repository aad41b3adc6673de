import LeaseModel
import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class AuditLogTests: XCTestCase {
    private func text(_ log: AuditLog) -> String { String(decoding: log.lines.bytes, as: UTF8.self) }

    func testEntriesReplacedByASnapshotAreAGap() {
        var log = AuditLog(after: AuditPosition(index: 4))
        log.recordSnapshot(at: LogIndex(4), .none)
        XCTAssertEqual(text(log), "")
        log.recordSnapshot(at: LogIndex(90), .none)
        log.markPosition()
        XCTAssertEqual(text(log), "{\"gap\":[5,90]}\n{\"through\":90}\n")
        // Not all lines of the entry may have been written.
        log = AuditLog(after: AuditPosition(index: 4, lineCount: 1))
        log.recordSnapshot(at: LogIndex(4), .none)
        XCTAssertEqual(text(log), "{\"gap\":[4,4]}\n")
    }

    func testLinesBehindAStalledFileBecomeAGap() {
        var log = AuditLog(after: .start)
        log.recordSnapshot(at: LogIndex(9), .none)
        XCTAssertEqual(log.takeLines().after, LogIndex(0))
        log.recordSnapshot(at: LogIndex(12), .none)
        log.lines.bytes += [UInt8](repeating: 10, count: AuditLog.maxBytes)
        log.writeRefusals(now: TimeReading(monotonic: .zero, wall: .zero))
        XCTAssertGreaterThan(log.lines.bytes.count, AuditLog.maxBytes, "a burst may wait for a file that works")
        log.isStalled = true
        log.writeRefusals(now: TimeReading(monotonic: .zero, wall: .zero))
        XCTAssertEqual(text(log), "{\"gap\":[10,12]}\n")
        XCTAssertEqual(log.takeLines().after, LogIndex(9))
        XCTAssertEqual(log.violations(), [])
    }

    func testEndOfAFileShowsItsPosition() {
        let cases: [(text: String, index: UInt64, lineCount: Int?)] = [
            ("", 0, nil), ("{\"time\":1}\n", 0, nil), ("{\"index\":7,", 0, nil), ("{\"index\":7,}\n", 7, 1),
            ("{\"index\":6,}\n{\"index\":7,}\n{\"time\":1}\n{\"index\":7,}\n{\"index\":8,", 7, 2),
            ("{\"index\":6,}\n{\"through\":12}\n", 12, nil), ("{\"gap\":[3,15]}\n", 15, nil),
        ]
        forEachCase(cases) { text, index, lineCount in
            let position = AuditPosition(endOfFile: Array(text.utf8), isWholeFile: true)
            XCTAssertEqual(position, AuditPosition(index: index, lineCount: lineCount))
        }
    }

    /// The lines of an entry may begin before the part that was read.
    func testPartOfAFileMustShowAnEarlierEntry() {
        let lines = Array("dex\":7,}\n{\"index\":7,}\n{\"index\":7,}\n".utf8)
        XCTAssertNil(AuditPosition(endOfFile: lines, isWholeFile: false))
        let more = Array("dex\":5,}\n{\"index\":6,}\n{\"index\":7,}\n".utf8)
        XCTAssertEqual(AuditPosition(endOfFile: more, isWholeFile: false), AuditPosition(index: 7, lineCount: 1))
    }

    func testControlsAreEscaped() {
        var lines = AuditLineWriter()
        lines.begin()
        lines.add("name", "\u{9B}2J\u{202E}é\"")
        XCTAssertEqual(String(decoding: lines.bytes, as: UTF8.self), #"{"name":"\u009b2J\u202eé\"""#)
    }

    func testManyCallersShareALine() {
        var refusals = AuditedRefusals()
        var lines = AuditLineWriter()
        for number in 0..<1_000 { refusals.record("connect", address: "10.0.0.\(number)", note: "unknown") }
        refusals.write(to: &lines, now: TimeReading(monotonic: .zero, wall: .zero))
        let text = String(decoding: lines.bytes, as: UTF8.self).split(separator: "\n")
        XCTAssertEqual(text.count, AuditedRefusals.capacity + 1)
        XCTAssertEqual(
            text.last,
            #"{"time":"1970-01-01T00:00:00.000Z","address":"others","action":"connect","note":"unknown","count":936}"#)
    }
}
