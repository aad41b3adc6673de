import DiskSimulator
import LeaseholdBase
import LeaseholdJournal

/// Data directories that are deleted or replaced while a node uses them.
extension World {
    /// Nanoseconds within which a node must notice that its directory was replaced.
    private static let detectionTimeout: UInt64 = 3_000_000_000

    /// Starts a second process on the directory of a running node, as if there were no lock. It recovers the journal,
    /// which replaces the last segment with a copy, and exits.
    func startSecondProcess(on node: SimulatedNode) {
        guard node.isUp else { return }
        var configuration = JournalConfiguration(budgetBytes: plan.disk.journalBytes)
        configuration.segmentBytes = plan.disk.segmentBytes
        guard node.disk.recoverFromSecondProcess(node.id, configuration) else { return }
        node.isDirectoryReplaced = true
        expectEnd(
            of: node, startCount: node.startCount, within: Self.detectionTimeout,
            "another process has replaced a file that it writes to")
    }

    /// Deletes the directory of a running node. What it has acknowledged so far was durable. Later writes are not.
    func deleteDirectory(of node: SimulatedNode) {
        guard node.isUp, !node.disk.isDeleted, checks.areFoundersInitialized, atlas.mayDamage(node.processIndex) else {
            return
        }
        let image = DurableImage(of: node, plan)
        guard image.failure == nil else { return }
        node.imageAtDeletion = image
        node.isDirectoryReplaced = true
        node.disk.deleteDirectory()
        atlas.recordWipe(of: node.processIndex, at: now)
        expectEnd(of: node, startCount: node.startCount, within: Self.detectionTimeout, "its directory was deleted")
    }

    /// Handles the exit of a node whose directory was deleted. The next process starts with an empty directory.
    func finishDirectoryDeletion(of node: SimulatedNode) {
        if node.disk.isDeleted { forgetDirectory(of: node) }
        node.imageAtDeletion = nil
    }
}
