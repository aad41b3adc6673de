internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
package import LeaseholdJournal
internal import Raft

/// The contents of a stopped node's data directory, for a backup when no cluster responds any more.
package struct StoppedNode: Sendable {
    /// The state as of the last entry that the node knew to be committed, or as of the end of its log if that was
    /// requested.
    package let backup: Backup
    package let owner: DirectoryIdentity
    /// How many entries follow the last one that the node knew to be committed.
    ///
    /// Some of them may have been acknowledged to clients, because a node learns of a commit a moment later. Others may
    /// never have been committed.
    package let uncommittedCount: Int
    /// Why the newest snapshot could not be used, if so. The state was restored from an older one and the log.
    package let warning: JournalError?
    /// The log time of the backup from which the cluster was restored. Nil if it was not restored, or if a later snapshot
    /// has replaced that of the restore.
    let restorePoint: LogTime?
    /// False if clients have certainly changed nothing since the cluster was initialized or restored.
    let mayHaveOwnChanges: Bool

    /// Recovers a data directory like a start of the node, but changes nothing in it.
    ///
    /// Blocks. Needs memory for the state, the uncommitted entries, and the recovery itself.
    /// - Parameters:
    ///   - disk: The data directory. Nothing else may use it meanwhile.
    ///   - seed: A random number for lookup tables.
    ///   - includesUncommitted: Whether the state includes entries that are not known to be committed. That is safe for
    ///     a restore: none of these commands was reported to a client as not done.
    ///   - knownLevel: The highest command level to accept, by default that of this version.
    package init(
        recoveredFrom disk: inout some Disk, seed: UInt64, includesUncommitted: Bool = false, knownLevel: UInt64? = nil
    ) throws(BackupError) {
        var dryRun = DryRunDisk(disk)
        defer { disk = dryRun.base }
        let fault: DirectoryFault?
        do throws(JournalError) {
            guard let owner = try JournalDirectory.identity(on: &dryRun) else { throw .notInitialized }
            (self.owner, fault) = (owner, try DirectoryFault.read(for: owner.incarnation, on: &dryRun))
        } catch {
            throw .journal(error)
        }
        guard fault != .stateDiverged else { throw .stateDiverged }
        var visitor = BackupVisitor(hashSeed: seed, knownLevel: knownLevel ?? Settings.knownLevel)
        let journal: Journal
        do throws(JournalError) {
            journal = try Journal.recover(
                from: &dryRun, node: owner.node, configuration: JournalConfiguration(), seed: seed, visitor: &visitor)
        } catch { throw visitor.failure ?? .journal(error) }
        visitor.finish(as: owner.node, includesUncommitted: includesUncommitted)
        if let failure = visitor.failure { throw failure }
        guard !visitor.membership.isEmpty else { throw .nothingCommitted }
        uncommittedCount = visitor.uncommittedCount
        warning = journal.snapshotWarning
        restorePoint = visitor.restorePoint
        mayHaveOwnChanges = visitor.mayHaveOwnChanges
        backup = try visitor.backup(of: journal.identity)
    }
}

extension StoppedNode {
    /// How often ``newest(seed:knownLevel:open:)`` tries to read a directory.
    package static var maxReads: Int { 5 }

    /// Recovers everything in a directory, even while its node writes to it.
    ///
    /// The journal records a commit only with a later entry, so the last acknowledged change looks uncommitted, and must
    /// be included. Batches are numbered and have checksums, so a read that succeeds has seen a prefix of the journal. A
    /// read fails if the node overtakes it or deletes a file, and is then repeated.
    /// - Parameter open: Opens the directory, once for each attempt.
    package static func newest(
        seed: UInt64, knownLevel: UInt64? = nil, open: () -> some Disk
    ) throws(BackupError) -> StoppedNode {
        func read() throws(BackupError) -> StoppedNode {
            var disk = open()
            return try StoppedNode(recoveredFrom: &disk, seed: seed, includesUncommitted: true, knownLevel: knownLevel)
        }
        for _ in 1..<maxReads {
            if let node = try? read() { return node }
        }
        return try read()
    }
}

extension BackupVisitor {
    /// The recovered state as a backup of the journal's cluster.
    fileprivate func backup(of identity: JournalIdentity) throws(BackupError) -> Backup {
        let members: Membership
        do throws(ByteDecodingError) { members = try unsafe Membership(payload: membership.span.bytes) } catch {
            throw .contradiction("the membership of entry \(membershipIndex) is invalid")
        }
        guard members.clusterID == identity.cluster else {
            throw .contradiction("cluster \(identity.cluster) has the nodes of cluster \(members.clusterID)")
        }
        let header = SnapshotHeader(
            group: identity.group, cluster: identity.cluster, lastIndex: position.index, lastTerm: position.term,
            logTime: machine.value.logTime, wallTime: machine.value.wallTime, membershipIndex: membershipIndex,
            membership: membership, bootstrapEntry: bootstrapPayload)
        return Backup(header: header, membership: members, machine: machine.value)
    }
}
