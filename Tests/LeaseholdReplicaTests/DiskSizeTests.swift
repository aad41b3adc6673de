import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Testing

/// File sizes on small volumes.
struct DiskSizeTests {
    private func configuration(fitting bytes: Int) -> ReplicaConfiguration {
        var configuration = ReplicaConfiguration(Declaration(alone: SingleNode.own))
        configuration.fitDisk(bytes: bytes)
        return configuration
    }

    @Test(arguments: [(4, 1), (64, 16), (400, 100), (1_023, 255), (1_024, 256), (100_000, 256)])
    func snapshotIntervalIsAQuarterOfASmallVolume(megabytes: Int, log: Int) {
        #expect(configuration(fitting: megabytes << 20).snapshots.logBytes / (1 << 20) == log)
    }

    @Test func configuredSnapshotIntervalIsKept() {
        var chosen = configuration(fitting: 100 << 30)
        chosen.takeSnapshots(afterLogBytes: 32 << 20)
        chosen.fitDisk(bytes: 64 << 20)
        #expect(chosen.snapshots.logBytes == 32 << 20)
        #expect(ReplicaConfiguration.snapshotLogBytes(fitting: 64 << 20) == 16 << 20)
    }

    @Test(arguments: [4, 64]) func nodeStartsOnASmallVolume(megabytes: Int) throws {
        var disk = SimulatedDisk()
        disk.faults.capacityBytes = megabytes << 20
        let now = TimeReading(monotonic: MonotonicTime(1), wall: WallTime(1))
        _ = try Replica.open(configuration(fitting: megabytes << 20), disk: &disk, seed: 1, now: now)
        #expect(disk.allocatedBytes <= megabytes << 20 / 4)
    }
}
