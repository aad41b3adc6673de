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
            .value("note", "TEXT", "the reason, shown to the affected clients"),
        ] + Flag.client,
        summary: "Stop granting leases under a prefix, for maintenance.",
        details: """
            Current holders keep their leases; to end those too, run leasehold revoke
            --prefix PREFIX --force afterwards. Waiting clients stay in the queue, and other
            acquires fail with paused (exit 75).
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
        let request = PauseRequest(
            prefix: prefix, duration: duration, by: defaultAuthor, note: try arguments.line("note") ?? "")
        var session = try ClientSession(arguments)
        let earlier = (try? session.pauses(overlapping: prefix))?.first { $0.prefix == prefix }
        let wasPaused = try session.changePause(.pause(request))
        arguments.output.warnIfPattern(prefix: prefix)
        if wasPaused {
            arguments.output.warn("this pause replaces an earlier one" + (earlier.map { ": " + $0.summary } ?? ""))
        }
        let end = duration.map { "for \(formatDuration($0))" } ?? "until leasehold resume \(prefix)"
        let remaining = JSON.nullable(duration.map { .number($0.milliseconds) })
        try arguments.output.write(.object([("prefix", .string(prefix)), ("remaining_ms", remaining)])) {
            printable("\(prefix) is paused \(end); its holders keep their leases") + "\n"
        }
        return 0
    }

    static let resume = Subcommand(
        name: "resume",
        parameters: [.required("PREFIX")],
        flags: Flag.client,
        summary: "End the pause of a prefix.",
        details: "PREFIX must match the pause exactly, as leasehold status shows it.",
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

    mutating func pauses(overlapping prefix: String) throws(CommandError) -> [Pause] {
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.list(prefix: prefix, limit: 1, now: now)
        }
        guard case .page(let response) = answer else { throw Self.unexpectedAnswerError(answer) }
        return response.pauses
    }
}
