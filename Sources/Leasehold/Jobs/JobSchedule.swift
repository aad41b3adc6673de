internal import LeaseModel
package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdSystem

/// How a run gets its occurrence, for `runJob` and `leasehold run`.
package enum JobSchedule {
    /// The job fires at the times of all expressions.
    case cron([String], zone: String)
    case calendar(CalendarPeriod, at: String?, zone: String?)
    case named(String)

    /// How an error spells the options that the caller should add.
    package enum Spelling {
        case parameters
        case flags

        fileprivate func options(at firing: String?, zone: String?) -> String {
            switch self {
            case .parameters:
                [firing.map { "at: \"\($0)\"" }, zone.map { "zone: \"\($0)\"" }].compactMap { $0 }
                    .joined(separator: ", ")
            case .flags:
                [firing.map { "--at '\($0)'" }, zone.map { "--zone \($0)" }].compactMap { $0 }.joined(separator: " ")
            }
        }
    }

    /// The run that starts at a time. All its acquires must use it, however long they wait.
    package func run(
        at time: WallTime, maxAttempts: Int?, isForced: Bool, spelling: Spelling = .parameters
    ) throws(LeaseholdError) -> ScheduledRun {
        guard maxAttempts != 0, let limit = UInt16(exactly: maxAttempts ?? 0) else {
            throw .refused(.argumentInvalid("the maximum of attempts must be from 1 to \(UInt16.max)"))
        }
        var run = try run(at: time, spelling: spelling)
        run.request.terms.maxAttempts = limit
        run.request.terms.isForced = isForced
        return run
    }

    private func run(at time: WallTime, spelling: Spelling) throws(LeaseholdError) -> ScheduledRun {
        switch self {
        case .cron(let expressions, let zone):
            let rules = try Self.rules(ofZone: zone)
            var schedules: [CronSchedule] = []
            for expression in expressions {
                do { schedules.append(try CronSchedule(expression)) } catch {
                    throw Self.refusal(of: [expression], error)
                }
            }
            do { return try CronSchedule.run(of: schedules, at: time, in: rules) } catch {
                throw Self.refusal(of: expressions, error)
            }
        case .calendar(let period, let firing, let zone):
            try Self.checkCompleteness(of: period, at: firing, zone: zone, spelling: spelling)
            let rules = try Self.rules(ofZone: zone ?? "UTC")
            var occurrence = period.occurrence(ofRunAt: time, in: rules)
            if let firing { occurrence = try Self.parse(firing, in: period).occurrence(at: time, in: rules) }
            return ScheduledRun(occurrence, period: period.length)
        case .named(let occurrence):
            if JobRequest(occurrence).isValid { return ScheduledRun(occurrence) }
            throw .refused(
                .argumentInvalid(
                    "an occurrence must have 1 to \(Limits.occurrenceBytes) bytes, and no control characters"))
        }
    }

    private static func refusal(of expressions: [String], _ error: CronError) -> LeaseholdError {
        let list = expressions.map { "'\(printable($0))'" }.joined(separator: " or ")
        return .refused(.argumentInvalid("the schedule \(list) \(error.cause)"))
    }

    private static func checkCompleteness(
        of period: CalendarPeriod, at firing: String?, zone: String?, spelling: Spelling
    ) throws(LeaseholdError) {
        if firing == nil, period.needsFiringTime {
            let missing = spelling.options(at: period.exampleFiringTime, zone: zone == nil ? "Europe/Berlin" : nil)
            throw .refused(
                .argumentInvalid(
                    "a period above an hour needs the time and the zone in which your scheduler fires, or runs "
                        + "could be skipped: add yours, as in \(missing)"))
        }
        // Schedulers fire in local time. In another zone, a retry could take the place of the next run.
        guard firing == nil || zone != nil else {
            throw .refused(
                .argumentInvalid(
                    "a firing time needs a zone: add the time zone of your scheduler, as in "
                        + "\(spelling.options(at: nil, zone: "UTC")) or "
                        + spelling.options(at: nil, zone: "Europe/Berlin")))
        }
    }

    private static func parse(_ text: String, in period: CalendarPeriod) throws(LeaseholdError) -> FiringTime {
        if let firing = FiringTime(text, in: period) { return firing }
        let example = period.exampleFiringTime
        throw .refused(
            .argumentInvalid(
                "the firing time must be one at which this schedule fires, as in '\(example)', not '\(printable(text))'"
            ))
    }

    /// Reads the database each time, so that a program sees its updates.
    package static func rules(ofZone name: String) throws(LeaseholdError) -> ZoneRules {
        if name == "UTC" { return .utc }
        // The database has these names, but as fixed offsets. A scheduler in their regions fires an hour earlier in
        // summer, which could fall into the previous occurrence.
        let regions = [
            ("est", "America/New_York"), ("mst", "America/Denver or America/Phoenix"), ("gmt", "UTC or Europe/London"),
        ]
        if let (_, region) = regions.first(where: { $0.0 == name.asciiLowercased }) {
            throw .refused(
                .argumentInvalid(
                    "the time zone '\(name)' is ambiguous, because its region can have daylight saving time: "
                        + "give the zone of your scheduler, such as \(region)"))
        }
        let folder = CurrentProcess.environment("TZDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/usr/share/zoneinfo"
        // Without dots, a name cannot leave the folder.
        if name.isAlphanumeric(or: "/_+-"), let file = try? FileSystem.readAll("\(folder)/\(name)"),
            let rules = try? unsafe ZoneRules(file: file.span.bytes)
        {
            return rules
        }
        throw .refused(
            .argumentInvalid(
                "the time zone '\(printable(name))' cannot be read from \(folder): use a name such as UTC or "
                    + "Europe/Berlin, with its capitals; if the directory is missing, install tzdata"))
    }
}

extension CalendarPeriod {
    fileprivate var exampleFiringTime: String {
        switch self {
        case .minutes: "00:05"
        case .day: "22:00"
        case .week: "Sun 22:00"
        case .month: "28 22:00"
        }
    }
}
