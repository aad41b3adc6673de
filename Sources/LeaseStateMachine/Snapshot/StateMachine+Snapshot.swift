internal import LeaseModel
package import LeaseholdBase

/// Takes a snapshot while entries continue to be applied.
///
///     machine.beginSnapshot()
///     // In each turn, between entries:
///     if machine.writeSnapshot(atMost: 256 << 10, into: &bytes) { … }  // complete
///
/// The snapshot contains the state at the time of ``beginSnapshot()``. ``SnapshotFormat`` describes the bytes. Each item is
/// hashed again as it is encoded, which finds damage that the running digest cannot see (``snapshotDigestError``).
extension StateMachine {
    /// Begins a snapshot of the current state, and abandons a snapshot in progress.
    /// - Complexity: O(1). Until the snapshot is complete, the first change of each claim costs more: a few nanoseconds
    ///   for a renewal, about a microsecond for an end.
    package mutating func beginSnapshot() { beginSnapshot(chunkBytes: SnapshotFormat.chunkBytes) }

    /// Uses smaller chunks, for tests.
    package mutating func beginSnapshot(chunkBytes: Int) {
        claimStore.beginCapture(at: appliedIndex)
        requestStore.beginCapture()
        endedClaimStore.beginCapture()
        var chunks = SnapshotChunkWriter(chunkBytes: min(chunkBytes, SnapshotFormat.chunkBytes))
        writePosition(into: &chunks)
        snapshotProgress = SnapshotProgress(
            index: appliedIndex, logTime: logTime, wallTime: wallTime, chunks: chunks,
            credentials: CredentialCapture(credentials),
            history: HistoryCapture(historyStore), jobs: JobCapture(jobStore),
            records: RecordCapture(recordStore), expectedDigest: itemDigest &- rights.recomputedDigest)
        marks.hit(.snapshotBegun)
    }

    /// The position of the snapshot in progress.
    package var snapshotInProgress: SnapshotPosition? {
        snapshotProgress.map { SnapshotPosition(index: $0.index, logTime: $0.logTime, wallTime: $0.wallTime) }
    }

    /// The memory used by the snapshot in progress in addition to the state.
    package var snapshotOverheadBytes: Int {
        claimStore.capture.reservedBytes + requestStore.capture.reservedBytes + endedClaimStore.capture.reservedBytes
    }

    /// Continues the snapshot in progress, and appends the chunks that are complete.
    ///
    /// - Parameter count: The approximate number of bytes to write. At least one lease, or one client instance with its
    ///   requests, is written.
    /// - Returns: Whether the snapshot is complete. Also true, without any bytes, if no snapshot is in progress.
    /// - Complexity: O(count); about half a microsecond per claim.
    package mutating func writeSnapshot(atMost count: Int, into bytes: inout [UInt8]) -> Bool {
        guard var progress = snapshotProgress.take() else { return true }
        progress.chunks.beginTurn(atMost: max(1, count))
        var isDone = false
        while !isDone, !progress.chunks.hasReachedTurnLimit {
            switch progress.part {
            case .credentials: if progress.credentials.write(into: &progress.chunks) { progress.part = .leases }
            case .leases: if claimStore.writeLeases(into: &progress.chunks) { progress.part = .instances }
            case .instances: if requestStore.writeInstances(into: &progress.chunks) { progress.part = .endedClaims }
            case .endedClaims: if endedClaimStore.writeEndedClaims(into: &progress.chunks) { progress.part = .history }
            case .history: if progress.history.write(into: &progress.chunks) { progress.part = .jobs }
            case .jobs: if progress.jobs.write(into: &progress.chunks) { progress.part = .records }
            case .records:
                isDone = progress.records.write(into: &progress.chunks)
                if isDone { progress.chunks.finish() }
            }
        }
        progress.chunks.drainClosedChunks(into: &bytes)
        if isDone {
            let captured = claimStore.capture.digest &+ requestStore.capture.digest &+ endedClaimStore.capture.digest
            snapshotDigestError = captured &+ progress.digest &- progress.expectedDigest
            endCaptures()
        } else {
            snapshotProgress = progress
        }
        return isDone
    }

