import CommandLineToolkit
import Foundation
import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

final class DispatcherTests: XCTestCase {
    static func command(_ name: String, _ parameters: [Parameter] = [], _ flags: [Flag] = []) -> Subcommand {
        Subcommand(
            name: name, parameters: parameters, flags: flags, summary: "Does \(name).", example: "leasehold \(name)"
        ) { (_) throws(CommandError) -> Int32 in 0 }
    }

    static let dispatcher = Dispatcher(groups: [
        CommandGroup(
            "Commands",
            [
                command(
                    "get", [.required("NAME")], [.boolean("stale", "old is fine"), .value("ttl", "TIME", "how long")]),
                command("list", [.optional("PREFIX")]), command("journal inspect", [.required("DIR")]),
                command("serve", [], [.value("data", "DIR", "where")]),
            ])
    ])

    func run(_ line: String) throws(CommandError) -> (name: String, arguments: Arguments)? {
        guard case .run(let command, let arguments) = try request(line) else { return nil }
        return (command.name, arguments)
    }

    func request(_ line: String) throws(CommandError) -> Program.Action {
        try Self.dispatcher.parse(line.split(separator: " ").map(String.init))
    }

    func shown(_ line: String) throws -> String? {
        guard case .show(let text) = try request(line) else { return nil }
        return text
    }

    func message(_ line: String) -> String? {
        let failure = assertThrows(CommandError.self) { _ = try request(line) }
        XCTAssertEqual(failure?.code, .usage)
        return failure?.message
    }

    func testFlagsMayPrecedeTheCommand() throws {
        let get = try XCTUnwrap(try run("--ttl 5s -o json get jobs/a"))
        XCTAssertEqual(get.name, "get")
        XCTAssertEqual(get.arguments.positionals, ["jobs/a"])
        XCTAssertEqual(get.arguments.output.format, .json)
        let inspect = try XCTUnwrap(try run("journal -o=jsonl inspect /data"))
        XCTAssertEqual(inspect.name, "journal inspect")
        XCTAssertEqual(inspect.arguments.positionals, ["/data"])
        XCTAssertEqual(try run("list")?.arguments.positionals, [])
        XCTAssertEqual(try run("get -- --stale")?.arguments.positionals, ["--stale"])
    }

    /// With a claim ID, an empty name would match any lease.
    func testEmptyNamesAreRefused() throws {
        let failure = assertThrows(CommandError.self) { _ = try Self.dispatcher.parse(["get", ""]) }
        XCTAssertEqual(failure?.code, .nameInvalid)
        XCTAssertEqual(failure?.exitStatus, 64)
        guard case .run = try Self.dispatcher.parse(["list", ""]) else {
            XCTFail("an empty prefix is valid")
            return
        }
    }

    func testSecondWordOfACommandGetsASuggestion() {
        XCTAssertEqual(message("inspect x"), "unknown command 'inspect'; did you mean journal inspect?")
    }

    func testHelpContainsAnExample() throws {
        let overview = try XCTUnwrap(try shown("help"))
        for name in ["get", "list", "journal inspect", "serve"] { assertContains(overview, "  \(name) ") }
        let help = try XCTUnwrap(try shown("get --help"))
        assertHasPrefix(help, "Usage: leasehold get NAME [flags]\n\nDoes get.\n")
        assertContains(help, "--ttl TIME")
        assertHasSuffix(help, "Example:\n  leasehold get\n")
        XCTAssertEqual(try shown("get a b c -h"), help)
        XCTAssertEqual(try shown("journal --help")?.contains("leasehold journal inspect DIR"), true)
    }

    func testFlagsComeBetweenTheSummaryAndTheDetails() throws {
        let command = try XCTUnwrap(Subcommand.all.first { $0.name == "run" })
        let text = try help("run", "--help")
        assertContains(text, "\n\n\(command.summary)\n\nFlags:\n  --ttl ")
        assertContains(text, "also -h\n\n\(command.details)\n\nExample")
    }

