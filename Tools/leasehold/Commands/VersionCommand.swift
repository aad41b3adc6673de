internal import CommandLineToolkit
internal import LeaseholdBase

extension Subcommand {
    static let version = Subcommand(
        name: "version", summary: "Show the version of this program.", example: "leasehold version"
    ) { (arguments) throws(CommandError) -> Int32 in
        try arguments.output.write(.object([("version", .string(Dispatcher.version))])) {
            "leasehold \(Dispatcher.version)\n"
        }
        return 0
    }
}
