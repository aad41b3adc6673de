/// Counts durations in fixed buckets from 100 µs to 60 s. Recording does not allocate.
public struct DurationHistogram: Sendable {
    /// The inclusive upper bounds of the buckets, in microseconds. One more bucket counts longer durations.
    static let bounds: [Int64] = [
        100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000,
        5_000_000, 10_000_000, 30_000_000, 60_000_000,
    ]

    private(set) var counts = [UInt64](repeating: 0, count: bounds.count + 1)
    /// The sum of all durations. A floating-point number, because nanoseconds would overflow within hours.
    private(set) var seconds = 0.0

    /// Creates an empty histogram.
    public init() {}

    /// Counts a duration. A negative one counts as zero.
    public mutating func record(_ duration: Nanoseconds) {
        let (nanoseconds, bounds) = (max(0, duration.rawValue), Self.bounds)
        var bucket = 0
        while bucket < bounds.count, nanoseconds > bounds[bucket] * 1_000 { bucket += 1 }
        counts[bucket] &+= 1
        seconds += Double(nanoseconds) / 1e9
    }
}