    /// Abandons the snapshot in progress, if there is one.
    package mutating func abandonSnapshot() {
        guard snapshotProgress != nil else { return }
        marks.hit(.snapshotAbandoned)
        snapshotProgress = nil
        endCaptures()
    }

    /// The parts of the ``digest`` that only changes update.
    var itemDigest: UInt128 {
        let stores = claimStore.digest &+ requestStore.digest &+ endedClaimStore.digest &+ historyStore.digest
        return stores &+ jobStore.digest &+ recordStore.digest &+ credentials.digest &+ rights.digest
    }

    private mutating func endCaptures() {
        if claimStore.capture.savedCounts.deadlines > 0 { marks.hit(.deadlineSaved) }
        if claimStore.capture.savedCounts.leases > 0 { marks.hit(.leaseSaved) }
        claimStore.endCapture()
        requestStore.endCapture()
        endedClaimStore.endCapture()
    }

    private func writePosition(into chunks: inout SnapshotChunkWriter) {
        var bytes: [UInt8] = []
        chunks.beginTurn(atMost: .max)
        let start = SnapshotFormat.beginItem(.position, in: &bytes)
        for field in [appliedIndex.rawValue, logTime.rawValue, retentionFloor.rawValue, wallTime.rawValue] {
            bytes.append(uint64: field)
        }
        bytes.append(uint64: UInt64(truncatingIfNeeded: digest.rawValue))
        bytes.append(uint64: UInt64(truncatingIfNeeded: digest.rawValue >> 64))
        bytes.append(uint64: restoredThrough.rawValue)
        bytes.append(uint64: quarantineUntil.rawValue)
        for count in [leaseCount, claimCount, instanceCount, requestCount, endedClaimCount, tenureCount] {
            bytes.append(uint64: UInt64(count))
        }
        bytes.append(uint64: UInt64(bitPattern: longestHold.current.rawValue))
        bytes.append(uint64: UInt64(bitPattern: longestHold.previous.rawValue))
        bytes.append(uint64: longestHold.since.rawValue)
        historyStore.leaderlessPeriods.encode(into: &bytes)
        bytes.append(uint64: UInt64(bitPattern: quarantineLength.rawValue))
        bytes.append(uint64: quarantineHeldUntil.rawValue)
        bytes.append(isUnusedSinceRestore ? 1 : 0)
        SnapshotFormat.endItem(start, in: &bytes)
        unsafe chunks.add(bytes.span.bytes, to: .position)
        bytes.removeAll(keepingCapacity: true)
        for key in SettingKey.allCases {
            let start = SnapshotFormat.beginItem(.setting, in: &bytes)
            bytes.append(uint16: key.rawValue)
            bytes.append(uint64: settings[key])
            SnapshotFormat.endItem(start, in: &bytes)
        }
        quotaStore.encode(into: &bytes)
        claimStore.pauseStore.encode(into: &bytes)
        rights.encodeItems(into: &bytes)
        unsafe chunks.add(bytes.span.bytes, to: .settings)
    }
}

/// The position in the log that a snapshot reflects.
package struct SnapshotPosition: Hashable, Sendable {
    /// The last entry that the snapshot includes.
    package var index: LogIndex
    /// The log time of that entry.
    package var logTime: LogTime
    /// The wall-clock time of that entry, for information, and to refuse a restore with a clock that is behind it.
    package var wallTime: WallTime
}

struct SnapshotProgress: Sendable {
    enum Part: Sendable { case credentials, leases, instances, endedClaims, history, jobs, records }

    let index: LogIndex
    let logTime: LogTime
    let wallTime: WallTime
    var chunks: SnapshotChunkWriter
    var credentials: CredentialCapture
    var history: HistoryCapture
    var jobs: JobCapture
    var records: RecordCapture
    /// What the hashes of all items must add up to.
    let expectedDigest: UInt128
    var part = Part.credentials

    /// The sum of the hashes of the items that these captures have written.
    var digest: UInt128 { credentials.digest &+ history.digest &+ jobs.digest &+ records.digest }
}
