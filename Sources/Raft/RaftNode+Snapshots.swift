public import LeaseholdBase

extension RaftNode {
    /// Describes a snapshot of the state after an applied entry. Returns nil if the log no longer has the information.
    ///
    /// The membership is the one in effect at that entry, whatever was appended since (trap 29).
    /// - Parameters:
    ///   - index: The last entry whose effect the snapshot contains. Must be applied.
    ///   - logTime: The log time of that entry.
    public func snapshotMetadata(at index: LogIndex, logTime: LogTime) -> SnapshotMetadata? {
        guard index <= appliedIndex, index > .zero, let term = log.term(at: index),
            let version = memberships.version(at: index)
        else { return nil }
        return SnapshotMetadata(
            position: LogPosition(index: index, term: term), logTime: logTime, membershipIndex: version.index,
            membership: version.membership)
    }

    /// The index up to which the journal may delete entries.
    ///
    /// Zero while the journal has not persisted that a snapshot replaced the log: earlier requests in flight may still
    /// truncate the entries before it.
    public var releasableIndex: LogIndex { persistQueue.isResetPending ? .zero : log.compactedPosition.index }

    /// Removes the entries up to an index, because a snapshot contains them. Keeps entries that are not applied or not
    /// durable.
    mutating func compact(through wanted: LogIndex) {
        let index = min(wanted, appliedIndex, persistQueue.durableIndex)
        guard index > log.compactedPosition.index, index > log.baseIndex else { return }
        marks.hit(.logCompacted)
        log.compact(through: index)
    }

    /// Installs a received snapshot that is durable on this node.
    ///
    /// A snapshot never replaces what this node knows to be committed. If the commit index has passed it, this node
    /// only answers the leader (trap 38). If the log has the snapshot's last entry, the entries after it stay, because
    /// they may have been acknowledged. Otherwise the snapshot replaces the whole log and its memberships (thesis §5.1;
    /// trap 30).
    mutating func installSnapshot(_ snapshot: SnapshotMetadata, from sender: NodeID, into effects: inout [RaftEffect]) {
        // A leader has all committed entries. This node was elected after the snapshot was sent.
        guard !role.isLeader else { return marks.hit(.snapshotObsolete) }
        guard snapshot.index > commitIndex else {
            marks.hit(.snapshotObsolete)
            return acknowledgeSnapshot(through: snapshot.index, to: sender)
        }
        let hasLastEntry = log.term(at: snapshot.index) == snapshot.term
        observeTerm(snapshot.term)
        // The votes were requested for a log that this node no longer has.
        if role.followerState == nil { stepDown() }
        if hasLastEntry {
            marks.hit(.snapshotKeptLogSuffix)
        } else {
            marks.hit(.snapshotReplacedLog)
            // The leader's log matched entries that the snapshot contradicts, so it was deposed before the snapshot's
            // last entry was committed.
            if let leader = role.followerState?.leader, leader.matchIndex >= snapshot.index {
                role.followerState?.leader = nil
            }
            log.reset(to: snapshot.position, logTime: snapshot.logTime)
            persistQueue.recordReset(to: snapshot.position)
            memberships.removeAll()
        }
        memberships.restore(from: snapshot)
        (commitIndex, appliedIndex) = (snapshot.index, snapshot.index)
        effects.append(.installSnapshot(snapshot))
        releaseLogMemory()
        acknowledgeSnapshot(through: snapshot.index, to: sender)
    }

    /// Acknowledges the log up to an index to the leader, as soon as it is durable.
    private mutating func acknowledgeSnapshot(through index: LogIndex, to sender: NodeID) {
        guard role.followerState?.leader?.id == sender else { return }
        role.followerState?.leader?.recordMatch(through: index, round: 0)
    }
}
