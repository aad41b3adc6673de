package import LeaseholdBase

extension Journal {
    /// Writes the pending records as a batch, unless another batch is in flight.
    package mutating func submit(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard failure == nil, !pending.isEmpty else { return }
        guard stage == .idle else { return marks.hit(.submitDeferred) }
        appendPendingInstall()
        beginBatch(flags: [])
        writeBatchOrRollOver(now: now, into: &effects)
    }

    /// Handles the completion of any effect except a read, and continues the operation that waited for it. Call
    /// ``submit(now:into:)`` afterwards to start the next batch.
    /// - Returns: The progress, if any.
    package mutating func handleCompletion(
        _ completion: DiskCompletion, now: MonotonicTime, into effects: inout [DiskEffect]
    ) -> JournalProgress? {
        guard failure == nil else { return nil }
        if let failure = verificationFailure(completion) { return poison(failure) }
        if preallocationIO.remove(completion.number) {
            handlePreallocationCompletion(completion.result, now: now, into: &effects)
            return nil
        }
        if snapshotIO.remove(completion.number) {
            return handleSnapshotCompletion(completion.result, now: now, into: &effects)
        }
        if cleanupIO.contains(completion.number) {
            handleCleanupCompletion(completion)
            return nil
        }
        if isSegmentRemoval(completion.number) { return handleRemovalCompletion(completion, into: &effects) }
        guard pendingIO.remove(completion.number) else { return nil }
        if completion.result != .success {
            // A failed rename for lack of space is not fatal. Nothing was acknowledged yet, and it is retried.
            if case .renaming(let header, let file, let size, _) = stage, completion.result == .outOfSpace {
                let retry = now + configuration.preallocationRetryDelay
                marks.hit(.renameOutOfSpace)
                isOutOfSpace = true
                stage = .awaitingSpaceForRename(header, file, size: size, at: retry)
                return nil
            }
            if completion.result == .replaced(.file), replacePreallocatedSegment(now: now, into: &effects) {
                return nil
            }
            return poison(completion.result)
        }
        guard pendingIO.isEmpty else { return nil }
        return advanceStage(now: now, into: &effects)
    }

    /// Writes a sync marker if no batch has followed, and retries operations that failed for lack of space. Call this
    /// at ``deadline`` at the latest. Earlier calls have no effect.
    package mutating func tick(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard failure == nil else { return }
        if case .failed = nextSegment { preallocateSegment(now: now, into: &effects) }
        if case .awaitingSpaceForRename(let header, let file, let size, let retry) = stage, retry <= now {
            renameSegment(header, file, size: size, into: &effects)
        }
        writeSnapshot(now: now, into: &effects)
        removeNextSegment(into: &effects)
        if syncMarkerDue <= now, stage == .idle, pending.isEmpty { writeSyncMarker([.syncMarker], into: &effects) }
    }

    /// Writes the pending records and the marker of a clean shutdown, which makes the next start faster. Nothing can be
    /// appended afterwards. ``isStopped`` becomes true, either at once or with the completion that returns
    /// ``JournalProgress/stopped``.
    package mutating func stop(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard failure == nil, !isStopping else { return }
        isStopping = true
        continueStopping(now: now, into: &effects)
    }

    private mutating func continueStopping(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard stage == .idle else { return }
        if !pending.isEmpty {
            submit(now: now, into: &effects)
        } else if isCleanShutdown {
            isStopped = true
        } else {
            writeSyncMarker([.syncMarker, .cleanShutdown], into: &effects)
        }
    }

    /// Stops the journal after a failed write, sync or rename. Nothing is ever retried (traps 42, 43).
    mutating func poison(_ result: DiskCompletion.Result, at named: String? = nil) -> JournalProgress {
        marks.hit(.poisoned)
        let file: String
        switch stage {
        case _ where named != nil: file = named ?? ""
        case .syncingDirectory: file = SegmentName.directory
        case .writingSegmentHeader, .renaming, .awaitingSpaceForRename, .awaitingSegment:
            file = SegmentName.preallocated
        case .writingBatch, .idle: file = segments[segments.count - 1].name
        }
        let failure = JournalFailure(file: file, result: result)
        self.failure = failure
        pendingIO.removeAll()
        preallocationIO.removeAll()
        snapshotIO.removeAll()
        cleanupIO.removeAll()
        verificationIO.removeAll()
        return .poisoned(failure)
    }

    /// Makes the pending batch the one in flight.
    private mutating func beginBatch(flags: BatchHeader.Flags) {
        inFlightFlags = flags
        swap(&pending, &inFlight)
        pending.reset(to: inFlight.stateAfter)
        if !inFlight.isEmpty { submitted = inFlight.lastRequest }
        syncMarkerDue = .never
        isCleanShutdown = false
    }

