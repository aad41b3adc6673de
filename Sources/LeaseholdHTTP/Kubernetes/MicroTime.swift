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
        var rest = Array(text.utf8)[...]
        func number(_ digits: Int, _ range: ClosedRange<Int64>, before separators: String = "") -> Int64? {
            let field = rest.prefix(digits)
            guard field.count == digits, field.allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
            rest = rest.dropFirst(digits)
            guard separators.isEmpty || rest.popFirst().map(separators.utf8.contains) == true else { return nil }
            let value = field.reduce(Int64(0)) { $0 * 10 + Int64($1 - 0x30) }
            return range.contains(value) ? value : nil
        }
        guard let year = number(4, 1...9_999, before: "-"), let month = number(2, 1...12, before: "-"),
            let day = number(2, 1...31, before: "Tt "), let hour = number(2, 0...23, before: ":"),
            let minute = number(2, 0...59, before: ":"), let second = number(2, 0...59)
        else { return nil }
        var (nanoseconds, weight): (Int64, Int64) = (0, 100_000_000)
        if rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            while let digit = number(1, 0...9) { (nanoseconds, weight) = (nanoseconds + digit * weight, weight / 10) }
        }
        var offset: Int64 = 0
        guard let zone = rest.popFirst() else { return nil }
        if zone == UInt8(ascii: "+") || zone == UInt8(ascii: "-") {
            guard let hours = number(2, 0...23, before: ":"), let minutes = number(2, 0...59) else { return nil }
            offset = (hours * 3_600 + minutes * 60) * (zone == UInt8(ascii: "+") ? 1 : -1)
        } else if zone.asciiLowercased != UInt8(ascii: "z") {
            return nil
        }
        guard rest.isEmpty else { return nil }
        // Years are counted from March, as in `calendarTime`.
        let years = month <= 2 ? year - 1 : year
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        let days = years * 365 + years / 4 - years / 100 + years / 400 + dayOfYear - 719_468
        self.init(seconds: days * 86_400 + hour * 3_600 + minute * 60 + second - offset, nanoseconds: nanoseconds)
    }

    /// The time with six fraction digits, as Kubernetes requires.
    var text: String {
        let decimals = String(microseconds % 1_000_000 + 1_000_000).utf8.dropFirst()
        return "\(wholeSeconds).\(String(decoding: decimals, as: UTF8.self))Z"
    }

    /// The time without a fraction, as in `creationTimestamp`.
    var textInSeconds: String { wholeSeconds + "Z" }

    private var wholeSeconds: String { calendarTime(WallTime(UInt64(microseconds) * 1_000), separator: "T") }
}
