import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire

/// Checks snapshots that clients save from the running cluster.
extension ClusterChecks {
    /// Checks a snapshot that a client has saved and read back.
    ///
    /// - Parameters:
    ///   - reference: The description that the serving node gave.
    ///   - committed: The commit index when the save began. The snapshot must include it.
    func checkSavedSnapshot(
        _ backup: Backup, _ id: SnapshotID, as reference: SnapshotReference, committedBefore committed: LogIndex,
        by label: String, _ findings: inout Findings
    ) {
        let index = id.lastIndex
        if index < committed {
            findings.add(
                .readsAreCurrent, by: label, "saved a snapshot of index \(index)",
                "\(committed) was committed before it started")
        }
        if (reference.index, reference.byteCount, reference.checksum) != (index, id.byteCount, id.checksum) {
            findings.add(.stateMachineSafety, by: label, "saved a snapshot \(id)", "the node announced \(reference)")
        }
        snapshots.checkSaved(id, label, &findings)
        let digest = ClaimLedger.digest64(backup.machine.digest) | 1
        if let expected = committedDigest(at: index), expected != digest {
            findings.add(
                .stateMachineSafety, by: label, "saved state \(digest) at index \(index)",
                "the same entries produce state \(expected)")
        }
        for broken in backup.machine.violations() {
            findings.add(.stateMachineSafety, by: label, "saved an invalid state: \(broken)", "")
        }
    }
}
