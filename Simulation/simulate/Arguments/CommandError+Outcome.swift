package import CommandLineToolkit
internal import LeaseholdBase

extension CommandError {
    /// Creates an error for invalid input.
    package init(_ message: String) {
        self.init(.usage, message)
    }

    /// Creates an error with the exit status of an outcome.
    package init(_ message: String, _ outcome: Outcome) {
        self.init(.internal, message)
        exitStatus = outcome.exitCode
    }

    /// Ctrl-C was pressed before the command had a result.
    package static let interrupted = CommandError("interrupted", .interrupted)
}
