internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

extension Flag {
    /// The flags that make a command a scheduled job.
    static let job: [Flag] = [
        .repeated("schedule", "CRON", "run once for each time of a cron expression, such as '0 9 * * 1-5'; repeatable")
            .confused(with: "cron", advice: "use --schedule"),
        .value("once-per", "PERIOD", "run once per calendar period, such as 15m, 1h, day, week or month"),
        .value(
            "at", "TIME",
            "when the scheduler fires, such as 22:00, 'Sun 22:00' or '28 22:00'; required for periods above 1h"),
        .value(
            "zone", "NAME", "the scheduler's time zone, such as UTC or Europe/Berlin; required with --schedule or --at"
        )
        .confused(with: "timezone", advice: "use --zone"),
        .value("once-for", "TEXT", "run once for the occurrence with this name, such as 2026-Q4"),
        .value("max-attempts", "COUNT", "give up an occurrence after COUNT failures (default no limit)"),
        .boolean("force", "run a job now, in addition to its scheduled runs"),
    ]
}

extension Arguments {
    /// The run of a job that starts now, if the flags ask for one.
    func job() throws(CommandError) -> ScheduledRun? {
        let maxAttempts: Int? = try integer("max-attempts", in: 1...Int(UInt16.max))
        guard let schedule = try jobSchedule() else {
            guard has("force") || maxAttempts != nil else { return nil }
            throw CommandError(
                .usage, "--force and --max-attempts apply to jobs: add --schedule, --once-per or --once-for")
        }
        guard try capacity() == 1 else {
            throw CommandError(.usage, "a job needs an exclusive lease; leave out --capacity and --shared")
        }
        do throws(LeaseholdError) {
            return try schedule.run(
                at: SystemClocks.wall, maxAttempts: maxAttempts, isForced: has("force"), spelling: .flags)
        } catch { throw CommandError(.usage, error.reason) }
    }

    private func jobSchedule() throws(CommandError) -> JobSchedule? {
        let forms = ["schedule", "once-per", "once-for"].filter { text($0) != nil }
        guard forms.count <= 1 else { throw CommandError(.usage, "give --\(forms[0]) or --\(forms[1]), not both") }
        if let word = text("once-per") { return .calendar(try period(word), at: text("at"), zone: text("zone")) }
        guard text("at") == nil else { throw CommandError(.usage, "--at needs --once-per") }
        guard text("schedule") != nil else {
            guard text("zone") == nil else { throw CommandError(.usage, "--zone needs --schedule or --once-per") }
            return text("once-for").map(JobSchedule.named)
        }
        guard let zone = text("zone") else {
            throw CommandError(
                .usage, "--schedule needs the time zone of your scheduler, as in --zone UTC or --zone Europe/Berlin")
        }
        return .cron(texts("schedule"), zone: zone)
    }

    private func period(_ word: String) throws(CommandError) -> CalendarPeriod {
        let period: CalendarPeriod? =
            switch word {
            case "day": CalendarPeriod(length: .seconds(86_400))
            case "week": .week
            case "month": .month
            default: parseDuration(word).flatMap(CalendarPeriod.init(length:))
            }
        guard let period else {
            throw CommandError(
                .usage,
                "--once-per takes day, week, month, or whole minutes that divide a day, such as 15m, not '\(word)'; "
                    + "for other schedules, use --schedule")
        }
        return period
    }
}
