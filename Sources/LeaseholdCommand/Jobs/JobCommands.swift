internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let jobList = Subcommand(
        name: "job list",
        parameters: [.optional("PREFIX")],
        flags: [.boolean("wide", "show periods, holders, occurrences and the reasons of failures too")] + Flag.client,
        summary: "Show scheduled jobs with their last runs and their next run.",
        details: """
            A job is listed from its first leasehold run with --schedule, --once-per
            or --once-for. Times are in UTC.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold run jobs/report --schedule '0 3 * * *' --zone UTC -- true
            leasehold job list jobs/
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let prefix = arguments.positionals.first ?? ""
        var session = try ClientSession(arguments)
        var jobs: [JobView] = []
        var pauses: [Pause] = []
        while true {
            session.resetDeadline()
            let after = jobs.last?.name ?? ""
            let answer = try session.perform { (core, now) throws(SubmissionError) in
                try core.listJobs(prefix: prefix, after: after, now: now)
            }
            guard case .jobs(let response) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
            jobs += response.page.jobs
            pauses = response.pauses
            guard response.page.hasMore, !response.page.jobs.isEmpty else { break }
        }
        if jobs.isEmpty { arguments.output.warnIfPattern(prefix: prefix) }
        try arguments.output.write(.array(jobs.map { $0.json(pauses: pauses) })) {
            (arguments.has("wide") ? wideTable(of: jobs, pauses) : shortTable(of: jobs, pauses)) + pauses.notice
        }
        return 0
    }

    static let jobForget = Subcommand(
        name: "job forget",
        parameters: [.required("NAME")],
        flags: Flag.client,
        summary: "Forget a retired job, so that it raises no more alerts.",
        details: """
            If the job is still scheduled, it runs at its next start, even for an occurrence
            that has already succeeded.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold run jobs/retired --schedule '0 3 * * *' --zone UTC -- true
            leasehold job forget jobs/retired
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.submit(.forgetJob(name: name), now: now)
        }
        guard case .outcome(.jobForgotten(let wasKnown)) = answer else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        guard wasKnown else { throw CommandError(.notFound, "there is no job \(name); see leasehold job list") }
        try arguments.output.write(.jobForgotten(name)) { "forgot the job \(printable(name))\n" }
        return 0
    }
}

/// Fits a terminal of 120 columns, unless the names are long.
private func shortTable(of jobs: [JobView], _ pauses: [Pause]) -> String {
    func minute(_ time: WallTime?) -> String { time.flatMap { calendarTime($0).split(atLast: ":")?.before } ?? "" }
    let showsNextRun = jobs.contains { $0.nextRun != nil }
    var table = Table(
        [.text("name"), .text("state"), .text("last success"), .text("last failure")]
            + (showsNextRun ? [.text("next run")] : []))
    for job in jobs {
        let times =
            [job.lastSuccess?.tenure.endedAt, job.lastFailure?.tenure.endedAt]
            + (showsNextRun ? [job.nextRun?.roundedTime] : [])
        let state = job.state(failing: "failing", isPaused: !pauses.covering(job.name).isEmpty)
        var cells = times.map(minute)
        // The forced run may only have announced the schedule.
        if job.lastSuccess?.isForced == true { cells[0] += " (forced)" }
        table.append([job.name, state] + cells)
    }
    let hasFailures = jobs.contains(where: \.isFailing)
    return table.text + (hasFailures ? "\nFor the occurrences and the reasons of the failures, add --wide.\n" : "")
}

private func wideTable(of jobs: [JobView], _ pauses: [Pause]) -> String {
    let showsRunning = jobs.contains { $0.running != nil }
    let showsNextRun = jobs.contains { $0.nextRun != nil }
    var table = Table(
        [.text("name"), .text("period"), .text("state"), .text("last success"), .text("last failure")]
            + (showsNextRun ? [.text("next run")] : []) + (showsRunning ? [.text("running since")] : []))
    for job in jobs {
        var row = job.tableRow(isPaused: !pauses.covering(job.name).isEmpty)
        if showsNextRun { row.append(job.nextRun.map { calendarTime($0.roundedTime) } ?? "") }
        if showsRunning { row.append(job.running?.text ?? "") }
        table.append(row)
    }
    return table.text
}

extension JobView {
    fileprivate func tableRow(isPaused: Bool) -> [String] {
        let day = Nanoseconds.seconds(86_400)
        // A library that knows only the next run sends the time until it, which differs slightly between runs.
        let period = Nanoseconds.seconds((self.period + .milliseconds(500)).rawValue / 1_000_000_000)
        let isInDays = period > day && period.rawValue % day.rawValue == 0
        return [
            name, period == .zero ? "" : isInDays ? "\(period.rawValue / day.rawValue)d" : formatDuration(period),
            state(failing: failingText, isPaused: isPaused), lastSuccess.map { $0.text(hasFailed: false) } ?? "",
            lastFailure.map { $0.text(hasFailed: true) } ?? "",
        ]
    }

    private var failingText: String {
        // The last failure may be that of a catch-up, and need not be the one to repair.
        let isLastFailure = unrepaired == [lastFailure?.tenure.occurrence ?? ""]
        let count = unrepaired.count
        let named = count > 2 ? [unrepaired[0], "\(count - 1) more"] : unrepaired
        return isLastFailure ? "failing" : "failing for \(named.joined(separator: " and "))"
    }

    fileprivate func state(failing: String, isPaused: Bool) -> String {
        let states = [
            (isMissed, "missed"), (isOverdue, "overdue"), (isFailing, failing), (running != nil, "running"),
            (isPaused, "paused"),
        ]
        .filter(\.0).map(\.1)
        return states.isEmpty ? "ok" : states.joined(separator: ", ")
    }
}

extension NextRunView {
    /// Rounded to a second, because the time is a few milliseconds before or after the scheduled minute.
    fileprivate var roundedTime: WallTime { WallTime(dueAt.rawValue &+ 500_000_000) }
}

extension RunningJob {
    fileprivate var text: String {
        let notes = [
            formatRemaining(details.duration), isForced ? "forced" : nil,
            details.revocation.map { "revoked" + $0.attribution },
        ]
        return "\(calendarTime(details.grantedAt)) \(holder) for \(details.occurrence)"
            + " (\(notes.compactMap(\.self).joined(separator: ", ")))"
    }
}

extension JobRun {
    fileprivate func text(hasFailed: Bool) -> String {
        var notes: [String] = []
        if let revocation = details.revocation { notes.append("revoked" + revocation.attribution) }
        if hasFailed, notes.isEmpty { notes.append(cause) }
        if !details.failureReason.isEmpty { notes.append(details.failureReason) }
        if isForced { notes.append("forced") }
        return "\(calendarTime(tenure.endedAt)) \(tenure.holder) for \(tenure.occurrence)"
            + (notes.isEmpty ? "" : " (\(notes.joined(separator: ", ")))")
    }
}
