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
            WORKLOAD is acquire, renew, cycle, read, watch or fleet. The names of the leases begin with PREFIX (default
            bench/ and six random digits).

            acquire acquires leases with distinct names and keeps them. renew renews leases that were acquired before,
            and counts claims. cycle acquires and releases one lease per connection. read reads held leases. In the
            result, errors are operations that failed after all retries, unknown are those without an answer, and
            gap_ms_max is the longest time without an acknowledgement. acquire can fill the state within seconds, so
            use a test cluster, and raise its setting state-bytes.

            watch changes the values of leases that all connections watch. In the result, ops are delivered changes,
            errors are changes that a watcher missed or received twice, and unknown are watchers that had to
            resynchronize. The times are those from sending a change to its delivery. If a node stops, its watchers
            continue at another one.

            fleet holds one lease for each of --connections clients, which connect as clients of the SDK do. The
            duration begins when all hold their leases. Stop or kill a node meanwhile to test a failover. The result has
            the lost leases, the dials since then, and the smallest margin: the least time that a lease had left when
            it was renewed. Run it for longer than the TTL after the failure. After the benchmark, the leases are left
            to expire.

            The exit status is 1 if the result has errors or lost leases.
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
