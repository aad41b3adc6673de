public import LeaseholdBase

/// Why a node cannot recover from the contents of its journal.
public enum RecoveryError: Error, Hashable, Sendable {
    /// An entry does not follow the previous one.
    case gap(expected: LogIndex, found: LogIndex)
    /// The term of this entry is lower than the previous entry's, or greater than the persisted term.
    case term(at: LogIndex)
    /// The log time of this entry is earlier than the previous entry's.
    case logTime(at: LogIndex)
    /// A truncation or reset would remove committed entries.
    case truncatedCommitted(LogIndex)
    /// The persisted term decreases.
    case termDecreased(Term)
    /// The membership in this entry cannot be decoded.
    case membership(at: LogIndex, ByteDecodingError)
    /// The commit index is after the last entry.
    case commitBeyondLog(LogIndex)
    /// The log starts after this entry, and no snapshot contains it.
    case snapshotMissing(LogPosition)
    /// The committed entry at the snapshot's last index has a different term than the snapshot.
    case snapshotDiffers(LogPosition)
}

/// Rebuilds a node's state from its journal. Pass the result to ``RaftNode``.
///
/// Replay the records in the order of the journal, and then call ``finish(with:)`` with the newest snapshot. Recovery
/// reconciles the snapshot with the log like a running node that receives the snapshot. The result is therefore the
/// same, whenever a crash interrupted the installation.
public struct RaftRecovery: Sendable {
    /// The log recovered so far.
    public private(set) var log: RaftLog
    /// The term and vote recovered so far.
    public private(set) var hardState = HardState(term: .zero, votedFor: nil)
    /// The greatest index known to be committed. The node starts with it, and the state machine applies the entries up
    /// to it.
    public private(set) var commitIndex = LogIndex.zero
    /// The greatest index that the state machine has applied.
    public private(set) var appliedIndex = LogIndex.zero
    var memberships = MembershipHistory()
    /// The term and vote in the journal.
    private(set) var durableState = HardState(term: .zero, votedFor: nil)
    /// The last entry of a snapshot that replaced the log. The journal does not have the replacement yet.
    private(set) var resetPosition: LogPosition?
    private var isFinished = false

    /// Whether a node can start. A log that starts after a snapshot needs that snapshot.
    var isComplete: Bool { isFinished || log.compactedPosition == .zero }

    /// Starts with an empty journal. The log's memory limit is in bytes.
    public init(logMemoryBytes: Int) { log = RaftLog(memoryLimit: logMemoryBytes) }

    /// The membership at the end of the log recovered so far.
    public var membership: Membership { memberships.current }

    /// Replays a term and vote.
    public mutating func recordHardState(term: Term, votedFor: NodeID?) throws(RecoveryError) {
        guard term >= hardState.term else { throw .termDecreased(term) }
        hardState = HardState(term: term, votedFor: votedFor)
        durableState = hardState
    }

    /// Replays an entry. Its term must have been persisted with it or before (trap 6).
    public mutating func append(_ header: EntryHeader, payload: RawSpan) throws(RecoveryError) {
        guard log.isNext(header), header.payloadCount == payload.byteCount else {
            throw .gap(expected: log.lastIndex.next, found: header.index)
        }
        guard header.term >= log.lastTerm, header.term <= hardState.term else { throw .term(at: header.index) }
        if let previous = log.header(at: log.lastIndex), header.logTime < previous.logTime {
            throw .logTime(at: header.index)
        }
        if header.kind == .membership {
            do {
                memberships.append(try Membership(payload: payload), at: header.index)
            } catch { throw .membership(at: header.index, error) }
        }
        log.append(header, payload: payload)
        log.release(through: appliedIndex)
    }

    /// Replays the start of a log, or its replacement by a snapshot, whose last entry is at this position.
    public mutating func startLog(after position: LogPosition) throws(RecoveryError) {
        guard position.index >= commitIndex else { throw .truncatedCommitted(position.index) }
        guard position.term <= hardState.term else { throw .term(at: position.index) }
        log.reset(to: position, logTime: .zero)
        memberships.removeAll()
        (commitIndex, appliedIndex) = (position.index, position.index)
    }

    /// Starts with a snapshot. The log continues after its last entry.
    ///
    /// The journal may start before that entry, so the persisted terms are replayed afterwards.
    public mutating func startLog(with snapshot: SnapshotMetadata) throws(RecoveryError) {
        guard log.lastIndex == .zero else { throw .gap(expected: log.lastIndex.next, found: snapshot.index) }
        log.reset(to: snapshot.position, logTime: snapshot.logTime)
        memberships.restore(from: snapshot)
        (commitIndex, appliedIndex) = (snapshot.index, snapshot.index)
        isFinished = true
    }

    /// Completes the recovery with the newest snapshot, if there is one.
    ///
    /// The log is kept if it contains the snapshot's last entry. Otherwise the snapshot replaces it (thesis §5.1).
    public mutating func finish(with snapshot: SnapshotMetadata?) throws(RecoveryError) {
        guard let snapshot else {
            guard log.compactedPosition == .zero else { throw .snapshotMissing(log.compactedPosition) }
            return
        }
        guard snapshot.index >= log.compactedPosition.index else { throw .snapshotMissing(log.compactedPosition) }
        if log.term(at: snapshot.index) != snapshot.term {
            guard snapshot.index > commitIndex else { throw .snapshotDiffers(snapshot.position) }
            log.reset(to: snapshot.position, logTime: snapshot.logTime)
            memberships.removeAll()
            resetPosition = snapshot.position
        } else if log.lastIndex == snapshot.index, log.compactedPosition.index == snapshot.index {
            log.reset(to: snapshot.position, logTime: snapshot.logTime)
        }
        // The snapshot can become durable before its term does. This node has not voted in that term.
        if snapshot.term > hardState.term { hardState = HardState(term: snapshot.term, votedFor: nil) }
        (commitIndex, appliedIndex) = (max(commitIndex, snapshot.index), max(appliedIndex, snapshot.index))
        memberships.restore(from: snapshot)
        memberships.discardObsolete(through: appliedIndex)
        log.release(through: appliedIndex)
        isFinished = true
    }

    /// Replays a truncation of the entries after an index.
    public mutating func truncate(after index: LogIndex) throws(RecoveryError) {
        guard index >= commitIndex else { throw .truncatedCommitted(index) }
        log.truncate(after: index)
        memberships.truncate(after: index)
    }

    /// Replays a commit index.
    public mutating func commit(through index: LogIndex) throws(RecoveryError) {
        guard index <= log.lastIndex else { throw .commitBeyondLog(index) }
        if index > log.baseIndex { commitIndex = max(commitIndex, index) }
    }

    /// Records that the state machine has applied the committed entries up to an index, so that their memory can be
    /// released.
    public mutating func markApplied(through index: LogIndex) {
        appliedIndex = max(appliedIndex, min(index, commitIndex))
        memberships.discardObsolete(through: appliedIndex)
        log.release(through: appliedIndex)
    }
}
