internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// Restores a node from its journal: entries go into the log, and committed ones into the state.
struct RecoveryVisitor: JournalVisitor {
    /// The log, the term and the vote.
    private(set) var recovery: RaftRecovery
    /// The state as of the last entry that is known to be committed.
    private(set) var machine: Boxed<StateMachine>
    /// The last entry in that state.
    private(set) var applied = AppliedPosition(index: .zero, logTime: .zero)
    /// The payload of the cluster's first entry.
    private(set) var bootstrapPayload: [UInt8]?
    /// The events of the applied entries.
    private(set) var eventLog: EventLog
    /// The audit lines of the applied entries that the node has not written yet. Nil if it writes none.
    private(set) var audit: AuditLog?
    /// Why the journal is not that of a correct node. Set for records that cannot report a failure themselves.
    private(set) var failure: String?
    private var output = ApplyOutput()
    /// The entry that this version does not support.
    private var unsupported: (index: LogIndex, error: UnsupportedCommandError)?
    /// The snapshot that the journal begins with, as far as it is loaded.
    private var snapshot: (durable: DurableSnapshot, loader: Boxed<SnapshotLoader>)?
    private var snapshotError: SnapshotError?
    private let hashSeed: UInt64
    private let knownLevel: UInt64

    init(
        recovery: RaftRecovery, hashSeed: UInt64, knownLevel: UInt64, eventLogBytes: Int = 0,
        auditPosition: AuditPosition? = nil
    ) {
        audit = auditPosition.map { AuditLog(after: $0) }
        self.recovery = recovery
        self.hashSeed = hashSeed
        self.knownLevel = knownLevel
        eventLog = EventLog(bytes: eventLogBytes)
        machine = Boxed(StateMachine(settings: .initial, hashSeed: hashSeed))
        machine.value.knownLevel = knownLevel
    }

    // MARK: The snapshot

    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool {
        self.snapshot = (snapshot, Boxed(SnapshotLoader(hashSeed: hashSeed, knownLevel: knownLevel)))
        return true
    }

    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool {
        do throws(SnapshotError) { try snapshot?.loader.value.load(bytes) } catch {
            snapshotError = error
            return false
        }
        return true
    }

    mutating func visitSnapshotEnd() -> Bool {
        guard let (durable, loader) = snapshot.take(), let metadata = SnapshotMetadata(durable.header) else {
            return false
        }
        do throws(SnapshotError) { machine.value = try loader.value.finish() } catch {
            snapshotError = error
            return false
        }
        guard machine.value.appliedIndex == metadata.index, machine.value.logTime == metadata.logTime else {
            return false
        }
        attempt { visitor throws(RecoveryError) in try visitor.recovery.startLog(with: metadata) }
        applied = AppliedPosition(index: metadata.index, logTime: metadata.logTime)
        eventLog.reset(after: metadata.index)
        audit?.recordSnapshot(at: metadata.index, metadata.membership)
        if !durable.header.bootstrapEntry.isEmpty { bootstrapPayload = durable.header.bootstrapEntry }
        return failure == nil
    }

    // MARK: The log

    mutating func visitHardState(term: Term, votedFor: NodeID?) {
        attempt { visitor throws(RecoveryError) in
            try visitor.recovery.recordHardState(term: term, votedFor: votedFor)
        }
    }

    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
        guard failure == nil else { return false }
        let isFirst = recovery.log.lastIndex == .zero
        do throws(RecoveryError) { try recovery.append(header, payload: payload) } catch {
            failure = "\(error)"
            return false
        }
        if isFirst {
            bootstrapPayload = payload.copiedBytes
            eventLog.firstIndex = header.index
            do throws(UnsupportedCommandError) { try machine.value.begin(with: payload) } catch {
                (failure, unsupported) = ("it \(error)", (header.index, error))
                return false
            }
        }
        return true
    }

    mutating func visitTruncation(after index: LogIndex) {
        attempt { visitor throws(RecoveryError) in try visitor.recovery.truncate(after: index) }
    }

    mutating func visitCommitIndex(_ index: LogIndex) {
        attempt { visitor throws(RecoveryError) in try visitor.recovery.commit(through: index) }
        while failure == nil, applied.index < recovery.commitIndex {
            let next = recovery.log.index(after: applied.index)
            guard let header = recovery.log.header(at: next) else {
                failure = "entry \(next) is committed and missing"
                return
            }
            do throws(UnsupportedCommandError) {
                try machine.value.applyEntry(header, of: recovery.log, into: &output)
            } catch {
                failure = "it \(error)"
                unsupported = (next, error)
                return
            }
            eventLog.append(output, at: header.stamp)
            audit?.recordEntry(header, of: recovery.log, output)
            applied = AppliedPosition(index: next, logTime: header.logTime)
            recovery.markApplied(through: next)
        }
    }

    /// Performs a step that always succeeds for the journal of a correct node.
    private mutating func attempt(_ body: (inout RecoveryVisitor) throws(RecoveryError) -> Void) {
        guard failure == nil else { return }
        do throws(RecoveryError) { try body(&self) } catch { failure = "\(error)" }
    }

    // MARK: Errors

    /// The error for a journal that needs a later version of this program.
    var unsupportedCommandError: JournalError? {
        unsupported.map { .unsupportedCommand(index: $0.index, reason: $0.error.description) }
    }

    /// The precise error for a recovery that this visitor has ended.
    func cause(of error: JournalError) -> JournalError {
        if let unsupportedCommandError { return unsupportedCommandError }
        switch snapshotError {
        case nil:
            guard case .rejected(let index, _) = error, let failure else { return error }
            return .rejected(index: index, reason: failure)
        case .unsupported(let section, let offset, let reason):
            return .unsupported(file: "the snapshot's \(section)", offset: offset, reason: reason)
        case .corrupt(let section, let offset, let reason):
            return .snapshotCorrupt(file: "the snapshot's \(section)", offset: offset, reason: reason)
        }
    }
}
