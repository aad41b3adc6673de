internal import LeaseholdBase
internal import LeaseholdClientCore

/// The part of the calendar in which a scheduled job needs to succeed once.
public struct JobPeriod: Hashable, Sendable {
    /// Nil for a length that does not fit the calendar.
    let calendar: CalendarPeriod?

    /// From midnight to midnight, with occurrences such as `2026-12-29`.
    public static let day = Self(calendar: .day)
    /// From Monday to Sunday, with occurrences such as `2026-W53`.
    public static let week = Self(calendar: .week)
    /// A month of the calendar, with occurrences such as `2026-12`.
    public static let month = Self(calendar: .month)

    /// A part of a day, counted from midnight, with occurrences such as `2026-12-29T12:15Z`.
    /// - Parameter length: Whole minutes that divide a day, or seven days. `runJob` refuses other lengths.
    public static func every(_ length: Duration) -> Self { Self(calendar: CalendarPeriod(length: Nanoseconds(length))) }
}
