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
        flags: Flag.client,
        summary: "Show scheduled jobs with their last success and failure.",
        details: """
            A job is listed from the end of its first run with --once-per or --once-for. It is failing if its last run
            has failed, and overdue if it has not succeeded for a period and a quarter. Times are in UTC.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold run cron/report --once-per day --at 03:00 --zone UTC -- true
            leasehold job list cron/
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let prefix = arguments.positionals.first ?? ""
        var session = try ClientSession(arguments)
        var jobs: [JobView] = []
        while true {
            session.resetDeadline()
            let after = jobs.last?.name ?? ""
            let answer = try session.perform { (core, now) throws(SubmissionError) in
                try core.listJobs(prefix: prefix, after: after, now: now)
            }
            guard case .jobs(let response) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
            jobs += response.page.jobs
            guard response.page.hasMore, !response.page.jobs.isEmpty else { break }
        }
        try arguments.output.write(.array(jobs.map(\.json))) {
            var table = Table([
                .text("name"), .text("period"), .text("state"), .text("last success"), .text("last failure"),
            ])
            for job in jobs { table.append(job.tableRow) }
            return table.text
        }
        return 0
    }

    static let jobForget = Subcommand(
        name: "job forget",
        parameters: [.required("NAME")],
        flags: Flag.client,
        summary: "Forget a retired job, so that it is no longer overdue.",
        details: """
            A job that is still scheduled runs at its next start, even for an occurrence that has succeeded, and is
            listed again. A run in progress is not affected.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold run cron/retired --once-per day --at 03:00 --zone UTC -- true
            leasehold job forget cron/retired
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

extension JobView {
    fileprivate var tableRow: [String] {
        let day = Nanoseconds.seconds(86_400)
        let isInDays = period > day && period.rawValue % day.rawValue == 0
        return [
            name, period == .zero ? "" : isInDays ? "\(period.rawValue / day.rawValue)d" : formatDuration(period),
            isOverdue ? "overdue" : isFailing ? "failing" : "ok", lastSuccess.map { $0.text(notes: []) } ?? "",
            lastFailure.map { $0.text(notes: [$0.cause]) } ?? "",
        ]
    }
}

extension JobRun {
    fileprivate func text(notes: [String]) -> String {
        let notes = notes + (isForced ? ["forced"] : [])
        return "\(calendarTime(tenure.endedAt)) \(tenure.holder) for \(tenure.occurrence)"
            + (notes.isEmpty ? "" : " (\(notes.joined(separator: ", ")))")
    }
}
