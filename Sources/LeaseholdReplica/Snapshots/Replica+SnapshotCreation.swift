internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// Snapshots of this node's own state. They are written during normal work, a limited number of bytes in each turn.
extension Replica {
    /// Begins a snapshot if one is due, and continues the one in progress.
    mutating func advanceSnapshotCreation(now: TimeReading) {
        guard isInitialized, stopState == .running else { return }
        compactLog(now: now)
        abandonStalledIncomingSnapshot(now: now)
        switch snapshots.creation.stage {
        case .idle: beginSnapshotIfDue(now: now)
        case .waiting(let header): beginWriting(header, now: now)
        case .writing: writeSnapshot(now: now)
        }
    }

    /// When ``advanceSnapshotCreation(now:)`` is due, even if nothing happens.
    var snapshotDeadline: MonotonicTime {
        guard isInitialized, stopState == .running else { return .never }
        switch snapshots.creation.stage {
        case .idle:
            if journal.receivingSnapshot != nil { return snapshots.incoming.deadline }
            guard journal.bytesSinceSnapshot >= configuration.snapshots.minLogBytes,
                !journal.isBusyWithSnapshot, !snapshots.isSending(now: turn.endedAt)
            else { return .never }
            return max(
                snapshots.creation.nextStart, snapshots.creation.startedAt + configuration.snapshots.age)
        // The journal reports a completion.
        case .waiting: return .never
        case .writing: return journal.snapshotContentCapacity > 0 ? turn.endedAt : .never
        }
    }

    /// Releases the log that the journal has removed: only entries before a durable snapshot (trap 37).
    private mutating func compactLog(now: TimeReading) {
        let removed = journal.firstIndex.previous
        guard removed > raft.log.compactedPosition.index else { return }
        raft.step(.compact(through: removed), now: now, into: &turn.raftEffects)
        processRaftEffects(now: now)
    }

    // MARK: Writing

    private mutating func beginSnapshotIfDue(now: TimeReading) {
        guard now.monotonic >= snapshots.creation.nextStart, isSnapshotDue(now: now.monotonic),
            let metadata = raft.snapshotMetadata(at: appliedIndex, logTime: appliedLogTime)
        else { return }
        machine.beginSnapshot()
        audit?.markPosition()
        let header = SnapshotHeader(
            cluster: cluster, lastIndex: metadata.index, lastTerm: metadata.term, logTime: metadata.logTime,
            wallTime: machine.snapshotInProgress?.wallTime ?? .zero, membershipIndex: metadata.membershipIndex,
            membership: metadata.membership.encoded(), bootstrapEntry: bootstrap.payload ?? [])
        snapshots.creation.recordStart(afterSnapshotOf: journal.snapshot?.id.byteCount ?? 0, now: now.monotonic)
        snapshots.creation.stage = .waiting(header)
        beginWriting(header, now: now)
    }

    private func isSnapshotDue(now: MonotonicTime) -> Bool {
        let current = journal.snapshot?.id
        let situation = SnapshotPolicy.Situation(
            logBytes: journal.bytesSinceSnapshot, snapshotBytes: current?.byteCount ?? 0,
            age: now - snapshots.creation.startedAt,
            isBusy: journal.isBusyWithSnapshot || appliedIndex <= (current?.lastIndex ?? .zero),
            isSending: snapshots.isSending(now: now), isDiskLow: journal.isDiskLow,
            isRequested: snapshots.creation.isRequested(after: journal.readableSnapshot?.id.lastIndex, now: now))
        return configuration.snapshots.isDue(situation)
            || isSnapshotDamaged && !situation.isBusy && situation.logBytes > 0
    }

    /// Begins to write the captured state, once its last entry is durable here. A leader may apply entries before that,
    /// because other nodes have made them durable.
    private mutating func beginWriting(_ header: SnapshotHeader, now: TimeReading) {
        guard journal.beginSnapshot(header, into: &output.diskEffects) else {
            return output.hit(.snapshotAwaitedDisk)
        }
        snapshots.creation.stage = .writing
        writeSnapshot(now: now)
    }

    private mutating func writeSnapshot(now: TimeReading) {
        guard journal.isTakingSnapshot else { return abandonSnapshotCreation() }
        let capacity = min(journal.snapshotContentCapacity, configuration.snapshotBytesPerTurn)
        guard capacity > 0 else { return }
        turn.snapshotBytes.removeAll(keepingCapacity: true)
        let isComplete = machine.writeSnapshot(atMost: capacity, into: &turn.snapshotBytes)
        Self.append(turn.snapshotBytes, to: &journal, now: now.monotonic, into: &output.diskEffects)
        guard isComplete else { return }
        journal.finishSnapshot(now: now.monotonic, into: &output.diskEffects)
        snapshots.creation.stage = .idle
    }

    private static func append(
        _ content: [UInt8], to journal: inout Journal, now: MonotonicTime, into effects: inout [DiskEffect]
    ) {
        unsafe journal.appendSnapshot(content.span.bytes, now: now, into: &effects)
    }

    /// Abandons the snapshot in progress, if there is one.
    mutating func abandonSnapshotCreation() {
        guard !snapshots.creation.isIdle else { return }
        output.hit(.snapshotCreationAbandoned)
        machine.abandonSnapshot()
        snapshots.creation.stage = .idle
    }

    // MARK: Results

    /// Whether the current snapshot was found damaged.
    var isSnapshotDamaged: Bool {
        guard let current = journal.snapshot?.id else { return false }
        return current == snapshots.creation.damagedSnapshot
    }

    /// Handles that the journal could not write a snapshot.
    mutating func handleSnapshotFailure(_ failure: JournalFailure, now: TimeReading) {
        log(.warning, "snapshot_failed", failure.description)
        abandonSnapshotCreation()
        snapshots.incoming.abandon()
        snapshots.creation.recordFailure(now: now.monotonic)
    }
}
