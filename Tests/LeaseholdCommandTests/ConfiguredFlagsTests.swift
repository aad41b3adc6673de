import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

final class ConfiguredFlagsTests: XCTestCase {
    private static let flags: [Flag] = [
        .config, .value("data", "DIR", ""), .value("listen-peer", "ADDRESS", ""), .value("cluster", "LIST", ""),
        .boolean("insecure", ""), .repeated("origin", "ORIGIN", ""),
    ]

    private func configured(
        _ file: String, environment: [String: String] = [:], line: [String] = ["--config", "f"]
    ) throws(CommandError) -> ConfiguredFlags {
        try ConfiguredFlags(
            Self.flags, given: try Arguments(line, flags: Self.flags), environment: { environment[$0] },
            readFile: { $0 == "f" ? file : "" })
    }

    func testCommandLineBeatsEnvironmentWhichBeatsFile() throws {
        let found = try configured(
            "data = file\nlisten-peer = file\ncluster = file",
            environment: ["LEASEHOLD_SERVE_DATA": "variable", "LEASEHOLD_SERVE_LISTEN_PEER": "variable"],
            line: ["--config", "f", "--data", "flag"])
        XCTAssertEqual(found.words, ["--listen-peer=variable", "--cluster=file"])
    }

    func testVariableNamesTheFileUnlessTheFlagDoes() throws {
        XCTAssertEqual(
            try configured("data = /d", environment: ["LEASEHOLD_SERVE_CONFIG": "f"], line: []).words, ["--data=/d"])
        XCTAssertEqual(
            try configured("data = /d", environment: ["LEASEHOLD_SERVE_CONFIG": "other"]).words, ["--data=/d"])
        assertEmpty(try configured("data = /d", line: []).words)
    }

    func testEmptyValuesCountAsMissing() throws {
        let found = try configured(
            "cluster =\ndata = \"\"\ndata = /d",
            environment: ["LEASEHOLD_SERVE_DATA": "", "LEASEHOLD_SERVE_INSECURE": ""])
        XCTAssertEqual(found.words, ["--data=/d"])
    }

    func testFileMayHaveCommentsBlanksQuotesAndWindowsLineEnds() throws {
        let found = try configured("\u{FEFF}# data = no\r\n\r\n\tdata\t=  \"./my data#1\" \r\ncluster=1=a:1/a:2\r\n")
        XCTAssertEqual(found.words, ["--data=./my data#1", "--cluster=1=a:1/a:2"])
    }

    func testVariableCanTurnOffABooleanOfTheFile() throws {
        XCTAssertEqual(try configured("insecure = true").words, ["--insecure"])
        assertEmpty(try configured("insecure = true", environment: ["LEASEHOLD_SERVE_INSECURE": "false"]).words)
    }

    func testRepeatableFlagTakesItsValuesFromOneSource() throws {
        XCTAssertEqual(try configured("origin = a\norigin = b").words, ["--origin=a", "--origin=b"])
        XCTAssertEqual(
            try configured("origin = a\norigin = b", environment: ["LEASEHOLD_SERVE_ORIGIN": "c"]).words,
            [
                "--origin=c"
            ])
    }

    func testMistakeNamesItsLine() {
        let cases: [(file: String, message: String)] = [
            ("data d", "f, line 1: write a setting as name = value"),
            ("\nlisten_peer = a", "f, line 2: unknown setting 'listen_peer'; did you mean listen-peer?"),
            ("config = other", "f, line 1: unknown setting 'config'"),
            ("= a", "f, line 1: unknown setting ''"),
            ("data = a\ndata = b", "f, line 2: data is already set in f, line 1"),
            ("data = /srv # a note", "f, line 1: a comment needs a line of its own"),
            ("data = # a note", "f, line 1: a comment needs a line of its own"),
            ("data = /srv ; a note", "f, line 1: a comment needs a line of its own"),
            ("cluster = a\t; a note", "f, line 1: a comment needs a line of its own"),
            ("data = {{ data_dir }}", "f, line 1: data takes a local path that begins with /, ./ or ../"),
            ("data = .hidden", "f, line 1: data takes a local path that begins with /, ./ or ../"),
            ("data = ./s3://bucket", "f, line 1: <./s3://bucket> is a URL"),
            ("insecure = no", "f, line 1: insecure takes true or false, not 'no'"),
        ]
        forEachCase(cases) { file, message in
            let error = assertThrows(CommandError.self) { try configured(file) }
            XCTAssertEqual(error?.code, .usage, "\(error?.message ?? "")")
            XCTAssertEqual(error?.message.hasPrefix(message), true, "\(error?.message ?? "")")
        }
    }

    func testValueThatOnlyAShellWouldUnderstandIsRefused() {
        let cases: [(value: String, cause: String)] = [
            ("'/srv/a'", "quotes"), ("\"/srv/a", "quotes"), ("\u{201C}/srv/a\u{201D}", "quotes"), ("~/a", "tilde"),
            ("$HOME/a", "variable"), ("/srv/a\u{A0}", "white space"),
        ]
        forEachCase(cases) { value, cause in
            let message = assertThrows(CommandError.self) { try configured("data = \(value)") }?.message ?? ""
            assertContains(message, "f, line 1: <\(value)>")
            assertContains(message, cause)
        }
    }

    func testVariableIsNeitherUnquotedNorTrimmed() {
        let cases = [("\"/srv/a\"", "quotes"), ("/srv/a\r", "white space"), (" /srv/a", "white space")]
        forEachCase(cases) { value, cause in
            let error = assertThrows(CommandError.self) {
                try configured("", environment: ["LEASEHOLD_SERVE_DATA": value])
            }
            assertContains(error?.message ?? "", "LEASEHOLD_SERVE_DATA: ")
            assertContains(error?.message ?? "", cause)
        }
    }

    func testPathMayContainSuchCharactersInside() {
        forEachCase(["./~a", "/srv/ana's data", "/srv/a$b", "../a;b", "./nas:/a"]) { path in
            XCTAssertEqual(try configured("data = \(path)").words, ["--data=\(path)"])
        }
    }

    func testUsageErrorSaysWhereItsFlagsWereSet() throws {
        let found = try configured("data = /d\ncluster = c", environment: ["LEASEHOLD_SERVE_LISTEN_PEER": "p"])
        let error = found.addingOrigins(to: CommandError(.usage, "--cluster and --listen-peer: see --data-file"))
        XCTAssertEqual(
            error.message,
            "--cluster and --listen-peer: see --data-file; --listen-peer is set in LEASEHOLD_SERVE_LISTEN_PEER; "
                + "--cluster is set in f, line 2")
    }

    /// Kubernetes sets such variables for each Service, which may be named `leasehold` or `leasehold-serve`.
    func testVariablesDifferFromThoseOfKubernetes() {
        let servers = CommandGroup.all.flatMap(\.commands).filter { ["serve", "gateway"].contains($0.name) }
        XCTAssertEqual(servers.count, 2)
        for variable in servers.flatMap(\.flags).map(\.variable) {
            assertNotContains(variable, "_PORT")
            assertNotContains(variable, "_SERVICE_")
        }
    }
}
