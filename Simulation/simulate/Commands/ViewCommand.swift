import CommandLineToolkit
import Simulator

extension Subcommand {
    static let view = Subcommand(
        "view", parameters: ["FILE|SEED"],
        flags: [
            .value("output", "FILE.html", "output file (default: SEED.html, or the name of the scenario)"), .seed,
            .profile, .time, .timeout,
        ] + Flag.plantedBugs,
        summary: "Writes an HTML page that shows a run: processes, terms, messages, faults, leases.",
        details: """
            FILE is a scenario or a replay file.

            Open the page in a browser; it needs no other files. It starts at the violation, or shows the whole
            run if it passed. The fragment of its address contains the current view, so you can share it. If the
            run crashes, the page ends there and the exit status is 14.
            """,
        examples: ["simulate view 42 -o /tmp/42.html", "simulate view 42 --profile smoke -o /tmp/smoke.html"]
    ) { arguments throws(CommandError) in
        let job = try Job(anyRun: arguments).withPlantedBug(from: arguments)
        let path = arguments.text("output") ?? "\(job.plan?.scenario?.name ?? "\(job.seed)").html"
        try TextFile.checkWritable(path)
        Terminal.printError(job.title)
        let seen = try RecordedRun(of: job, arguments)
        let timeline = TimelineBuilder.timeline(of: seen, command: job.command)
        try TextFile.write(Page.text(timeline), to: path)
        let headline = FailureReport.headline(seen.report)
        Terminal.printLine(
            "\(job.title) \(timeline.verdict), hash \(TimelineBuilder.hashText(seen.report)): \(path)"
                + (headline.isEmpty ? "" : "\n  \(headline)"))
        return seen.outcome == .crash ? Outcome.crash.exitCode : 0
    }
}
