internal import LeaseholdBase

/// Completing and installing snapshots.
extension Journal {
    /// Handles the completion of a snapshot step. A failure only affects the snapshot, except for a failed sync of the
    /// directory, which may have lost other names (trap 42).
    mutating func handleSnapshotCompletion(
        _ result: DiskCompletion.Result, now: MonotonicTime, into effects: inout [DiskEffect]
    ) -> JournalProgress? {
        guard let stage = snapshotWrite?.stage, let name = snapshotWrite?.name else { return nil }
        guard result == .success else {
            if stage == .syncingDirectory { return poison(result, at: SegmentName.directory) }
            marks.hit(.snapshotFailed)
            discardSnapshotFile(into: &effects)
            return .snapshotFailed(JournalFailure(file: name, result: result))
        }
        guard snapshotIO.isEmpty else { return nil }
        switch stage {
        case .idle: return nil
        case .writing:
            snapshotWrite?.stage = .idle
            if snapshotWrite?.isCancelled == true {
                cancelSnapshot(into: &effects)
            } else {
                writeSnapshot(now: now, into: &effects)
            }
            return nil
        case .renaming:
            snapshotWrite?.stage = .syncingDirectory
            snapshotIO.insert(emit(.syncDirectory(SegmentName.directory), on: .background, into: &effects))
            return nil
        case .syncingDirectory: return finishSnapshotFile(into: &effects)
        }
    }

    /// Handles a snapshot whose file has become durable. It is not installed yet.
    private mutating func finishSnapshotFile(into effects: inout [DiskEffect]) -> JournalProgress? {
        guard let written = snapshotWrite.take(), let header = written.header, let id = written.id else { return nil }
        _ = emit(.close(written.file), on: .background, into: &effects)
        if !written.isReceived { recycledBytes = 0 }
        let installed = DurableSnapshot(header: header, id: id)
        pendingInstall = PendingInstall(
            snapshot: installed, isReceived: written.isReceived, appendedBytes: written.appendedBytes)
        marks.hit(written.isReceived ? .snapshotReceived : .snapshotTaken)
        return written.isReceived ? .snapshotReceived(installed) : .snapshotTaken(installed)
    }

    /// Adds the install record of a local snapshot to the next batch.
    mutating func appendPendingInstall() {
        guard let pendingInstall, !pendingInstall.isReceived, pending.snapshotInstall == nil else { return }
        pending.appendSnapshotInstall(SnapshotInstall(id: pendingInstall.snapshot.id, resetsLog: false))
    }

    /// Adds the install record of the received snapshot to the current request, before its entries. This orders the
    /// snapshot with everything else in the log (trap 38).
    ///
    /// - Parameter resetsLog: Pass true if the log does not contain the last entry of the snapshot. All earlier entries
    ///   are void then, and the next one must follow the snapshot.
    package mutating func appendSnapshotInstall(resetsLog: Bool) {
        precondition(!pending.isEmpty, "start a request before installing a snapshot")
        guard let pendingInstall, pendingInstall.isReceived, pending.snapshotInstall == nil else {
            preconditionFailure("only a durable received snapshot can be installed, once")
        }
        let id = pendingInstall.snapshot.id
        if resetsLog {
            marks.hit(.logReset)
            terms.reset(after: id.lastIndex, term: id.lastTerm)
            durableLastIndex = id.lastIndex
        }
        precondition(terms.term(at: id.lastIndex) == id.lastTerm, "the log must contain the last entry of the snapshot")
        pending.appendSnapshotInstall(SnapshotInstall(id: id, resetsLog: resetsLog))
    }

    /// Removes a received snapshot that is no longer needed, because the log has caught up.
    package mutating func discardReceivedSnapshot(into effects: inout [DiskEffect]) {
        // Until the next batch is written, the last one may still refer to another snapshot.
        guard let received = pendingInstall, received.isReceived,
            pending.snapshotInstall?.id != received.snapshot.id,
            inFlight.snapshotInstall?.id != received.snapshot.id
        else { return }
        pendingInstall = nil
        cleanupIO.append(emit(.remove(name: received.snapshot.name), on: .background, into: &effects))
    }

    /// Handles an install record that has become durable. The previous snapshot and the log that the new one covers can
    /// be removed now (trap 37).
    mutating func completeInstall(_ install: SnapshotInstall, into effects: inout [DiskEffect]) {
        guard let installed = pendingInstall, installed.snapshot.id == install.id else { return }
        marks.hit(.snapshotInstallWritten)
        let old = snapshot
        snapshot = installed.snapshot
        latestInstall = install
        pendingInstall = nil
        appendedAtSnapshot = installed.isReceived ? appendedBytes : installed.appendedBytes
        if install.resetsLog { logResetSegment = removedSegmentCount + segments.count - 1 }
        if let old { recycleSnapshotFile(old, into: &effects) }
        if segmentRemoval == .idle { segmentRemoval = .needed }
        removeNextSegment(into: &effects)
    }

    /// Keeps the file of the previous snapshot, so that the next one can reuse its space even on a full disk. Removes
    /// the file if that is not possible.
    private mutating func recycleSnapshotFile(_ old: DurableSnapshot, into effects: inout [DiskEffect]) {
        guard snapshotWrite == nil, cleanupIO.isEmpty, recycledBytes == 0 else {
            _ = emit(.remove(name: old.name), on: .background, into: &effects)
            return
        }
        recyclingID = emit(
            .rename(makeFileID(), from: old.name, to: SnapshotName.taking), on: .background, into: &effects)
        recyclingBytes = old.id.byteCount
        if let recyclingID { cleanupIO.append(recyclingID) }
    }

    /// Handles the completed removal or rename of an obsolete file.
    mutating func handleCleanupCompletion(_ completion: DiskCompletion) {
        cleanupIO.removeAll { $0 == completion.number }
        guard completion.number == recyclingID else { return }
        recyclingID = nil
        guard completion.result == .success else { return }
        marks.hit(.snapshotFileRecycled)
        recycledBytes = recyclingBytes
    }
}

/// A durable snapshot without a durable install record.
struct PendingInstall: Sendable {
    var snapshot: DurableSnapshot
    /// Whether the leader has sent the snapshot.
    var isReceived: Bool
    /// The value of ``Journal/appendedBytes`` when the snapshot was started.
    var appendedBytes: Int
}
