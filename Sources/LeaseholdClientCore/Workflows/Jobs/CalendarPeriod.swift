package import LeaseholdBase

/// Divides the local calendar into the occurrences of a job.
///
/// The client libraries of all languages must derive the same name for an occurrence. `Tools/clients/occurrences.json`
/// has their test vectors.
package enum CalendarPeriod: Hashable, Sendable {
    /// A part of a day, counted from midnight.
    case minutes(Int)
    case day
    /// A week of ISO 8601, which begins on Monday.
    case week
    case month

    /// Creates the period of a given length. Returns nil unless the length is a week, or a whole number of minutes that
    /// divides a day.
    package init?(length: Nanoseconds) {
        let (minutes, rest) = length.rawValue.quotientAndRemainder(dividingBy: Nanoseconds.seconds(60).rawValue)
        guard minutes > 0, rest == 0 else { return nil }
        switch minutes {
        case 7 * 1_440: self = .week
        case 1_440: self = .day
        case _ where 1_440 % minutes == 0: self = .minutes(Int(minutes))
        default: return nil
        }
    }

    /// The length without daylight saving. A month counts as 31 days.
    package var length: Nanoseconds {
        switch self {
        case .minutes(let minutes): .seconds(60 * Int64(minutes))
        case .day: .seconds(86_400)
        case .week: .seconds(7 * 86_400)
        case .month: .seconds(31 * 86_400)
        }
    }

    /// Whether a schedule with this period must state its firing time and its zone.
    ///
    /// Daylight saving moves a longer period against UTC, and its retries often come in the next period. Either would
    /// give two runs the same occurrence, so that the second is skipped.
    package var needsFiringTime: Bool { length > .seconds(3_600) }

    var earlyTolerance: Nanoseconds { ScheduledRun.earlyTolerance(after: length) }

    /// Returns the name of the occurrence of a run that starts at a time, for a schedule without a firing time.
    package func occurrence(ofRunAt time: WallTime, in zone: ZoneRules) -> String {
        occurrence(at: WallTime(time.rawValue + UInt64(earlyTolerance.rawValue)), in: zone)
    }

    /// Returns the name of the occurrence that contains a time.
    ///
    /// The time is converted to local time, but never back. So local times that daylight saving skips or repeats need
    /// no special rule.
    package func occurrence(at time: WallTime, in zone: ZoneRules) -> String {
        let offset = zone.offset(at: time)
        return name(atLocal: time.unixSeconds + offset, offset: offset)
    }

    /// Names the period that contains a local time, in seconds since 1970.
    func name(atLocal local: Int, offset: Int) -> String {
        let second = local.modulo(86_400)
        let day = (local - second) / 86_400
        let date = CalendarTime(unixDay: day)
        let month = "\(date.year)-\(date.month.twoDigits)"
        switch self {
        case .month: return month
        case .day: return "\(month)-\(date.day.twoDigits)"
        case .week:
            // A week belongs to the year of its Thursday. Day zero was a Thursday.
            let thursday = day - (day + 3).modulo(7) + 3
            let year = CalendarTime(unixDay: thursday).year
            let week = (thursday - CalendarTime.unixDay(year: year, month: 1, day: 1)) / 7 + 1
            return "\(year)-W\(week.twoDigits)"
        case .minutes(let minutes):
            let start = "\(month)-\(date.day.twoDigits)T\(Self.clock(minutes: second / 60 / minutes * minutes))"
            // Add the UTC offset to the name of a period of up to an hour. When daylight saving ends, an hour repeats,
            // and schedulers run such jobs in both copies of that hour. The offset tells the two runs apart.
            guard minutes <= 60 else { return start }
            return offset == 0
                ? "\(start)Z" : "\(start)\(offset < 0 ? "-" : "+")\(Self.clock(minutes: abs(offset) / 60))"
        }
    }

    private static func clock(minutes: Int) -> String { "\((minutes / 60).twoDigits):\((minutes % 60).twoDigits)" }
}

extension WallTime {
    var unixSeconds: Int { Int(rawValue / 1_000_000_000) }
}

extension Int {
    /// The remainder that is never negative.
    func modulo(_ divisor: Int) -> Int { (self % divisor + divisor) % divisor }

    fileprivate var twoDigits: String { self < 10 ? "0\(self)" : "\(self)" }
}
