import LeaseholdBase

/// Detects that another process has deleted or replaced the journal's files.
///
/// Writes and syncs to a deleted file succeed, but the data is lost when the process ends. The directory lock cannot
/// prevent that, and some file systems do not support it. Therefore each sync also checks the path of the file, a new
/// segment is verified before its first use, and ``verifyDirectory(into:)`` covers idle times.
extension Journal {
    /// Checks the data directory, its lock and the current segment. If the check fails, the journal stops
    /// (``JournalProgress/poisoned(_:)``). Call this about once a second.
    package mutating func verifyDirectory(into effects: inout [DiskEffect]) {
        guard failure == nil, !isStopped, verificationIO.isEmpty else { return }
        // A new segment is verified separately while it gets its name, and may replace the current one.
        switch stage {
        case .renaming, .syncingDirectory: return
        case .idle, .writingBatch, .awaitingSegment, .writingSegmentHeader, .awaitingSpaceForRename: break
        }
        let current = segments.count - 1
        if segments[current].file == nil {
            // The file stays open. If it were opened later, it could already be a replacement.
            let file = makeFileID()
            segments[current].file = file
            verificationIO.insert(emit(.open(file, name: segments[current].name), into: &effects))
        }
        verificationIO.insert(emit(.verify(segments[current].file), into: &effects))
    }

    /// Returns the failure if a completion shows that the directory was replaced. A missing temporary file is not a
    /// failure, because it is created again.
    mutating func verificationFailure(_ completion: DiskCompletion) -> DiskCompletion.Result? {
        if verificationIO.remove(completion.number), completion.result != .success { return completion.result }
        switch completion.result {
        case .replaced(.directory), .replaced(.lock): return completion.result
        case .replaced(.file), .success, .failed, .outOfSpace: return nil
        }
    }

}

extension Journal {
    /// The files that the next recovery reads, relative to the data directory.
    package var neededFiles: [String] {
        [DirectoryIdentity.file] + segments.map(\.name) + (snapshot.map { [$0.name] } ?? [])
    }
}
