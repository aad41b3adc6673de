package import LeaseModel
package import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
package import Raft

/// The first node of a new cluster, made from a backup. Other nodes join it with empty directories.
///
/// A restore creates a single node, whatever the old cluster had. If several machines restored the same backup into one
/// cluster, their clocks would give their logs different first indexes, and there would be no consensus yet to agree on
/// one. So each restore creates a cluster of its own with a random ID. Nodes of different clusters refuse each other,
/// and so does a node of the old cluster that returns later.
package struct Restoration: Sendable {
    package let identity: DirectoryIdentity
    /// The metadata of the snapshot that the journal begins with.
    package let header: SnapshotHeader
    /// The new membership, with the restored node alone.
    package let membership: Membership
    /// How long the new cluster grants no leases. Zero if the quarantine was waived.
    package let quarantine: Nanoseconds
    private var machine: Boxed<StateMachine>
    private let segmentSeed: UInt64

    /// Who may do what in the new cluster.
    package var rights: ClusterRights { machine.value.rights }
    /// The credentials that are valid in the new cluster.
    package var credentials: CredentialStore { machine.value.credentials }
    /// The pauses that are in force in the new cluster.
    package var pauses: [Pause] { machine.value.pauses(overlapping: RawSpan()) }

    /// The index of the new cluster's first entry. It is higher than every index, and so every token, that was used
    /// before.
    package var firstIndex: LogIndex { header.lastIndex.next }

    /// Plans a restore.
    ///
    /// The first index follows from the wall clock, in units of 2⁻²⁰ seconds, which no cluster can outpace (see
    /// ``StateMachine/restore(at:quarantine:)``, trap 45). So a later restore always continues above all tokens of
    /// earlier ones, whether they used the same backup, an older one, or a backup of a restored cluster. Only the time
    /// between two restores keeps clusters apart that run side by side: neither knows how far the other has come.
    /// - Parameters:
    ///   - backup: The backup.
    ///   - node: The ID and addresses of the new node. The old cluster may have used the ID.
    ///   - clock: The wall clock.
    ///   - quarantine: How long no leases are granted. With zero, only fencing tokens protect against holders in the
    ///     old cluster.
    ///   - seed: A random number, another one for each restore. The cluster ID and the incarnation are derived from it.
    ///   - dropsRules: Whether to leave out the rules of the backup.
    ///   - usesTLS: Whether the new cluster has administrators.
    ///   - dropsCredentials: Whether to leave out the credentials of the backup.
    ///   - blocked: Identities to block, in addition to those of the backup.
    package init(
        _ backup: consuming Backup, as node: ListedNode, at clock: WallTime, quarantine: Nanoseconds, seed: UInt64,
        droppingRules dropsRules: Bool = false, usesTLS: Bool = true,
        droppingCredentials dropsCredentials: Bool = false,
        blocking blocked: [String] = []
    ) throws(RestoreError) {
        var random = RandomSource(seed: seed)
        let cluster = ClusterID(high: random.next() | 1, low: random.next())
        let incarnation = Incarnation(max(1, random.next()))
        segmentSeed = random.next()
        let member = Member(
            id: node.id, peerAddress: node.peerAddress, clientAddress: node.clientAddress, incarnation: incarnation)
        guard
            let membership = Membership(
                clusterID: cluster, members: [member], voters: [node.id], predecessor: backup.header.cluster)
        else {
            preconditionFailure("a node's ID is not zero")
        }
        var machine = backup.machine
        let base = try machine.restore(at: clock, quarantine: quarantine)
        guard machine.restoreRights(droppingRules: dropsRules, usesTLS: usesTLS, blocking: blocked) else {
            throw .tooManyBlocks
        }
        if dropsCredentials { machine.removeCredentials() }
        identity = DirectoryIdentity(group: backup.header.group, node: node.id, incarnation: incarnation)
        header = SnapshotHeader(
            group: backup.header.group, cluster: cluster, lastIndex: base,
            lastTerm: max(Term(1), backup.header.lastTerm), logTime: machine.logTime, wallTime: machine.wallTime,
            membershipIndex: base, membership: membership.encoded())
        self.membership = membership
        self.quarantine = machine.quarantineRemaining
        self.machine = Boxed(machine)
    }

    /// Creates the data directory. When this returns, everything in it is durable, but not the directory's own name. An
    /// interrupted call can be repeated.
    package mutating func make(
        on disk: inout some Disk, configuration: JournalConfiguration = JournalConfiguration()
    ) throws(JournalError) {
        machine.value.beginSnapshot()
        try JournalDirectory.initialize(
            on: &disk, identity: identity, configuration: configuration, seed: segmentSeed, restoring: header
        ) { bytes in
            machine.value.writeSnapshot(atMost: BackupWriter.chunkBytes, into: &bytes)
        }
    }
}
