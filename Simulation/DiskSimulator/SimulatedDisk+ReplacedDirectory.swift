package import LeaseholdBase
package import LeaseholdJournal
import Raft

/// Changes that other processes make to the directory of a running node.
///
/// Open files stay open as in a real kernel, but they no longer belong to a directory.
extension SimulatedDisk {
    /// Deletes the directory and its files.
    package mutating func deleteDirectory() {
        (names, durableNames, pendingNames) = (DirectoryEntries(), DirectoryEntries(), [])
        isDeleted = true
        reclaimUnusedInodes()
    }

    /// Runs a second process on the directory, as if there were no lock, until it has recovered the journal. Scheduled
    /// faults stay reserved for the node.
    ///
    /// - Returns: Whether it replaced a file that the node has open.
    package mutating func recoverFromSecondProcess(_ node: NodeID, _ configuration: JournalConfiguration) -> Bool {
        guard !isCrashDue else { return false }
        let (faults, script, crashPoints, calls) = (faults, script, crashPoints, (callCount, syncCallCount))
        (self.faults, self.script, self.crashPoints) = (DiskFaults(), DiskCallScript(), [])
        defer {
            (self.faults, self.script, self.crashPoints) = (faults, script, crashPoints)
            (callCount, syncCallCount) = calls
        }
        let segments = open.map(\.inode).filter { inode in
            names.entries.contains { $0.inode == inode && $0.name.hasSuffix(".seg") }
        }
        var visitor = AcceptingVisitor()
        let recovered = try? Journal.recover(
            from: &self, node: node, configuration: configuration, seed: nextSerial, visitor: &visitor)
        return recovered != nil && segments.contains { !hasName($0) }
    }

    private func hasName(_ inode: Int) -> Bool { names.entries.contains { $0.inode == inode } }

    /// The result of an operation on a file that was replaced.
    var replaced: DiskCompletion.Result { .replaced(isDeleted ? .directory : .file) }

    /// Checks that the directory and an open file are still the ones that the process opened.
    func verify(_ file: FileID?) -> DiskCompletion.Result {
        if isDeleted { return replaced }
        guard let opened = open.first(where: { $0.file == file }) else { return .success }
        return hasName(opened.inode) ? .success : replaced
    }
}

/// Accepts every recovered entry.
private struct AcceptingVisitor: JournalVisitor {
    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool { true }
    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool { true }
    mutating func visitSnapshotEnd() -> Bool { true }
    mutating func visitHardState(term: Term, votedFor: NodeID?) {}
    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool { true }
    mutating func visitTruncation(after index: LogIndex) {}
    mutating func visitCommitIndex(_ index: LogIndex) {}
}
