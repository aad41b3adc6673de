import Foundation
import Testing

/// Checks that the table of traps and the tests match.
struct TrapTests {
    struct Row: Equatable {
        var number: Int
        var trap: String
        var tests: [String]
    }

    /// Parses the table. Throws for malformed rows.
    static func rows(in text: String) throws -> [Row] {
        try text.components(separatedBy: "\n").filter { $0.hasPrefix("|") }.dropFirst(2).map { line in
            let fields = line.split(separator: "|", omittingEmptySubsequences: false)
                .map { $0.trimmingCharacters(in: .whitespaces) }
            try #require(fields.count == 5, "\(line)")
            let number = try #require(Int(fields[1]), "\(line)")
            let tests = fields[3].split(whereSeparator: { ", `".contains($0) }).map(String.init)
            return Row(number: number, trap: fields[2], tests: tests)
        }
    }

    /// Returns the names of all tests for traps.
    static func trapTests() throws -> Set<String> {
        let expression = try NSRegularExpression(pattern: #"func ((?:trap|testTrap)\d+_\w+)\("#)
        var names: Set<String> = []
        for file in try Repository.files(below: "Tests") {
            for line in try Code(path: file).lines {
                for match in expression.matches(in: line, range: NSRange(line.startIndex..., in: line)) {
                    if let range = Range(match.range(at: 1), in: line) { names.insert(String(line[range])) }
                }
            }
        }
        return names
    }

    @Test func allTrapsAreListed() throws {
        let rows = try Self.rows(in: Repository.text("Tests/Traps.md"))
        #expect(rows.map(\.number) == Array(1...67))
        #expect(rows.allSatisfy { !$0.trap.isEmpty })
    }

    @Test func allTrapsHaveTests() throws {
        let existing = try Self.trapTests()
        for row in try Self.rows(in: Repository.text("Tests/Traps.md")) {
            #expect(!row.tests.isEmpty, "trap \(row.number) has no test")
            let number = String(format: "%02d", row.number)
            for test in row.tests {
                let isNamedAfterTrap = test.hasPrefix("trap\(number)_") || test.hasPrefix("testTrap\(number)_")
                #expect(isNamedAfterTrap, "\(test) is not named after trap \(row.number)")
                #expect(existing.contains(test), "\(test) does not exist")
            }
        }
    }

    @Test func trapTestsAreListed() throws {
        let listed = Set(try Self.rows(in: Repository.text("Tests/Traps.md")).flatMap(\.tests))
        #expect(try Self.trapTests().subtracting(listed).sorted() == [])
    }

    @Test func rowsAreParsed() throws {
        let text = """
            | # | Trap | Tests |
            |---|---|---|
            | 3 | early | `trap03_a`, `trap03_b` |
            | 4 | late | |
            """
        #expect(
            try Self.rows(in: text) == [
                Row(number: 3, trap: "early", tests: ["trap03_a", "trap03_b"]),
                Row(number: 4, trap: "late", tests: []),
            ])
    }
}
