import LeaseholdBase
import TestSupport
import XCTest

final class JSONTests: XCTestCase {
    func testObjectsKeepTheOrderOfKeys() {
        let value = JSON.object([
            ("name", .string("a \"b\" \\ \n\t\r \u{1} \u{7F} é 🙂")), ("token", .decimalString(.max)),
            ("ttl_ms", .integer(-15)),
            ("reason", .null), ("released", .bool(false)), ("list", .array([.integer(1), .array([]), .object([])])),
        ])
        XCTAssertEqual(
            value.text,
            #"{"name": "a \"b\" \\ \n\t\r \u0001 \u007f é 🙂", "token": "18446744073709551615", "ttl_ms": -15, "#
                + #""reason": null, "released": false, "list": [1, [], {}]}"#)
    }

    func testDecimalsHaveUpToThreePlaces() {
        let cases: [(thousandths: Int64, text: String)] = [
            (0, "0.0"), (5, "0.005"), (1_500, "1.5"), (-250, "-0.25"), (12_345_678, "12345.678"),
        ]
        forEachCase(cases) { thousandths, text in
            XCTAssertEqual(JSON.thousandths(thousandths).text, text)
        }
    }

    func testLargeNumbersAreClamped() {
        XCTAssertEqual(JSON.number(UInt64.max).text, "9223372036854775807")
        XCTAssertEqual(JSON.nullable(nil).text, "null")
    }

    func testTextSurvivesARoundTrip() {
        let cases: [String] = [
            "null", "[true, false]", #"{"a": -15, "b": [18446744073709551615, {}], "c": "\"\\\n\t\r\u0001 é 🙂"}"#, "[]",
        ]
        forEachCase(cases) { text in
            let value = try JSON(parsing: Array(text.utf8)[...])
            XCTAssertEqual(value.text, text)
            var compact = ""
            value.write(to: &compact, isCompact: true)
            XCTAssertEqual(try JSON(parsing: Array(compact.utf8)[...]).text, text)
        }
    }

    func testWrittenValueHasTheTextOfItsTree() {
        let written = JSON.written { json in
            json.object { json in
                json.key("empty")
                json.object { _ in }
                json.key("claims")
                json.array([7, UInt64.max]) { id, json in json.value(.claim(ClaimID(id))) }
                json.member("tree", .object([("a", .array([]))]))
                json.member("token", .decimalString(0))
            }
        }
        let text = #"{"empty": {}, "claims": ["c7", "c18446744073709551615"], "tree": {"a": []}, "token": "0"}"#
        XCTAssertEqual(JSON.array([written, written]).text, "[\(text), \(text)]")
        var compact = "kept"
        written.write(to: &compact, isCompact: true)
        XCTAssertEqual(compact, "kept" + text.replacingEach(" ", with: ""))
        XCTAssertEqual(JSON.claim(ClaimID(7)).stringValue, "c7")
    }

    func testWhiteSpaceIsIgnored() throws {
        XCTAssertEqual(try JSON(parsing: Array(" {\t\"a\" :\r\n[ 1 ,2 ] } ".utf8)[...]).text, #"{"a": [1, 2]}"#)
    }

    func testCharactersOutsideTheBasicPlaneCanBeEscaped() throws {
        XCTAssertEqual(try JSON(parsing: Array(#""\ud83d\ude42\u00E9""#.utf8)[...]).text, #""🙂é""#)
    }

    func testDuplicateKeysAreFoundInLargeObjects() throws {
        let members = (0..<100).map { "\"k\($0)\": 0" }
        XCTAssertNoThrow(try JSON(parsing: Array("{\(members.joined(separator: ","))}".utf8)[...]))
        for key in [3, 16, 99] {
            let text = "{" + (members + [members[key]]).joined(separator: ",") + "}"
            assertThrows(JSON.SyntaxError.self) { try JSON(parsing: Array(text.utf8)[...]) }
        }
    }

    func testInvalidTextsAreExplained() {
        let cases: [(text: String, message: String)] = [
            ("", "the text ends early (byte 1)"), ("[1", "expected ] (byte 3)"), ("{\"a\" 1}", "expected : (byte 6)"),
            ("{1: 2}", "expected a key (byte 2)"), ("{\"a\": 1, \"a\": 2}", "duplicate key \"a\" (byte 16)"),
            ("1.5", "only integers are supported (byte 2)"), ("-x", "invalid number (byte 2)"),
            ("nil", "expected a value (byte 1)"), ("1 2", "unexpected text after the value (byte 3)"),
            ("\"a", "a string does not end (byte 3)"), ("\"\n\"", "a string contains a control character (byte 2)"),
            (#""\q""#, "invalid escape sequence (byte 2)"), (#""\ud800""#, "invalid escape sequence (byte 2)"),
            (#""\ud800\u0041""#, "invalid escape sequence (byte 2)"),
            (#""\u-001""#, "invalid escape sequence (byte 2)"),
            (#""\u12""#, "invalid escape sequence (byte 2)"),
            (String(repeating: "[", count: 100_000), "values are nested too deeply (byte 9)"),
        ]
        forEachCase(cases) { text, message in
            let error = assertThrows(JSON.SyntaxError.self) { _ = try JSON(parsing: Array(text.utf8)[...]) }
            XCTAssertEqual(error?.description, message)
        }
    }

    func testInvalidUTF8IsRefused() {
        assertThrows(JSON.SyntaxError.self) { _ = try JSON(parsing: [0x22, 0xFF, 0x22]) }
    }
}
