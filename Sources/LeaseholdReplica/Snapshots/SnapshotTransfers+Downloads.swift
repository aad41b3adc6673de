internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire

/// Backups: clients download the current snapshot, chunk by chunk. If it is older than requested, another one is
/// created.
///
/// Every node serves downloads. A client first asks the leader for the commit index, and then downloads a snapshot that
/// is no older. So the backup has everything that was acknowledged before, even if the serving node has no leader.
extension SnapshotTransfers {
    /// Offers a client the newest snapshot, or requests a new one if that is too old. The client then asks again, so
    /// nothing about it is kept.
    /// - Returns: Whether the new snapshot has to wait for another entry in the log.
    mutating func beginDownload(
        atLeast index: LogIndex, timeout: Nanoseconds, _ requester: Requester, _ journal: inout Journal,
        _ context: NodeContext,
        _ output: inout TurnOutput
    ) -> Bool {
        guard context.applied.index >= index else {
            let message = "this node has applied \(context.applied.index) of \(index)"
            output.refuse(
                requester, with: Refusal(.notReady, retryAfter: ReplicaLimits.retryDelay, message: message), context)
            return false
        }
        let newest = journal.readableSnapshot?.id
        let isRecent = newest.map { $0.lastIndex >= index } ?? false
        // A damaged snapshot is not offered. Another one is being created from the state in memory.
        guard isRecent, let id = newest, !isDamaged(id) else {
            return requestSnapshot(atLeast: index, timeout: timeout, requester, &journal, context, &output)
        }
        if downloads.admit(requester.connection, now: context.now) {
            output.hit(.downloadStarted)
            let header = context.responseHeader(for: requester, .snapshot)
            output.send(to: requester.connection) {
                SnapshotResponse.encodeFrame(begun: SnapshotReference(id), header, into: &$0)
            }
        } else {
            refuseTooManyDownloads(requester, context, &output)
        }
        return false
    }

    private mutating func requestSnapshot(
        atLeast index: LogIndex, timeout: Nanoseconds, _ requester: Requester, _ journal: inout Journal,
        _ context: NodeContext,
        _ output: inout TurnOutput
    ) -> Bool {
        if journal.isDiskLow, creation.isIdle {
            journal.requestSpaceCheck()
            let message = "there is no space for another snapshot"
            output.refuse(requester, with: Refusal(.diskLow, retryAfter: .seconds(1), message: message), context)
            return false
        }
        output.hit(.snapshotRequested)
        creation.request(index, now: context.now)
        guard creation.timeWithoutProgress(at: context.now) < timeout else {
            let message = "its snapshot has made no progress for \(timeout); check its disk"
            output.refuse(requester, with: Refusal(.backupInterrupted, message: message), context)
            return false
        }
        // The previous snapshot must be installed first, which needs another batch in the journal. And a damaged
        // snapshot can only be replaced after another entry. If the cluster is idle, the leader appends one. A follower
        // may have to wait.
        let current = journal.snapshot?.id
        let needsEntry =
            journal.hasPendingInstall || isDamaged(current) && context.applied.index <= current?.lastIndex ?? .zero
        let code: ErrorCode = needsEntry && !context.isLeader ? .notReady : .inProgress
        let message = "a snapshot of entry \(index) is being taken"
        output.refuse(
            requester, with: Refusal(code, retryAfter: SnapshotCreation.retryDelay, message: message), context)
        return needsEntry
    }

    private func refuseTooManyDownloads(_ requester: Requester, _ context: NodeContext, _ output: inout TurnOutput) {
        output.hit(.downloadRefused)
        let message = "\(SnapshotDownloads.maxClients) others save its snapshot now"
        output.refuse(requester, with: Refusal(.overloaded, retryAfter: .seconds(1), message: message), context)
    }

    // MARK: Chunks

    /// Queues a client's request for a chunk, or refuses it.
    mutating func enqueueChunk(
        _ request: SnapshotDownloads.ChunkRequest, _ journal: borrowing Journal, _ context: NodeContext,
        _ output: inout TurnOutput
    ) {
        let (installed, readable) = (journal.snapshot?.id, journal.readableSnapshot?.id)
        guard request.id == installed || request.id == readable else {
            return refuseReplacedSnapshot(request.requester, "another snapshot counts by now", context, &output)
        }
        guard downloads.admit(request.requester.connection, now: context.now), downloads.enqueue(request) else {
            return refuseTooManyDownloads(request.requester, context, &output)
        }
    }

    private func refuseReplacedSnapshot(
        _ requester: Requester, _ message: String, _ context: NodeContext, _ output: inout TurnOutput
    ) {
        output.hit(.downloadOutdated)
        output.refuse(requester, with: Refusal(.backupInterrupted, message: message), context)
    }

    /// Reads the next chunk for a client, if it is due.
    mutating func readNextDownloadChunk(_ journal: inout Journal, _ context: NodeContext, _ output: inout TurnOutput) {
        guard let request = downloads.beginReading(now: context.now) else { return }
        let count = min(request.count, WireLimits.snapshotChunkBytes)
        let isReading = journal.readSnapshot(
            for: .client, request.id, from: request.offset, count: count, into: &output.diskEffects)
        if !isReading { failDownload("another snapshot counts by now", context, &output) }
    }

    /// Sends a chunk that was read for a client.
    mutating func sendDownloadChunk(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, _ context: NodeContext, _ output: inout TurnOutput
    ) {
        let spacing = Int64(bytes.byteCount) * 1_000_000_000 / Int64(max(1, bytesPerSecondEach(context)))
        guard let request = downloads.finishReading(next: context.now + Nanoseconds(spacing)) else {
            return
        }
        let header = context.responseHeader(for: request.requester, .snapshot)
        let start = output.bytes.count
        SnapshotResponse.encodeFrame(chunk: bytes, at: offset, of: SnapshotReference(id), header, into: &output.bytes)
        output.send(from: start, to: request.requester.connection)
        // After the last chunk the client no longer counts.
        if offset + bytes.byteCount == id.byteCount {
            downloads.removeClient(request.requester.connection)
        }
    }

    /// Refuses the chunk that was being read for a client.
    mutating func failDownload(_ message: String, _ context: NodeContext, _ output: inout TurnOutput) {
        guard let request = downloads.finishReading() else { return }
        refuseReplacedSnapshot(request.requester, message, context, &output)
    }
}
