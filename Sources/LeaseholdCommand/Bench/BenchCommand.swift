internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    static let bench = Subcommand(
        name: "bench",
        flags: [
            .value(
                "workload", "WORKLOAD", "acquire, renew, cycle, read, failover, watch or fleet",
                choices: BenchOptions.Workload.allCases.map(\.rawValue)),
            .value("connections", "N", "number of clients (default 64)"),
            .value("depth", "N", "requests in flight per connection (default 1)"),
            .value("seconds", "N", "duration (default 5, or until --count)"),
            .value("count", "N", "stop after this many operations"),
            .value("ttl", "TIME", "TTL of the leases (default 60s)"),
            .value("prefix", "TEXT", "prefix of the lease names (default bench/ and six random digits)"),
            .value("leases-per-renew", "N", "claims per renewal request (default 1)"),
            .value("changes", "N", "changes per second with --workload watch (default 1000)"),
            .value("rounds", "N", "how often --workload failover kills the leader (default 20)"),
            .value("log", "FILE", "write a log of the acknowledged operations"),
            .value("verify", "FILE", "check such a log against the cluster instead"),
            .boolean("through-sdk", "generate the load through the SDK"),
        ] + Flag.client,
        summary: "Measure the performance of a cluster.",
        details: """
            acquire acquires leases with distinct names and keeps them. renew renews leases that were acquired before,
            and counts claims. cycle acquires and releases one lease per connection. read reads held leases. In the
            result, errors are operations that failed after all retries, unknown are those without an answer, and
            gap_ms_max is the longest time without an acknowledgement.

            failover kills the leader's process with SIGKILL, waits for the next grant, and restarts the process. The
            reported times are these gaps. It must run on the machine of the nodes, as their user.

            watch changes the values of leases that all connections watch. In the result, ops are delivered changes,
            errors are changes that a watcher missed or received twice, and unknown are watchers that had to
            resynchronize. The times are those from sending a change to its delivery. If a node stops, its watchers
            continue at another one.

            fleet holds one lease for each of --connections clients, which connect as clients of the SDK do. The
            duration begins when all hold their leases. Stop or kill a node meanwhile to test a failover. The result has
            the lost leases, the dials since then, and the smallest margin: the least time that a lease had left when
            it was renewed. Run it for longer than the TTL after the failure. The leases expire after the end.

            --through-sdk generates the load of acquire, cycle and read as applications do: each connection is a client
            of the SDK. The leases are renewed, and released at the end.

            --verify exits with 1 if an acknowledgement does not hold, and shows the first one. Leases whose TTL has
            passed are not checked, so verify soon or use a long --ttl.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold bench --workload cycle --connections 8 --seconds 2"
    ) { (arguments) throws(CommandError) -> Int32 in
        if let path = arguments.text("verify") { return try verify(path, arguments) }
        let plan = try BenchOptions(arguments)
        let endpoints = try arguments.endpoints()
        let log = try log(arguments)
        let report: BenchReport
        if plan.workload == .watch {
            let report = try WatchLoad.run(plan, endpoints: endpoints)
            try arguments.output.write(report.json) { report.table }
            return 0
        }
        if plan.workload == .fleet {
            let report = try FleetLoad.run(plan, endpoints: endpoints)
            try arguments.output.write(report.json) { report.table }
            return 0
        }
        if arguments.has("through-sdk") {
            report = try SDKBenchRun(SDKLoad(plan, endpoints: endpoints, log: log), plan).load()
        } else {
            var run: BenchRun
            do throws(SystemError) {
                let signals = try SignalQueue([.interrupt, .terminate])
                run = BenchRun(try LoadGenerator(plan, endpoints: endpoints, log: log), signals)
            } catch { throw CommandError(error) }
            report = plan.workload == .failover ? try run.failover() : try run.load()
        }
        try arguments.output.write(report.json) { report.table }
        return 0
    }

    private static func log(_ arguments: Arguments) throws(CommandError) -> OperationLog? {
        guard let path = arguments.text("log") else { return nil }
        do throws(SystemError) { return try OperationLog(path) } catch {
            throw CommandError(.ioError, "\(path): \(error)")
        }
    }
}
