import LeaseholdBase
import Testing

struct JSONTests {
    @Test func objectsKeepTheOrderOfKeys() {
        let value = JSON.object([
            ("name", .string("a \"b\" \\ \n\t\r \u{1} \u{7F} é 🙂")), ("token", .decimalString(.max)),
            ("ttl_ms", .integer(-15)),
            ("reason", .null), ("released", .bool(false)), ("list", .array([.integer(1), .array([]), .object([])])),
        ])
        #expect(
            value.text
                == #"{"name": "a \"b\" \\ \n\t\r \u0001 \u007f é 🙂", "token": "18446744073709551615", "ttl_ms": -15, "#
                + #""reason": null, "released": false, "list": [1, [], {}]}"#)
    }

    @Test(arguments: [(0, "0.0"), (5, "0.005"), (1_500, "1.5"), (-250, "-0.25"), (12_345_678, "12345.678")])
    func decimalsHaveUpToThreePlaces(thousandths: Int64, text: String) {
        #expect(JSON.thousandths(thousandths).text == text)
    }

    @Test func largeNumbersAreClamped() {
        #expect(JSON.number(UInt64.max).text == "9223372036854775807")
        #expect(JSON.nullable(nil).text == "null")
    }

    @Test(arguments: [
        "null", "[true, false]", #"{"a": -15, "b": [18446744073709551615, {}], "c": "\"\\\n\t\r\u0001 é 🙂"}"#, "[]",
    ])
    func textSurvivesARoundTrip(text: String) throws {
        let value = try JSON(parsing: Array(text.utf8)[...])
        #expect(value.text == text)
        var compact = ""
        value.write(to: &compact, isCompact: true)
        #expect(try JSON(parsing: Array(compact.utf8)[...]).text == text)
    }

    @Test func whiteSpaceIsIgnored() throws {
        #expect(try JSON(parsing: Array(" {\t\"a\" :\r\n[ 1 ,2 ] } ".utf8)[...]).text == #"{"a": [1, 2]}"#)
    }

    @Test func charactersOutsideTheBasicPlaneCanBeEscaped() throws {
        #expect(try JSON(parsing: Array(#""\ud83d\ude42\u00E9""#.utf8)[...]).text == #""🙂é""#)
    }

    @Test func duplicateKeysAreFoundInLargeObjects() throws {
        let members = (0..<100).map { "\"k\($0)\": 0" }
        #expect(throws: Never.self) { try JSON(parsing: Array("{\(members.joined(separator: ","))}".utf8)[...]) }
        for key in [3, 16, 99] {
            let text = "{" + (members + [members[key]]).joined(separator: ",") + "}"
            #expect(throws: JSON.SyntaxError.self) { try JSON(parsing: Array(text.utf8)[...]) }
        }
    }

    @Test(arguments: [
        ("", "the text ends early (byte 1)"), ("[1", "expected ] (byte 3)"), ("{\"a\" 1}", "expected : (byte 6)"),
        ("{1: 2}", "expected a key (byte 2)"), ("{\"a\": 1, \"a\": 2}", "duplicate key \"a\" (byte 16)"),
        ("1.5", "only integers are supported (byte 2)"), ("-x", "invalid number (byte 2)"),
        ("nil", "expected a value (byte 1)"), ("1 2", "unexpected text after the value (byte 3)"),
        ("\"a", "a string does not end (byte 3)"), ("\"\n\"", "a string contains a control character (byte 2)"),
        (#""\q""#, "invalid escape sequence (byte 2)"), (#""\ud800""#, "invalid escape sequence (byte 2)"),
        (#""\ud800\u0041""#, "invalid escape sequence (byte 2)"), (#""\u-001""#, "invalid escape sequence (byte 2)"),
        (#""\u12""#, "invalid escape sequence (byte 2)"),
        (String(repeating: "[", count: 100_000), "values are nested too deeply (byte 9)"),
    ])
    func invalidTextsAreExplained(text: String, message: String) {
        let error = #expect(throws: JSON.SyntaxError.self) { _ = try JSON(parsing: Array(text.utf8)[...]) }
        #expect(error?.description == message)
    }

    @Test func invalidUTF8IsRefused() {
        #expect(throws: JSON.SyntaxError.self) { _ = try JSON(parsing: [0x22, 0xFF, 0x22]) }
    }
}
