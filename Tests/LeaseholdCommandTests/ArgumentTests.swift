import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

final class ArgumentTests: XCTestCase {
    static let flags: [Flag] = [
        .value("ttl", "TIME", ""), .value("nodes", "N", ""), .value("output", "FORMAT", ""),
        .value("listen-client", "A", ""), .repeated("block", "WHO", ""), .boolean("stale", ""),
        .boolean("help", ""), .value("endpoints", "A", ""),
    ]

    func parse(_ line: String) throws(CommandError) -> Arguments {
        try Arguments(line.split(separator: " ").map(String.init), flags: Self.flags)
    }

    func message(_ line: String) -> String? {
        assertThrows(CommandError.self) { try parse(line) }?.message
    }

    func testFlagsMayStandAnywhere() throws {
        for line in [
            "get --ttl 15s jobs/a --stale", "--ttl=15s get --stale jobs/a", "get jobs/a --stale --ttl=15s",
        ] {
            let arguments = try parse(line)
            XCTAssertEqual(arguments.positionals, ["get", "jobs/a"])
            XCTAssertEqual(arguments.text("ttl"), "15s")
            XCTAssertTrue(arguments.has("stale"))
            XCTAssertFalse(arguments.has("help"))
        }
    }

    func testSomeFlagsCanBeRepeated() throws {
        XCTAssertEqual(try parse("--block a get --block=b").texts("block"), ["a", "b"])
        XCTAssertEqual(try parse("get").texts("block"), [])
    }

    func testShortFlagsAreExpanded() throws {
        XCTAssertEqual(try parse("get -o json").text("output"), "json")
        XCTAssertEqual(try parse("get -o=json").text("output"), "json")
        XCTAssertTrue(try parse("-h").has("help"))
    }

    func testDoubleDashEndsFlags() throws {
        let arguments = try parse("get --stale -- --ttl -x --")
        XCTAssertEqual(arguments.positionals, ["get", "--ttl", "-x", "--"])
        XCTAssertNil(arguments.text("ttl"))
    }

    func testValuesMayBeUnusual() throws {
        XCTAssertEqual(try parse("--ttl=").text("ttl"), "")
        XCTAssertEqual(try parse("--ttl=a=b").text("ttl"), "a=b")
        XCTAssertEqual(try parse("--ttl -5").text("ttl"), "-5")
        XCTAssertEqual(try parse("get -").positionals, ["get", "-"])
    }

    func testInvalidFlagsAreExplained() {
        XCTAssertEqual(message("--tll 5s"), "unknown flag --tll; did you mean --ttl?")
        XCTAssertEqual(message("--listenclient=a"), "unknown flag --listenclient; did you mean --listen-client?")
        XCTAssertEqual(message("--colour"), "unknown flag --colour")
        XCTAssertEqual(message("-x"), "unknown flag -x")
        XCTAssertEqual(message("--ttl"), "--ttl needs a value: --ttl TIME")
        XCTAssertEqual(message("--ttl --stale"), "--ttl needs a value: --ttl TIME")
        XCTAssertEqual(message("--stale=yes"), "--stale takes no value")
        XCTAssertEqual(message("--ttl 1s --ttl 2s"), "--ttl is given twice")
    }

    func testValuesAreParsedByType() throws {
        let arguments = try parse("--ttl 15s --nodes 5 --listen-client [::1]:7401")
        XCTAssertEqual(try arguments.duration("ttl"), .seconds(15))
        XCTAssertEqual(try arguments.integer("nodes", in: 1...9), 5)
        XCTAssertEqual(try arguments.endpoint("listen-client"), .internet(host: "::1", port: 7401))
        XCTAssertNil(try parse("").duration("ttl"))
        for (line, read) in [
            ("--ttl 15", { (arguments: Arguments) in _ = try arguments.duration("ttl") }),
            ("--nodes 10", { _ = try $0.integer("nodes", in: 1...9) }),
            ("--nodes three", { _ = try $0.integer("nodes", in: 1...9) }),
            ("--listen-client 7401", { _ = try $0.endpoint("listen-client") }),
            ("--endpoints a:1,,b:2", { _ = try $0.endpoints() }),
        ] {
            let arguments = try parse(line)
            let failure = assertThrows(CommandError.self) { try read(arguments) }
            XCTAssertEqual(failure?.code, .usage)
        }
    }

    func testDurationsHaveAUnit() {
        let cases: [(text: String, expected: Nanoseconds)] = [
            ("500ms", Nanoseconds.milliseconds(500)), ("15s", .seconds(15)), ("2m", .seconds(120)),
            ("1h", .seconds(3_600)),
            ("0s", .zero), ("007s", .seconds(7)), ("1m30s", .seconds(90)), ("1.5s", .milliseconds(1_500)),
            ("7d", .seconds(604_800)), ("1d0.5h1ms", .milliseconds(88_200_001)),
        ]
        forEachCase(cases) { text, expected in
            XCTAssertEqual(parseDuration(text), expected)
        }
    }

