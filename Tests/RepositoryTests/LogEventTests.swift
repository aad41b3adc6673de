import Foundation
import Testing

/// Compares the events that nodes log with the reference page for operators.
struct LogEventTests {
    /// The events that a node can log, with the levels of each.
    private static func loggedEvents() throws -> [String: Set<String>] {
        let expression = try NSRegularExpression(pattern: #"\.(info|warning|error),\s*"([a-z_]+)""#)
        var events: [String: Set<String>] = [:]
        for file in try Repository.files(below: "Sources") {
            let text = try Repository.text(file)
            for match in expression.matches(in: text, range: NSRange(text.startIndex..., in: text)) {
                guard let level = Range(match.range(at: 1), in: text), let event = Range(match.range(at: 2), in: text)
                else { continue }
                events[String(text[event]), default: []].insert(String(text[level]))
            }
        }
        return events
    }

    @Test func pageListsExactlyTheLoggedEvents() throws {
        let page = try MarkdownPage("Tools/manual/reference/log-events.md")
        let listed = Set(page.rows.flatMap { MarkdownPage.codes(in: $0[0]) })
        let logged = Set(try Self.loggedEvents().keys)
        #expect(logged.count > 40)
        #expect(logged.subtracting(listed).sorted() == [], "missing in the page")
        // The hang detector takes its two events from the codes of problems.
        #expect(
            listed.subtracting(logged).subtracting(["info", "warning", "error", "disk_hung", "file_hung"]).sorted()
                == [], "not logged")
    }

    @Test func pageHasTheLevelOfEachWarningAndError() throws {
        let page = try MarkdownPage("Tools/manual/reference/log-events.md")
        let logged = try Self.loggedEvents()
        for row in page.rows where row.count == 4 {
            for event in MarkdownPage.codes(in: row[0]) {
                guard let levels = logged[event]?.subtracting(["info"]) else { continue }
                #expect(Set(row[1].components(separatedBy: ", ")) == levels, "\(event)")
            }
        }
    }
}
