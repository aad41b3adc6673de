import DiskSimulator
import LeaseholdBase

extension Plan {
    /// How long a follower may need for a snapshot, in whole seconds, so that limits rarely change.
    ///
    /// The leader sends it at a limited rate that all followers share. Each chunk also takes a round trip and a write.
    func transferTime(snapshotBytes: Int) -> Nanoseconds {
        guard let snapshots else { return .zero }
        let oneWay = network.latencyAtMost + (network.distance ?? 0) + process.turnDelayAtMost
        let microseconds = snapshotBytes / snapshots.chunkBytes * (2 * oneWay + disk.timeAtMost)
        let seconds = snapshotBytes * (nodes - 1) / snapshots.bytesPerSecond + microseconds / 1_000_000
        return .seconds(Int64(max(0, seconds)))
    }
}
