internal import LeaseModel
package import LeaseholdBase

/// The times of an expression of crontab(5), at which Debian's cron(8) starts a job.
package struct CronSchedule: Hashable, Sendable {
    /// The longest pause of any schedule is that of 29 February around the year 2100.
    private static let maxDaysBetweenFirings = 8 * 366 + 2

    let minutes: CronField
    let hours: CronField
    let daysOfMonth: CronField
    let months: CronField
    let daysOfWeek: CronField

    /// Returns the run that starts at a time. It belongs to the latest firing, or to one that is about to come.
    package func run(at time: WallTime, in zone: ZoneRules) throws(CronError) -> ScheduledRun {
        try Self.run(of: [self], at: time, in: zone)
    }

    /// Returns the run of a job that fires at the times of all these schedules. There must be at least one.
    package static func run(of schedules: [CronSchedule], at time: WallTime, in zone: ZoneRules) throws(CronError)
        -> ScheduledRun
    {
        func firstFiring(after second: Int) throws(CronError) -> Int {
            var first = Int.max
            for schedule in schedules { first = min(first, try schedule.firstFiring(after: second, in: zone)) }
            return first
        }
        func name(of second: Int) -> String {
            let offset = zone.offset(atSecond: second)
            return CalendarPeriod.minutes(1).name(atLocal: second + offset, offset: offset)
        }
        let now = time.unixSeconds
        var current = Int.min
        for schedule in schedules { current = max(current, try schedule.latestFiring(through: now, in: zone)) }
        var next = try firstFiring(after: now)
        func timeUntil(_ second: Int) -> Nanoseconds {
            .seconds(Int64(second - now)) - Nanoseconds(Int64(time.rawValue % 1_000_000_000))
        }
        if timeUntil(next) <= ScheduledRun.earlyTolerance(after: .seconds(Int64(next - current))) {
            current = next
            next = try firstFiring(after: current)
        }
        let gap = Nanoseconds.seconds(Int64(next - current))
        let period = min(max(gap, Limits.jobPeriod.lowerBound), Limits.jobPeriod.upperBound)
        var run = ScheduledRun(name(of: current), period: period, nextRunIn: timeUntil(next))
        if ScheduledRun.isLate(by: .seconds(Int64(now - current)), gap: gap) {
            run.lateStart = name(of: now - now % 60)
        }
        return run
    }

    // MARK: Firings, in Unix seconds

    private func latestFiring(through second: Int, in zone: ZoneRules) throws(CronError) -> Int {
        try nearestFiring(to: second, step: -1, in: zone) { $0 <= second }
    }

    private func firstFiring(after second: Int, in zone: ZoneRules) throws(CronError) -> Int {
        try nearestFiring(to: second, step: 1, in: zone) { $0 > second }
    }

    /// Searches the local days in one direction.
    private func nearestFiring(
        to second: Int, step: Int, in zone: ZoneRules, where isCandidate: (Int) -> Bool
    ) throws(CronError) -> Int {
        // Where the clock changes at midnight, the firings of neighboring days can overlap. So the search begins one
        // day early, and ends one day late.
        let start = (second + zone.offset(atSecond: second)) / 86_400 - step
        for day in stride(from: start, through: start + step * Self.maxDaysBetweenFirings, by: step) {
            let found = firings(onLocalDay: day, in: zone).filter(isCandidate)
            guard !found.isEmpty else { continue }
            let candidates = found + firings(onLocalDay: day + step, in: zone).filter(isCandidate)
            return candidates.min { abs($0 - second) < abs($1 - second) } ?? found[0]
        }
        throw CronError("never fires in this time zone, because daylight saving time skips all its times")
    }

    /// With a fixed minute and hour, a time fires once: in the first copy of a repeated hour, or when a skipped hour
    /// ends. Any other schedule follows the clock, so a repeated time fires twice, and a skipped one never.
    private func firings(onLocalDay day: Int, in zone: ZoneRules) -> [Int] {
        guard fires(onLocalDay: day) else { return [] }
        let midnight = day * 86_400
        let localTimes = hours.values.flatMap { hour in minutes.values.map { midnight + 3_600 * hour + 60 * $0 } }
        // This range contains the local day in every zone. No zone changes its offset twice within it.
        let earliest = midnight - 15 * 3_600
        let latest = midnight + 37 * 3_600
        let oldOffset = zone.offset(atSecond: earliest)
        let newOffset = zone.offset(atSecond: latest)
        guard oldOffset != newOffset else { return localTimes.map { $0 - oldOffset } }
        let change = zone.changeOfOffset(after: earliest, through: latest)
        let followsClock = minutes.beginsWithStar || hours.beginsWithStar
        return localTimes.flatMap { local -> [Int] in
            let copies = [local - oldOffset].filter { $0 < change } + [local - newOffset].filter { $0 >= change }
            return followsClock ? copies : [copies.first ?? change]
        }
    }

    private func fires(onLocalDay day: Int) -> Bool {
        let date = CalendarTime(unixDay: day)
        // Day zero was a Thursday.
        let isDayOfWeek = daysOfWeek.contains((day + 4).modulo(7))
        let isDayOfMonth = daysOfMonth.contains(date.day)
        let isDay = isEitherDayEnough ? (isDayOfMonth || isDayOfWeek) : (isDayOfMonth && isDayOfWeek)
        return months.contains(date.month) && isDay
    }

    /// If both fields of days are restricted, cron fires on the days of each.
    var isEitherDayEnough: Bool { !daysOfMonth.beginsWithStar && !daysOfWeek.beginsWithStar }
}
