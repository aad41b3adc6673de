import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import Testing

struct ArgumentTests {
    static let flags: [Flag] = [
        .value("ttl", "TIME", ""), .value("nodes", "N", ""), .value("output", "FORMAT", ""),
        .value("listen-client", "A", ""), .repeated("block", "WHO", ""), .boolean("stale", ""),
        .boolean("help", ""), .value("endpoints", "A", ""),
    ]

    func parse(_ line: String) throws(CommandError) -> Arguments {
        try Arguments(line.split(separator: " ").map(String.init), flags: Self.flags)
    }

    func message(_ line: String) -> String? {
        #expect(throws: CommandError.self) { try parse(line) }?.message
    }

    @Test func flagsMayStandAnywhere() throws {
        for line in [
            "get --ttl 15s jobs/a --stale", "--ttl=15s get --stale jobs/a", "get jobs/a --stale --ttl=15s",
        ] {
            let arguments = try parse(line)
            #expect(arguments.positionals == ["get", "jobs/a"])
            #expect(arguments.text("ttl") == "15s")
            #expect(arguments.has("stale"))
            #expect(!arguments.has("help"))
        }
    }

    @Test func someFlagsCanBeRepeated() throws {
        #expect(try parse("--block a get --block=b").texts("block") == ["a", "b"])
        #expect(try parse("get").texts("block") == [])
    }

    @Test func shortFlagsAreExpanded() throws {
        #expect(try parse("get -o json").text("output") == "json")
        #expect(try parse("get -o=json").text("output") == "json")
        #expect(try parse("-h").has("help"))
    }

    @Test func doubleDashEndsFlags() throws {
        let arguments = try parse("get --stale -- --ttl -x --")
        #expect(arguments.positionals == ["get", "--ttl", "-x", "--"])
        #expect(arguments.text("ttl") == nil)
    }

    @Test func valuesMayBeUnusual() throws {
        #expect(try parse("--ttl=").text("ttl") == "")
        #expect(try parse("--ttl=a=b").text("ttl") == "a=b")
        #expect(try parse("--ttl -5").text("ttl") == "-5")
        #expect(try parse("get -").positionals == ["get", "-"])
    }

    @Test func invalidFlagsAreExplained() {
        #expect(message("--tll 5s") == "unknown flag --tll; did you mean --ttl?")
        #expect(message("--listenclient=a") == "unknown flag --listenclient; did you mean --listen-client?")
        #expect(message("--colour") == "unknown flag --colour")
        #expect(message("-x") == "unknown flag -x")
        #expect(message("--ttl") == "--ttl needs a value: --ttl TIME")
        #expect(message("--ttl --stale") == "--ttl needs a value: --ttl TIME")
        #expect(message("--stale=yes") == "--stale takes no value")
        #expect(message("--ttl 1s --ttl 2s") == "--ttl is given twice")
    }

    @Test func valuesAreParsedByType() throws {
        let arguments = try parse("--ttl 15s --nodes 5 --listen-client [::1]:7401")
        #expect(try arguments.duration("ttl") == .seconds(15))
        #expect(try arguments.integer("nodes", in: 1...9) == 5)
        #expect(try arguments.endpoint("listen-client") == .internet(host: "::1", port: 7401))
        #expect(try parse("").duration("ttl") == nil)
        for (line, read) in [
            ("--ttl 15", { (arguments: Arguments) in _ = try arguments.duration("ttl") }),
            ("--nodes 10", { _ = try $0.integer("nodes", in: 1...9) }),
            ("--nodes three", { _ = try $0.integer("nodes", in: 1...9) }),
            ("--listen-client 7401", { _ = try $0.endpoint("listen-client") }),
            ("--endpoints a:1,,b:2", { _ = try $0.endpoints() }),
        ] {
            let arguments = try parse(line)
            let failure = #expect(throws: CommandError.self) { try read(arguments) }
            #expect(failure?.code == .usage)
        }
    }

    @Test(arguments: [
        ("500ms", Nanoseconds.milliseconds(500)), ("15s", .seconds(15)), ("2m", .seconds(120)), ("1h", .seconds(3_600)),
        ("0s", .zero), ("007s", .seconds(7)), ("1m30s", .seconds(90)), ("1.5s", .milliseconds(1_500)),
        ("7d", .seconds(604_800)), ("1d0.5h1ms", .milliseconds(88_200_001)),
    ])
    func durationsHaveAUnit(text: String, expected: Nanoseconds) {
        #expect(parseDuration(text) == expected)
    }

    @Test(arguments: [
        "", "15", "s", "-1s", "+1s", "1 s", "1S", "1w", "1us", "1sm", "٣s", "99999999999999999999s", "3000000h",
        "1m30", "1m 30s", "1m-30s", ".s", "1.2.3s", "1e3s", "0.5ms", "106751d106751d", "999999999999999999999d",
        String(repeating: "9", count: 63) + "d", String(repeating: "1s", count: 33),
    ])
    func invalidDurationsAreRefused(text: String) {
        #expect(parseDuration(text) == nil)
    }

