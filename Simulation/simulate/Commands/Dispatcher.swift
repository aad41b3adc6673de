package import CommandLineToolkit
internal import LeaseholdBase

/// Runs the command lines of `simulate`.
package struct Dispatcher: Sendable {
    private let program: Program

    /// Creates a dispatcher for these commands.
    package init(commands: [Subcommand]) {
        program = Program(
            name: "simulate", summary: "Runs simulated Leasehold clusters in virtual time, each from one seed.",
            notes: """
                Exit status: 0 passed, 1 usage, 10 safety, 11 liveness, 12 linearizability, 13 determinism, 14 crash,
                15 timeout, 16 empty, 130 interrupted.
                """,
            example: "simulate run 42\nsimulate fleet --seeds 1..200", groups: [CommandGroup("Commands", commands)])
    }

    /// Runs a command line and returns the exit status.
    package func run(_ line: [String]) -> Int32 {
        do throws(CommandError) {
            switch try parse(line) {
            case .show(let text):
                Terminal.writeOutput(text)
                return Terminal.exitStatus(0)
            case .run(let command, let arguments): return Terminal.exitStatus(try command.action(arguments))
            }
        } catch {
            Terminal.printError("simulate: \(error.message)")
            return error.code == .usage ? Outcome.usageExitCode : error.exitStatus
        }
    }

    /// Parses a command line.
    package func parse(_ line: [String]) throws(CommandError) -> Program.Action {
        #if !PLANTED_BUGS
        if line.first != "mutants", line.contains(where: { $0 == "--bug" || $0.hasPrefix("--bug=") }) {
            throw CommandError("--bug needs another build; give the same arguments to Tools/scripts/simulate")
        }
        #endif
        return try program.parse(line)
    }
}
