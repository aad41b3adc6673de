internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdSystem

extension Subcommand {
    static let run = Subcommand(
        name: "run",
        parameters: [.repeated("NAME")],
        flags: Flag.ofLease + Flag.ofCommand + Flag.job.grouped("Job")
            + (Flag.capacity + Flag.ofPartitions).grouped("Sharing") + Flag.budget.grouped("Budget") + Flag.client,
        takesCommandLine: true,
        summary: "Run a command only while a lease is held.",
        details: """
            Acquires the leases, renews them while the command runs, and releases them when
            all of its processes have exited. The command gets LEASE_NAME, LEASE_CLAIM and
            the fencing token LEASE_TOKEN in its environment. SIGTERM is forwarded only to
            the main process, so a wrapper script must exec its program.

            If renewals keep failing, the command gets SIGTERM, and then SIGKILL before
            another client can get the lease. Some processes cannot be killed in time, so
            let the resource check the fencing token. Never use sudo inside the command,
            because its processes could outlive the lease; write sudo leasehold run instead.

            With --schedule, a scheduler can start the same job on several machines. One runs
            the command, while the others wait for up to one period by default, and skip
            their runs if it succeeds. The command must tolerate a second run, because an
            outage can keep its success from being recorded. For cron, let leasehold crontab
            write this call.

            Exits with the status of the command, or with 75 if the lease was not granted,
            79 if it was lost, and 124 after --max-hold.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold run jobs/report --wait 30s -- sh -c 'echo under token $LEASE_TOKEN'",
        synonyms: ["lock", "flock", "mutex", "semaphore", "exec", "elect", "lead"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let plan = try RunOptions(arguments)
        let heldStatus = try arguments.integer("held-exit", in: 0...255)
        if let warning = plan.lateStartWarning, !arguments.has("quiet") { Runner.warn(printable(warning)) }
        if let count = plan.partitionCount {
            var runner = try PartitionRunner.prepare(plan, count: count, arguments)
            try runner.run()
            return 0
        }
        var runner = try Runner.prepare(plan, arguments)
        do throws(CommandError) {
            let status = try runner.run()
            if let completion = runner.completion {
                let name = arguments.positionals[0]
                // Cron mails all output. At a terminal, silence would look as if the command had run.
                if arguments.output.format != .table {
                    try arguments.output.write(completionReport(completion, of: name)) { "" }
                } else if StandardStream.error.isTerminal, !arguments.has("quiet") {
                    StandardStream.error.write("leasehold: not run: \(printable(describe(completion, of: name)))\n")
                }
            }
            switch status {
            case .exited(let code): return code
            case .killed(let signal): CurrentProcess.end(bySignal: signal)
            }
        } catch {
            var failure = error
            if let heldStatus, [.held, .budgetExceeded].contains(failure.code) {
                failure.exitStatus = Int32(heldStatus)
            }
            if failure.code != .held || !arguments.has("quiet") {
                // The command may have filled the pipe. A supervisor restarts this process only after its exit.
                let stream = StandardStream.error
                stream.writeNonblocking(stream.journalPrefix(.error) + arguments.output.render(failure))
            }
            return failure.exitStatus
        }
    }

    private static func describe(_ completion: Completion, of name: String) -> String {
        let work = "\(name) for \(completion.occurrence)"
        // The cluster remembers neither the holder nor the time of an older success.
        guard !completion.holder.isEmpty else { return "an earlier run already completed \(work)" }
        return "\(completion.holder) already completed \(work) at \(calendarTime(completion.endedAt)) UTC"
    }

    /// The JSON result if the work was already done.
    private static func completionReport(_ completion: Completion, of name: String) -> JSON {
        .object([("name", .string(name)), ("already_done", .bool(true))] + completion.members)
    }
}

extension Flag {
    fileprivate static let ofLease: [Flag] = [
        Flag.value("ttl", "TIME", "how long the lease lasts without a renewal (default 15s)"),
        .value(
            "wait", "TIME", "how long to wait for the lease, or forever (default 0s; for a job, one period)",
            choices: ["forever"]),
        .boolean("quiet", "print nothing if another client holds the lease, or if a job starts late"),
        .value("held-exit", "N", "the exit status if the lease is held or the budget is exhausted (default 75)"),
        .boolean("record", "pass the lease's record in the file LEASE_RECORD, and save it after exit 0"),
        .value("holder", "LABEL", "a human-readable label for the holder (default HOST:PID)"),
        .value("value", "TEXT", "data that others can read, such as an address; at most 4 KiB"),
        .lockDelay,
    ]

    fileprivate static let ofCommand: [Flag] = [
        Flag.value(
            "on-lost", "HOW",
            "if the lease is lost, term sends SIGTERM before SIGKILL, and kill only SIGKILL (default term)",
            choices: ["term", "kill"]
        ).confused(with: "onLoss", advice: "use --on-lost"),
        .value("grace", "TIME", "time between SIGTERM and SIGKILL (default a quarter of the TTL, at most 10s)"),
        .value("max-hold", "TIME", "terminate the command after this time (default no limit)"),
        .boolean(
            "kill-background",
            "terminate the processes that outlast the command by --grace, instead of waiting for them"),
        .boolean("allow-hidden", "run even if some of the command's processes cannot be found or killed"),
    ].grouped("Process")

    fileprivate static let ofPartitions: [Flag] = [
        Flag.value(
            "partitions", "COUNT",
            "preview: share partitions with other workers, and run one command per LEASE_PARTITION")
    ]
}
