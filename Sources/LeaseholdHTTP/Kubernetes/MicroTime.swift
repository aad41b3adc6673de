internal import LeaseholdBase

/// A time of Kubernetes, from 1970 to 2261, in microseconds.
struct MicroTime: Hashable, Sendable {
    let microseconds: Int64

    /// The seconds since 1970 that nanoseconds in 63 bits can express, in whole years.
    private static let range: Range<Int64> = 0..<9_214_646_400

    init(_ time: WallTime) { microseconds = Int64(time.rawValue / 1_000) }

    /// Nil if the time is out of range.
    init?(seconds: Int64, nanoseconds: Int64) {
        guard Self.range.contains(seconds), (0..<1_000_000_000).contains(nanoseconds) else { return nil }
        microseconds = seconds * 1_000_000 + nanoseconds / 1_000
    }

    /// Parses RFC 3339, with any number of fraction digits and any offset.
    init?(_ text: String) {
        guard let time = text.withBytes({ MicroTime(parsing: $0) }) else { return nil }
        self = time
    }

    private init?(parsing text: RawSpan) {
        // 2026-12-25T18:00:00, and at least Z.
        guard text.byteCount >= 20, text.has("-", at: 4), text.has("-", at: 7),
            text.has("t", at: 10) || text.has(" ", at: 10), text.has(":", at: 13), text.has(":", at: 16),
            let year = text.number(at: 0..<4, in: 1...9_999), let month = text.number(at: 5..<7, in: 1...12),
            let day = text.number(at: 8..<10, in: 1...31), let hour = text.number(at: 11..<13, in: 0...23),
            let minute = text.number(at: 14..<16, in: 0...59), let second = text.number(at: 17..<19, in: 0...59),
            let zone = text.has(".", at: 19) ? text.firstOffset(from: 20, where: { !$0.isDigit }) : 19,
            let offset = Self.seconds(ofZone: text.extracting(droppingFirst: zone))
        else { return nil }
        var (nanoseconds, weight): (Int64, Int64) = (0, 100_000_000)
        for position in min(20, zone)..<zone {
            (nanoseconds, weight) = (nanoseconds + Int64(text[position] - UInt8(ascii: "0")) * weight, weight / 10)
        }
        let days = Int64(CalendarTime.unixDay(year: Int(year), month: Int(month), day: Int(day)))
        self.init(seconds: days * 86_400 + hour * 3_600 + minute * 60 + second - offset, nanoseconds: nanoseconds)
    }

    /// How far `Z` or `+01:00` is ahead of UTC.
    private static func seconds(ofZone text: RawSpan) -> Int64? {
        if text.byteCount == 1, text.has("z", at: 0) { return 0 }
        guard text.byteCount == 6, text.has("+", at: 0) || text.has("-", at: 0), text.has(":", at: 3),
            let hours = text.number(at: 1..<3, in: 0...23), let minutes = text.number(at: 4..<6, in: 0...59)
        else { return nil }
        return (hours * 3_600 + minutes * 60) * (text.has("+", at: 0) ? 1 : -1)
    }

    /// The time with six fraction digits, as Kubernetes requires.
    var text: String {
        String(maxBytes: 27) { text in
            calendarTime.write(to: &text, separator: "T")
            text.append(ascii: ".")
            text.append(decimal: microseconds % 1_000_000, digits: 6)
            text.append(ascii: "Z")
        }
    }

    /// The time without a fraction, as in `creationTimestamp`.
    var textInSeconds: String {
        String(maxBytes: 20) { text in
            calendarTime.write(to: &text, separator: "T")
            text.append(ascii: "Z")
        }
    }

    private var calendarTime: CalendarTime { CalendarTime(WallTime(UInt64(microseconds) * 1_000)) }
}

extension RawSpan {
    /// Whether a byte is a character, in either case.
    fileprivate func has(_ character: Unicode.Scalar, at offset: Int) -> Bool {
        self[offset].asciiLowercased == UInt8(ascii: character)
    }

    /// Nil unless the bytes are decimal digits for a number in the range.
    fileprivate func number(at offsets: Range<Int>, in range: ClosedRange<Int64>) -> Int64? {
        var number: Int64 = 0
        for offset in offsets {
            guard self[offset].isDigit else { return nil }
            number = number * 10 + Int64(self[offset] - UInt8(ascii: "0"))
        }
        return range.contains(number) ? number : nil
    }
}
