package import LeaseholdBase

/// Taking a snapshot. The caller provides the content in chunks. The journal writes it in small steps, so that batches
/// are not delayed, and then installs it.
///
///     if journal.beginSnapshot(header, into: &effects) { machine.beginSnapshot() }
///     // In each turn, up to journal.snapshotContentCapacity bytes:
///     journal.appendSnapshot(content, now: now, into: &effects)
///     // At the end of the content:
///     journal.finishSnapshot(now: now, into: &effects)
///
/// The file is written and synced under a temporary name, then renamed, and the directory is synced. Only then is the
/// install record added to the next batch, and only when that is durable is the log before the snapshot removed (trap
/// 37). A crash therefore leaves the old snapshot with its log, or the new one.
extension Journal {
    /// Starts a snapshot. All entries that it covers must be durable.
    /// - Parameter isAwaited: Whether somebody waits for it. Then it is written faster.
    /// - Returns: False if another snapshot is being written or installed, if this one is not newer than the installed
    ///   one (trap 38), or if some of its entries are not durable.
    package mutating func beginSnapshot(
        _ header: SnapshotHeader, isAwaited: Bool = false, into effects: inout [DiskEffect]
    ) -> Bool {
        guard failure == nil, !isStopping, snapshotWrite == nil, pendingInstall == nil, cleanupIO.isEmpty,
            header.lastIndex <= min(durableLastIndex, terms.lastIndex),
            header.lastIndex > (latestInstall?.id.lastIndex ?? .zero)
        else { return false }
        precondition(terms.term(at: header.lastIndex) == header.lastTerm, "the snapshot must be of this log")
        precondition(
            header.cluster == identity.cluster && header.group == identity.group, "the snapshot must be of this cluster"
        )
        let write = SnapshotWrite(
            file: makeFileID(), writer: SnapshotFileWriter(header), header: header, isAwaited: isAwaited,
            appendedBytes: appendedBytes)
        // Reuse the space of the previous snapshot file.
        let operation: DiskEffect.Operation =
            recycledBytes > 0 ? .open(write.file, name: write.name) : .create(write.file, name: write.name)
        snapshotIO.insert(emit(operation, on: .background, into: &effects))
        snapshotWrite = write
        return true
    }

    /// How many bytes of content can be appended now. Zero while the buffer is full.
    package var snapshotContentCapacity: Int {
        guard isWritingSnapshot, let snapshotWrite, !snapshotWrite.isReceived, !snapshotWrite.isComplete,
            !snapshotWrite.isCancelled
        else { return 0 }
        return max(0, 2 * configuration.snapshotStepBytes - snapshotWrite.pending.count)
    }

    /// Whether a snapshot is being taken, received or installed, or old snapshot files are being removed.
    package var isBusyWithSnapshot: Bool { isWritingSnapshot || pendingInstall != nil || !cleanupIO.isEmpty }

    /// Whether an effect in flight writes, syncs or renames a snapshot.
    package func isSnapshotWrite(_ number: DiskEffectNumber) -> Bool { snapshotIO.contains(number) }

    /// The snapshot that is being received. It stays set if the leader stops sending.
    package var receivingSnapshot: SnapshotID? {
        if isWritingSnapshot, let snapshotWrite, snapshotWrite.isReceived, !snapshotWrite.isComplete,
            !snapshotWrite.isCancelled
        {
            snapshotWrite.id
        } else {
            nil
        }
    }

    /// Whether a local snapshot is being taken.
    package var isTakingSnapshot: Bool {
        if let snapshotWrite { !snapshotWrite.isReceived && !snapshotWrite.isCancelled } else { false }
    }

    /// Adds content to the snapshot. More than ``snapshotContentCapacity`` is allowed, but needs memory.
    package mutating func appendSnapshot(
        _ content: RawSpan, now: MonotonicTime, into effects: inout [DiskEffect]
    ) {
        guard var write = snapshotWrite.take() else { return }
        if !write.isReceived, !write.isComplete {
            write.writer?.append(content)
            write.writer?.drainOutput(into: &write.pending)
        }
        snapshotWrite = write
        writeSnapshot(now: now, into: &effects)
    }

