internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// Snapshots of this node's own state. They are written during normal work, a limited number of bytes in each turn.
extension SnapshotTransfers {
    func isCreationDue(_ journal: borrowing Journal, _ context: NodeContext) -> Bool {
        guard creation.isIdle, context.now >= creation.nextStart else { return false }
        let (current, now) = (journal.snapshot?.id, context.now)
        let readable = creation.requested == nil ? nil : journal.readableSnapshot?.id.lastIndex
        let situation = SnapshotPolicy.Situation(
            logBytes: journal.bytesSinceSnapshot, snapshotBytes: current?.byteCount ?? 0,
            age: now - creation.startedAt,
            isBusy: journal.isBusyWithSnapshot || context.applied.index <= (current?.lastIndex ?? .zero),
            isSending: isSending(now: now), isDiskLow: journal.isDiskLow,
            isRequested: creation.isRequested(after: readable, now: now))
        return configuration.snapshots.isDue(situation)
            || isDamaged(current) && !situation.isBusy && situation.logBytes > 0
    }

    func isDamaged(_ id: SnapshotID?) -> Bool { id != nil && id == creation.damagedSnapshot }

    /// Captures the state.
    mutating func beginCreation(
        _ metadata: SnapshotMetadata, bootstrapEntry: [UInt8], _ machine: inout StateMachine,
        _ journal: borrowing Journal, _ context: NodeContext
    ) {
        machine.beginSnapshot()
        let header = SnapshotHeader(
            cluster: journal.identity.cluster, lastIndex: metadata.index, lastTerm: metadata.term,
            logTime: metadata.logTime,
            wallTime: machine.snapshotInProgress?.wallTime ?? .zero, membershipIndex: metadata.membershipIndex,
            membership: metadata.membership.encoded(), bootstrapEntry: bootstrapEntry)
        creation.recordStart(afterSnapshotOf: journal.snapshot?.id.byteCount ?? 0, now: context.now)
        creation.stage = .waiting(header)
    }

    /// Writes the next part of the captured state, once its last entry is durable here. A leader may apply entries
    /// before that, because other nodes have made them durable.
    mutating func continueCreation(
        _ machine: inout StateMachine, _ journal: inout Journal, _ context: NodeContext, _ output: inout TurnOutput
    ) {
        switch creation.stage {
        case .idle: return
        case .waiting(let header):
            let isAwaited = creation.requested.map { context.now < $0.until } ?? false
            guard journal.beginSnapshot(header, isAwaited: isAwaited, into: &output.diskEffects) else {
                return output.hit(.snapshotAwaitedDisk)
            }
            creation.stage = .writing
        case .writing: break
        }
        guard journal.isTakingSnapshot else { return abandonCreation(&machine, &output) }
        let capacity = min(journal.snapshotContentCapacity, configuration.snapshotBytesPerTurn)
        guard capacity > 0 else { return }
        writtenBytes.removeAll(keepingCapacity: true)
        let isComplete = machine.writeSnapshot(atMost: capacity, into: &writtenBytes)
        unsafe journal.appendSnapshot(writtenBytes.span.bytes, now: context.now, into: &output.diskEffects)
        guard isComplete else { return }
        // The snapshot could not be loaded, and would replace a log that is intact.
        guard machine.snapshotDigestError == 0 else {
            journal.cancelSnapshot(into: &output.diskEffects)
            creation.recordFailure(now: context.now)
            return abandonCreation(&machine, &output)
        }
        journal.finishSnapshot(now: context.now, into: &output.diskEffects)
        creation.stage = .idle
    }

    /// Abandons the snapshot in progress, if there is one.
    mutating func abandonCreation(_ machine: inout StateMachine, _ output: inout TurnOutput) {
        guard !creation.isIdle else { return }
        output.hit(.snapshotCreationAbandoned)
        machine.abandonSnapshot()
        creation.stage = .idle
    }

    /// Handles that the journal could not write a snapshot.
    mutating func handleFailure(
        _ failure: JournalFailure, _ machine: inout StateMachine, now: MonotonicTime, _ output: inout TurnOutput
    ) {
        if failureLog.allow(now: now) { output.log(.warning, "snapshot_failed", failure.description) }
        abandonCreation(&machine, &output)
        incoming.abandon()
        creation.recordFailure(now: now)
    }
}
