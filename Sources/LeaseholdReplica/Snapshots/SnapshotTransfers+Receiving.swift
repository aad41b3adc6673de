internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import Raft

/// Receives a snapshot from the leader.
extension SnapshotTransfers {
    /// Receives a chunk. The journal writes it to a file, and it is loaded into a second state beside the current one.
    mutating func receiveChunk(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, from sender: NodeID, _ raft: borrowing RaftNode,
        _ machine: inout StateMachine, _ journal: inout Journal, _ random: inout RandomSource, _ context: NodeContext,
        _ output: inout TurnOutput
    ) throws(IncomingSnapshot.LoadError) -> SnapshotReply {
        guard raft.needsSnapshot(id) else {
            output.hit(.snapshotNotNeeded)
            return .notNeeded
        }
        // The leader has to create another one.
        guard id != incoming.unloadable else { return .refused }
        // A snapshot of the state that is about to be replaced is useless. Nor may another be begun while this one
        // arrives: it would block this one again and again.
        abandonCreation(&machine, &output)
        incoming.recordChunk(now: context.now)
        creation.postpone(until: context.now + configuration.electionTimeout * 2)
        switch journal.receiveSnapshot(
            id, from: offset, bytes: bytes, now: context.now, into: &output.diskEffects)
        {
        case .next(let next):
            if next == offset + bytes.byteCount {
                try loadChunk(bytes, at: offset, of: id, from: sender, &journal, &random, &output)
            }
            guard next == incoming.loadedBytes else {
                // The file and the loaded state differ. The transfer starts again.
                journal.cancelSnapshot(into: &output.diskEffects)
                incoming.abandon()
                return .busy
            }
            return .next(offset: next)
        case .complete:
            try loadChunk(bytes, at: offset, of: id, from: sender, &journal, &random, &output)
            return .complete
        case .notNeeded: return .notNeeded
        case .busy: return .busy
        case .rejected(let error):
            incoming.abandon()
            output.log(.warning, error.code, "node \(sender) sends snapshot \(id): \(error)")
            return .refused
        }
    }

    /// Loads a chunk, if it is the next one.
    private mutating func loadChunk(
        _ bytes: RawSpan, at offset: Int, of id: SnapshotID, from sender: NodeID, _ journal: inout Journal,
        _ random: inout RandomSource, _ output: inout TurnOutput
    ) throws(IncomingSnapshot.LoadError) {
        if incoming.begin(id, from: sender, random: &random, knownLevel: configuration.knownLevel) {
            output.hit(.snapshotReceiptStarted)
        }
        do throws(IncomingSnapshot.LoadError) { try incoming.load(bytes, at: offset) } catch {
            incoming.abandon()
            journal.cancelSnapshot(into: &output.diskEffects)
            throw error
        }
    }

    /// Abandons a snapshot whose transfer has stopped, because it blocks every other one. The log has caught up after
    /// all, another node leads, or this one does.
    mutating func abandonStalledIncoming(_ journal: inout Journal, _ context: NodeContext, _ output: inout TurnOutput) {
        guard let id = journal.receivingSnapshot else { return }
        let isObsolete = id.lastIndex <= context.applied.index || context.isLeader
        guard isObsolete || context.now >= incoming.deadline else { return }
        output.hit(.snapshotReceiptAbandoned)
        incoming.abandon()
        journal.cancelSnapshot(into: &output.diskEffects)
    }
}

extension RaftNode {
    /// Whether a snapshot has entries that this node neither holds nor knows to be committed.
    func needsSnapshot(_ id: SnapshotID) -> Bool {
        id.lastIndex > commitIndex && log.term(at: id.lastIndex) != id.lastTerm
    }
}
