internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem
internal import LeaseholdWire

extension Dispatcher {
    static var programVersion: ProgramVersion { ProgramVersion(number: version, commit: CurrentProcess.buildCommit) }

    /// The highest command level that this program supports.
    ///
    /// Tests of upgrades need a program with a next level, which has no new commands. They get one by rewriting the commit
    /// in a copy of the program. No flag or variable can do that, and the program's version shows it.
    static var knownLevel: UInt64 {
        Settings.knownLevel + (CurrentProcess.buildCommit?.hasSuffix("+next-level") == true ? 1 : 0)
    }
}

extension Output {
    /// Tells a person that this program is not optimized, if it is not.
    func noteDebugBuild() {
        #if DEBUG
        guard format == .table else { return }
        StandardStream.error.write(
            "leasehold: this is a debug build, which is many times slower; to install or measure, use swift build -c release\n"
        )
        #endif
    }
}

extension Subcommand {
    static let version = Subcommand(
        name: "version", summary: "Show the version of this binary.", example: "leasehold version"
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
