import CommandLineToolkit
import Foundation
import LeaseholdBase
import LeaseholdCommand
import Testing

struct DispatcherTests {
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
        let failure = #expect(throws: CommandError.self) { _ = try request(line) }
        #expect(failure?.code == .usage)
        return failure?.message
    }

    @Test func flagsMayPrecedeTheCommand() throws {
        let get = try #require(try run("--ttl 5s -o json get jobs/a"))
        #expect(get.name == "get")
        #expect(get.arguments.positionals == ["jobs/a"])
        #expect(get.arguments.output.format == .json)
        let inspect = try #require(try run("journal -o=jsonl inspect /data"))
        #expect(inspect.name == "journal inspect")
        #expect(inspect.arguments.positionals == ["/data"])
        #expect(try run("list")?.arguments.positionals == [])
        #expect(try run("get -- --stale")?.arguments.positionals == ["--stale"])
    }

    /// With a claim ID, an empty name would match any lease.
    @Test func emptyNamesAreRefused() throws {
        let failure = #expect(throws: CommandError.self) { _ = try Self.dispatcher.parse(["get", ""]) }
        #expect(failure?.code == .nameInvalid && failure?.exitStatus == 64)
        guard case .run = try Self.dispatcher.parse(["list", ""]) else {
            Issue.record("an empty prefix is valid")
            return
        }
    }

    @Test func secondWordOfACommandGetsASuggestion() {
        #expect(message("inspect x") == "unknown command 'inspect'; did you mean journal inspect?")
    }

    @Test func helpContainsAnExample() throws {
        let overview = try #require(try shown("help"))
        for name in ["get", "list", "journal inspect", "serve"] { #expect(overview.contains("  \(name) ")) }
        let help = try #require(try shown("get --help"))
        #expect(help.hasPrefix("Usage: leasehold get NAME [flags]\n\nDoes get.\n"))
        #expect(help.contains("--ttl TIME"))
        #expect(help.hasSuffix("Example:\n  leasehold get\n"))
        #expect(try shown("get a b c -h") == help)
        #expect(try shown("journal --help")?.contains("leasehold journal inspect DIR") == true)
    }

    @Test(arguments: [["version"], ["--version"], ["get", "--version"]])
    func versionIsACommandAndAFlag(line: [String]) throws {
        guard case .run(let command, let arguments) = try Dispatcher().parse(line + ["-o", "json"]) else {
            Issue.record("the version is not shown")
            return
        }
        #expect(command.name == "version" && arguments.output.format == .json)
    }

    /// A command that is declared, but in no group, can neither be found nor run.
    @Test func everyCommandIsInOneGroup() throws {
        let folder = URL(filePath: #filePath).appending(path: "../../../Sources/LeaseholdCommand").standardized
        var declaredCount = 0
        for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path) where path.hasSuffix(".swift") {
            let text = try String(contentsOf: folder.appending(path: path), encoding: .utf8)
            guard text.contains("Subcommand") else { continue }
            declaredCount += text.matches(of: #/static let \w+ = (?:Subc|c)ommand\(/#).count
        }
        let names = CommandGroup.all.flatMap(\.commands).map(\.name)
        #expect(names.count == declaredCount && Set(names).count == names.count)
    }

    private func help(_ line: String...) throws -> String {
        guard case .show(let text) = try Dispatcher().parse(line) else { return "" }
        return text
    }

    @Test func shortHelpFitsOneScreenAndListsRealCommands() throws {
        let text = try help("--help")
        #expect(try help() == text)
        #expect(text.hasSuffix("leasehold help\n"))
        let lines = text.components(separatedBy: "\n")
        #expect(lines.count <= 24 && lines.allSatisfy { $0.count <= 80 })
        let entries = text.matches(of: #/\n  (\S+)/#).map { String($0.1) }
        #expect(entries.starts(with: ["dev", "run"]))
        for word in entries { #expect(try help(word, "--help").contains(word)) }
    }

    @Test func groupAloneListsItsCommandsAndFails() {
        let failure = #expect(throws: CommandError.self) { _ = try help("backup") }
        #expect(failure?.explanation.contains("\n  backup save ") == true)
    }

    @Test(arguments: [
        ("lock", "run"), ("mutex", "run"), ("unlock", "release"), ("health", "node health"), ("break", "revoke"),
        ("snapshot", "backup save"), ("member", "node list"), ("token", "credential create"),
    ])
    func wordsOfOtherToolsGetASuggestion(word: String, command: String) {
        let failure = #expect(throws: CommandError.self) { _ = try help(word, "-n", "jobs/a") }
        #expect(failure?.message == "unknown command '\(word)'; did you mean \(command)?")
    }

    @Test func overviewHasGroupsAndFitsEightyColumns() throws {
        let overview = try help("help")
        for group in CommandGroup.all { #expect(overview.contains("\n\(group.title):\n  \(group.commands[0].name) ")) }
        for line in overview.split(separator: "\n") { #expect(line.count <= 80, "\(line)") }
    }

    @Test func invalidCommandLinesAreExplained() {
        #expect(message("-o json") == "no command given; leasehold help lists all commands")
        #expect(message("gte x") == "unknown command 'gte'; did you mean get?")
        #expect(message("xyzzy") == "unknown command 'xyzzy'; leasehold help lists all commands")
        #expect(message("journal") == "journal needs a subcommand")
        #expect(message("get") == "NAME is missing: leasehold get NAME [flags]")
        #expect(message("get a b") == "unexpected argument 'b': leasehold get NAME [flags]")
        #expect(message("serve --stale") == "unknown flag --stale")
        // Only flags of the command are suggested.
        #expect(message("get a --dat x") == "unknown flag --dat")
        #expect(message("serve --dat x") == "unknown flag --dat; did you mean --data?")
        #expect(message("journl inspect x") == "unknown command 'journl'; did you mean journal inspect?")
        #expect(message("journl inspct x") == "unknown command 'journl'; did you mean journal inspect?")
        #expect(message("journal inspct x") == "unknown command 'journal inspct'; did you mean journal inspect?")
        #expect(message("journal xyzzy x") == "unknown command 'journal xyzzy'; there are journal inspect")
        #expect(message("get a -o yaml") == "-o takes table, json or jsonl, not 'yaml'")
        #expect(message("get a -o jsonn") == "-o takes table, json or jsonl, not 'jsonn'; did you mean json?")
    }

    /// Flags may precede the command, so the parser does not know the command yet.
    @Test func flagsHaveOneTypeEach() {
        let uses = Dictionary(grouping: Subcommand.all.flatMap(\.flags) + Flag.common, by: \.name)
        for (name, flags) in uses { #expect(Set(flags.map(\.placeholder)).count == 1, "--\(name)") }
    }

    @Test(arguments: Subcommand.all.map(\.name))
    func examplesAreValid(name: String) throws {
        let command = try #require(Subcommand.all.first { $0.name == name })
        let lines = command.example.split(separator: "\n").map(String.init)
        let line = try #require(lines.last { $0.contains("leasehold \(name)") })
        let words = Self.words(line.split(separator: #/ [&>] /#).map(String.init)[0])
        // The other lines prepare or clean up the example.
        #expect(lines.allSatisfy { $0 == "kill $!" || $0.contains(#/^(\w+=\$\()?leasehold /#) })
        #expect(words.first == "leasehold")
        guard case .run(let found, _) = try Dispatcher().parse(Array(words.dropFirst())) else {
            Issue.record("the example asks for help")
            return
        }
        #expect(found.name == name)
    }

    /// Splits a line as a shell does: text in double quotes is one word.
    private static func words(_ line: String) -> [String] {
        line.split(separator: "\"", omittingEmptySubsequences: false).enumerated().flatMap { index, part in
            index % 2 == 1 ? [String(part)] : part.split(separator: " ").map(String.init)
        }
    }
}
