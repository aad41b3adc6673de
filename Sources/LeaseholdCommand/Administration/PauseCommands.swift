internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let pause = Subcommand(
        name: "pause",
        parameters: [.required("PREFIX")],
        flags: [
            .value("for", "TIME", "end the pause after this time (default: only leasehold resume ends it)"),
            .value("note", "TEXT", "the reason, shown to the affected clients (default unchanged)")
                .confused(with: "reason", advice: "use --note"),
            .boolean("force", "replace a pause of this prefix even if the new one ends sooner"),
        ] + Flag.client,
        summary: "Stop granting leases under a prefix, for maintenance.",
        details: """
            Current holders keep their leases; to end those too, run leasehold revoke
            --prefix PREFIX --force afterwards. Waiting clients stay in the queue, and other
            acquires fail with paused (exit 75).

            PREFIX is plain text, not a pattern. Check the numbers of holders and jobs that
            the command prints. Running work that acquires further leases under PREFIX
            cannot finish, so pause only the names of such jobs first.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold pause billing/ --for 30m --note "database upgrade"
            leasehold resume billing/
            """,
        synonyms: ["freeze", "suspend"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let prefix = arguments.positionals[0]
        guard !prefix.isEmpty else { throw CommandError(.nameInvalid, "PREFIX is empty; is a variable unset?") }
        let duration = try arguments.duration("for")
        if let duration, !Limits.pauseDuration.contains(duration) {
            throw CommandError(.usage, "--for takes from 1s to 366 days; leave it out for a pause without an end")
        }
        let note = try arguments.line("note")
        var session = try ClientSession(arguments)
        let earlier = try session.pauseToReplace(of: prefix)
        let request = try PauseRequest(
            prefix: prefix, duration: duration, by: defaultAuthor, note: note, replacing: earlier,
            isForced: arguments.has("force"))
        if prefix.contains("*"), try session.coverage(of: prefix).isEmpty {
            throw CommandError(
                .usage, "nothing was done: \(Output.explainPattern(prefix)), and there are none; leave the * out")
        }
        if try session.changePause(.pause(request)) {
            arguments.output.warn("this pause replaces an earlier one" + (earlier.map { ": " + $0.summary } ?? ""))
        }
        // Counting can take long, and must neither delay the pause nor hide that it is in force.
        try report(request, covering: try? session.coverage(of: prefix), to: arguments.output)
        return 0
    }

    /// - Parameter coverage: Nil if it could not be read.
    private static func report(_ pause: PauseRequest, covering coverage: PauseCoverage?, to output: Output)
        throws(CommandError)
    {
        let prefix = pause.prefix
        if coverage == nil {
            output.warn("what the pause covers could not be read; see leasehold list \(shellQuoted(prefix))")
        } else if coverage?.isEmpty == true {
            output.warn(
                "the cluster knows no lease, job or record that begins with '\(prefix)'; if the prefix is mistyped, "
                    + "the work goes on, and leasehold list shows its names")
        }
        let end = pause.duration.map { "for \(formatDuration($0))" } ?? "until leasehold resume \(prefix)"
        let result = JSON.object([
            ("prefix", .string(prefix)),
            ("remaining_ms", .nullable(pause.duration.map { .number($0.milliseconds) })),
            ("holder_count", .nullable(coverage.map { .number($0.holderCount) })),
            ("job_count", .nullable(coverage.map { .number($0.jobCount) })),
        ])
        try output.write(result) {
            printable("\(prefix) is paused \(end); \(coverage?.summary ?? "holders keep their leases")") + "\n"
        }
    }

    static let resume = Subcommand(
        name: "resume",
        parameters: [.required("PREFIX")],
        flags: Flag.client,
        summary: "End the pause of a prefix.",
        details: """
            PREFIX must match the pause exactly, as leasehold status shows it. The command
            also ends a pause that somebody else has set.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold pause reports/
            leasehold resume reports/
            """,
        synonyms: ["unpause"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let prefix = arguments.positionals[0]
        var session = try ClientSession(arguments)
        let wasPaused = try session.changePause(.resume(prefix: prefix))
        // The pause has ended even if this read fails.
        let others = try? session.pauses(overlapping: prefix)
        guard wasPaused else {
            let advice = others?.first.map { "but \($0.summary)" } ?? "see leasehold status"
            throw CommandError(.notFound, "nothing was done: \(prefix) has no pause of its own; \(advice)")
        }
        try arguments.output.write(.object([("prefix", .string(prefix)), ("pauses", .nullable(others?.json))])) {
            printable("the pause of \(prefix) has ended") + "\n" + (others ?? []).notice
        }
        return 0
    }
}

extension [Pause] {
    /// The lines below a table that name the pauses. Empty if there are none.
    var notice: String { isEmpty ? "" : "\n" + map { printable($0.summary) + "\n" }.joined() }
}

extension ClientSession {
    /// Returns whether exactly this prefix was paused before.
    fileprivate mutating func changePause(_ operation: Command.Operation) throws(CommandError) -> Bool {
        do throws(CommandError) {
            let answer = try perform { (core, now) throws(SubmissionError) in try core.submit(operation, now: now) }
            guard case .outcome(.pauseChanged(let wasPaused)) = answer else { throw Self.unexpectedAnswerError(answer) }
            return wasPaused
        } catch {
            guard error.code == .notSupported else { throw error }
            throw CommandError(
                .notSupported,
                "nothing was done: pauses need level 2; upgrade all nodes, and then run leasehold node raise-level")
        }
    }

    /// The pause of exactly this prefix.
    fileprivate mutating func pauseToReplace(of prefix: String) throws(CommandError) -> Pause? {
        do throws(CommandError) { return try pauses(overlapping: prefix).first { $0.prefix == prefix } } catch {
            // The pause itself is then denied too, and that error names the permission that it needs.
            guard error.code == .denied else { throw error }
            return nil
        }
    }

    fileprivate mutating func coverage(of prefix: String) throws(CommandError) -> PauseCoverage {
        var coverage = PauseCoverage()
        var after: String? = ""
        while let name = after {
            resetDeadline()
            let page = try list(prefix, after: name, stale: false).page
            for lease in page.leases {
                coverage.holderCount += Int(lease.holderCount)
                if lease.waiterCount > 0 || !lease.lockDelays.isEmpty { coverage.hasOtherState = true }
            }
            after = page.hasMore ? page.leases.last?.name : nil
        }
        coverage.jobCount = try countJobs(under: prefix)
        guard coverage.isEmpty else { return coverage }
        var request = RecordsRequest(prefix: prefix)
        request.limit = 1
        request.wantsContent = false
        resetDeadline()
        coverage.hasOtherState = try !read(request).records.isEmpty
        return coverage
    }

    private mutating func countJobs(under prefix: String) throws(CommandError) -> Int {
        var count = 0
        var after: String? = ""
        while let name = after {
            let answer = try perform { (core, now) throws(SubmissionError) in
                try core.listJobs(prefix: prefix, after: name, now: now)
            }
            guard case .jobs(let response) = answer else { throw Self.unexpectedAnswerError(answer) }
            count += response.page.jobs.count
            after = response.page.hasMore ? response.page.jobs.last?.name : nil
        }
        return count
    }

    mutating func pauses(overlapping prefix: String) throws(CommandError) -> [Pause] {
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.list(prefix: prefix, limit: 1, now: now)
        }
        guard case .page(let response) = answer else { throw Self.unexpectedAnswerError(answer) }
        return response.pauses
    }
}
