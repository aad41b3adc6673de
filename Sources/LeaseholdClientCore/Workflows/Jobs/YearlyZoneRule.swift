internal import LeaseholdBase

/// The rule at the end of a TZif file, in the syntax of POSIX: `CET-1CEST,M3.5.0,M10.5.0/3`.
struct YearlyZoneRule: Sendable {
    private let standardOffset: Int
    private var daylight: (offset: Int, start: Change, end: Change)?

    init(_ text: [UInt8]) throws(ByteDecodingError) {
        var parser = Parser(rest: text[...])
        try parser.skipAbbreviation()
        // Negate the offset, because POSIX counts offsets west of UTC as positive.
        standardOffset = -(try parser.seconds(maxHours: 24))
        if parser.rest.isEmpty { return }
        try parser.skipAbbreviation()
        var offset = standardOffset + 3_600
        if parser.rest.first != UInt8(ascii: ",") { offset = -(try parser.seconds(maxHours: 24)) }
        daylight = (offset, try parser.change(), try parser.change())
        guard parser.rest.isEmpty else { throw .invalid }
    }

    /// How many seconds the local time is ahead of UTC.
    func offset(at time: WallTime) -> Int {
        guard let daylight else { return standardOffset }
        let year = CalendarTime(time).year
        func latest(_ change: Change, offsetBefore: Int) -> Int {
            let times = (year - 1...year + 1).map { change.localSeconds(in: $0) - offsetBefore }
            return times.last { $0 <= time.unixSeconds } ?? .min
        }
        // Daylight saving applies if its latest start is not before its latest end. The two are equal in a zone with
        // permanent daylight saving, whose rule starts it again at the instant at which it ends.
        let start = latest(daylight.start, offsetBefore: standardOffset)
        return start >= latest(daylight.end, offsetBefore: daylight.offset) ? daylight.offset : standardOffset
    }

    private enum Day {
        /// Sunday is weekday 0, and week 5 is the last one of the month.
        case ofMonth(Int, week: Int, weekday: Int)
        /// The day of the year, counted from 1. February 29 is never counted.
        case julian(Int)
        /// The day of the year, counted from 0. February 29 is counted in leap years.
        case ofYear(Int)

        func unixDay(in year: Int) -> Int {
            func first(of month: Int) -> Int {
                CalendarTime.unixDay(year: year + month / 13, month: (month - 1) % 12 + 1, day: 1)
            }
            switch self {
            case .ofYear(let day): return first(of: 1) + day
            case .julian(let day): return day < 60 ? first(of: 1) + day - 1 : first(of: 3) + day - 60
            case .ofMonth(let month, let week, let weekday):
                let earliest = week == 5 ? first(of: month + 1) - 7 : first(of: month) + 7 * (week - 1)
                return earliest + (weekday - earliest - 4).modulo(7)
            }
        }
    }

    private struct Change {
        let day: Day
        let second: Int

        func localSeconds(in year: Int) -> Int { day.unixDay(in: year) * 86_400 + second }
    }

    private struct Parser {
        var rest: ArraySlice<UInt8>

        mutating func skipAbbreviation() throws(ByteDecodingError) {
            guard accept("<") else { return rest = rest.drop { $0.isAlphanumeric && !$0.isDigit } }
            rest = rest.drop { $0 != UInt8(ascii: ">") }
            try expect(">")
        }

        /// Reads `[+-]hours[:minutes[:seconds]]`.
        mutating func seconds(maxHours: Int) throws(ByteDecodingError) -> Int {
            let isNegative = !accept("+") && accept("-")
            var total = try number(in: 0...maxHours) * 3_600
            for unit in [60, 1] where accept(":") { total += try number(in: 0...59) * unit }
            return isNegative ? -total : total
        }

        mutating func change() throws(ByteDecodingError) -> Change {
            try expect(",")
            return Change(day: try day(), second: accept("/") ? try seconds(maxHours: 167) : 7_200)
        }

        private mutating func day() throws(ByteDecodingError) -> Day {
            if accept("J") { return .julian(try number(in: 1...365)) }
            guard accept("M") else { return .ofYear(try number(in: 0...365)) }
            let month = try number(in: 1...12)
            try expect(".")
            let week = try number(in: 1...5)
            try expect(".")
            return .ofMonth(month, week: week, weekday: try number(in: 0...6))
        }

        private mutating func number(in range: ClosedRange<Int>) throws(ByteDecodingError) -> Int {
            let digits = rest.prefix { $0.isDigit }
            rest = rest.dropFirst(digits.count)
            guard let number = Int(String(decoding: digits, as: UTF8.self)), range.contains(number) else {
                throw .invalid
            }
            return number
        }

        private mutating func expect(_ character: Unicode.Scalar) throws(ByteDecodingError) {
            guard accept(character) else { throw .invalid }
        }

        private mutating func accept(_ character: Unicode.Scalar) -> Bool {
            guard rest.first == UInt8(ascii: character) else { return false }
            rest = rest.dropFirst()
            return true
        }
    }
}
