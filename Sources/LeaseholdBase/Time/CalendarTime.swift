/// Formats a wall-clock time in UTC: `2026-12-18 19:41:07`.
///
/// Years are counted from March, so that a leap day is the last day of its year. 400 years always have 146,097 days.
package func calendarTime(_ time: WallTime, separator: String = " ") -> String {
    let seconds = Int(time.rawValue / 1_000_000_000)
    let (days, second) = (seconds / 86_400 + 719_468, seconds % 86_400)
    let (era, dayOfEra) = (days / 146_097, days % 146_097)
    let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let monthFromMarch = (5 * dayOfYear + 2) / 153
    let day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
    let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
    let year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
    return "\(year)-\(two(month))-\(two(day))\(separator)"
        + "\(two(second / 3_600)):\(two(second / 60 % 60)):\(two(second % 60))"
}
