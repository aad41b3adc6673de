internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdWire
internal import Raft

/// What a data directory contains before a restore replaces it. Decides what the restore keeps, and what it risks.
package struct RestoreTarget: Sendable {
    /// The newest state in a directory, without the state machine itself.
    package struct Contents: Hashable, Sendable {
        package let cluster: ClusterID
        package let last: LogPosition
        package let wallTime: WallTime
        /// The cluster from whose backup this one was restored.
        let predecessor: ClusterID?
        let logTime: LogTime
        /// See ``StoppedNode/restorePoint``.
        let restorePoint: LogTime?
        /// See ``StoppedNode/mayHaveOwnChanges``.
        let mayHaveOwnChanges: Bool
        /// Whether the cluster was restored, and has no log entry of its own.
        let isUnchangedSinceRestore: Bool
        /// Whether the cluster was restored, is in quarantine, and has never granted a lease.
        let isInFirstQuarantine: Bool
        let longestHold: Nanoseconds
    }

    /// Why a directory may have changes that a backup lacks.
    package enum Difference: Hashable, Sendable {
        /// The directory continues the history of the backup.
        case newer
        /// One cluster was restored from the other, and the directory has changes from after the point of that restore.
        case otherHistory
        /// The clusters are unrelated, or several restores apart: a cluster records only its direct predecessor.
        case unknownLineage
    }

    /// A reason to restore only by force.
    package enum Risk: Hashable, Sendable {
        /// The directory may have changes that the backup lacks.
        case current(Contents, Difference)
        /// The folder `previous` may have changes that the backup lacks, and the restore would delete it.
        case previous(Contents, Difference)
        /// Clients of the old cluster may hold a lease for this long, which is longer than the quarantine.
        case shortQuarantine(longestHold: Nanoseconds)
    }

    /// Nil if the directory is empty or cannot be read. A restore must be able to replace a damaged directory.
    private var current: Contents?
    private var previous: Contents?
    private var hasData = false
    private var hasPrevious = false

    /// A directory that does not exist.
    package init() {}

    /// Reads a directory and its folder `previous`, and changes nothing. Its node may be running.
    /// - Parameter open: Opens the directory, once for each attempt to read it.
    package init(seed: UInt64, knownLevel: UInt64? = nil, open: () -> some Disk) {
        func contents(of open: () -> some Disk) -> Contents? {
            (try? StoppedNode.newest(seed: seed, knownLevel: knownLevel, open: open)).map {
                Contents($0.backup, of: $0)
            }
        }
        var disk = open()
        hasData = JournalDirectory.mayHaveData(on: &disk)
        if hasData { current = contents(of: open) }
        var folder = PreviousDirectory(of: disk)
        hasPrevious = (try? JournalDirectory.identity(on: &folder) != nil) ?? true
        if hasPrevious { previous = contents { PreviousDirectory(of: open()) } }
    }

    /// Whether the current files move to `previous`. Otherwise they are deleted, and `previous` stays as it is.
    ///
    /// After a restore, `previous` may have the only copy of the newest data. A restored cluster that has never left its
    /// quarantine is little more than a copy of its backup, so it must not displace that data.
    package var keepsCurrent: Bool {
        // Even a quarantine of zero seconds ends only when the node runs.
        let isDisposable = current.map { $0.isInFirstQuarantine || $0.isUnchangedSinceRestore } ?? false
        return hasData && !(hasPrevious && isDisposable)
    }

    /// Whether the restore deletes the data in `previous`.
    package var deletesPrevious: Bool { hasPrevious && keepsCurrent }

    /// Whether the restore deletes the current files.
    package var deletesCurrent: Bool { hasData && !keepsCurrent }

    /// Returns all reasons against restoring a backup here.
    package func risks(ofRestoring backup: borrowing Backup, quarantine: Nanoseconds) -> [Risk] {
        let source = Contents(backup)
        var risks: [Risk] = []
        if let current, let difference = difference(of: current, from: source) {
            // A restored cluster may continue the backup's history through several restores.
            let mayContinue =
                difference == .unknownLineage ? current.predecessor != nil : current.continues(source.cluster)
            if deletesCurrent || mayContinue { risks.append(.current(current, difference)) }
        }
        if let previous, deletesPrevious, let difference = difference(of: previous, from: source) {
            risks.append(.previous(previous, difference))
        }
        let longestHold = longestHold(restoring: backup)
        if quarantine < longestHold { risks.append(.shortQuarantine(longestHold: longestHold)) }
        return risks
    }

    /// The longest time for which clients may still hold a lease, as far as the backup and this directory know.
    package func longestHold(restoring backup: borrowing Backup) -> Nanoseconds {
        let source = Contents(backup)
        let related = readable.filter { contents in
            let isStillAwaited = contents.cluster == source.predecessor && source.isInFirstQuarantine
            return contents.continues(source.cluster) || isStillAwaited
        }
        return related.reduce(source.longestHold) { max($0, $1.longestHold) }
    }

    /// Whether a running node may have entries that a backup lacks.
    ///
    /// Uses the end of its log, because a follower learns of the last commit only with a later message. A status does not
    /// say what those entries change, nor the term of the last one, which is at most the node's current term.
    package static func mayBeAhead(_ node: NodeStatus, of backup: SnapshotHeader) -> Bool {
        node.cluster == backup.cluster && node.term >= backup.lastTerm && node.last > backup.lastIndex
    }

    private var readable: [Contents] { [current, previous].compactMap { $0 } }

    /// Nil if the source has all changes of the contents.
    ///
    /// A restore replaces the indexes, but the log clock continues from its backup. So two clusters are compared by the
    /// log time at which one was restored from the other. If that is no longer known, they count as two histories.
    private func difference(of contents: Contents, from source: Contents) -> Difference? {
        if contents.cluster == source.cluster {
            // As in an election, the term counts first: entries beyond those of a later term were never committed.
            return (contents.last.term, contents.last.index) > (source.last.term, source.last.index) ? .newer : nil
        }
        if contents.predecessor == source.cluster {
            guard let point = contents.restorePoint else { return .otherHistory }
            if point > source.logTime { return .newer }
            guard contents.mayHaveOwnChanges else { return nil }
            return point == source.logTime ? .newer : .otherHistory
        }
        guard contents.cluster == source.predecessor else { return .unknownLineage }
        let points = ([source] + readable).filter { $0.cluster == source.cluster }.compactMap(\.restorePoint)
        return points.contains { contents.logTime <= $0 } ? nil : .otherHistory
    }
}

extension RestoreTarget.Contents {
    /// - Parameter node: The directory that the state was read from, if its log is known.
    fileprivate init(_ backup: borrowing Backup, of node: StoppedNode? = nil) {
        cluster = backup.header.cluster
        last = LogPosition(index: backup.header.lastIndex, term: backup.header.lastTerm)
        wallTime = backup.header.wallTime
        predecessor = backup.membership.predecessor
        logTime = backup.header.logTime
        isUnchangedSinceRestore = backup.machine.isUnchangedSinceRestore
        restorePoint = isUnchangedSinceRestore ? logTime : node?.restorePoint
        mayHaveOwnChanges = node?.mayHaveOwnChanges ?? true
        isInFirstQuarantine = backup.machine.isUnusedSinceRestore && backup.quarantineRemaining > .zero
        longestHold = backup.machine.suggestedQuarantine
    }

    /// Whether this is data of a cluster, or was restored from it.
    fileprivate func continues(_ other: ClusterID) -> Bool { cluster == other || predecessor == other }
}
