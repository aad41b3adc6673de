import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import TestSupport
import XCTest

/// File sizes on small volumes.
final class DiskSizeTests: XCTestCase {
    private func configuration(fitting bytes: Int) -> ReplicaConfiguration {
        var configuration = ReplicaConfiguration(Declaration(alone: SingleNode.own))
        configuration.fitDisk(bytes: bytes)
        return configuration
    }

    func testSnapshotIntervalIsAQuarterOfASmallVolume() {
        let cases: [(megabytes: Int, log: Int)] = [
            (4, 1), (64, 16), (400, 100), (1_023, 255), (1_024, 256), (100_000, 256),
        ]
        forEachCase(cases) { megabytes, log in
            XCTAssertEqual(configuration(fitting: megabytes << 20).snapshots.logBytes / (1 << 20), log)
        }
    }

    func testConfiguredSnapshotIntervalIsKept() {
        var chosen = configuration(fitting: 100 << 30)
        chosen.takeSnapshots(afterLogBytes: 32 << 20)
        chosen.fitDisk(bytes: 64 << 20)
        XCTAssertEqual(chosen.snapshots.logBytes, 32 << 20)
        XCTAssertEqual(ReplicaConfiguration.snapshotLogBytes(fitting: 64 << 20), 16 << 20)
    }

    func testNodeStartsOnASmallVolume() {
        forEachCase([4, 64]) { megabytes in
            var disk = SimulatedDisk()
            disk.faults.capacityBytes = megabytes << 20
            let now = TimeReading(monotonic: MonotonicTime(1), wall: WallTime(1))
            _ = try Replica.open(configuration(fitting: megabytes << 20), disk: &disk, seed: 1, now: now)
            XCTAssertLessThanOrEqual(disk.allocatedBytes, megabytes << 20 / 4)
        }
    }
}