    private mutating func writeSyncMarker(_ flags: BatchHeader.Flags, into effects: inout [DiskEffect]) {
        marks.hit(flags.contains(.cleanShutdown) ? .cleanShutdownWritten : .syncMarkerWritten)
        beginBatch(flags: flags)
        writeInFlight(number: lastSyncedBatch, at: JournalFormat.syncMarkerOffset, into: &effects)
    }

    /// Writes the batch in flight, and starts a new segment if the current one is full.
    private mutating func writeBatchOrRollOver(now: MonotonicTime, into effects: inout [DiskEffect]) {
        let current = segments[segments.count - 1]
        if current.end + inFlight.totalCount <= current.size {
            writeBatch(into: &effects)
        } else {
            stage = .awaitingSegment
            rollOver(now: now, into: &effects)
        }
    }

    private mutating func writeBatch(into effects: inout [DiskEffect]) {
        writeInFlight(number: lastSyncedBatch + 1, at: segments[segments.count - 1].end, into: &effects)
    }

    /// Writes the batch or the sync marker in flight to the current segment, and syncs it.
    private mutating func writeInFlight(number: UInt64, at offset: Int, into effects: inout [DiskEffect]) {
        let last = segments.count - 1
        inFlight.finalize(inFlightFlags, identity: identity, segment: segments[last].header.segmentID, number: number)
        let range = BatchBuffer.batchStart..<inFlight.bytes.count
        precondition(offset + range.count <= segments[last].size, "the batch does not fit into the segment")
        stage = .writingBatch
        let file: FileID
        if let open = segments[last].file {
            file = open
        } else {
            file = makeFileID()
            segments[last].file = file
            pendingIO.insert(emit(.open(file, name: segments[last].name), into: &effects))
        }
        pendingIO.insert(emit(.write(file, offset: offset, bytes: range), into: &effects))
        pendingIO.insert(emit(.sync(file), into: &effects))
    }

    /// Starts the next stage after all effects of the current one have completed.
    private mutating func advanceStage(now: MonotonicTime, into effects: inout [DiskEffect]) -> JournalProgress? {
        switch stage {
        case .idle, .awaitingSegment, .awaitingSpaceForRename: return nil
        case .writingSegmentHeader(let header, let file, let size):
            renameSegment(header, file, size: size, into: &effects)
            return nil
        case .renaming(let header, let file, let size, let name):
            clearOutOfSpace()
            stage = .syncingDirectory(header, file, size: size, name: name)
            pendingIO.insert(emit(.syncDirectory(SegmentName.directory), into: &effects))
            // If another process has replaced the segment or the directory, nothing may be acknowledged.
            pendingIO.insert(emit(.verify(file), into: &effects))
            return nil
        case .syncingDirectory(let header, let file, let size, let name):
            startSegment(header, file, size: size, name: name, into: &effects)
            writeBatch(into: &effects)
            return nil
        case .writingBatch:
            if inFlightFlags.contains(.syncMarker) { return completeSyncMarker(now: now, into: &effects) }
            return completeBatch(now: now, into: &effects)
        }
    }

    /// Handles a sync marker that has become durable.
    private mutating func completeSyncMarker(now: MonotonicTime, into effects: inout [DiskEffect]) -> JournalProgress? {
        stage = .idle
        isCleanShutdown = inFlightFlags.contains(.cleanShutdown)
        if isStopping { continueStopping(now: now, into: &effects) }
        return isStopped ? .stopped : nil
    }

    /// Handles a batch that has become durable.
    private mutating func completeBatch(now: MonotonicTime, into effects: inout [DiskEffect]) -> JournalProgress? {
        let last = segments.count - 1
        if inFlight.snapshotInstall?.resetsLog == true { batchIndex.removeAll() }
        batchIndex.add(
            segment: removedSegmentCount + last, offset: segments[last].end, firstIndex: inFlight.firstIndex,
            truncates: inFlight.truncates,
            spacing: configuration.indexSpacingBytes)
        segments[last].end += inFlight.totalCount
        lastSyncedBatch += 1
        // If the pending batch resets the log, no entry of the new log is durable yet.
        if pending.snapshotInstall?.resetsLog != true { durableLastIndex = inFlight.stateAfter.lastIndex }
        stage = .idle
        appendedBytes += inFlight.totalCount
        if let install = inFlight.snapshotInstall { completeInstall(install, into: &effects) }
        removeNextSegment(into: &effects)
        flushed = inFlight.lastRequest
        let progress = JournalProgress.persisted(through: flushed, issuedIn: inFlight.issuedIn)
        syncMarkerDue = now + configuration.syncMarkerDelay
        pacePreallocation(now: now, into: &effects)
        if isStopping { continueStopping(now: now, into: &effects) }
        return progress
    }
}
