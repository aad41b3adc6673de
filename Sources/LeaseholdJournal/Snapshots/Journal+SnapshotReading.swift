package import LeaseholdBase

/// The recipient of a snapshot.
package enum SnapshotRecipient: Hashable, Sendable {
    /// A peer that needs entries which are no longer in the log.
    case peer(NodeID)
    /// A client that saves the snapshot. The caller keeps track of the client.
    case client
}

/// The result of reading a chunk of a snapshot.
package enum SnapshotReadResult: Hashable, Sendable {
    /// The data of the file from this offset on, at least one byte.
    case chunk(for: SnapshotRecipient, SnapshotID, offset: Int)
    /// A newer snapshot has replaced this one.
    case replaced(for: SnapshotRecipient, SnapshotID)
    /// The data could not be read.
    case failed(for: SnapshotRecipient, JournalError)
    /// The completion does not belong to a read in progress.
    case unknown
}

/// Reading a durable snapshot in chunks.
extension Journal {
    /// The newest durable snapshot of this log, installed or not. The install record is part of the next batch, which
    /// may take long if the cluster is idle.
    package var readableSnapshot: DurableSnapshot? { pendingTakenSnapshot ?? snapshot }

    /// Whether a local snapshot waits for the batch that installs it. No other snapshot can be taken before.
    package var hasPendingInstall: Bool { pendingTakenSnapshot != nil }

    private var pendingTakenSnapshot: DurableSnapshot? {
        if let pendingInstall, !pendingInstall.isReceived { pendingInstall.snapshot } else { nil }
    }

    private func isReadable(_ id: SnapshotID) -> Bool { snapshot?.id == id || pendingTakenSnapshot?.id == id }

    /// Returns whether an effect is a read for ``handleSnapshotReadCompletion(_:bytes:)``.
    package func isSnapshotRead(_ number: DiskEffectNumber) -> Bool { snapshotReads.contains { $0.number == number } }

    /// Starts to read a chunk of a snapshot file.
    /// - Returns: False if the snapshot is neither installed nor ``readableSnapshot``, or if the offset is beyond its
    ///   end, or if too many reads are in progress.
    package mutating func readSnapshot(
        for reader: SnapshotRecipient, _ id: SnapshotID, from offset: Int, count: Int, into effects: inout [DiskEffect]
    ) -> Bool {
        guard failure == nil, hasRoomForRead, isReadable(id), offset >= 0, offset < id.byteCount, count > 0 else {
            return false
        }
        let count = min(count, id.byteCount - offset)
        let number = emitRead(of: SnapshotName.permanent(id.lastIndex), offset: offset, count: count, into: &effects)
        snapshotReads.append(SnapshotRead(number: number, reader: reader, id: id, offset: offset, count: count))
        return true
    }

    /// Handles a completed read. The recipient checks the data, since every part of the file has a checksum.
    package mutating func handleSnapshotReadCompletion(_ completion: DiskCompletion, bytes: RawSpan)
        -> SnapshotReadResult
    {
        guard let position = snapshotReads.firstIndex(where: { $0.number == completion.number }) else {
            return .unknown
        }
        let read = snapshotReads.remove(at: position)
        guard isReadable(read.id) else {
            marks.hit(.snapshotReplacedDuringRead)
            return .replaced(for: read.reader, read.id)
        }
        let name = SnapshotName.permanent(read.id.lastIndex)
        switch completion.result {
        case .success: break
        case .failed(let code, let text):
            return .failed(
                for: read.reader, .disk(DiskError(.failed(code: code, text: text)), call: "read", file: name))
        case .outOfSpace:
            return .failed(for: read.reader, .disk(DiskError(.outOfSpace), call: "read", file: name))
        case .replaced: return .failed(for: read.reader, .disk(DiskError(.notFound), call: "read", file: name))
        }
        guard bytes.byteCount > 0 else {
            return .failed(
                for: read.reader,
                .snapshotCorrupt(file: name, offset: read.offset, reason: "the file ends early"))
        }
        return .chunk(for: read.reader, read.id, offset: read.offset)
    }
}
