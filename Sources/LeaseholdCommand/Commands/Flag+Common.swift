package import CommandLineToolkit

/// Flags that several commands have.
extension Flag {
    /// Flags of every command.
    package static let common: [Flag] = [.output, .help]

    /// The format of results and errors, and of a server's log.
    package static let output = Flag.value(
        "output", "FORMAT", "table, json or jsonl, also -o (default table)",
        choices: OutputFormat.allCases.map(\.rawValue)
    ).confused(with: "json", advice: "use -o json")

    /// The claim that a command applies to.
    static let claim = Flag.value("claim", "CLAIM", "the claim ID that acquire printed, such as c173")
        .confused(with: "token", advice: "give the claim ID, such as --claim c173, and not the fencing token")

    /// The folder with the identity of a command.
    static let tls = Flag.value(
        "tls", "DIR", "your certificate directory, for mTLS (default LEASEHOLD_TLS, or no TLS)")

    /// The file with the secret of a client.
    static let credentialFile = Flag.value(
        "credential-file", "FILE", "the file with your credential (default LEASEHOLD_CREDENTIAL_FILE)")

    /// Flags of commands that connect to a cluster.
    package static let client: [Flag] = [
        Flag.value("endpoints", "A,B,C", "the nodes, each HOST[:PORT] (default LEASEHOLD_ENDPOINTS, or those of dev)"),
        .value("timeout", "TIME", "give up after this long (default 10s)"), .tls, .credentialFile,
    ].grouped(FlagList.commonGroup)
}