    func testLongHelpGroupsItsFlagsAndEveryHelpFitsAHundredColumns() throws {
        let headings = try help("run", "--help").matches(of: #/\n(\w+) flags:\n/#).map { String($0.1) }
        XCTAssertEqual(headings, ["Process", "Job", "Sharing", "Budget", "Common"])
        assertNotContains(try help("get", "--help"), " flags:")
        for command in Subcommand.all {
            guard case .show(let text) = try Dispatcher().parse(command.words + ["--help"]) else {
                return XCTFail("none")
            }
            // The line of an example is not broken, so that it can be copied.
            assertAll(text.components(separatedBy: "\n").prefix { !$0.hasPrefix("Example") }) { $0.count <= 100 }
        }
    }

    func testWordsOfSimilarCommandsLeadToTheRightOne() {
        let cases = [
            ("record set a", "did you mean record put?"), ("quota put a", "did you mean quota set?"),
            ("release a --note x", "use --reason"), ("revoke a --reason x", "use --note"),
            ("run a --onLoss exit -- true", "use --on-lost"),
        ]
        forEachCase(cases) { line, hint in
            let error = assertThrows(CommandError.self) { try Dispatcher().parse(line.components(separatedBy: " ")) }
            assertHasSuffix(error?.message ?? "", hint)
        }
    }

    func testVersionIsACommandAndAFlag() {
        let cases: [[String]] = [["version"], ["--version"], ["get", "--version"]]
        forEachCase(cases) { line in
            guard case .run(let command, let arguments) = try Dispatcher().parse(line + ["-o", "json"]) else {
                XCTFail("the version is not shown")
                return
            }
            XCTAssertEqual(command.name, "version")
            XCTAssertEqual(arguments.output.format, .json)
        }
    }

    /// A command that is declared, but in no group, can neither be found nor run.
    func testEveryCommandIsInOneGroup() throws {
        let folder = URL(filePath: #filePath).appending(path: "../../../Sources/LeaseholdCommand").standardized
        var declaredCount = 0
        for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path) where path.hasSuffix(".swift") {
            let text = try String(contentsOf: folder.appending(path: path), encoding: .utf8)
            guard text.contains("Subcommand") else { continue }
            declaredCount += text.matches(of: #/static let \w+ = (?:Subc|c)ommand\(/#).count
        }
        let names = CommandGroup.all.flatMap(\.commands).map(\.name)
        XCTAssertEqual(names.count, declaredCount)
        XCTAssertEqual(Set(names).count, names.count)
    }

    private func help(_ line: String...) throws -> String {
        guard case .show(let text) = try Dispatcher().parse(line) else { return "" }
        return text
    }

    func testShortHelpFitsOneScreenAndListsRealCommands() throws {
        let text = try help("--help")
        XCTAssertEqual(try help(), text)
        assertHasSuffix(text, "leasehold help\n")
        let lines = text.components(separatedBy: "\n")
        XCTAssertLessThanOrEqual(lines.count, 24)
        assertAll(lines) { $0.count <= 80 }
        let entries = text.matches(of: #/\n  (\S+)/#).map { String($0.1) }
        XCTAssertTrue(entries.starts(with: ["dev", "run"]))
        for word in ["history", "pause"] { XCTAssertTrue(entries.contains(word), word) }
        for pair in [#/serve .* init/#, #/pause .* resume/#] { XCTAssertTrue(text.contains(pair)) }
        for word in entries { assertContains(try help(word, "--help"), word) }
    }

    func testGroupAloneListsItsCommandsAndFails() {
        let failure = assertThrows(CommandError.self) { _ = try help("backup") }
        XCTAssertEqual(failure?.explanation.contains("\n  backup save "), true)
    }

    func testWordsOfOtherToolsGetASuggestion() {
        let cases: [(word: String, command: String)] = [
            ("lock", "run"), ("mutex", "run"), ("unlock", "release"), ("health", "node health"), ("break", "revoke"),
            ("snapshot", "backup save"), ("member", "node list"), ("token", "credential create"),
        ]
        forEachCase(cases) { word, command in
            let failure = assertThrows(CommandError.self) { _ = try help(word, "-n", "jobs/a") }
            XCTAssertEqual(failure?.message, "unknown command '\(word)'; did you mean \(command)?")
        }
    }

    func testOverviewHasGroupsAndFitsEightyColumns() throws {
        let overview = try help("help")
        for group in CommandGroup.all { assertContains(overview, "\n\(group.title):\n  \(group.commands[0].name) ") }
        for line in overview.split(separator: "\n") { XCTAssertLessThanOrEqual(line.count, 80, "\(line)") }
    }

    func testInvalidCommandLinesAreExplained() {
        XCTAssertEqual(message("-o json"), "no command given; leasehold help lists all commands")
        XCTAssertEqual(message("gte x"), "unknown command 'gte'; did you mean get?")
        XCTAssertEqual(message("xyzzy"), "unknown command 'xyzzy'; leasehold help lists all commands")
        XCTAssertEqual(message("journal"), "journal needs a subcommand")
        XCTAssertEqual(message("get"), "NAME is missing: leasehold get NAME [flags]")
        XCTAssertEqual(message("get a b"), "unexpected argument 'b': leasehold get NAME [flags]")
        XCTAssertEqual(message("serve --stale"), "unknown flag --stale")
        // Only flags of the command are suggested.
        XCTAssertEqual(message("get a --dat x"), "unknown flag --dat")
        XCTAssertEqual(message("serve --dat x"), "unknown flag --dat; did you mean --data?")
        XCTAssertEqual(message("journl inspect x"), "unknown command 'journl'; did you mean journal inspect?")
        XCTAssertEqual(message("journl inspct x"), "unknown command 'journl'; did you mean journal inspect?")
        XCTAssertEqual(message("journal inspct x"), "unknown command 'journal inspct'; did you mean journal inspect?")
        XCTAssertEqual(message("journal xyzzy x"), "unknown command 'journal xyzzy'; there are journal inspect")
        XCTAssertEqual(message("get a -o yaml"), "-o takes table, json or jsonl, not 'yaml'")
        XCTAssertEqual(message("get a -o jsonn"), "-o takes table, json or jsonl, not 'jsonn'; did you mean json?")
    }

    /// Flags may precede the command, so the parser does not know the command yet.
    func testFlagsHaveOneTypeEach() {
        let uses = Dictionary(grouping: Subcommand.all.flatMap(\.flags) + Flag.common, by: \.name)
        for (name, flags) in uses { XCTAssertEqual(Set(flags.map(\.placeholder)).count, 1, "--\(name)") }
    }

    func testExamplesAreValid() {
        forEachCase(Subcommand.all.map(\.name)) { name in
            let command = try XCTUnwrap(Subcommand.all.first { $0.name == name })
            let lines = command.example.split(separator: "\n").map(String.init)
            let line = try XCTUnwrap(lines.last { $0.contains("leasehold \(name)") })
            let words = Self.words(line.split(separator: #/ [&>] /#).map(String.init)[0])
            // The other lines prepare or clean up the example.
            assertAll(lines) {
                ["umask 077", "kill $!"].contains($0) || $0.contains(#/^((\w+=\$\()?leasehold|printf) /#)
            }
            XCTAssertEqual(words.first, "leasehold")
            guard case .run(let found, _) = try Dispatcher().parse(Array(words.dropFirst())) else {
                XCTFail("the example asks for help")
                return
            }
            XCTAssertEqual(found.name, name)
        }
    }

    /// Splits a line as a shell does: text in double quotes is one word.
    private static func words(_ line: String) -> [String] {
        line.split(separator: "\"", omittingEmptySubsequences: false).enumerated().flatMap { index, part in
            index % 2 == 1 ? [String(part)] : part.split(separator: " ").map(String.init)
        }
    }
}
