import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

/// When a node saves backups, and which ones it deletes.
final class ScheduledBackupTests: XCTestCase {
    private static let hour: Int64 = 3_600
    /// 2026-12-26 20:00:00 UTC.
    private static let start = WallTime(1_798_315_200_000_000_000)

    /// The clocks some seconds after the start. The wall clock may be wrong by further seconds.
    private func time(_ seconds: Int64, wrongBy error: Int64 = 0) -> TimeReading {
        TimeReading(monotonic: .zero + .seconds(seconds), wall: Self.start + .seconds(seconds + error))
    }

    private func hourly(node: UInt64 = 1) -> BackupSchedule {
        BackupSchedule(every: .seconds(Self.hour), node: NodeID(node), now: .zero)
    }

    private func series(_ names: [String], node: UInt64 = 1, incarnation: UInt64 = 0xAB) -> BackupSeries {
        BackupSeries(node: NodeID(node), incarnation: Incarnation(incarnation), among: names)
    }

    /// The names of backups at these seconds after the start.
    private func names(at times: [Int64], node: UInt64 = 1, incarnation: UInt64 = 0xAB) -> [String] {
        times.reduce(into: []) { names, seconds in
            names.append(series(names, node: node, incarnation: incarnation).nextName(at: time(seconds).wall))
        }
    }

    func testNodesThatStartTogetherBeginAtDifferentTimes() {
        let firstDue = (1...5).map { node in (0...300).first { hourly(node: node).isDue(at: time($0)) } }
        XCTAssertEqual(firstDue, [0, 60, 120, 180, 240])
    }

    func testNextBackupIsDueOneIntervalAfterTheLastBegan() {
        var schedule = hourly()
        schedule.recordSuccess(begunAt: time(10))
        XCTAssertFalse(schedule.isDue(at: time(Self.hour + 9)))
        XCTAssertTrue(schedule.isDue(at: time(Self.hour + 10)))
    }

    func testRestartNeitherRepeatsNorSkipsABackup() {
        var schedule = hourly()
        schedule.lastSuccess = series(names(at: [-Self.hour - 600, -600])).lastTime
        XCTAssertFalse(schedule.isDue(at: time(2_999)))
        XCTAssertTrue(schedule.isDue(at: time(3_000)))
        schedule.lastSuccess = series(names(at: [-5 * Self.hour])).lastTime
        XCTAssertTrue(schedule.isDue(at: time(0)))
    }

    func testBackupInTheFutureDoesNotStopTheSchedule() {
        var schedule = hourly()
        schedule.lastSuccess = time(1_000 * Self.hour).wall
        XCTAssertTrue(schedule.isDue(at: time(0)))
    }

    func testClockThatJumpsAtMostDoublesTheRate() {
        forEachCase([-1_000_000, 1_000_000] as [Int64]) { error in
            var schedule = hourly()
            schedule.recordSuccess(begunAt: time(0))
            XCTAssertFalse(schedule.isDue(at: time(1_799, wrongBy: error)))
            XCTAssertTrue(schedule.isDue(at: time(1_800, wrongBy: error)))
        }
    }

    func testRetryDelayDoublesUpToALimitAndEndsWithASuccess() {
        var schedule = hourly()
        func delayAfterFailure() -> Int64? {
            schedule.retryLater(at: time(Self.hour).monotonic)
            return (0...Self.hour).first { schedule.isDue(at: time(Self.hour + $0)) }
        }
        let delays = (1...9).map { _ in delayAfterFailure() }
        XCTAssertEqual(delays, [10, 20, 40, 80, 160, 320, 640, 900, 900])
        schedule.recordSuccess(begunAt: time(0))
        let delay = delayAfterFailure()
        XCTAssertEqual(delay, 10)
    }

    func testNameHasTheTimeTheOwnerAndANumber() {
        XCTAssertEqual(names(at: [0, 61])[1], "20261226T200101Z-node1-00000000000000ab-000002.backup")
    }

    func testEveryTimeIsReadBackFromItsName() {
        for seconds in stride(from: 0, to: 18_000_000_000, by: 17_999_993) as StrideTo<UInt64> {
            let time = WallTime(seconds * 1_000_000_000)
            XCTAssertEqual(series([series([]).nextName(at: time)]).lastTime, time)
        }
    }

    func testRetentionCountsTheNextBackup() {
        let own = names(at: [0, 1, 2])
        assertEmpty(series(own).obsoleteAfterNext(keeping: 4))
        XCTAssertEqual(series(own).obsoleteAfterNext(keeping: 3), [own[0]])
        XCTAssertEqual(series(own).obsoleteAfterNext(keeping: 1), own)
    }

    func testRetentionDeletesTheEarliestWrittenWhateverTheClockSaid() {
        let own = names(at: [1_000_000, 0, -1_000_000])
        XCTAssertEqual(series(own.sorted()).obsoleteAfterNext(keeping: 2), [own[0], own[1]])
        XCTAssertEqual(series(own.sorted()).lastTime, time(-1_000_000).wall)
    }

    func testFilesOfOthersAreNeverDeleted() {
        let own = names(at: [0])[0]
        let backups =
            names(at: [0, 1], node: 2) + names(at: [0, 1], incarnation: 0xCD)
            + [
                "kept-\(own)", "\(own).gz", "leases.backup", "4294967295T4294967295Z-1.backup", "0T0Z-1.backup",
                "",
            ]
        let found = series(backups + backups.map { "\($0).1f.tmp" } + ["\(own).1f.tmp"])
        assertEmpty(found.obsoleteAfterNext(keeping: 1))
        XCTAssertNil(found.lastTime)
        XCTAssertEqual(found.leftovers, ["\(own).1f.tmp"])
    }
}
