import LeaseholdBase
import TestSupport
import XCTest

final class TextTests: XCTestCase {
    private struct Name: Equatable {
        let text: String
        let alternative: String?
    }

    func testEquivalentTextsAreDifferent() {
        let cases: [(one: String, other: String)] = [
            ("\u{E9}", "e\u{301}"), ("K", "\u{212A}"), ("a\u{301}\u{316}", "a\u{316}\u{301}"),
        ]
        forEachCase(cases) { one, other in
            // Generic code such as XCTAssertNotEqual would not use the operators under test.
            XCTAssertTrue(one != other)
            XCTAssertTrue([one] != [other])
            XCTAssertFalse([one].contains(other))
            XCTAssertFalse(one.hasPrefix(other))
            XCTAssertNotEqual(Name(text: one, alternative: nil), Name(text: other, alternative: nil))
            XCTAssertNotEqual(Name(text: one, alternative: one), Name(text: one, alternative: other))
            let object = try JSON(parsing: Array(#"{"\#(one)": 1, "\#(other)": 2}"#.utf8)[...])
            XCTAssertEqual(object[other]?.text, "2")
            assertEqual(object.merging(.object([(other, .null)])).text, #"{"\#(one)": 1}"#, by: { $0 == $1 })
        }
    }

    func testTextsAreOrderedByBytes() {
        let sorted = ["\u{E9}", "f", "e\u{301}", "", "e"].sorted()
        assertEqual(sorted, ["", "e", "e\u{301}", "f", "\u{E9}"], by: { $0 == $1 })
    }

    func testACombiningMarkDoesNotHideASeparator() {
        let text = "a/\u{301}b/c"
        XCTAssertEqual(text.split(at: "/"), ["a", "\u{301}b", "c"])
        XCTAssertEqual(text.removingPrefix("a/"), "\u{301}b/c")
        XCTAssertEqual(text.removingSuffix("\u{301}b/c"), "a/")
        XCTAssertEqual(text.prefix(before: "/"), "a")
        XCTAssertEqual(text.split(atLast: "/")?.before, "a/\u{301}b")
        assertContains(text, "a/")
        assertNotContains(text, "ab")
    }

    func testFilesHaveAnyLineEnd() {
        forEachCase(["a\n\nb", "\u{FEFF}a\r\n\r\nb", "a\r\rb"]) { text in
            XCTAssertEqual(text.fileLines, ["a", "", "b"])
        }
    }

    func testControlsAreEscaped() throws {
        let text = "\u{1B}\u{9B}\u{A0}\u{61C}\u{200F}\u{2028}\u{202E}\u{2069}\u{20AC}🙂"
        XCTAssertEqual(printable(text), #"\x1b\x9b\#u{A0}\u061c\u200f\u2028\u202e\u2069€🙂"#)
        let json = JSON.string(text).text
        XCTAssertEqual(json, #""\u001b\u009b\#u{A0}\u061c\u200f\u2028\u202e\u2069€🙂""#)
        XCTAssertEqual(try JSON(parsing: Array(json.utf8)[...]).stringValue, text)
    }

    func testLargeObjectsAreLimited() {
        let object = "{" + (0..<256).map { #""k\#($0)": 1"# }.joined(separator: ",") + "}"
        func list(_ count: Int) -> ArraySlice<UInt8> {
            Array("[\(repeatElement(object, count: count).joined(separator: ","))]".utf8)[...]
        }
        XCTAssertNoThrow(try JSON(parsing: list(4)))
        assertThrows(JSON.SyntaxError.self) { try JSON(parsing: list(5)) }
    }

    func testDuplicateKeysAreFound() {
        forEachCase([2, 40]) { count in
            let members = (0..<count).map { #""k\#($0)": 1"# }.joined(separator: ",")
            XCTAssertNoThrow(try JSON(parsing: Array("{\(members)}".utf8)[...]))
            assertThrows(JSON.SyntaxError.self) { try JSON(parsing: Array(#"{\#(members),"k1": 2}"#.utf8)[...]) }
        }
    }
}
