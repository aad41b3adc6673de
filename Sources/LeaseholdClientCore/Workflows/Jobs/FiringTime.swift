package import LeaseholdBase

/// The time at which a schedule fires within each of its periods.
///
/// With a firing time, an occurrence lasts from one firing to the next instead of following the calendar. So a late
/// retry still belongs to its own occurrence, and never takes the place of the next run.
///
/// The client libraries of all languages must derive the same name for an occurrence. `Tools/clients/occurrences.json`
/// has their test vectors.
package struct FiringTime: Hashable, Sendable {
    private let period: CalendarPeriod
    /// The day of the week from 0 for Monday, or the day of the month from 1.
    private let day: Int
    /// The time of day, in seconds since midnight.
    private let seconds: Int

    /// Parses a firing time: `Sun 22:00` for a week, `28 22:00` for a month, and `22:00` for any shorter period.
    /// Returns nil for text in any other form.
    package init?(_ text: String, in period: CalendarPeriod) {
        func number(_ digits: ArraySlice<UInt8>, in range: ClosedRange<Int>) -> Int? {
            guard (1...2).contains(digits.count), digits.allSatisfy({ (48...57).contains($0) }) else { return nil }
            let number = digits.reduce(0) { $0 * 10 + Int($1 - 48) }
            return range.contains(number) ? number : nil
        }
        let words = [UInt8](text.utf8).split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        let clock = words[words.count - 1].split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        let day: Int? =
            switch (period, words.count) {
            case (.minutes, 1), (.day, 1): 0
            case (.week, 2):
                ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].firstIndex { name in
                    name.utf8.elementsEqual(words[0].map { $0 | 0x20 })
                }
            case (.month, 2): number(words[0], in: 1...31)
            default: nil
            }
        guard let day, clock.count == 2, clock[1].count == 2, let hour = number(clock[0], in: 0...23),
            let minute = number(clock[1], in: 0...59)
        else { return nil }
        (self.period, self.day, seconds) = (period, day, 3_600 * hour + 60 * minute)
    }

    /// Returns the name of the period in which the schedule last fired.
    ///
    /// This machine's clock may be behind the scheduler's. So a firing already counts shortly before its time: by a
    /// tenth of the period, but at most by a minute.
    ///
    /// Daylight saving repeats or skips an hour. A schedule with a period of up to an hour fires in both copies of a
    /// repeated hour, and does not fire in a skipped hour. A schedule with a longer period fires only in the first copy
    /// of a repeated hour. If its time is skipped, it fires when the skipped hour ends.
    package func occurrence(at time: WallTime, in zone: ZoneRules) -> String {
        let now = time.unixSeconds + Int(period.earlyTolerance.rawValue / 1_000_000_000)
        let (oldOffset, newOffset) = (zone.offset(atSecond: now - 3 * 3_600), zone.offset(atSecond: now))
        let firing = latestFiring(atLocal: now + newOffset)
        guard oldOffset != newOffset else { return period.name(atLocal: firing, offset: newOffset) }
        let change = zone.changeOfOffset(after: now - 3 * 3_600, through: now)
        let earlier = latestFiring(atLocal: change - 1 + oldOffset)
        let isEarlier = length <= 3_600 ? firing - newOffset < change : earlier > firing
        return isEarlier
            ? period.name(atLocal: earlier, offset: oldOffset) : period.name(atLocal: firing, offset: newOffset)
    }

    private var length: Int { Int(period.length.rawValue / 1_000_000_000) }

    /// Returns the latest firing at or before a time. The argument and the result are local times, in seconds since
    /// 1970.
    private func latestFiring(atLocal local: Int) -> Int {
        // Day zero was a Thursday.
        let first = seconds + (period == .week ? (day - 3) * 86_400 : 0)
        guard period == .month else { return local - (local - first).modulo(length) }
        func start(ofMonth index: Int) -> Int { CalendarTime.unixDay(year: index / 12, month: index % 12 + 1, day: 1) }
        func firing(inMonth index: Int) -> Int {
            min(start(ofMonth: index) + day - 1, start(ofMonth: index + 1) - 1) * 86_400 + seconds
        }
        let date = CalendarTime(unixDay: (local - local.modulo(86_400)) / 86_400)
        let month = 12 * date.year + date.month - 1
        return firing(inMonth: firing(inMonth: month) <= local ? month : month - 1)
    }
}
