/// A wall-clock time in the calendar of UTC, to the second.
package struct CalendarTime {
    package let year: Int
    /// From 1 to 12.
    package let month: Int
    /// The day of the month, from 1.
    package let day: Int
    private let secondOfDay: Int

    package init(_ time: WallTime) {
        let seconds = Int(time.rawValue / 1_000_000_000)
        self.init(unixDay: seconds / 86_400, secondOfDay: seconds % 86_400)
    }

    /// Years are counted from March, so that a leap day is the last day of its year. 400 years always have 146,097 days.
    package init(unixDay: Int, secondOfDay: Int = 0) {
        let days = unixDay + 719_468
        let (era, dayOfEra) = (days / 146_097, days % 146_097)
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        self.secondOfDay = secondOfDay
    }

    /// The days from 1970-01-01 to a date, with Howard Hinnant's algorithm `days_from_civil`.
    package static func unixDay(year: Int, month: Int, day: Int) -> Int {
        let years = month <= 2 ? year - 1 : year
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        return years * 365 + years / 4 - years / 100 + years / 400 + dayOfYear - 719_468
    }

    /// Writes 19 bytes: `2026-12-18 19:41:07`.
    @_lifetime(output: copy output)
    package func write(to output: inout OutputSpan<UInt8>, separator: Unicode.Scalar) {
        output.append(decimal: year, digits: 4)
        output.append(ascii: "-")
        output.append(decimal: month, digits: 2)
        output.append(ascii: "-")
        output.append(decimal: day, digits: 2)
        output.append(ascii: separator)
        writeTimeOfDay(to: &output)
    }

    /// Writes 8 bytes: `19:41:07`.
    @_lifetime(output: copy output)
    package func writeTimeOfDay(to output: inout OutputSpan<UInt8>) {
        output.append(decimal: secondOfDay / 3_600, digits: 2)
        output.append(ascii: ":")
        output.append(decimal: secondOfDay / 60 % 60, digits: 2)
        output.append(ascii: ":")
        output.append(decimal: secondOfDay % 60, digits: 2)
    }
}

/// Formats a wall-clock time in UTC: `2026-12-18 19:41:07`.
/// - Parameter separator: An ASCII character.
package func calendarTime(_ time: WallTime, separator: Unicode.Scalar = " ") -> String {
    String(maxBytes: 19) { CalendarTime(time).write(to: &$0, separator: separator) }
}
