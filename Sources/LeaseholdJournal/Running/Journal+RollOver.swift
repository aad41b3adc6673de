import LeaseholdBase

extension Journal {
    /// Starts the next segment with the batch in flight. If the segment is not ready yet, prepares it at full speed.
    mutating func rollOver(now: MonotonicTime, into effects: inout [DiskEffect]) {
        precondition(stage == .awaitingSegment, "no batch is waiting for a segment")
        guard case .ready(let file, let size) = nextSegment, size >= preallocationTarget else {
            marks.hit(.batchAwaitedSegment)
            preallocateSegment(now: now, into: &effects)
            return
        }
        nextSegment = .none
        let header = SegmentHeader(
            identity: identity, segmentID: random.next() ^ mix64(lastSyncedBatch),
            firstIndex: inFlight.stateBefore.lastIndex.next,
            firstBatch: lastSyncedBatch + 1, previousTerm: inFlight.stateBefore.lastTerm,
            term: inFlight.stateBefore.term,
            votedFor: inFlight.stateBefore.votedFor, latestInstall: latestInstall)
        inFlight.writeSegmentHeader(header)
        stage = .writingSegmentHeader(header, file, size: size)
        pendingIO.insert(emit(.write(file, offset: 0, bytes: 0..<JournalFormat.segmentHeaderBytes), into: &effects))
        pendingIO.insert(emit(.sync(file), into: &effects))
    }

    /// Gives the preallocated segment its name. The name must be unique (see ``SegmentName``), except that an empty
    /// segment is replaced.
    mutating func renameSegment(_ header: SegmentHeader, _ file: FileID, size: Int, into effects: inout [DiskEffect]) {
        let current = segments[segments.count - 1]
        let plain = SegmentName.plain(header.firstIndex)
        let isTaken = segments.contains { $0.header.firstIndex == header.firstIndex }
        let name: String
        if current.isEmpty {
            name = current.name
        } else if isTaken {
            marks.hit(.segmentNameTaken)
            name = SegmentName.numbered(header.firstIndex, firstBatch: header.firstBatch)
        } else {
            name = plain
        }
        // This is the last chance to detect that another process has replaced the current segment.
        if let open = current.file { verificationIO.insert(emit(.verify(open), into: &effects)) }
        stage = .renaming(header, file, size: size, name: name)
        pendingIO.insert(emit(.rename(file, from: SegmentName.preallocated, to: name), into: &effects))
    }

    /// Makes the new segment the current one, after its name has become durable.
    mutating func startSegment(
        _ header: SegmentHeader, _ file: FileID, size: Int, name: String, into effects: inout [DiskEffect]
    ) {
        marks.hit(.segmentRolledOver)
        let old = segments.count - 1
        if let open = segments[old].file {
            segments[old].file = nil
            _ = emit(.close(open), into: &effects)
        }
        if segments[old].isEmpty { segments.removeLast() } else { olderBytes += segments[old].size }
        segments.append(
            JournalSegment(
                name: name, header: header, size: size, end: JournalFormat.firstBatchOffset, file: file))
    }

    /// The size of the next segment. It is larger if a large batch is waiting.
    private var preallocationTarget: Int {
        let batch = stage == .awaitingSegment ? inFlight.totalCount : 0
        return configuration.segmentBytes(holding: batch)
    }

    /// How much of the next segment should be preallocated by now, in proportion to the use of the current one.
    ///
    /// This starts when an eighth of the current segment is used, and ends at three eighths. If it finds the disk full,
    /// the rest of the segment is left for renewals.
    private var duePreallocationBytes: Int {
        let current = segments[segments.count - 1]
        return stage == .awaitingSegment ? preallocationTarget : max(0, current.end - current.size / 8) * 4
    }

    /// Preallocates a part of the next segment, if one is due.
    mutating func pacePreallocation(now: MonotonicTime, into effects: inout [DiskEffect]) {
        let due = duePreallocationBytes
        guard due > 0 else { return }
        switch nextSegment {
        case .none: preallocateSegment(now: now, into: &effects)
        case .preparing(_, let filled, _) where filled <= due: preallocateSegment(now: now, into: &effects)
        case .preparing, .ready, .failed: break
        }
    }

