import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import LeaseholdServer

final class EventLogWriterTests: XCTestCase {
    func testJSONLineIsOneLineAndKeepsItsOwnKeys() {
        let line = LogLine(.error, "fatal", "a\n\"b\"")
        let json = EventLogWriter.json(
            of: line, at: "T", details: [("level", .number(2)), ("error", .string("usage"))])
        XCTAssertEqual(
            json.text, #"{"time": "T", "level": "error", "event": "fatal", "message": "a\n\"b\"", "error": "usage"}"#)
    }

    func testTimestampsAreRFC3339() {
        let cases: [(milliseconds: UInt64, text: String)] = [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_123, "2000-02-29T00:00:00.123Z"),
            (1_709_251_199_999, "2024-02-29T23:59:59.999Z"),
            (1_795_239_000_000, "2026-11-21T05:30:00.000Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
        ]
        forEachCase(cases) { milliseconds, text in
            XCTAssertEqual(EventLogWriter.timestamp(milliseconds * 1_000_000), text)
        }
    }
}
