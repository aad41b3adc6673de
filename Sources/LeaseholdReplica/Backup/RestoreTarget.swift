internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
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
        /// Whether the cluster was restored, and has no log entry of its own.
        let isUnchangedSinceRestore: Bool
        /// Whether the cluster was restored, is in quarantine, and has never granted a lease.
        let isInFirstQuarantine: Bool
        let longestHold: Nanoseconds
    }

    /// A reason to restore only by force.
    package enum Risk: Hashable, Sendable {
        /// The directory has changes that the backup lacks.
        case newerData(Contents)
        /// The folder `previous` has changes that the backup lacks, and the restore would delete it.
        case newerPrevious(Contents)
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
            (try? StoppedNode.newest(seed: seed, knownLevel: knownLevel, open: open)).map { Contents($0.backup) }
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

    /// Returns all reasons against restoring a backup here.
    package func risks(ofRestoring backup: borrowing Backup, quarantine: Nanoseconds) -> [Risk] {
        let source = Contents(backup)
        var risks: [Risk] = []
        if let current, current.isNewer(than: source) { risks.append(.newerData(current)) }
        if let previous, deletesPrevious, previous.isNewer(than: source) { risks.append(.newerPrevious(previous)) }
        let related = [current, previous].compactMap { $0 }.filter { $0.continues(source.cluster) }
        let longestHold = related.reduce(source.longestHold) { max($0, $1.longestHold) }
        if quarantine < longestHold { risks.append(.shortQuarantine(longestHold: longestHold)) }
        return risks
    }
}

extension RestoreTarget.Contents {
    fileprivate init(_ backup: borrowing Backup) {
        cluster = backup.header.cluster
        last = LogPosition(index: backup.header.lastIndex, term: backup.header.lastTerm)
        wallTime = backup.header.wallTime
        predecessor = backup.membership.predecessor
        logTime = backup.header.logTime
        isUnchangedSinceRestore = backup.machine.isUnchangedSinceRestore
        isInFirstQuarantine = backup.machine.isUnusedSinceRestore && backup.quarantineRemaining > .zero
        longestHold = backup.machine.suggestedQuarantine
    }

    /// Whether this is data of a cluster, or was restored from it.
    fileprivate func continues(_ other: ClusterID) -> Bool { cluster == other || predecessor == other }

    /// Whether this may contain changes that a backup of the same cluster, or of the predecessor, lacks.
    fileprivate func isNewer(than backup: Self) -> Bool {
        guard continues(backup.cluster) else { return false }
        // As in an election, the term counts first: entries beyond those of a later term were never committed.
        if cluster == backup.cluster { return (last.term, last.index) > (backup.last.term, backup.last.index) }
        // A restore replaces the indexes, but the log clock continues from its backup.
        return !isUnchangedSinceRestore || logTime > backup.logTime
    }
}
