import CommandLineToolkit
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import TestSupport
import XCTest

final class LatencyHistogramTests: XCTestCase {
    func testQuantilesAreAccurateToOnePercent() throws {
        var length: Int64 = 1
        while length < 30_000_000_000_000 {
            var histogram = LatencyHistogram()
            histogram.record(Nanoseconds(length))
            // With a longer duration, the quantile is not capped by the longest one.
            histogram.record(Nanoseconds(length * 4))
            let median = try XCTUnwrap(histogram.quantile(thousandths: 500)).rawValue
            XCTAssertGreaterThanOrEqual(median, length, "\(length) is reported as \(median)")
            XCTAssertLessThanOrEqual(median - length, length / 100, "\(length) is reported as \(median)")
            length = length * 9 / 8 + 1
        }
    }

    func testQuantilesUseTheNearestRank() {
        var histogram = LatencyHistogram()
        XCTAssertNil(histogram.quantile(thousandths: 500))
        for length in 1...100 as ClosedRange<Int64> { histogram.record(Nanoseconds(length)) }
        XCTAssertEqual(histogram.quantile(thousandths: 500), Nanoseconds(50))
        XCTAssertEqual(histogram.quantile(thousandths: 990), Nanoseconds(99))
        XCTAssertEqual(histogram.quantile(thousandths: 999), Nanoseconds(100))
        XCTAssertEqual(histogram.quantile(thousandths: 0), Nanoseconds(1))
        XCTAssertEqual(histogram.count, 100)
    }

    func testExtremeDurationsAreCounted() {
        var histogram = LatencyHistogram()
        histogram.record(Nanoseconds(-5))
        histogram.record(.max)
        XCTAssertEqual(histogram.count, 2)
        XCTAssertEqual(histogram.longest, .max)
        XCTAssertEqual(histogram.quantile(thousandths: 500), .zero)
    }
}

final class BenchReportTests: XCTestCase {
    static let plan = BenchOptions(.acquire, prefix: "p/")

    func testReportsHaveAllKeys() {
        var statistics = BenchStatistics()
        statistics.begin(at: MonotonicTime(1_000_000_000))
        statistics.recordSuccess(1, startedAt: MonotonicTime(1_000_000_000), at: MonotonicTime(1_000_100_000))
        statistics.recordSuccess(2, startedAt: MonotonicTime(1_000_100_000), at: MonotonicTime(3_000_000_000))
        statistics.recordFailure(3, CommandError(.held, "first"))
        statistics.recordFailure(1, CommandError(.held, "second"))
        statistics.recordUnknownOutcome(2)
        XCTAssertEqual(statistics.firstError?.message, "first")
        XCTAssertEqual(
            statistics.report(Self.plan).json.text,
            #"{"workload": "acquire", "connections": 64, "depth": 1, "ops": 3, "errors": 4, "unknown": 2, "#
                + #""seconds": 2.0, "per_s": 1.5, "p50_us": 100, "p99_us": 1999900, "p999_us": 1999900, "#
                + #""gap_ms_max": 1999}"#)
    }

    func testMissingMeasurementsAreNull() {
        let text = BenchStatistics().report(Self.plan).json.text
        assertHasSuffix(text, #""per_s": 0.0, "p50_us": null, "p99_us": null, "p999_us": null, "gap_ms_max": 0}"#)
    }

    func testCountAloneRemovesTheTimeLimit() throws {
        func plan(_ line: String) throws(CommandError) -> BenchOptions {
            let bench = Subcommand.all.first { $0.name == "bench" }
            return try BenchOptions(Arguments(line.split(separator: " ").map(String.init), flags: bench?.flags ?? []))
        }
        XCTAssertEqual(try plan("acquire").duration, .seconds(5))
        XCTAssertNil(try plan("acquire --count 7").duration)
        XCTAssertEqual(try plan("acquire --count 7 --duration 2s").duration, .seconds(2))
        XCTAssertEqual(try plan("read --connections 8 --depth 4").workerCount, 32)
        XCTAssertEqual(try plan("read x").prefix, "x")
        XCTAssertNotEqual(try plan("read").prefix, try plan("read").prefix)
        for line in ["", "aquire", "read --depth 0", "read --ttl 5"] {
            assertThrows(CommandError.self) { try plan(line) }
        }
    }

    func testFleetReportsTheSmallestMarginAndEachLossOnce() {
        func at(_ seconds: Int64) -> MonotonicTime { .zero + .seconds(seconds) }
        var fleet = FleetStatistics(clients: 2)
        for client in 0..<2 { fleet.recordGrant(to: client, until: at(15)) }
        fleet.record(.held(until: at(20)), of: 0, now: at(5))
        fleet.record(.atRisk(until: at(15)), of: 1, now: at(6))
        fleet.record(.held(until: at(23)), of: 1, now: at(8))
        func text(at seconds: Int64) -> String {
            fleet.report(dials: [0, 3], since: at(0), now: at(seconds)).json.text
        }
        assertContains(text(at: 9), #""lost": 0, "dials": 3, "dials_max": 3, "margin_ms_min": 7000"#)
        assertContains(text(at: 19), #""margin_ms_min": 1000"#, "a lease that waits for its renewal counts")
        for _ in 0..<2 { fleet.record(.lost(.expiredLocally), of: 0, now: at(20)) }
        assertContains(text(at: 21), #""lost": 1, "dials": 3, "dials_max": 3, "margin_ms_min": 0"#)
    }

    func testNamesHaveOneLengthAndSortByNumber() {
        XCTAssertEqual(Self.plan.name(0), "p/000000000000")
        XCTAssertEqual(Self.plan.name(1_234_567), "p/000001234567")
        XCTAssertEqual(BenchOptions(.acquire, prefix: "é").name(9).utf8.count, 14)
    }
}