    /// When to try again after a failed preallocation.
    ///
    /// The delay is short while a batch is waiting or a request was refused for lack of space. Otherwise it grows with
    /// each failure, because each attempt fills the remaining space.
    var preallocationRetry: MonotonicTime {
        guard case .failed(let failed) = nextSegment else { return .never }
        let isWanted = stage == .awaitingSegment || isSpaceCheckRequested
        let doublings = min(preallocationFailures - 1, isWanted ? 1 : JournalConfiguration.maxRetryDoublings)
        return failed + configuration.preallocationRetryDelay * Int64(1 << doublings)
    }

    /// Records that the disk has space.
    mutating func clearOutOfSpace() {
        (isOutOfSpace, isSpaceCheckRequested) = (false, false)
    }

    /// Starts the next step of the preallocation, unless one is in progress or a retry delay has not passed.
    mutating func preallocateSegment(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard preallocationIO.isEmpty else { return }
        if preallocationRetry <= now { nextSegment = .none }
        switch nextSegment {
        case .failed: break
        case .none:
            let file = makeFileID()
            preallocationIO.insert(emit(.create(file, name: SegmentName.preallocated), on: .background, into: &effects))
            zeroFill(file, from: 0, target: preallocationTarget, into: &effects)
        case .preparing(let file, let filled, let target):
            zeroFill(file, from: filled, target: max(target, preallocationTarget), into: &effects)
        case .ready(let file, let size) where size < preallocationTarget:
            zeroFill(file, from: size, target: preallocationTarget, into: &effects)
        case .ready: break
        }
    }

    /// Replaces the preallocated segment if another process has deleted it, for example a cleaner of temporary files.
    /// It contains no acknowledged data.
    /// - Returns: Whether the deleted file was the preallocated segment.
    mutating func replacePreallocatedSegment(now: MonotonicTime, into effects: inout [DiskEffect]) -> Bool {
        let file: FileID
        switch stage {
        case .writingSegmentHeader(_, let preallocated, _), .renaming(_, let preallocated, _, _): file = preallocated
        case .idle, .writingBatch, .awaitingSegment, .awaitingSpaceForRename, .syncingDirectory: return false
        }
        pendingIO.removeAll()
        _ = emit(.close(file), into: &effects)
        stage = .awaitingSegment
        // Completions arrive in order. If the current segment was deleted too, the journal fails before it uses the new
        // one.
        verifyDirectory(into: &effects)
        rollOver(now: now, into: &effects)
        return true
    }

    private mutating func zeroFill(_ file: FileID, from offset: Int, target: Int, into effects: inout [DiskEffect]) {
        // There is one step for each batch. Small steps would fall behind large batches, which would then wait for the
        // segment long enough to look like a stalled disk.
        let step = max(configuration.preallocationStepBytes, 4096)
        let due = min(max(duePreallocationBytes - offset, step), step * JournalConfiguration.maxStepsAtOnce)
        let count = min(due, target - offset)
        nextSegment = .preparing(file, filled: offset + count, target: target)
        preallocationIO.insert(emit(.fill(file, offset: offset, count: count), on: .background, into: &effects))
        preallocationIO.insert(emit(.sync(file), on: .background, into: &effects))
    }

    /// Handles the completion of a preallocation step.
    ///
    /// A failure is not fatal, because the file contains no acknowledged data. After a failed sync, it is never used
    /// (trap 42), but removed and created again later.
    mutating func handlePreallocationCompletion(
        _ result: DiskCompletion.Result, now: MonotonicTime, into effects: inout [DiskEffect]
    ) {
        guard case .preparing(let file, let filled, let target) = nextSegment else { return }
        if result != .success {
            marks.hit(result == .outOfSpace ? .preallocationOutOfSpace : .preallocationFailed)
            preallocationIO.removeAll()
            preallocationFailures += 1
            if result == .outOfSpace { isOutOfSpace = true }
            isSpaceCheckRequested = false
            nextSegment = .failed(at: now)
            _ = emit(.close(file), on: .background, into: &effects)
            // The next preallocated segment has the same name, so wait for the removal.
            preallocationIO.insert(emit(.remove(name: SegmentName.preallocated), on: .background, into: &effects))
            return
        }
        guard preallocationIO.isEmpty else { return }
        if filled == target {
            preallocationFailures = 0
            clearOutOfSpace()
            nextSegment = .ready(file, size: target)
        }
        if stage == .awaitingSegment {
            rollOver(now: now, into: &effects)
        } else if isOutOfSpace, !isStopping {
            // Continue even without further batches, to find out whether the disk has space again.
            preallocateSegment(now: now, into: &effects)
        }
    }
}
