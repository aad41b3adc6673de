internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
internal import LeaseholdPeerWire
internal import Raft

extension Replica {
    /// Opens a data directory and restores the node: its log, its vote, and its state up to the last entry that it knew
    /// to be committed. An empty directory is initialized with a new incarnation.
    ///
    /// Blocks while it reads and writes the disk.
    /// - Parameters:
    ///   - configuration: The node's configuration.
    ///   - disk: The data directory.
    ///   - seed: A random number, another one for each start.
    ///   - now: The time.
    package static func open(
        _ configuration: ReplicaConfiguration, disk: inout some Disk, seed: UInt64, now: TimeReading
    ) throws(JournalError) -> Replica {
        var random = RandomSource(seed: seed)
        let wasReplaced = try DirectoryReplacement.complete(on: &disk)
        let owner = try JournalDirectory.identity(on: &disk)
        var configuration = configuration
        if let owner {
            configuration.id = owner.node
        } else {
            let incarnation = Incarnation(max(1, random.next()))
            try JournalDirectory.initialize(
                on: &disk, identity: DirectoryIdentity(node: configuration.id, incarnation: incarnation),
                configuration: configuration.journalConfiguration, seed: random.next())
        }
        var visitor = RecoveryVisitor(
            recovery: RaftRecovery(logMemoryBytes: configuration.logMemoryBytes), hashSeed: random.next(),
            knownLevel: configuration.knownLevel, eventLogBytes: configuration.eventLogBytes,
            auditPosition: configuration.auditPosition)
        let seed = random.next()
        let journal: Journal
        do throws(JournalError) {
            journal = try Journal.recover(
                from: &disk, node: configuration.id, configuration: configuration.journalConfiguration, seed: seed,
                visitor: &visitor)
        } catch { throw visitor.cause(of: error) }
        if let error = visitor.unsupportedCommandError { throw error }
        if let failure = visitor.failure { throw .rejected(index: visitor.recovery.log.lastIndex, reason: failure) }
        let fault = try DirectoryFault.read(for: journal.identity.incarnation, on: &disk)
        var replica = Replica(
            configuration, journal: journal, recovered: visitor, fault: fault, random: random, now: now)
        try replica.checkName()
        if fault == .stateDiverged {
            replica.automation.value.hasDivergedBefore = try DirectoryFault.stateDiverged.count(on: &disk) > 1
        }
        if !replica.isInitialized, let seen = try SeenCluster.read(on: &disk) {
            replica.automation.value.seenCluster = seen
        }
        if wasReplaced { replica.log(.info, "directory_adopted", "this node begins with a new data directory") }
        replica.logStart()
        return replica
    }

    /// Refuses the data directory of a member with another name.
    private func checkName() throws(JournalError) {
        let name = configuration.declaration.own.peerAddress
        guard let owner = raft.membership.member(configuration.id)?.peerAddress, owner != name
        else { return }
        throw .wrongIdentity(
            file: "the data directory", expected: "the node \(name)",
            found:
                "the node \(owner) (mount the right volume; a new name needs an empty directory, and a test copy of a cluster needs "
                + "leasehold backup restore)")
    }

    private mutating func logStart() {
        if let warning = journal.snapshotWarning {
            log(.warning, warning.code, "\(warning); an older snapshot and the log after it are intact")
        }
        if let tail = journal.tornTail {
            log(
                .warning, "journal_truncated",
                "cut off an incomplete write at offset \(tail.offset) of \(tail.file); "
                    + "that is normal after a crash or a power loss, otherwise check the disk")
        }
    }

    private init(
        _ configuration: ReplicaConfiguration, journal: Journal, recovered: consuming RecoveryVisitor,
        fault: DirectoryFault?,
        random: RandomSource, now: TimeReading
    ) {
        self.configuration = configuration
        self.journal = journal
        self.random = random
        let incarnation = journal.identity.incarnation
        // Drawn from a copy, so that later random numbers do not depend on these.
        var seeds = random
        sessions = SessionTable(hashSeed: seeds.next(), nextCheck: now.monotonic + .seconds(1))
        watches = Watches(
            log: recovered.eventLog,
            watchers: Watchers(
                window: configuration.watchWindowBytes, frameInterval: configuration.watchFrameInterval,
                hashSeed: seeds.next()))
        admission = Admission(limits: configuration.admissionLimits, hashSeed: seeds.next())
        machine = recovered.machine.value
        applied = recovered.applied

        let process = Incarnation(max(1, self.random.next()))
        automation = Boxed(Automation(configuration, process: process, fault: fault, now: now.monotonic))
        // A node that an existing cluster has added has a cluster ID, but no log yet.
        let isEmpty = journal.identity.cluster == .uninitialized && recovered.recovery.log.lastIndex == .zero
        bootstrap = BootstrapState(isPending: isEmpty, payload: recovered.bootstrapPayload)

        raft = RaftNode(
            configuration: configuration.raftConfiguration(incarnation: incarnation), recovery: recovered.recovery,
            seed: self.random.next(), now: now)
        peers = Peers(configuration: configuration, incarnation: incarnation)
        snapshots = SnapshotTransfers(configuration: configuration, startedAt: now.monotonic)
        health = NodeHealth(
            level: recovered.machine.value.settings.level,
            startedAt: now.monotonic)
        turn = TurnState(endedAt: now.monotonic)
        audit = recovered.audit
        audit?.finishRecovery(applied: applied.index, lastIndex: raft.log.lastIndex)
        peers.progress = DirectoryProgress(process: process, batch: journal.lastSyncedBatch)
        peers.isWithdrawn = fault != nil
        raft.step(
            peers.isWithdrawn ? .stop : .abstain(automation.value.objections.abstains), now: now,
            into: &turn.raftEffects)
        updateLinks()
        automation.value.start(&sessions, &output)
    }
}
