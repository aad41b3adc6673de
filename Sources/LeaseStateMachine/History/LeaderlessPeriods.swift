internal import LeaseholdBase

/// The recent periods in which log time stood still, because no leader was active.
///
/// They are measured with the wall clocks of the leaders, so they only inform people, and are not part of the digest.
struct LeaderlessPeriods: Sendable {
    private struct Period {
        /// The last entry before the period, and its log time.
        var index: LogIndex
        var logTime: LogTime
        var duration: Nanoseconds
    }

    /// Shorter differences are usual between the clocks of two leaders.
    static var minDuration: Nanoseconds { .milliseconds(200) }
    private static var maxCount: Int { 64 }

    /// Oldest first.
    private var periods: [Period] = []

    mutating func record(_ duration: Nanoseconds, after index: LogIndex, at logTime: LogTime) {
        if periods.count == Self.maxCount { periods.removeFirst() }
        periods.append(Period(index: index, logTime: logTime, duration: duration))
    }

    /// The total of the periods after an entry that began within a range of log time.
    func duration(after index: LogIndex, from start: LogTime = .zero, until end: LogTime = .never) -> Nanoseconds {
        var total = Nanoseconds.zero
        for period in periods.reversed() {
            guard period.index >= index, period.logTime >= start else { break }
            if period.logTime < end { total = total + period.duration }
        }
        return total
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(UInt8(periods.count))
        for period in periods {
            bytes.append(uint64: period.index.rawValue)
            bytes.append(uint64: period.logTime.rawValue)
            bytes.append(uint64: period.duration.rawValue.magnitude)
        }
    }

    mutating func load(_ reader: inout ByteReader) throws(ByteDecodingError) {
        for _ in 0..<(try reader.byte()) {
            let (index, logTime) = (LogIndex(try reader.uint64()), LogTime(try reader.uint64()))
            record(Nanoseconds(Int64(clamping: try reader.uint64())), after: index, at: logTime)
        }
    }
}