    @Test(arguments: [
        ("acquir", "acquire"), ("aquire", "acquire"), ("realease", "release"), ("stauts", "status"), ("sta", "status"),
        ("lst", "list"), ("journal", "journal inspect"), ("dve", "dev"),
    ])
    func mistypedWordsGetASuggestion(word: String, expected: String) {
        let names = ["dev", "serve", "acquire", "renew", "release", "status", "get", "list", "journal inspect"]
        #expect(closestMatch(to: word, among: names) == expected)
    }

    @Test func unknownWordsGetNoSuggestion() {
        #expect(closestMatch(to: "frobnicate", among: ["dev", "acquire"]) == nil)
        #expect(closestMatch(to: "x", among: ["dev", "acquire"]) == nil)
        #expect(editDistance("abc", "acb") == 1)
        #expect(editDistance("", "abc") == 3)
    }

    @Test(arguments: [
        ("/a/b.c", "/a/b.c"), ("", "''"), ("a b", "'a b'"), ("it's", "'it'\\''s'"), ("[::1]:5", "'[::1]:5'"),
        ("$HOME", "'$HOME'"), ("1=127.0.0.1:7501/127.0.0.1:7401,2=x", "1=127.0.0.1:7501/127.0.0.1:7401,2=x"),
    ])
    func shellWordsAreQuotedIfNecessary(text: String, expected: String) {
        #expect(shellQuoted(text) == expected)
    }
}

struct RawArgumentTests {
    static let flags: [Flag] = [.value("value", "TEXT", ""), .value("holder", "TEXT", "")]

    func parse(_ raw: [[UInt8]]) throws(CommandError) -> Arguments {
        try Arguments(raw.map { String(decoding: $0, as: UTF8.self) }, raw: raw, flags: Self.flags)
    }

    /// Only the value may be invalid UTF-8, not a name with the same bytes.
    @Test func invalidNamesAreRefusedNextToAnInvalidValue() {
        let bytes: [UInt8] = [0x63, 0xE9]
        #expect(throws: CommandError.self) { _ = try parse([bytes, Array("--value".utf8), bytes]) }
        #expect(throws: CommandError.self) {
            _ = try parse([Array("--value".utf8), bytes, Array("--holder".utf8), bytes])
        }
    }

    /// Everything before the last `--` of two belongs to `leasehold run`.
    @Test func namesMayStartWithADashBeforeACommand() throws {
        func parse(_ line: String) throws(CommandError) -> (words: [String], line: [String]) {
            let words = line.split(separator: " ").map(String.init)
            let arguments = try Arguments(words, flags: Self.flags) { $0.first == "run" }
            return (arguments.positionals, arguments.commandLine.map { String(decoding: $0, as: UTF8.self) })
        }
        #expect(try parse("run -- --odd -- git log") == (["run", "--odd"], ["git", "log"]))
        #expect(try parse("run a -- git log -- b") == (["run", "a"], ["git", "log", "--", "b"]))
        #expect(try parse("run -- true") == (["run"], ["true"]))
        // If the variable for the name is unset, the next word must not become the name.
        #expect(try parse("run -- sudo -- backup") == (["run"], ["sudo", "--", "backup"]))
    }

    @Test func valuesMayBeInvalidUTF8() throws {
        let value: [UInt8] = [0xFF, 0x3D, 0x00]
        #expect(try parse([Array("a".utf8), Array("--value".utf8), value]).bytes("value") == value)
        #expect(try parse([Array("--value=".utf8) + value]).bytes("value") == value)
        #expect(try parse([Array("--value".utf8), Array("é".utf8)]).bytes("value") == Array("é".utf8))
        #expect(try parse([Array("a".utf8)]).bytes("value") == nil)
    }

    @Test func otherArgumentsMustBeUTF8() throws {
        for line in [[[0xFF]], [Array("--holder".utf8), [0xC3]], [Array("--".utf8), [0x80]]] as [[[UInt8]]] {
            let failure = #expect(throws: CommandError.self) { _ = try parse(line) }
            #expect(failure?.code == .usage)
        }
    }

    @Test func claimIDsHaveAPrefixAndAPositive64BitNumber() throws {
        let flags: [Flag] = [.value("claim", "CLAIM", "")]
        #expect(try Arguments(["--claim", "c18446744073709551615"], flags: flags).claimID() == ClaimID(.max))
        for text in ["c0", "c01", "c-1", "c+1", "c", "c1x", "C1", "1", "", "c18446744073709551616"] {
            let arguments = try Arguments(["--claim=\(text)"], flags: flags)
            #expect(throws: CommandError.self) { try arguments.claimID() }
        }
    }
}
