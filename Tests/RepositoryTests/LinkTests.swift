import Foundation
import Testing

/// Follows the links between the Markdown pages, as a reader on a repository host does.
struct LinkTests {
    @Test func everyLinkWorksAndEveryPageCanBeReached() throws {
        let pages = try [".github", "Sources", "Tests", "Simulation", "Tools"]
            .flatMap { try Repository.files(below: $0, endings: ["md"]) }
            // Tools leave pages in hidden folders, such as `.pytest_cache`.
            .filter { !$0.contains("/.") }
        #expect(pages.contains("Tools/manual/README.md"))
        let texts = try Dictionary(uniqueKeysWithValues: (["README.md"] + pages).map { ($0, try Repository.text($0)) })
        let problems = try Self.problems(in: texts) {
            FileManager.default.fileExists(atPath: Repository.root.appending(path: $0).path())
        }
        for problem in problems { Issue.record("\(problem)") }
    }

    /// A link to code names a declaration in that file, and a link to a property has its number and its name.
    @Test func designNamesCodeAndPropertiesThatExist() throws {
        let page = "Tools/manual/design.md"
        let properties = try Repository.text("Simulation/Reference/Properties.md").lowercased()
        let links = try Self.captures(
            of: #"(\[[^\]]+\]\([^)]+(?:\.swift|Properties\.md))\)"#, in: Repository.text(page))
        #expect(!links.isEmpty)
        for link in links {
            let parts = link.dropFirst().components(separatedBy: "](")
            guard parts[1].hasSuffix(".swift") else {
                #expect(properties.contains("\n| \(parts[0].replacing(": ", with: " | ").lowercased()) |"), "\(link)")
                continue
            }
            let code = try Code(path: try #require(Self.resolve(parts[1], from: page)))
            let name = parts[0].filter { !"`()".contains($0) }
            #expect(try !code.locations(matching: #"\b(func|struct|class|enum|var) \#(name)\b"#).isEmpty, "\(link)")
        }
    }

    @Test func eachKindOfProblemIsFound() throws {
        let pages = [
            "README.md": """
            # Top
            [a](a/one.md#the-run-command-2) [b](#top) [c](a/file.swift) [d](https://example.com) `[code](no.md)`
            [two
            lines](gone.md) ![image](gone.svg) [e](a/one.md#comment) [f](/a/one.md) [g](../README.md) <doc:One>
            """,
            "a/one.md": "## The `run` command (2)\n```sh\n# comment\n[code](no.md)\n```\n[up](../README.md#bottom)",
            "a/island.md": "[self](island.md)",
        ]
        #expect(
            try Self.problems(in: pages) { $0 == "a/file.swift" } == [
                "README.md: dead link ../README.md", "README.md: dead link /a/one.md",
                "README.md: dead link a/one.md#comment", "README.md: dead link doc:One",
                "README.md: dead link gone.md", "README.md: dead link gone.svg",
                "a/island.md: cannot be reached from README.md", "a/one.md: dead link ../README.md#bottom",
            ])
    }

    /// Returns the dead links and the pages that cannot be reached, sorted.
    private static func problems(in pages: [String: String], fileExists: (String) -> Bool) throws -> [String] {
        var (problems, reached, unread) = ([String](), Set(["README.md"]), ["README.md"])
        while let page = unread.popLast() {
            for link in try links(in: pages[page] ?? "") where !link.hasPrefix("https://") && !link.hasPrefix("http://")
            {
                let parts = link.components(separatedBy: "#")
                var works = false
                if let target = resolve(parts[0], from: page) {
                    if let text = pages[target] {
                        works = try parts.count == 1 || anchors(in: text).contains(parts[1])
                        if reached.insert(target).inserted { unread.append(target) }
                    } else {
                        works = fileExists(target)
                    }
                }
                if !works { problems.append("\(page): dead link \(link)") }
            }
        }
        let unreached = pages.keys.filter { !reached.contains($0) }
        return (problems + unreached.map { "\($0): cannot be reached from README.md" }).sorted()
    }

    /// Returns the path from the root of the repository. Nil if the link is absolute, or leaves the repository.
    private static func resolve(_ link: String, from page: String) -> String? {
        if link.isEmpty { return page }
        if link.hasPrefix("/") { return nil }
        var path = page.split(separator: "/").dropLast()
        for part in link.split(separator: "/") where part != "." {
            if part != ".." {
                path.append(part)
            } else if path.popLast() == nil {
                return nil
            }
        }
        return path.joined(separator: "/")
    }

    /// Returns the targets of inline links, images, link definitions and DocC links, outside code.
    private static func links(in text: String) throws -> [String] {
        try captures(of: #"``[^`]+``|`[^`]*`|\]\(([^)\s]+)|^\[[^\]]+\]: (\S+)|<(doc:[^>]+)>"#, in: text)
    }

    /// Returns the anchors of the headings: lowercase, without punctuation, and with hyphens for spaces.
    private static func anchors(in text: String) throws -> [String] {
        try captures(of: #"^#+ ([^\n]+)"#, in: text).map { heading in
            heading.lowercased().replacing(" ", with: "-").filter { $0.isLetter || $0.isNumber || "-_".contains($0) }
        }
    }

    /// Returns the groups of all matches outside blocks of code.
    private static func captures(of pattern: String, in text: String) throws -> [String] {
        let expression = try NSRegularExpression(pattern: "(?s:```.*?```)|" + pattern, options: .anchorsMatchLines)
        return expression.matches(in: text, range: NSRange(text.startIndex..., in: text)).flatMap { match in
            (1..<match.numberOfRanges).compactMap { Range(match.range(at: $0), in: text).map { String(text[$0]) } }
        }
    }
}
