import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

final class OutputTests: XCTestCase {
    func testBytesAreEncodedAsBase64() {
        let cases: [(text: String, expected: String)] = [
            ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("\u{FFFF}", "77+/"),
        ]
        forEachCase(cases) { text, expected in
            XCTAssertEqual(base64(Array(text.utf8)), expected)
        }
    }

    func testListsAreOneValueOrOneObjectPerLine() {
        let list = JSON.array([.object([("a", .integer(1))]), .object([("a", .integer(2))])])
        XCTAssertEqual(Output(format: .json).render(list) { "no" }, "[{\"a\": 1}, {\"a\": 2}]\n")
        XCTAssertEqual(Output(format: .jsonl).render(list) { "no" }, "{\"a\": 1}\n{\"a\": 2}\n")
        XCTAssertEqual(Output(format: .table).render(list) { "people\n" }, "people\n")
        XCTAssertEqual(Output(format: .jsonl).render(.object([("a", .null)])) { "no" }, "{\"a\": null}\n")
    }

    func testErrorsEndWithAJSONLineOnRequest() {
        let failure = CommandError(
            .held, "jobs/a is held by node\u{1B}[2J",
            details: [("name", .string("jobs/a")), ("remaining_ms", .integer(5))])
        XCTAssertEqual(Output(format: .table).render(failure), "leasehold: jobs/a is held by node\\x1b[2J (held)\n")
        let lines = Output(format: .json).render(failure).split(separator: "\n")
        XCTAssertEqual(lines.count, 2)
        XCTAssertEqual(
            lines.last,
            #"{"error": "held", "class": "busy", "message": "jobs/a is held by node\u001b[2J", "name": "jobs/a", "remaining_ms": 5}"#
        )
    }

    func testTablesAreAlignedAndEscaped() {
        var table = Table([.text("name"), .number("token"), .text("holder")])
        table.append(["jobs/nightly", "7", "host:1"])
        table.append(["é", "12345", ""])
        table.append(["a\nb\u{1B}", "1", "x"])
        XCTAssertEqual(
            table.text,
            """
            NAME          TOKEN  HOLDER
            jobs/nightly      7  host:1
            é             12345  -
            a\\x0ab\\x1b        1  x

            """)
        XCTAssertEqual(
            fieldTable([("name", "a"), ("valid_for_ms", "5"), ("x", "")]),
            "name          a\nvalid_for_ms  5\nx             -\n")
    }
}
