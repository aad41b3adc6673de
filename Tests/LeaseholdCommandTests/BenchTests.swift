import CommandLineToolkit
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import Testing

struct LatencyHistogramTests {
    @Test func quantilesAreAccurateToOnePercent() throws {
        var length: Int64 = 1
        while length < 30_000_000_000_000 {
            var histogram = LatencyHistogram()
            histogram.record(Nanoseconds(length))
            // With a longer duration, the quantile is not capped by the longest one.
            histogram.record(Nanoseconds(length * 4))
            let median = try #require(histogram.quantile(thousandths: 500)).rawValue
            #expect(median >= length && median - length <= length / 100, "\(length) is reported as \(median)")
            length = length * 9 / 8 + 1
        }
    }

    @Test func quantilesUseTheNearestRank() {
        var histogram = LatencyHistogram()
        #expect(histogram.quantile(thousandths: 500) == nil)
        for length in 1...100 as ClosedRange<Int64> { histogram.record(Nanoseconds(length)) }
        #expect(histogram.quantile(thousandths: 500) == Nanoseconds(50))
        #expect(histogram.quantile(thousandths: 990) == Nanoseconds(99))
        #expect(histogram.quantile(thousandths: 999) == Nanoseconds(100))
        #expect(histogram.quantile(thousandths: 0) == Nanoseconds(1))
        #expect(histogram.count == 100)
    }

    @Test func extremeDurationsAreCounted() {
        var histogram = LatencyHistogram()
        histogram.record(Nanoseconds(-5))
        histogram.record(.max)
        #expect(histogram.count == 2)
        #expect(histogram.longest == .max)
        #expect(histogram.quantile(thousandths: 500) == .zero)
    }
}

struct BenchReportTests {
    static let plan = BenchOptions(.acquire, prefix: "p/")

    @Test func reportsHaveAllKeys() {
        var statistics = BenchStatistics()
        statistics.begin(at: MonotonicTime(1_000_000_000))
        statistics.recordSuccess(1, startedAt: MonotonicTime(1_000_000_000), at: MonotonicTime(1_000_100_000))
        statistics.recordSuccess(2, startedAt: MonotonicTime(1_000_100_000), at: MonotonicTime(3_000_000_000))
        statistics.recordFailure(3, CommandError(.held, "first"))
        statistics.recordFailure(1, CommandError(.held, "second"))
        statistics.recordUnknownOutcome(2)
        #expect(statistics.firstError?.message == "first")
        #expect(
            statistics.report(Self.plan).json.text
                == #"{"workload": "acquire", "connections": 64, "depth": 1, "ops": 3, "errors": 4, "unknown": 2, "#
                + #""seconds": 2.0, "per_s": 1.5, "p50_us": 100, "p99_us": 1999900, "p999_us": 1999900, "#
                + #""gap_ms_max": 1999}"#)
    }

    @Test func missingMeasurementsAreNull() {
        let text = BenchStatistics().report(Self.plan).json.text
        #expect(text.hasSuffix(#""per_s": 0.0, "p50_us": null, "p99_us": null, "p999_us": null, "gap_ms_max": 0}"#))
    }

    @Test func countAloneRemovesTheTimeLimit() throws {
        func plan(_ line: String) throws(CommandError) -> BenchOptions {
            let bench = Subcommand.all.first { $0.name == "bench" }
            return try BenchOptions(Arguments(line.split(separator: " ").map(String.init), flags: bench?.flags ?? []))
        }
        #expect(try plan("acquire").duration == .seconds(5))
        #expect(try plan("acquire --count 7").duration == nil)
        #expect(try plan("acquire --count 7 --duration 2s").duration == .seconds(2))
        #expect(try plan("read --connections 8 --depth 4").workerCount == 32)
        #expect(try plan("read x").prefix == "x")
        #expect(try plan("read").prefix != plan("read").prefix)
        for line in ["", "aquire", "read --depth 0", "read --ttl 5"] {
            #expect(throws: CommandError.self) { try plan(line) }
        }
    }

    @Test func fleetReportsTheSmallestMarginAndEachLossOnce() {
        func at(_ seconds: Int64) -> MonotonicTime { .zero + .seconds(seconds) }
        var fleet = FleetStatistics(clients: 2)
        for client in 0..<2 { fleet.recordGrant(to: client, until: at(15)) }
        fleet.record(.held(until: at(20)), of: 0, now: at(5))
        fleet.record(.atRisk(until: at(15)), of: 1, now: at(6))
        fleet.record(.held(until: at(23)), of: 1, now: at(8))
        func text(at seconds: Int64) -> String {
            fleet.report(dials: [0, 3], since: at(0), now: at(seconds)).json.text
        }
        #expect(text(at: 9).contains(#""lost": 0, "dials": 3, "dials_max": 3, "margin_ms_min": 7000"#))
        #expect(text(at: 19).contains(#""margin_ms_min": 1000"#), "a lease that waits for its renewal counts")
        for _ in 0..<2 { fleet.record(.lost(.expiredLocally), of: 0, now: at(20)) }
        #expect(text(at: 21).contains(#""lost": 1, "dials": 3, "dials_max": 3, "margin_ms_min": 0"#))
    }

    @Test func namesHaveOneLengthAndSortByNumber() {
        #expect(Self.plan.name(0) == "p/000000000000")
        #expect(Self.plan.name(1_234_567) == "p/000001234567")
        #expect(BenchOptions(.acquire, prefix: "é").name(9).utf8.count == 14)
    }
}
