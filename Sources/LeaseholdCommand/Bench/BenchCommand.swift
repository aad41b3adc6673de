internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    static let bench = Subcommand(
        name: "bench",
        parameters: [
            .required("WORKLOAD", choices: BenchOptions.Workload.allCases.map(\.rawValue)), .optional("PREFIX"),
        ],
        flags: [
            .value("connections", "N", "number of clients (default 64)"),
            .value("depth", "N", "requests in flight per connection (default 1)"),
            .value("duration", "TIME", "how long to measure (default 5s, or until --count)"),
            .value("count", "N", "stop after this many operations"),
            .value("ttl", "TIME", "TTL of the leases (default 60s)"),
            .value("leases-per-renew", "N", "claims per renewal request (default 1)"),
            .value("changes", "N", "changes per second of the workload watch (default 1000)"),
        ] + Flag.client,
        summary: "Measure the performance of a cluster (preview).",
        details: """
            Workloads:
              acquire  acquires distinct leases and keeps them
              renew    renews held leases
              cycle    acquires and releases one lease per connection
              read     reads held leases
              watch    changes leases that all connections watch
              fleet    holds one lease per client while you test a failover

            Use a test cluster, because acquire can fill the state within seconds. The lease
            names begin with PREFIX (default bench/ and six random digits). Exits with 1 if
            operations failed or leases were lost.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold bench cycle --connections 8 --duration 2s"
    ) { (arguments) throws(CommandError) -> Int32 in
        let plan = try BenchOptions(arguments)
        let endpoints = try arguments.endpoints()
        try ClusterProbe.checkPorts(of: endpoints, areDefault: arguments.hasDefaultEndpoints)
        arguments.output.noteDebugBuild()
        let report: BenchReport
        switch plan.workload {
        case .fleet:
            let report = try FleetLoad.run(plan, endpoints: endpoints)
            try arguments.output.write(report.json) { report.table }
            return report.losses == 0 ? 0 : 1
        case .watch: report = try WatchLoad.run(plan, endpoints: endpoints)
        case .acquire, .renew, .cycle, .read:
            var run: BenchRun
            do throws(SystemError) {
                let signals = try SignalQueue([.interrupt, .terminate])
                run = BenchRun(try LoadGenerator(plan, endpoints: endpoints), signals)
            } catch { throw CommandError(error) }
            report = try run.load()
        }
        try arguments.output.write(report.json) { report.table }
        return report.errors == 0 ? 0 : 1
    }
}
