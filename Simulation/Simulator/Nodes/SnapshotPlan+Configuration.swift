import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica

extension SnapshotPlan {
    /// Copies the plan to a node's configuration.
    func apply(to configuration: inout ReplicaConfiguration) {
        configuration.snapshots = SnapshotPolicy(
            logBytes: logBytes, age: .milliseconds(Int64(age)), minLogBytes: logBytes / 4)
        configuration.retainedTailBytes = tailBytes
        configuration.snapshotBytesPerTurn = shareBytes
        configuration.snapshotStepBytes = stepBytes
        configuration.snapshotChunkBytes = chunkBytes
        configuration.snapshotBytesPerSecond = bytesPerSecond
    }
}
