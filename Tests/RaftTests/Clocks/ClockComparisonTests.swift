import LeaseholdBase
import Raft
import TestSupport
import XCTest

/// Two clocks and a network between them. This node's clock shows real time.
private struct Pair {
    var comparison = ClockComparison(driftPartsPerMillion: 10_000)
    var time: UInt64 = 1_000_000_000
    /// The other clock's rate error in parts per million.
    var gain: Int64
    var random = RandomSource(seed: 4)

    /// How far the other clock has jumped. Negative after a pause.
    var shift: Int64 = 0

    /// One exchange. Each way takes up to `delay` nanoseconds.
    mutating func exchange(upTo delay: UInt64) {
        let sent = time
        time += random.below(delay)
        let gained = Int64(time) / 1_000_000 * gain
        let reading = UInt64(Int64(time) + gained + shift)
        time += random.below(delay)
        comparison.recordExchange(
            sentAt: MonotonicTime(sent), reading: MonotonicTime(reading), receivedAt: MonotonicTime(time))
    }

    /// One exchange every 50 ms for a while. Returns all verdicts on the way.
    mutating func run(seconds: UInt64, upTo delay: UInt64) -> Set<ClockComparison.Verdict> {
        var verdicts: Set<ClockComparison.Verdict> = []
        let end = time + seconds * 1_000_000_000
        while time < end {
            exchange(upTo: delay)
            verdicts.insert(comparison.verdict)
            time += 50_000_000
        }
        return verdicts
    }
}

final class ClockComparisonTests: XCTestCase {
    func testSimilarClocksAgreeOverAnyNetwork() {
        let cases: [Int64] = [-15_000, -9_000, 0, 9_000, 15_000]
        forEachCase(cases) { gain in
            for delay in [100_000, 1_000_000, 100_000_000, 2_000_000_000] as [UInt64] {
                var pair = Pair(gain: gain)
                let verdicts = pair.run(seconds: 300, upTo: delay)
                XCTAssertTrue(verdicts.isSubset(of: [.unknown, .agrees]), "within \(delay) ns")
                if delay <= 1_000_000 { XCTAssertEqual(pair.comparison.verdict, .agrees) }
            }
        }
    }

    func testFastClockIsAhead() {
        var pair = Pair(gain: 25_000)
        assertNotContains(pair.run(seconds: 10, upTo: 1_000_000), .behind)
        XCTAssertEqual(pair.comparison.verdict, .ahead)
    }

    func testSlowClockIsBehind() {
        var pair = Pair(gain: -25_000)
        assertNotContains(pair.run(seconds: 10, upTo: 1_000_000), .ahead)
        XCTAssertEqual(pair.comparison.verdict, .behind)
    }

    /// A machine that is suspended together with its clock loses time once. That is not a different rate.
    func testSinglePauseOrJumpIsNotADifferentRate() {
        forEachCase([-5_000, -600, 700, 20_000] as [Int64]) { milliseconds in
            var pair = Pair(gain: 0)
            pair.shift = 30_000_000_000
            _ = pair.run(seconds: 5, upTo: 1_000_000)
            for _ in 0..<20 {
                pair.shift += milliseconds * 1_000_000
                if milliseconds < 0 { pair.time += UInt64(-milliseconds) * 1_000_000 }
                let verdicts = pair.run(seconds: 4, upTo: 1_000_000)
                XCTAssertTrue(verdicts.isSubset(of: [.agrees, .unknown]))
            }
            XCTAssertEqual(pair.comparison.verdict, .agrees)
        }
    }

    func testVerdictNeedsConsecutiveSpans() {
        var comparison = ClockComparison(driftPartsPerMillion: 10_000)
        let second: UInt64 = 1_000_000_000
        comparison.recordExchange(
            sentAt: MonotonicTime(second), reading: MonotonicTime(0), receivedAt: MonotonicTime(second + 5))
        for index in 1...3 as ClosedRange<UInt64> {
            let sent = second + index * 2 * second
            comparison.recordExchange(
                sentAt: MonotonicTime(sent), reading: MonotonicTime(index * second), receivedAt: MonotonicTime(sent + 5)
            )
            XCTAssertEqual(comparison.evidence?.verdict, .behind)
            XCTAssertEqual(comparison.evidence?.to, MonotonicTime(sent))
            XCTAssertEqual(comparison.verdict, (index < 3 ? .unknown : .behind))
        }
        // A single agreement clears the verdict.
        comparison.recordExchange(
            sentAt: MonotonicTime(9 * second), reading: MonotonicTime(5 * second),
            receivedAt: MonotonicTime(9 * second + 5))
        XCTAssertEqual(comparison.verdict, .agrees)
        XCTAssertNil(comparison.evidence)
    }

    func testVerdictExpiresWithoutNewProof() {
        var pair = Pair(gain: 50_000)
        _ = pair.run(seconds: 20, upTo: 1_000_000)
        XCTAssertEqual(pair.comparison.verdict, .ahead)
        // The clock may have been corrected meanwhile, but this network is too slow to tell.
        pair.gain = 21_000
        pair.shift = Int64(pair.time) / 1_000_000 * 29_000
        _ = pair.run(seconds: 120, upTo: 2_000_000_000)
        XCTAssertEqual(pair.comparison.verdict, .unknown)
    }

    func testSlowNetworkDelaysTheVerdict() {
        var pair = Pair(gain: 40_000)
        XCTAssertEqual(pair.run(seconds: 2, upTo: 200_000_000), [.unknown])
        _ = pair.run(seconds: 90, upTo: 200_000_000)
        XCTAssertEqual(pair.comparison.verdict, .ahead)
    }

    func testCorrectedClockAgreesAgain() {
        var pair = Pair(gain: 50_000)
        _ = pair.run(seconds: 60, upTo: 1_000_000)
        XCTAssertEqual(pair.comparison.verdict, .ahead)
        pair.gain = 0
        // The next reading is lower than the last one, so the comparison starts over.
        _ = pair.run(seconds: 120, upTo: 1_000_000)
        XCTAssertEqual(pair.comparison.verdict, .agrees)
    }

    func testResetClearsTheVerdict() {
        var pair = Pair(gain: 50_000)
        _ = pair.run(seconds: 60, upTo: 1_000_000)
        pair.comparison.reset()
        XCTAssertEqual(pair.comparison.verdict, .unknown)
    }

    func testExtremeReadingsDoNotTrap() {
        var comparison = ClockComparison(driftPartsPerMillion: 5_000_000)
        let values: [UInt64] = [0, 1, .max / 2, .max - 1, .max]
        for sent in values {
            for reading in values {
                for received in values {
                    comparison.recordExchange(
                        sentAt: MonotonicTime(sent), reading: MonotonicTime(reading),
                        receivedAt: MonotonicTime(received))
                }
            }
        }
        XCTAssertEqual(ClockComparison(driftPartsPerMillion: 0).verdict, .unknown)
    }
}
