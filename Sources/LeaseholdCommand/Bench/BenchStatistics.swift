package import CommandLineToolkit
package import LeaseholdBase

/// The measurements of a benchmark.
package struct BenchStatistics: Sendable {
    /// Acknowledged operations.
    package private(set) var operations = 0
    /// Operations that failed after all retries.
    package private(set) var errors = 0
    /// Operations with an unknown outcome.
    package private(set) var unknown = 0
    /// The latencies of acknowledged operations.
    package private(set) var latencies = LatencyHistogram()
    /// The longest time without an acknowledgement.
    package private(set) var longestGap = Nanoseconds.zero
    /// The first error.
    package private(set) var firstError: CommandError?
    private var startedAt = MonotonicTime.zero
    private var lastSuccess = MonotonicTime.zero

    /// Creates empty measurements.
    package init() {}

    /// Starts the measured time.
    package mutating func begin(at now: MonotonicTime) {
        startedAt = now
        lastSuccess = now
    }

    /// Operations were acknowledged by one answer.
    package mutating func recordSuccess(_ count: Int, startedAt: MonotonicTime, at now: MonotonicTime) {
        operations += count
        latencies.record(now - startedAt)
        let gap: Nanoseconds = now - lastSuccess
        if gap > longestGap { longestGap = gap }
        lastSuccess = now
    }

    /// Operations have failed.
    package mutating func recordFailure(_ count: Int, _ failure: @autoclosure () -> CommandError) {
        errors += count
        if firstError == nil { firstError = failure() }
    }

    /// Operations have an unknown outcome.
    package mutating func recordUnknownOutcome(_ count: Int) { unknown += count }

    /// The time from the start to the last acknowledgement.
    package var length: Nanoseconds { lastSuccess - startedAt }

    /// Creates the report.
    package func report(_ plan: BenchOptions) -> BenchReport {
        let seconds = length.rawValue
        // In thousandths of an operation per second.
        let rate = seconds > 0 ? Double(operations) * 1e12 / Double(seconds) : 0
        return BenchReport(
            workload: plan.workload, connections: plan.connections, depth: plan.depth, operations: operations,
            errors: errors, unknown: unknown, thousandthsOfSeconds: length.milliseconds,
            thousandthsPerSecond: Int64(rate), p50: latencies.quantile(thousandths: 500),
            p99: latencies.quantile(thousandths: 990), p999: latencies.quantile(thousandths: 999),
            longestGap: longestGap)
    }
}

/// The result of a benchmark.
package struct BenchReport: Sendable {
    let workload: BenchOptions.Workload
    let connections: Int
    let depth: Int
    let operations: Int
    let errors: Int
    let unknown: Int
    let thousandthsOfSeconds: Int64
    let thousandthsPerSecond: Int64
    let p50: Nanoseconds?
    let p99: Nanoseconds?
    let p999: Nanoseconds?
    let longestGap: Nanoseconds

    package var json: JSON {
        .object([
            ("workload", .string(workload.rawValue)), ("connections", .number(connections)), ("depth", .number(depth)),
            ("ops", .number(operations)), ("errors", .number(errors)), ("unknown", .number(unknown)),
            ("seconds", .thousandths(thousandthsOfSeconds)), ("per_s", .thousandths(thousandthsPerSecond)),
            ("p50_us", Self.microseconds(p50)), ("p99_us", Self.microseconds(p99)),
            ("p999_us", Self.microseconds(p999)), ("gap_ms_max", .number(longestGap.milliseconds)),
        ])
    }

    private static func microseconds(_ time: Nanoseconds?) -> JSON {
        guard let time else { return .null }
        return .number(time.rawValue / 1_000)
    }

    package var table: String {
        func formatLatency(_ time: Nanoseconds?) -> String { time.map { "\($0.rawValue / 1_000)us" } ?? "" }
        return fieldTable([
            ("workload", workload.rawValue), ("connections", "\(connections)"), ("depth", "\(depth)"),
            ("ops", "\(operations)"), ("errors", "\(errors)"), ("unknown", "\(unknown)"),
            ("seconds", JSON.thousandths(thousandthsOfSeconds).text),
            ("per second", "\(thousandthsPerSecond / 1_000)"), ("latency p50", formatLatency(p50)),
            ("latency p99", formatLatency(p99)), ("latency p99.9", formatLatency(p999)),
            ("longest gap", "\(longestGap.milliseconds)ms"),
        ])
    }
}
