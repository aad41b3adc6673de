internal import CommandLineToolkit

/// Flags that several commands have.
extension Flag {
    /// Selects the profile.
    static let profile = Flag.value("profile", "P", "one of those in simulate fleet --help (default swarm)")
    /// Duration of the fault phase.
    static let time = Flag.value(
        "time", "TIME", "simulated duration of the fault phase (default: chosen by the profile)")
    /// Selects one run of a scenario.
    static let seed = Flag.value("seed", "N", "the seed for a scenario, which chooses its timing (default 1)")
    /// Requests JSON output.
    static let json = Flag.boolean("json", "print JSON instead of text")
    /// Number of child processes.
    static let jobs = Flag.value("jobs", "N", "number of parallel processes (default: the number of processors)")
    /// The budget of a sample.
    static let events = Flag.value("events", "N", "start no further seeds after this many simulated events")
    /// Where replay files are written.
    static let failures = Flag.value("failures", "DIR", "write a replay file for each failed seed")
    /// Real time limit of a seed.
    static let timeout = Flag.value("timeout", "TIME", "real time limit of a seed (default 120s)")
}

extension Subcommand {
    /// Creates a command of `simulate`, where all parameters are required and each example stands alone.
    init(
        _ name: String, parameters: [String] = [], flags: [Flag] = [], summary: String, details: String = "",
        examples: [String], run: @escaping @Sendable (Arguments) throws(CommandError) -> Int32
    ) {
        self.init(
            name: name, parameters: parameters.map { .required($0) }, flags: flags, summary: summary, details: details,
            example: examples.joined(separator: "\n"), action: run)
    }
}
