import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import Simulator

/// Checks of clock evidence and of leaders with wrong clocks.
final class ClockCheckTests: XCTestCase {
    private let second: UInt64 = 1_000_000_000

    /// A clock that runs at the given rate until `end`, and correctly afterwards.
    private func clock(rate: Int64, untilSecond end: UInt64) -> SimulatedClock {
        var clock = SimulatedClock(rate: 0, initialReading: 7)
        clock.setRate(rate, from: second)
        clock.setRate(nil, from: end * second)
        return clock
    }

    /// The violations if two clocks run like this and evidence covers the given seconds of the first clock.
    private func found(
        _ gain: Int64, from: UInt64, to: UInt64, own: SimulatedClock, theirs: SimulatedClock
    ) -> [Property] {
        var comparison = ClockComparison(driftPartsPerMillion: 10_000)
        // Creates evidence of the required kind, whatever the clocks did.
        func exchange(_ time: UInt64, _ reading: UInt64) {
            comparison.recordExchange(
                sentAt: MonotonicTime(time), reading: MonotonicTime(reading), receivedAt: MonotonicTime(time))
        }
        let (first, last) = (own.steady(at: from * second), own.steady(at: to * second))
        exchange(first, 0)
        exchange(last, UInt64(Int64(last - first) / 100 * (100 + gain)))
        guard let evidence = comparison.evidence else { return [] }
        var findings = Findings()
        findings.now = 100 * second
        var proofs = ClockEvidenceCheck(nodeCount: 3)
        for _ in 0..<2 {
            proofs.check([(NodeID(2), evidence)], of: 0, "node 1", clocks: { $0 == 0 ? own : theirs }, &findings)
        }
        XCTAssertEqual(proofs.comparedCount, 1)
        return findings.violations.map(\.property)
    }

    func testCorrectEvidenceIsAccepted() {
        let right = clock(rate: 0, untilSecond: 90)
        XCTAssertEqual(found(5, from: 10, to: 20, own: right, theirs: clock(rate: 50_000, untilSecond: 90)), [])
        XCTAssertEqual(found(-5, from: 10, to: 20, own: right, theirs: clock(rate: -50_000, untilSecond: 90)), [])
        XCTAssertEqual(found(5, from: 10, to: 20, own: clock(rate: -50_000, untilSecond: 90), theirs: right), [])
    }

    func testWrongEvidenceIsFound() {
        let right = clock(rate: 0, untilSecond: 90)
        XCTAssertEqual(found(5, from: 10, to: 20, own: right, theirs: right), [.clockEvidenceIsTrue])
        XCTAssertEqual(found(-5, from: 10, to: 20, own: right, theirs: right), [.clockEvidenceIsTrue])
        // The clock was wrong before, but is correct now.
        XCTAssertEqual(
            found(5, from: 30, to: 40, own: right, theirs: clock(rate: 50_000, untilSecond: 20)), [.clockEvidenceIsTrue]
        )
        // The opposite direction.
        XCTAssertEqual(
            found(-5, from: 10, to: 20, own: right, theirs: clock(rate: 50_000, untilSecond: 90)),
            [.clockEvidenceIsTrue])
    }

    func testSuspendedClockAdvancesLess() {
        var stopped = SimulatedClock(rate: 0, initialReading: 7)
        stopped.suspend(at: 12 * second)
        stopped.resume(at: 15 * second)
        let right = clock(rate: 0, untilSecond: 90)
        XCTAssertEqual(found(-5, from: 10, to: 20, own: right, theirs: stopped), [])
        XCTAssertEqual(found(-5, from: 20, to: 30, own: right, theirs: stopped), [.clockEvidenceIsTrue])
        XCTAssertEqual(found(5, from: 10, to: 20, own: stopped, theirs: right), [])
    }

    func testPastReadingsStayTheSame() {
        var clock = SimulatedClock(rate: 500_000, initialReading: 0)
        clock.suspend(at: 2 * second)
        clock.resume(at: 4 * second)
        clock.jump(by: 10 * second, at: 6 * second)
        XCTAssertEqual([1, 2, 3, 4, 5, 6, 8].map { clock.steady(at: $0 * second) / second }, [1, 3, 3, 3, 4, 16, 19])
        XCTAssertEqual(clock.firstTime(of: MonotonicTime(3 * second), until: 9 * second), 2 * second)
        XCTAssertEqual(clock.lastTime(of: MonotonicTime(3 * second), until: 9 * second), 4 * second)
        XCTAssertEqual(clock.firstTime(of: MonotonicTime(10 * second), until: 9 * second), 6 * second)
        XCTAssertEqual(clock.lastTime(of: MonotonicTime(10 * second), until: 9 * second), 6 * second - 1)
    }

    func testPersistentLeaderIsFoundUnlessDisturbed() {
        var (leaders, findings) = (ClockDriftCheck(), Findings())
        func watch(_ leader: Int?, seconds: UInt64) {
            for _ in 0..<seconds {
                findings.now += second
                leaders.sample(leader.map { ($0, "node \($0 + 1)") }, &findings)
            }
        }
        watch(0, seconds: 20)
        leaders.recordDisturbance(of: [0], nodeCount: 3)
        leaders.recordDisturbance(of: [5], nodeCount: 3)
        watch(0, seconds: 20)
        watch(1, seconds: 20)
        watch(nil, seconds: 1)
        watch(1, seconds: 20)
        XCTAssertTrue(findings.isEmpty)
        XCTAssertEqual(leaders.longestWatch, 19 * second)
        watch(1, seconds: 2)
        XCTAssertEqual(findings.violations.map(\.property), [.wrongClocksStepDown])
    }
}
