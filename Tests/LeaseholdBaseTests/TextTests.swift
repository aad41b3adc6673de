import LeaseholdBase
import Testing

struct TextTests {
    private struct Name: Equatable {
        let text: String
        let alternative: String?
    }

    @Test(arguments: [("\u{E9}", "e\u{301}"), ("K", "\u{212A}"), ("a\u{301}\u{316}", "a\u{316}\u{301}")])
    func equivalentTextsAreDifferent(one: String, other: String) throws {
        #expect(one != other && [one] != [other] && ![one].contains(other) && !one.hasPrefix(other))
        #expect(Name(text: one, alternative: nil) != Name(text: other, alternative: nil))
        #expect(Name(text: one, alternative: one) != Name(text: one, alternative: other))
        let object = try JSON(parsing: Array(#"{"\#(one)": 1, "\#(other)": 2}"#.utf8)[...])
        #expect(object[other]?.text == "2")
        #expect(object.merging(.object([(other, .null)])).text == #"{"\#(one)": 1}"#)
    }

    @Test func textsAreOrderedByBytes() {
        #expect(["\u{E9}", "f", "e\u{301}", "", "e"].sorted() == ["", "e", "e\u{301}", "f", "\u{E9}"])
    }

    @Test func aCombiningMarkDoesNotHideASeparator() {
        let text = "a/\u{301}b/c"
        #expect(text.split(at: "/") == ["a", "\u{301}b", "c"])
        #expect(text.removingPrefix("a/") == "\u{301}b/c" && text.removingSuffix("\u{301}b/c") == "a/")
        #expect(text.prefix(before: "/") == "a" && text.split(atLast: "/")?.before == "a/\u{301}b")
        #expect(text.contains("a/") && !text.contains("ab"))
    }

    @Test(arguments: ["a\n\nb", "\u{FEFF}a\r\n\r\nb", "a\r\rb"])
    func filesHaveAnyLineEnd(text: String) { #expect(text.fileLines == ["a", "", "b"]) }

    @Test func controlsAreEscaped() throws {
        let text = "\u{1B}\u{9B}\u{A0}\u{61C}\u{200F}\u{2028}\u{202E}\u{2069}\u{20AC}🙂"
        #expect(printable(text) == #"\x1b\x9b\#u{A0}\u061c\u200f\u2028\u202e\u2069€🙂"#)
        let json = JSON.string(text).text
        #expect(json == #""\u001b\u009b\#u{A0}\u061c\u200f\u2028\u202e\u2069€🙂""#)
        #expect(try JSON(parsing: Array(json.utf8)[...]).stringValue == text)
    }

    @Test func largeObjectsAreLimited() {
        let object = "{" + (0..<256).map { #""k\#($0)": 1"# }.joined(separator: ",") + "}"
        func list(_ count: Int) -> ArraySlice<UInt8> {
            Array("[\(repeatElement(object, count: count).joined(separator: ","))]".utf8)[...]
        }
        #expect(throws: Never.self) { try JSON(parsing: list(4)) }
        #expect(throws: JSON.SyntaxError.self) { try JSON(parsing: list(5)) }
    }

    @Test(arguments: [2, 40]) func duplicateKeysAreFound(count: Int) {
        let members = (0..<count).map { #""k\#($0)": 1"# }.joined(separator: ",")
        #expect(throws: Never.self) { try JSON(parsing: Array("{\(members)}".utf8)[...]) }
        #expect(throws: JSON.SyntaxError.self) { try JSON(parsing: Array(#"{\#(members),"k1": 2}"#.utf8)[...]) }
    }
}
