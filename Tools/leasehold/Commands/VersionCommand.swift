internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    static let version = Subcommand(
        name: "version", summary: "Show the version of this program.", example: "leasehold version"
    ) { (arguments) throws(CommandError) -> Int32 in
        let commit = CurrentProcess.buildCommit
        let result = JSON.object([
            ("version", .string(Dispatcher.version)), ("commit", commit.map(JSON.string) ?? .null),
        ])
        try arguments.output.write(result) {
            "leasehold \(Dispatcher.version)\(commit.map { " (commit \($0))" } ?? "")\n"
        }
        return 0
    }
}
