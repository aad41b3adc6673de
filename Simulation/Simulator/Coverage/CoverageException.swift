/// A mark that a fleet does not have to hit, or only a large one. Prefer a fault or workload that hits the mark.
package struct CoverageException: Hashable, Sendable {
    /// Name of the mark.
    package let mark: String
    /// Number of seeds from which the mark is required after all. Nil if no run can hit it.
    package let minSeeds: Int?
    /// Why the mark is rare or unreachable.
    package let reason: String

    private static func unreachable(_ marks: [String], _ reason: String) -> [CoverageException] {
        marks.map { CoverageException(mark: $0, minSeeds: nil, reason: reason) }
    }

    private static func rare(_ seeds: Int, _ marks: [String], _ reason: String) -> [CoverageException] {
        marks.map { CoverageException(mark: $0, minSeeds: seeds, reason: reason) }
    }

    /// All exceptions. The limit is 5,000 seeds for marks that are hit occasionally, and 50,000 for those that a
    /// thousand seeds did not hit.
    package static let all =
        unreachable(
            ["replica.stoppedAsTooOld", "replica.oldProgramRefused"],
            "programs are not rolled back after a raise of the level, and old ones never join")
        + unreachable(["machine.quarantineEnded"], "after a restore, operators let the quarantine pass")
        + rare(5_000, ["machine.renewalOfRestored"], "a backup must have a claim, and its holder must be quick")
        + unreachable(["replica.readsDeferred"], "no turn reads that much data")
        + unreachable(
            ["raft.snapshotKeptLogSuffix", "raft.snapshotObsolete"], "a node first asks whether it needs the data"
        )
        + rare(5_000, ["replica.frameTimedOut"], "part of a packet must be delayed longer than most faults last")
        + rare(50_000, ["replica.watchRefused"], "the plan must lower the limit on watches, and clients must reach it")
        + rare(50_000, ["replica.readPaused"], "a read must be confirmed while its connection is under backpressure")
        + rare(50_000, ["replica.snapshotDiscarded"], "a snapshot must become unnecessary while it is being synced")
        + rare(50_000, ["machine.jobEvicted"], "the limit on jobs must be reached while one has not run for 75 s")
        + rare(5_000, ["raft.membershipRolledBack"], "a new leader must overwrite a change of the members")
        + rare(5_000, ["machine.grantDeferred"], "an entry must free two slots while two clients wait for them")
        + rare(50_000, ["journal.readDamaged"], "a running node must read damaged data")
        + rare(5_000, ["journal.readFailed"], "the failing read must be that of a running node")
        + rare(
            5_000,
            [
                "raft.truncatedInFlight", "replica.pulseRefused",
                "replica.stoppedUnclean",
            ],
            "a disk must stall at one of a few moments")
        + rare(5_000, ["raft.electionResumedByLateVote"], "a vote must outlast its election, but not its term")
        + rare(
            50_000, ["journal.snapshotReplacedDuringRead", "replica.snapshotReplacedWhileSent"],
            "a snapshot must be installed during one read of the previous one")
        + rare(5_000, ["journal.readContinued"], "the entries to read must follow more data than one read returns")
        + rare(5_000, ["client.budgetEmpty"], "more attempts must fail than a client has in reserve")
        + rare(
            5_000, ["replica.misdirectedMessageDropped"],
            "a node must receive a message before it has stored the bootstrap"
        )
        + rare(
            5_000, ["machine.requestBelowLowestUnanswered"],
            "a request must arrive after a later one from another connection")
        + rare(50_000, ["machine.cancelledAcquireRefused"], "an acquire must arrive after its cancellation")
        + rare(
            50_000,
            [
                "raft.transferTimedOut", "raft.steppedDownForStalledDisk", "raft.steppedDownForClock",
                "replica.stoppedWithoutTransfer", "replica.leadershipTransferFailed",
            ],
            "the target of a leadership transfer must become silent while a quorum answers")
        + rare(
            50_000, ["journal.olderSnapshotRecovered"],
            "the newest snapshot must be damaged while there is an older one")
        + rare(
            50_000, ["client.staleQueuePositionIgnored"],
            "the response to a renewal must arrive after the response to a later one")
        + rare(50_000, ["journal.segmentNameTaken"], "a whole segment must remain empty")
        + rare(
            50_000, ["journal.renameOutOfSpace", "journal.preallocationFailed"],
            "the disk must fail in one of a few operations")
}
