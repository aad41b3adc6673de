internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// Restores the committed state from the journal of a stopped node.
///
/// Later entries are counted and left out. A majority that is gone may have committed them, or another leader may have
/// replaced them long ago. Only if the node alone is a quorum is everything on its disk committed.
struct BackupVisitor: JournalVisitor {
    private(set) var machine: Boxed<StateMachine>
    /// The last entry in the state.
    private(set) var position = LogPosition.zero
    /// The payload of the last membership entry in the state, and its index.
    private(set) var membership: [UInt8] = []
    private(set) var membershipIndex = LogIndex.zero
    /// The payload of the cluster's first entry, which every snapshot contains.
    private(set) var bootstrapPayload: [UInt8] = []
    /// How many entries are not known to be committed, once the whole journal was read.
    private(set) var uncommittedCount = 0
    /// Why the directory cannot be backed up, if so.
    private(set) var failure: BackupError?
    /// See ``StoppedNode/restorePoint``.
    private(set) var restorePoint: LogTime?
    /// See ``StoppedNode/mayHaveOwnChanges``.
    private(set) var mayHaveOwnChanges = false

    private let hashSeed: UInt64
    private let knownLevel: UInt64
    private var loader: Boxed<SnapshotLoader>?
    /// The entries after the state, in order.
    private var uncommittedEntries: [Entry] = []
    private var output = ApplyOutput()

    private struct Entry {
        var header: EntryHeader
        var payload: [UInt8]
    }

    init(hashSeed: UInt64, knownLevel: UInt64) {
        machine = Boxed(StateMachine(hashSeed: hashSeed))
        machine.value.knownLevel = knownLevel
        self.hashSeed = hashSeed
        self.knownLevel = knownLevel
    }

    /// Completes the state after the whole journal was read.
    ///
    /// The journal records a commit together with later entries. If the node alone is a quorum, its last entries are
    /// committed too.
    /// - Parameters:
    ///   - node: The node that the journal belongs to.
    ///   - includesUncommitted: Whether to apply the uncommitted entries as well.
    mutating func finish(as node: NodeID, includesUncommitted: Bool) {
        let newest = uncommittedEntries.last { $0.header.kind == .membership }?.payload ?? membership
        if let members = try? unsafe Membership(payload: newest.span.bytes), members.isQuorum({ $0 == node }) {
            visitCommitIndex(LogIndex(.max))
        }
        uncommittedCount = uncommittedEntries.count
        guard includesUncommitted else { return }
        // An uncommitted membership is not in force anywhere (trap 29).
        let committed = (membership, membershipIndex)
        visitCommitIndex(LogIndex(.max))
        (membership, membershipIndex) = committed
    }

    // MARK: The snapshot

    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool {
        loader = Boxed(SnapshotLoader(hashSeed: hashSeed, knownLevel: knownLevel))
        position = LogPosition(index: snapshot.header.lastIndex, term: snapshot.header.lastTerm)
        (membership, membershipIndex) = (snapshot.header.membership, snapshot.header.membershipIndex)
        bootstrapPayload = snapshot.header.bootstrapEntry
        return true
    }

    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool {
        do throws(SnapshotError) {
            try loader?.value.load(bytes)
            return true
        } catch { return fail(.state(error)) }
    }

    mutating func visitSnapshotEnd() -> Bool {
        do throws(SnapshotError) {
            guard let loaded = try loader?.value.finish() else { return false }
            (machine.value, loader) = (loaded, nil)
        } catch { return fail(.state(error)) }
        guard machine.value.appliedIndex == position.index else {
            return fail(
                .contradiction("the snapshot \(position.index) holds the state of \(machine.value.appliedIndex)"))
        }
        restorePoint = machine.value.isUnchangedSinceRestore ? machine.value.logTime : nil
        // A later snapshot does not say which entries it has replaced.
        mayHaveOwnChanges = restorePoint == nil
        return true
    }

    // MARK: The log

    mutating func visitHardState(term: Term, votedFor: NodeID?) {}

    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
        guard failure == nil else { return false }
        let last = uncommittedEntries.last?.header.index ?? position.index
        guard last == .zero ? header.canBeginLog : header.index == last.next else {
            return fail(.contradiction("entry \(header.index) follows entry \(last)"))
        }
        uncommittedEntries.append(Entry(header: header, payload: payload.copiedBytes))
        return true
    }

    mutating func visitTruncation(after index: LogIndex) {
        guard index >= position.index else {
            _ = fail(.contradiction("entries after \(index) were removed, but \(position.index) is committed"))
            return
        }
        while let last = uncommittedEntries.last, last.header.index > index { uncommittedEntries.removeLast() }
    }

    mutating func visitCommitIndex(_ index: LogIndex) {
        var count = 0
        while failure == nil, count < uncommittedEntries.count, uncommittedEntries[count].header.index <= index {
            apply(uncommittedEntries[count])
            count += 1
        }
        uncommittedEntries.removeFirst(count)
    }

    private mutating func apply(_ entry: Entry) {
        let header = entry.header
        do throws(UnsupportedCommandError) {
            try unsafe machine.value.applyEntry(header, payload: entry.payload.span.bytes, into: &output)
        } catch {
            _ = fail(.unknownCommand(header.index, error))
            return
        }
        if header.kind == .command, !mayHaveOwnChanges { mayHaveOwnChanges = isClientChange(entry.payload) }
        if header.kind == .membership {
            (membership, membershipIndex) = (entry.payload, header.index)
            if position == .zero { bootstrapPayload = entry.payload }
        }
        position = LogPosition(index: header.index, term: header.term)
    }

    /// Whether the command that was just applied has changed something that clients would miss.
    private func isClientChange(_ payload: [UInt8]) -> Bool {
        if case .refused = output.outcome { return false }
        switch (try? unsafe Command(decoding: payload.span.bytes))?.operation {
        // The claims of the old cluster end anyway, and a new claim has counted when it was acquired.
        case .renew, .release, .cancel: return false
        case .endQuarantine, .holdQuarantine: return false
        default: return true
        }
    }

    /// Records the first failure.
    /// - Returns: False, which ends the recovery.
    private mutating func fail(_ error: BackupError) -> Bool {
        if failure == nil { failure = error }
        return false
    }
}
