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
        flags: [
            .value("ttl", "TIME", "how long the lease lives without renewal (default 15s)"),
            .value(
                "wait", "TIME", "how long to wait if the lease is held or paused, or forever (default 0s)",
                choices: ["forever"]),
            .boolean("quiet", "print nothing if another client holds the lease; the exit status stays the same"),
            .value("held-exit", "N", "the exit status if the lease is held or the budget is exhausted (default 75)"),
            .boolean("record", "give the command the record of the lease as a file, and save its changes"),
            .value("holder", "LABEL", "a label of the holder, for people (default HOST:PID)"),
            .value("value", "TEXT", "data that others can read, such as an address; at most 4 KiB"),
            .value(
                "on-lost", "HOW", "term: send TERM, then KILL after the grace period; kill: send KILL (default term)",
                choices: ["term", "kill"]),
            .value("grace", "TIME", "time between TERM and KILL (default a quarter of the TTL, at most 10s)"),
            .value("partitions", "COUNT", "preview: share COUNT partitions with other workers, one command for each"),
            .value("max-hold", "TIME", "end the command after this time, and exit with 124 (default no limit)"),
            .boolean("allow-hidden", "run even where processes of the command cannot be found or ended"),
            .lockDelay,
        ] + Flag.job + Flag.capacity + Flag.budget + Flag.client,
        takesCommandLine: true,
        summary: "Run a command only while a lease is held.",
        details: """
            The command gets LEASE_NAME, LEASE_TOKEN, LEASE_CLAIM, LEASE_HOLDER, LEASE_TTL_MS and LEASEHOLD_ENDPOINTS in its
            environment. TERM, HUP, USR1 and USR2 are forwarded to the command alone, so a wrapper script must exec its
            program. INT and QUIT go to its process group. leasehold run exits with the status of the command. If INT,
            TERM or HUP has ended the command or the wait, leasehold run dies of that signal after its cleanup. So a
            surrounding script stops if Ctrl-C kills the command. After another signal, leasehold run exits with 128 plus
            the signal's number. While it waits for the lease, leasehold run ignores USR1 and USR2, and also HUP unless
            it has a terminal.

            If the command exits with 0 before any stop, leasehold run waits for the processes that are still in the
            command's session, and names them after the grace period. With --once-per, it waits for one PERIOD at most.
            If the wait is cut short, the run fails and saves no record. Daemons have left the session: they get the
            grace period to finish, and are then stopped, with a warning. After a failure, and with --partitions, the
            same applies to all remaining processes. The lease is released after all processes have ended.

            If renewals fail, they are retried. If no retry has succeeded when only the grace period of the lease is
            left, the command and all processes that it has started get TERM. They get KILL a twentieth of the TTL (at
            most 500ms) before the lease can be granted to another client. The same happens if leasehold run itself is
            stopped, and if the command is suspended with Ctrl-Z. If leasehold run is killed, the command is killed at
            once. On Linux, the command's process group also ends if its guardian process is killed or stopped too.

            If the work has failed, leasehold history shows why: the exit status, the signal, or why the command was
            stopped. The command's arguments and output are never sent to the cluster. Except for a job, a command that
            obeys TERM or INT has not failed.

            Several leases are acquired in the byte order of their names, so that runs cannot deadlock each other.
            --wait covers all of them, and the loss of any lease ends the command. The command also gets LEASE_COUNT,
            and LEASE_NAME_1, LEASE_TOKEN_1, LEASE_CLAIM_1 and so on, in the order of the command line. If a nested run
            asks for a lease that an outer run holds, it fails with 64 (deadlock).

              leasehold run volumes/a volumes/b --wait 10m -- ./copy.sh

            With --partitions, NAME is a group whose workers share its partitions evenly. One command runs for each
            partition that this worker owns, with LEASE_PARTITION (from 0) and LEASE_PARTITION_COUNT. When a partition
            moves, its command gets TERM, and KILL after the grace period. A command that ends is started again, after
            at most 5s, or 30s if it fails. After three failures in a row, its partition is offered to other workers.
            On TERM, INT or QUIT the worker stops all commands as for a move, with TERM for all their processes,
            leaves the group, and exits with 0. It forwards USR1, USR2 and HUP to all commands. At a terminal, HUP stops
            the worker instead.

              leasehold run orders --partitions 32 --record -- ./consume.sh

            With --once-per, the same crontab can run on several machines. One machine runs the command, and the others
            wait until it has ended. If it succeeds (exit 0), they exit with 0 and print nothing; otherwise the next
            machine runs it. Each run belongs to an occurrence: the most recent time at which the schedule was due. The
            occurrence has a name, such as 2026-12-29, which the command gets as LEASE_OCCURRENCE. Repeat cron's time
            with --at, and its time zone with --zone. A PERIOD above an hour needs both. The default of --wait is one
            PERIOD, or one day with --once-for. With -o json, a skipped run prints the run that has succeeded. In an
            outage, leasehold run tries to record a success while the lease is valid, for 5m at most. If that fails, the
            command runs again, so it must tolerate a second run:

              0 3 * * *  /usr/bin/leasehold run cron/report --once-per day --at 03:00 --zone UTC -- report

            With --record, LEASE_RECORD is the path of a file with the record of the lease, for example how far the
            last run got. If the command exits with 0, a changed file is saved in the same step as the release.
            Otherwise, and if the file is missing, the record stays as it was.

            With --budget-of, the command takes a member of a service down, and runs only while enough others are
            available (see leasehold acquire --help). The command should not exit until the member is registered again:

              leasehold run drains/host-7 --wait forever --budget-of services/api --max-unavailable 1 -- ./upgrade.sh

            Exit 75 if the lease was not granted or the budget is exhausted, 79 if the lease was lost while the command
            ran, 124 after --max-hold or if a job has waited one PERIOD for its processes, 126 if the command cannot be
            executed, and 127 if it was not found. An interrupted job ends by its signal even if its command exits
            with 0. A wait continues through leasehold pause. If the lease is still paused when the wait ends, the run
            fails with paused (exit 75), even with --quiet or --held-exit.

            leasehold run cannot end processes if the whole machine is stopped, nor a process that waits in the kernel,
            that runs as another user, or that a service started for the command. So write sudo leasehold run, and never
            use sudo in the command. Unless it runs as root, leasehold run refuses sudo, su and their like as the
            command, with exit 78. The fencing token protects against such processes: the resource must refuse a token
            lower than the highest it has seen. Where /proc hides processes, leasehold run exits with 78 before it
            acquires anything. On macOS, it supervises only the command's process group, so a process that leaves the
            group can outlive the lease.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold run jobs/report --wait 30s -- sh -c 'echo under token $LEASE_TOKEN'",
        synonyms: ["lock", "flock", "mutex", "semaphore", "exec", "elect", "lead", "cron"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let plan = try RunOptions(arguments)
        let heldStatus = try arguments.integer("held-exit", in: 0...255)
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
