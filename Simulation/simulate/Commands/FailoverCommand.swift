import CommandLineToolkit
import LeaseholdBase
import Simulator

extension Subcommand {
    static let failover = Subcommand(
        "failover", parameters: ["SEED"],
        flags: [
            .value("clients", "N", "number of clients (default 10000)"),
            .value("nodes", "N", "3 or 5 (default 3)"),
            .value("cpu", "PERCENT", "CPU time of each node, in percent of one core (default 50)"),
            .value("ttl", "TIME", "TTL of the leases (default 15s)"),
            .boolean("plaintext", "clients do not use TLS"),
            .value("kills", "N", "how often the leader is killed (default 3)"),
            .value("interval", "TIME", "simulated time between two kills (default 60s)"),
            .value("downtime", "TIME", "how long a killed node stays down (default 10s)"),
            .boolean("power-loss", "the leader's machine fails, so nobody closes its connections"),
        ] + Flag.plantedBugs,
        summary: "Kills leaders while many clients hold a lease each.",
        details: """
            The run fails if a lease is lost, if a kill causes more than one election, or if the clients dial more
            than three times each for one kill. Progress goes to standard error.
            """,
        examples: ["simulate failover 1 --clients 10000 --cpu 25", "simulate failover 1 --clients 100000 --cpu 400"]
    ) { arguments throws(CommandError) in
        let plan = try failoverPlan(arguments)
        try Job(plan: plan).withPlantedBug(from: arguments).activatePlantedBug()
        var run = Run(plan)
        run.progress = { now, figures in Terminal.printError("\(now / 1_000_000_000) s: \(figures.summary)") }
        let report = run.run()
        for line in report.failovers.map(\.line) { Terminal.printLine(line) }
        guard report.verdict != .passed else {
            Terminal.printLine("seed \(plan.seed) with \(formatCount(report.statistics.tenures, "client")) PASSED")
            return 0
        }
        Terminal.printLine("seed \(plan.seed) FAILED: \(FailureReport.headline(report))")
        for line in report.nodeSummaries + report.recentLogLines { Terminal.printLine("  " + line) }
        return report.verdict.exitCode
    }

    private static func failoverPlan(_ arguments: Arguments) throws(CommandError) -> Plan {
        var processor = ProcessorPlan()
        processor.percent = try arguments.integer("cpu", in: 1...6_400) ?? 50
        processor.usesTLS = !arguments.has("plaintext")
        var plan = Plan(
            seed: try seed(arguments.positionals[0]), nodes: try arguments.integer("nodes", in: 3...5) ?? 3,
            failoverClients: try arguments.integer("clients", in: 1...FailoverPlan.maxClients) ?? 10_000, processor)
        if let ttl = try arguments.time("ttl", in: 1...3_600_000) { plan.failover?.ttl = ttl }
        plan.killLeaders(
            [FaultKind](
                repeating: arguments.has("power-loss") ? .powerLoss : .crash,
                count: try arguments.integer("kills", in: 1...1_000) ?? 3),
            every: try arguments.time("interval", in: 1...Plan.maxTime) ?? 60_000,
            downtime: try arguments.time("downtime", in: 1...Plan.maxTime) ?? 10_000)
        if let message = plan.validationError { throw CommandError(message) }
        return plan
    }
}

extension FailoverFigures {
    /// The figures with a label of 12 columns.
    var line: String { (fault.map { "fault \($0.number)" } ?? "start").padding(to: 12) + summary }
}
