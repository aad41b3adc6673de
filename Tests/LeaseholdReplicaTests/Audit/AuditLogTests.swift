import LeaseModel
import LeaseholdBase
import Raft
import Testing

@testable import LeaseholdReplica

struct AuditLogTests {
    private func text(_ log: AuditLog) -> String { String(decoding: log.lines.bytes, as: UTF8.self) }

    @Test func entriesReplacedByASnapshotAreAGap() {
        var log = AuditLog(after: AuditPosition(index: 4))
        log.recordSnapshot(at: LogIndex(4), .none)
        #expect(text(log) == "")
        log.recordSnapshot(at: LogIndex(90), .none)
        log.markPosition()
        #expect(text(log) == "{\"gap\":[5,90]}\n{\"through\":90}\n")
        // Not all lines of the entry may have been written.
        log = AuditLog(after: AuditPosition(index: 4, lineCount: 1))
        log.recordSnapshot(at: LogIndex(4), .none)
        #expect(text(log) == "{\"gap\":[4,4]}\n")
    }

    @Test func linesBehindAStalledFileBecomeAGap() {
        var log = AuditLog(after: .start)
        log.recordSnapshot(at: LogIndex(9), .none)
        #expect(log.takeLines().after == LogIndex(0))
        log.recordSnapshot(at: LogIndex(12), .none)
        log.lines.bytes += [UInt8](repeating: 10, count: AuditLog.maxBytes)
        log.writeRefusals(now: TimeReading(monotonic: .zero, wall: .zero))
        #expect(log.lines.bytes.count > AuditLog.maxBytes, "a burst may wait for a file that works")
        log.isStalled = true
        log.writeRefusals(now: TimeReading(monotonic: .zero, wall: .zero))
        #expect(text(log) == "{\"gap\":[10,12]}\n")
        #expect(log.takeLines().after == LogIndex(9) && log.violations() == [])
    }

    @Test(
        arguments: [
            ("", 0, nil), ("{\"time\":1}\n", 0, nil), ("{\"index\":7,", 0, nil), ("{\"index\":7,}\n", 7, 1),
            ("{\"index\":6,}\n{\"index\":7,}\n{\"time\":1}\n{\"index\":7,}\n{\"index\":8,", 7, 2),
            ("{\"index\":6,}\n{\"through\":12}\n", 12, nil), ("{\"gap\":[3,15]}\n", 15, nil),
        ] as [(String, UInt64, Int?)]) func endOfAFileShowsItsPosition(text: String, index: UInt64, lineCount: Int?)
    {
        let position = AuditPosition(endOfFile: Array(text.utf8), isWholeFile: true)
        #expect(position == AuditPosition(index: index, lineCount: lineCount))
    }

    /// The lines of an entry may begin before the part that was read.
    @Test func partOfAFileMustShowAnEarlierEntry() {
        let lines = Array("dex\":7,}\n{\"index\":7,}\n{\"index\":7,}\n".utf8)
        #expect(AuditPosition(endOfFile: lines, isWholeFile: false) == nil)
        let more = Array("dex\":5,}\n{\"index\":6,}\n{\"index\":7,}\n".utf8)
        #expect(AuditPosition(endOfFile: more, isWholeFile: false) == AuditPosition(index: 7, lineCount: 1))
    }

    @Test func controlsAreEscaped() {
        var lines = AuditLineWriter()
        lines.begin()
        lines.add("name", "\u{9B}2J\u{202E}é\"")
        #expect(String(decoding: lines.bytes, as: UTF8.self) == #"{"name":"\u009b2J\u202eé\"""#)
    }

    @Test func manyCallersShareALine() {
        var refusals = AuditedRefusals()
        var lines = AuditLineWriter()
        for number in 0..<1_000 { refusals.record("connect", address: "10.0.0.\(number)", note: "unknown") }
        refusals.write(to: &lines, now: TimeReading(monotonic: .zero, wall: .zero))
        let text = String(decoding: lines.bytes, as: UTF8.self).split(separator: "\n")
        #expect(text.count == AuditedRefusals.capacity + 1)
        #expect(
            text.last
                == #"{"time":"1970-01-01T00:00:00.000Z","address":"others","action":"connect","note":"unknown","count":936}"#
        )
    }
}
