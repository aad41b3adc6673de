import Foundation
import Testing

/// Keeps synonyms of the glossary's words out of the repository.
struct WordTests {
    /// A word that must not return.
    struct Retired: Sendable, CustomTestStringConvertible {
        /// An extended regular expression. Case does not matter.
        let pattern: String
        /// What to write instead.
        let word: String
        /// A text that the pattern must find.
        let sample: String
        /// Where to search. Some words have another, valid meaning elsewhere.
        var paths = ["README.md", ".ci", ".github", "Simulation", "Sources", "Tests", "Tools"]

        var testDescription: String { sample }
    }

    private static let operatorPages = ["Tools/manual/deploy", "Tools/manual/operate", "Tools/packaging/monitoring"]

    static let retired = [
        Retired(pattern: "principal", word: "identity", sample: "verifiedPrincipal"),
        Retired(pattern: "http[ _]caller", word: "HTTP client, or identity", sample: "leasehold_http_callers"),
        Retired(pattern: "caller", word: "client, or identity", sample: "a blocked caller", paths: operatorPages),
        Retired(pattern: #"bearer.?token|\btoken (create|list|revoke)\b"#, word: "credential", sample: "bearerToken"),
        Retired(pattern: #"(leasehold |`)rights [a-z]"#, word: "rule", sample: "leasehold rights show"),
        Retired(pattern: #"snapshot (save|inspect|restore)\b"#, word: "backup", sample: "snapshot save"),
        Retired(pattern: #"\bmember (list|promote|remove|replace)\b"#, word: "node", sample: "member list"),
        Retired(
            pattern: #"\bmember(ship|s?\b( [^o]|[^ ]|$))"#, word: "node", sample: "a member.", paths: operatorPages),
        Retired(pattern: "members_?version|(group|orders)/members", word: "worker", sample: "members_version"),
        Retired(pattern: "held_back", word: "throttled", sample: "connections_held_back"),
    ]

    /// The files that list old words on purpose, and generated folders.
    private static let exclusions =
        ["WordTests.swift", "glossary.md", "changelog.md"].map { "--exclude=\($0)" }
        + [".build", ".*_cache", "node_modules", "dist"].map { "--exclude-dir=\($0)" }

    @Test(arguments: retired) func retiredWordIsNotUsed(_ retired: Retired) throws {
        // The sample is searched too, so grep fails if the pattern finds nothing, or if a path is missing.
        let search = #"echo "$0" | LC_ALL=C grep -rnIiE --label=sample "$@""#
        let found = try Repository.output(
            of: "/bin/sh", ["-c", search, retired.sample] + Self.exclusions + [retired.pattern, "-"] + retired.paths)
        #expect(found == ["sample:1:\(retired.sample)"], "write \(retired.word): see the glossary")
    }

    @Test func firstSessionNeedsOnlyTheFirstFiveWords() throws {
        let words = try MarkdownPage("Tools/manual/reference/glossary.md").rows.map { $0[0] }
        #expect(words.prefix(5) == ["lease", "holder", "TTL", "token", "endpoint"])
        let sections = try Repository.text("README.md").components(separatedBy: "\n## ")
        let session = try #require(sections.first { $0.hasPrefix("A first session") })
        let used = Set(session.lowercased().split { !$0.isLetter && !"-/".contains($0) }.map(String.init))
        let others = words.dropFirst(5).flatMap { $0.components(separatedBy: ", ") }
        // The reader also kills a part of the cluster.
        #expect(others.filter { !used.isDisjoint(with: [$0, "\($0)s", "--\($0)"]) } == ["leader", "node"])
    }
}
