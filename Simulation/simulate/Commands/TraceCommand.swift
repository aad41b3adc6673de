import CommandLineToolkit
import Simulator

extension Subcommand {
    static let trace = Subcommand(
        "trace", parameters: ["FILE|SEED"],
        flags: [
            .value("from", "TIME", "start in simulated time (default: the start of the run)"),
            .value("to", "TIME", "end in simulated time (default: the end of the run)"), .seed, .profile, .time,
            .timeout,
        ] + Flag.plantedBugs,
        summary: "Prints the events of a run: packets, roles, faults, leases.",
        details: """
            Use --from, --to and grep to reduce the output. If the run crashes, the output ends there and the
            exit status is 14.
            """,
        examples: [
            "simulate trace 42 --from 10s --to 10500ms", "simulate trace 42 --profile smoke --to 1s | grep 'node 1'",
        ]
    ) { arguments throws(CommandError) in
        let from = try arguments.time("from", in: 0...Arguments.maxTime) ?? 0
        let to = try arguments.time("to", in: 0...Arguments.maxTime) ?? Arguments.maxTime
        guard from <= to else { throw CommandError("--from is later than --to") }
        let seen = try RecordedRun(of: try Job(anyRun: arguments).withPlantedBug(from: arguments), arguments)
        let window = UInt64(from) * 1_000_000...UInt64(to) * 1_000_000
        for event in seen.recorder.events where window.contains(event.at) {
            Terminal.printLine(FailureReport.line(event, labels: seen.report.processLabels))
        }
        for violation in seen.report.violations { Terminal.printLine("VIOLATED \(violation)") }
        for stuck in seen.report.livenessFailures { Terminal.printLine("STUCK \(stuck)") }
        return seen.outcome == .crash ? Outcome.crash.exitCode : 0
    }
}

extension RecordedRun {
    /// Records the run of a job for a command.
    init(of job: Job, _ arguments: Arguments) throws(CommandError) {
        let timeout = try arguments.time("timeout") ?? 120_000
        self = try convertingErrors { try RecordedRun(of: job, by: Supervisor(jobs: 1, timeout: timeout)) }
        if let obstacle = report.story?.obstacle { throw CommandError(obstacle) }
    }
}
