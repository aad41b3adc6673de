package import CommandLineToolkit

extension Subcommand {
    /// All commands in the order of the help.
    package static let all: [Subcommand] = [
        .scenario, .run, .fleet, .enumeration, .failover, .replay, .shrink, .verifyDeterminism, .crashStates, .history,
        .check, .plan, .view, .trace, .stories, .mutants,
    ]
}