    /// Ends the content of the snapshot.
    package mutating func finishSnapshot(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard var write = snapshotWrite.take() else { return }
        if !write.isReceived, !write.isComplete {
            write.id = write.writer?.finish()
            write.writer?.drainOutput(into: &write.pending)
            write.isComplete = true
        }
        snapshotWrite = write
        writeSnapshot(now: now, into: &effects)
    }

    /// Cancels the snapshot, after its current step. Has no effect if it is already being renamed.
    package mutating func cancelSnapshot(into effects: inout [DiskEffect]) {
        guard let stage = snapshotWrite?.stage else { return }
        switch stage {
        case .idle:
            marks.hit(.snapshotCancelled)
            discardSnapshotFile(into: &effects)
        case .writing: snapshotWrite?.isCancelled = true
        case .renaming, .syncingDirectory: break
        }
    }

    mutating func discardSnapshotFile(into effects: inout [DiskEffect]) {
        guard let write = snapshotWrite.take() else { return }
        snapshotIO.removeAll()
        if !write.isReceived { recycledBytes = 0 }
        _ = emit(.close(write.file), on: .background, into: &effects)
        // The next snapshot has the same name, so wait for the removal.
        cleanupIO.append(emit(.remove(name: write.name), on: .background, into: &effects))
    }

    /// Starts the next step of the snapshot if it is due. After the last one, renames the file.
    mutating func writeSnapshot(now: MonotonicTime, into effects: inout [DiskEffect]) {
        guard isWritingSnapshot, failure == nil, !isStopping, var write = snapshotWrite.take() else { return }
        defer { snapshotWrite = write }
        guard write.stage == .idle, write.nextStep <= now, write.hasNextStep(configuration) else { return }
        if write.pending.isEmpty {
            guard let id = write.id else { return }
            write.stage = .renaming
            let name = SnapshotName.permanent(id.lastIndex)
            snapshotIO.insert(emit(.rename(write.file, from: write.name, to: name), on: .background, into: &effects))
            return
        }
        swap(&write.pending, &write.inFlight)
        write.pending.removeAll(keepingCapacity: true)
        let count = write.inFlight.count
        write.stage = .writing
        snapshotIO.insert(
            emit(
                .writeSnapshot(write.file, offset: write.writtenCount, bytes: 0..<count), on: .background,
                into: &effects))
        snapshotIO.insert(emit(.sync(write.file), on: .background, into: &effects))
        write.writtenCount += count
        let rate = write.isAwaited ? configuration.awaitedSnapshotBytesPerSecond : configuration.snapshotBytesPerSecond
        let pause = Int64(count) * 1_000_000_000 / Int64(max(1, rate))
        write.nextStep = now + Nanoseconds(pause)
    }

    /// The bytes for ``DiskEffect/Operation/writeSnapshot(_:offset:bytes:)``. They do not change until those writes
    /// have completed.
    package var snapshotBytes: RawSpan {
        @_lifetime(borrow self)
        get {
            guard let snapshotWrite else { return RawSpan() }
            // The bytes are part of the journal, so they cannot change while it is borrowed.
            return unsafe _overrideLifetime(snapshotWrite.inFlight.span.bytes, borrowing: self)
        }
    }

    /// Returns the whole buffer that the range of a write refers to, for another thread. Empty for other effects. Release
    /// it before you report the completion, or the journal has to copy it.
    package func buffer(of effect: DiskEffect) -> [UInt8] {
        switch effect.operation {
        case .write: inFlight.bytes
        case .writeSnapshot: snapshotWrite?.inFlight ?? []
        default: []
        }
    }

    /// Returns the bytes that an effect writes. Empty for other effects.
    @_lifetime(borrow self)
    package func bytes(of effect: DiskEffect) -> RawSpan {
        switch effect.operation {
        case .write(_, _, let range): return batchBytes.extracting(range)
        case .writeSnapshot(_, _, let range): return snapshotBytes.extracting(range)
        default: return RawSpan()
        }
    }
}