    func testInvalidDurationsAreRefused() {
        let cases: [String] = [
            "", "15", "s", "-1s", "+1s", "1 s", "1S", "1w", "1us", "1sm", "٣s", "99999999999999999999s", "3000000h",
            "1m30", "1m 30s", "1m-30s", ".s", "1.2.3s", "1e3s", "0.5ms", "106751d106751d", "999999999999999999999d",
            String(repeating: "9", count: 63) + "d", String(repeating: "1s", count: 33),
        ]
        forEachCase(cases) { text in
            XCTAssertNil(parseDuration(text))
        }
    }

    func testMistypedWordsGetASuggestion() {
        let cases: [(word: String, expected: String)] = [
            ("acquir", "acquire"), ("aquire", "acquire"), ("realease", "release"), ("stauts", "status"),
            ("sta", "status"),
            ("lst", "list"), ("journal", "journal inspect"), ("dve", "dev"),
        ]
        forEachCase(cases) { word, expected in
            let names = ["dev", "serve", "acquire", "renew", "release", "status", "get", "list", "journal inspect"]
            XCTAssertEqual(closestMatch(to: word, among: names), expected)
        }
    }

    func testUnknownWordsGetNoSuggestion() {
        XCTAssertNil(closestMatch(to: "frobnicate", among: ["dev", "acquire"]))
        XCTAssertNil(closestMatch(to: "x", among: ["dev", "acquire"]))
        XCTAssertEqual(editDistance("abc", "acb"), 1)
        XCTAssertEqual(editDistance("", "abc"), 3)
    }

    func testShellWordsAreQuotedIfNecessary() {
        let cases: [(text: String, expected: String)] = [
            ("/a/b.c", "/a/b.c"), ("", "''"), ("a b", "'a b'"), ("it's", "'it'\\''s'"), ("[::1]:5", "'[::1]:5'"),
            ("$HOME", "'$HOME'"), ("1=127.0.0.1:7501/127.0.0.1:7401,2=x", "1=127.0.0.1:7501/127.0.0.1:7401,2=x"),
        ]
        forEachCase(cases) { text, expected in
            XCTAssertEqual(shellQuoted(text), expected)
        }
    }
}

final class RawArgumentTests: XCTestCase {
    static let flags: [Flag] = [.value("value", "TEXT", ""), .value("holder", "TEXT", "")]

    func parse(_ raw: [[UInt8]]) throws(CommandError) -> Arguments {
        try Arguments(raw.map { String(decoding: $0, as: UTF8.self) }, raw: raw, flags: Self.flags)
    }

    /// Only the value may be invalid UTF-8, not a name with the same bytes.
    func testInvalidNamesAreRefusedNextToAnInvalidValue() {
        let bytes: [UInt8] = [0x63, 0xE9]
        assertThrows(CommandError.self) { _ = try parse([bytes, Array("--value".utf8), bytes]) }
        assertThrows(CommandError.self) {
            _ = try parse([Array("--value".utf8), bytes, Array("--holder".utf8), bytes])
        }
    }

    /// Everything before the last `--` of two belongs to `leasehold run`.
    func testNamesMayStartWithADashBeforeACommand() throws {
        func parse(_ line: String) throws(CommandError) -> (words: [String], line: [String]) {
            let words = line.split(separator: " ").map(String.init)
            let arguments = try Arguments(words, flags: Self.flags) { $0.first == "run" }
            return (arguments.positionals, arguments.commandLine.map { String(decoding: $0, as: UTF8.self) })
        }
        assertEqual(try parse("run -- --odd -- git log"), (["run", "--odd"], ["git", "log"]), by: ==)
        assertEqual(try parse("run a -- git log -- b"), (["run", "a"], ["git", "log", "--", "b"]), by: ==)
        assertEqual(try parse("run -- true"), (["run"], ["true"]), by: ==)
        // If the variable for the name is unset, the next word must not become the name.
        assertEqual(try parse("run -- sudo -- backup"), (["run"], ["sudo", "--", "backup"]), by: ==)
    }

    func testValuesMayBeInvalidUTF8() throws {
        let value: [UInt8] = [0xFF, 0x3D, 0x00]
        XCTAssertEqual(try parse([Array("a".utf8), Array("--value".utf8), value]).bytes("value"), value)
        XCTAssertEqual(try parse([Array("--value=".utf8) + value]).bytes("value"), value)
        XCTAssertEqual(try parse([Array("--value".utf8), Array("é".utf8)]).bytes("value"), Array("é".utf8))
        XCTAssertNil(try parse([Array("a".utf8)]).bytes("value"))
    }

    func testOtherArgumentsMustBeUTF8() throws {
        for line in [[[0xFF]], [Array("--holder".utf8), [0xC3]], [Array("--".utf8), [0x80]]] as [[[UInt8]]] {
            let failure = assertThrows(CommandError.self) { _ = try parse(line) }
            XCTAssertEqual(failure?.code, .usage)
        }
    }

    func testClaimIDsHaveAPrefixAndAPositive64BitNumber() throws {
        let flags: [Flag] = [.value("claim", "CLAIM", "")]
        XCTAssertEqual(try Arguments(["--claim", "c18446744073709551615"], flags: flags).claimID(), ClaimID(.max))
        for text in ["c0", "c01", "c-1", "c+1", "c", "c1x", "C1", "1", "", "c18446744073709551616"] {
            let arguments = try Arguments(["--claim=\(text)"], flags: flags)
            assertThrows(CommandError.self) { try arguments.claimID() }
        }
    }
}
