import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import Testing

struct ConfiguredFlagsTests {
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

    @Test func commandLineBeatsEnvironmentWhichBeatsFile() throws {
        let found = try configured(
            "data = file\nlisten-peer = file\ncluster = file",
            environment: ["LEASEHOLD_SERVE_DATA": "variable", "LEASEHOLD_SERVE_LISTEN_PEER": "variable"],
            line: ["--config", "f", "--data", "flag"])
        #expect(found.words == ["--listen-peer=variable", "--cluster=file"])
    }

    @Test func variableNamesTheFileUnlessTheFlagDoes() throws {
        #expect(
            try configured("data = d", environment: ["LEASEHOLD_SERVE_CONFIG": "f"], line: []).words == ["--data=d"])
        #expect(try configured("data = d", environment: ["LEASEHOLD_SERVE_CONFIG": "other"]).words == ["--data=d"])
        #expect(try configured("data = d", line: []).words.isEmpty)
    }

    @Test func emptyValuesCountAsMissing() throws {
        let found = try configured(
            "cluster =\ndata = \"\"\ndata = d",
            environment: ["LEASEHOLD_SERVE_DATA": "", "LEASEHOLD_SERVE_INSECURE": ""])
        #expect(found.words == ["--data=d"])
    }

    @Test func fileMayHaveCommentsBlanksQuotesAndWindowsLineEnds() throws {
        let found = try configured("\u{FEFF}# data = no\r\n\r\n\tdata\t=  \"my data#1\" \r\ncluster=1=a:1/a:2\r\n")
        #expect(found.words == ["--data=my data#1", "--cluster=1=a:1/a:2"])
    }

    @Test func variableCanTurnOffABooleanOfTheFile() throws {
        #expect(try configured("insecure = true").words == ["--insecure"])
        #expect(try configured("insecure = true", environment: ["LEASEHOLD_SERVE_INSECURE": "false"]).words.isEmpty)
    }

    @Test func repeatableFlagTakesItsValuesFromOneSource() throws {
        #expect(try configured("origin = a\norigin = b").words == ["--origin=a", "--origin=b"])
        #expect(
            try configured("origin = a\norigin = b", environment: ["LEASEHOLD_SERVE_ORIGIN": "c"]).words == [
                "--origin=c"
            ])
    }

    @Test(arguments: [
        ("data d", "f, line 1: write a setting as name = value"),
        ("\nlisten_peer = a", "f, line 2: unknown setting 'listen_peer'; did you mean listen-peer?"),
        ("config = other", "f, line 1: unknown setting 'config'"),
        ("= a", "f, line 1: unknown setting ''"),
        ("data = a\ndata = b", "f, line 2: data is already set in f, line 1"),
        ("data = /srv # a note", "f, line 1: a comment needs a line of its own"),
        ("data = # a note", "f, line 1: a comment needs a line of its own"),
        ("insecure = no", "f, line 1: insecure takes true or false, not 'no'"),
    ])
    func mistakeNamesItsLine(file: String, message: String) {
        let error = #expect(throws: CommandError.self) { try configured(file) }
        #expect(error?.code == .usage && error?.message.hasPrefix(message) == true, "\(error?.message ?? "")")
    }

    @Test func usageErrorSaysWhereItsFlagsWereSet() throws {
        let found = try configured("data = d\ncluster = c", environment: ["LEASEHOLD_SERVE_LISTEN_PEER": "p"])
        let error = found.addingOrigins(to: CommandError(.usage, "--cluster and --listen-peer: see --data-file"))
        #expect(
            error.message
                == "--cluster and --listen-peer: see --data-file; --listen-peer is set in LEASEHOLD_SERVE_LISTEN_PEER; "
                + "--cluster is set in f, line 2")
    }

    /// Kubernetes sets such variables for each Service, which may be named `leasehold` or `leasehold-serve`.
    @Test func variablesDifferFromThoseOfKubernetes() {
        let servers = CommandGroup.all.flatMap(\.commands).filter { ["serve", "gateway"].contains($0.name) }
        #expect(servers.count == 2)
        for variable in servers.flatMap(\.flags).map(\.variable) {
            #expect(!variable.contains("_PORT") && !variable.contains("_SERVICE_"))
        }
    }
}
