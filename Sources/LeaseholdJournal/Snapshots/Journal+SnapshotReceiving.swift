package import LeaseholdBase

/// The result of receiving a chunk of a snapshot.
package enum SnapshotReceipt: Hashable, Sendable {
    /// Send the chunk at this offset next. If that is the offset of the chunk that was just offered, there was no space
    /// in the buffer, and it must be sent again later.
    case next(offset: Int)
    /// The snapshot is complete. ``JournalProgress/snapshotReceived(_:)`` follows when it is durable.
    case complete
    /// The log or another snapshot already contains this state.
    case notNeeded
    /// Another operation must finish first. Send the chunk again later.
    case busy
    /// The data is invalid. The received part was discarded.
    case rejected(JournalError)
}

/// Receiving a snapshot from the leader in consecutive chunks. After an interruption, the sender offers any chunk and
/// learns the next offset from the result. The received part is kept until the process ends.
extension Journal {
    /// Receives a chunk of a snapshot file.
    package mutating func receiveSnapshot(
        _ id: SnapshotID, from offset: Int, bytes: RawSpan, now: MonotonicTime, into effects: inout [DiskEffect]
    ) -> SnapshotReceipt {
        guard failure == nil, !isStopping else { return .busy }
        if let pendingInstall, pendingInstall.isReceived, pendingInstall.snapshot.id == id { return .complete }
        guard id.lastIndex > (latestInstall?.id.lastIndex ?? .zero), terms.term(at: id.lastIndex) != id.lastTerm else {
            return .notNeeded
        }
        if snapshotWrite?.isReceived != true || snapshotWrite?.id != id {
            guard beginReceiving(id, into: &effects) else { return .busy }
        }
        guard var write = snapshotWrite.take() else { return .busy }
        let receipt = appendChunk(bytes, at: offset, of: id, to: &write)
        snapshotWrite = write
        if case .rejected = receipt {
            cancelSnapshot(into: &effects)
        } else {
            writeSnapshot(now: now, into: &effects)
        }
        return receipt
    }

    /// Starts to receive a snapshot, and cancels any other that is being written.
    private mutating func beginReceiving(_ id: SnapshotID, into effects: inout [DiskEffect]) -> Bool {
        cancelSnapshot(into: &effects)
        // A local snapshot that is not installed is older. Its install record may wait for a batch that never comes.
        if let local = pendingInstall, !local.isReceived, pending.snapshotInstall == nil,
            inFlight.snapshotInstall?.id != local.snapshot.id
        {
            pendingInstall = nil
            cleanupIO.append(emit(.remove(name: local.snapshot.name), on: .background, into: &effects))
        }
        guard snapshotWrite == nil, pendingInstall == nil, cleanupIO.isEmpty else { return false }
        let write = SnapshotWrite(
            file: makeFileID(), reader: SnapshotFileReader(name: SnapshotName.receiving), id: id,
            appendedBytes: appendedBytes)
        snapshotIO.insert(emit(.create(write.file, name: write.name), on: .background, into: &effects))
        snapshotWrite = write
        return true
    }

    private mutating func appendChunk(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, to write: inout SnapshotWrite
    ) -> SnapshotReceipt {
        if write.isCancelled { return .busy }
        if write.isComplete { return .complete }
        guard offset == write.totalCount else {
            marks.hit(.chunkOutOfOrder)
            return .next(offset: write.totalCount)
        }
        guard write.pending.count < 2 * configuration.snapshotStepBytes else { return .next(offset: offset) }
        guard offset + bytes.byteCount <= id.byteCount else {
            return reject(id, "the snapshot is longer than announced")
        }
        write.pending.append(bytes: bytes)
        write.reader?.feed(bytes)
        do throws(JournalError) {
            while let item = try write.reader?.next() {
                switch item {
                case .header(let header):
                    guard header.lastIndex == id.lastIndex, header.lastTerm == id.lastTerm else {
                        return reject(id, "the snapshot is not the announced one")
                    }
                    guard header.group == identity.group,
                        identity.cluster == .uninitialized || header.cluster == identity.cluster
                    else {
                        return .rejected(
                            .wrongIdentity(
                                file: write.name, expected: "cluster \(identity.cluster)",
                                found: "cluster \(header.cluster)"))
                    }
                    write.header = header
                case .content: break
                case .trailer(let found):
                    guard found == id else { return reject(id, "the snapshot is not the announced one") }
                    write.isComplete = true
                }
            }
        } catch { return .rejected(error) }
        if write.isComplete { return .complete }
        if write.totalCount == id.byteCount { return reject(id, "the snapshot has no trailer") }
        return .next(offset: write.totalCount)
    }

    private func reject(_ id: SnapshotID, _ reason: String) -> SnapshotReceipt {
        .rejected(.snapshotCorrupt(file: SnapshotName.receiving, offset: 0, reason: reason))
    }
}
