#if PLANTED_BUGS
import LeaseholdBase
import Simulator

extension PlantedBug {
    /// How to search for a planted bug.
    struct Trial: Sendable {
        /// The expected properties. One of them must find the bug.
        let properties: [Property]
        /// The profiles, used in turn.
        let profiles: [String]
        /// Maximum number of seeds in a round.
        let seeds: Int
        /// A description of the bug.
        let summary: String

        init(_ properties: [Property], _ profiles: String..., seeds: Int, _ summary: String) {
            self.properties = properties
            self.profiles = profiles
            self.seeds = seeds
            self.summary = summary
        }
    }

    /// The trial of this bug.
    var trial: Trial {
        switch self {
        case .voteBeforeDurable:
            Trial(
                [.oneVotePerTerm, .acknowledgedDataIsDurable], "swarm", seeds: 100,
                "a node answers a vote request before the vote is durable")
        case .ownVoteBeforeDurable:
            Trial(
                [.oneVotePerTerm, .acknowledgedDataIsDurable], "swarm", seeds: 100,
                "a candidate requests votes before its own vote is durable")
        case .voteForgottenAtStart:
            Trial([.oneVotePerTerm, .nothingGoesBack], "swarm", seeds: 200, "a node forgets its vote when it restarts")
        case .voteClearedByStepDown:
            Trial(
                [.oneVotePerTerm, .nothingGoesBack], "swarm", seeds: 500,
                "a candidate that steps down may vote again in the same term")
        case .preVoteCountsAsVote:
            Trial(
                [.oneLeaderPerTerm, .leaderCompleteness], "swarm", seeds: 500,
                "an answer to a pre-vote counts as a vote")
        case .voteLogCheckMissing:
            Trial(
                [.leaderCompleteness, .committedEntriesAreNeverLost], "swarm", seeds: 200,
                "a node votes without comparing logs")
        case .lengthBeforeTerm:
            Trial(
                [.leaderCompleteness, .committedEntriesAreNeverLost], "swarm", seeds: 2000,
                "a voter prefers the longer log even if its last term is older")
        case .refusalTeachesNoTerm:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing], "swarm", seeds: 300,
                "a node ignores the higher term in a refused request")
        case .noPreVote:
            Trial([.termsStayStable], "swarm", seeds: 100, "a node starts an election without a pre-vote")
        case .noQuorumCheck:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing, .cutOffNodesAreNotReady], "swarm", seeds: 300,
                "a leader keeps leading although nobody answers")
        // A leader transfers leadership to the most up-to-date node that it heard from last, and repeats the request
        // with every heartbeat. The transfer fails only if that node is lost at this moment, and the leader must not
        // step down because of its disk. This needs a special plan, and another bug that also removes the choice of the
        // node.
        case .transferNeverEnds:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing, .limitsHold], "swarm", seeds: 200,
                "a failed leadership transfer blocks proposals forever")
        case .transferToAnyoneNeverEnds:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing, .limitsHold], "membership", seeds: 1000,
                "leadership is transferred to any voter, and a failed transfer blocks proposals forever")
        // Remaining the leader is harmless by itself, because a quorum of other disks is enough to commit. This leader
        // therefore also waits for its own disk.
        case .stalledLeaderStays:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing], "disks", "swarm", seeds: 500,
                "a leader with a stalled disk stays, and commits nothing without it")
        case .leaderWithoutCommitsStays:
            Trial(
                [.abandonedLeasesBecomeFree, .healthyMajorityServes], "lasting", seeds: 500,
                "a leader that commits nothing stays while a majority answers heartbeats")
        case .hungVoterCounted:
            Trial(
                [.abandonedLeasesBecomeFree, .healthyMajorityServes], "lasting", seeds: 2000,
                "a voter counts for a removal although it stores nothing")
        case .slowLeaderAlwaysYields:
            Trial(
                [.slowClusterKeepsWorking], "slowdown", seeds: 50,
                "a leader with a slow disk steps down for a node that is just as slow")
        case .electionTimeoutFixed:
            Trial([.slowClusterKeepsWorking], "slowdown", seeds: 500, "the timeout for responses never grows")
        case .deviatingClockKeepsLeading:
            Trial(
                [.wrongClocksStepDown], "clocks", seeds: 300,
                "a leader whose clock deviates from a quorum keeps leading")
        case .stopIgnored:
            Trial([.livenessAfterHealing], "swarm", seeds: 200, "a node ignores a request to stop")
        case .readyWithoutRoundTrip:
            Trial([.cutOffNodesAreNotReady], "swarm", seeds: 100, "a follower that only hears the leader is ready")
        case .bootstrapReusesTokens:
            Trial([.tokensIncrease], "smoke", seeds: 20, "a reinstalled cluster begins at index 1")
        case .appendBeforeSync:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable], "swarm", seeds: 100,
                "a follower acknowledges entries before they are durable")
        case .appendBeforeTermDurable:
            Trial(
                [.acknowledgedDataIsDurable], "swarm", seeds: 200,
                "a follower answers in a new term before that term is durable")
        case .leaderCountsItselfEarly:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable], "swarm", seeds: 100,
                "a leader counts its own copy of an entry before it is durable")
        case .commitWithoutQuorum:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable], "swarm", seeds: 100,
                "an entry counts as committed as soon as one follower has it")
        case .olderTermByCounting:
            Trial(
                [.commitsAreDurable, .committedEntriesAreNeverLost], "swarm", seeds: 1000,
                "a leader commits an entry of an older term by counting replicas")
        case .olderTermOffByOne:
            Trial(
                [.commitsAreDurable, .committedEntriesAreNeverLost], "swarm", seeds: 2000,
                "the entry before the first one of the current term counts as part of it")
        case .truncateOnAnyAppend:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .committedEntriesAreNeverLost], "swarm", seeds: 500,
                "a follower removes entries that an append does not mention")
        case .conflictNotTruncated:
            Trial(
                [.logMatching, .stateMachineSafety, .commitsAreDurable], "swarm", seeds: 1000,
                "a follower keeps its own entries when they conflict with the leader's")
        case .prevBelowStartIsConflict:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .committedEntriesAreNeverLost], "swarm", seeds: 2000,
                "an append before the start of the log in memory is treated as a conflict")
        // Using the whole commit index is harmless alone. A hint leads the next message to the entry where the logs
        // diverge, so conflicting entries are removed first, and a message without entries contains no higher commit
        // index than the receiver is known to have. This bug therefore uses the commit index before the logs are
        // compared.
        case .commitBeforeCompared:
            Trial(
                [.stateMachineSafety, .committedEntriesAreNeverLost], "swarm", seeds: 1000,
                "a follower uses the leader's commit index before the logs are compared")
        case .heartbeatCommitsAll:
            Trial(
                [.stateMachineSafety, .committedEntriesAreNeverLost], "swarm", seeds: 1000,
                "a heartbeat commits entries that were not compared")
        case .nextIndexNeverBackedOff:
            Trial(
                [.abandonedLeasesBecomeFree, .livenessAfterHealing], "swarm", seeds: 200,
                "a leader does not move back after a refused append")
        // Accepting a response from an earlier term of the same leader is almost always harmless. It can only claim too
        // much if both logs were truncated since. Accepting a response to an earlier message of the current term is
        // harmful if the leader assumes that it covers everything sent since.
        case .responseAcknowledgesAllSent:
            Trial(
                [.commitsAreDurable, .committedEntriesAreNeverLost], "swarm", seeds: 100,
                "a response to an early message acknowledges everything sent since")
        case .completionWithoutTerm:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable], "swarm", seeds: 2000,
                "a finished disk write acknowledges entries that were replaced meanwhile")
        case .checksumNotChecked:
            Trial(
                [.logMatching, .stateMachineSafety, .recoveryLosesNothing], "disks", "swarm", seeds: 500,
                "recovery ignores the checksum of a batch")
        case .headerNotCovered:
            Trial(
                [.logMatching, .stateMachineSafety, .recoveryLosesNothing], "disks", "swarm", seeds: 500,
                "the checksum does not cover the header of a batch")
        case .cutAtFirstBadRecord:
            Trial(
                [.nothingGoesBack, .recoveryLosesNothing], "disks", seeds: 500,
                "damage in the middle of the journal is treated as a torn write")
        case .tornTailFatal:
            Trial(
                [.recoveryLosesNothing, .livenessAfterHealing], "disks", "swarm", seeds: 200,
                "a torn write is treated as damage")
        case .renameWithoutDirectorySync:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing], "disks", "swarm", seeds: 500,
                "a new segment is used before its name is durable")
        case .syncErrorIgnored:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing], "disks", seeds: 200,
                "a failed sync counts as successful")
        case .diskLowNeverClears:
            Trial([.livenessAfterHealing], "disks", seeds: 300, "a disk that was full once counts as full forever")
        case .fullLeaderRefuses:
            Trial(
                [.leaderWithLowDiskStepsDown], "disks", seeds: 100,
                "a leader with a full disk refuses new leases but keeps leading")
        case .halfRecordAfterFullDisk:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing], "disks", seeds: 1000,
                "a partial write on a full disk counts as complete")
        case .tailCopiedToNewSegment:
            Trial(
                [.acknowledgedDataIsDurable, .recoveryLosesNothing], "disks", "swarm", seeds: 1000,
                "recovery moves the last batches to a new segment unsafely")
        case .truncationOffByOne:
            Trial(
                [.logMatching, .acknowledgedDataIsDurable, .recoveryLosesNothing], "swarm", seeds: 2000,
                "the truncation of a single entry is not recorded")
        case .noSyncMarker:
            Trial(
                [.nothingGoesBack, .recoveryLosesNothing], "disks", seeds: 1000,
                "nothing marks the last batch as synced, so damage there looks like a torn write")
        case .replacedSegmentIgnored:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing], "disks", "swarm", seeds: 200,
                "a node continues to write to a segment that another process has replaced")
        case .deletedDirectoryIgnored:
            Trial(
                [.commitsAreDurable, .acknowledgedDataIsDurable, .recoveryLosesNothing, .livenessAfterHealing], "disks",
                "swarm", seeds: 500, "a node continues in a directory that was deleted")
        case .snapshotWrongTerm:
            Trial(
                [
                    .logMatching, .leaderCompleteness, .acknowledgedDataIsDurable, .recoveryLosesNothing,
                    .committedEntriesAreNeverLost, .livenessAfterHealing,
                ], "membership", "swarm", seeds: 200,
                "a snapshot contains the wrong term of its last entry")
        case .requestsMissingFromSnapshot:
            Trial(
                [.stateMachineSafety, .linearizability, .requestsTakeEffectOnce], "membership", "swarm", seeds: 200,
                "a snapshot does not contain the remembered requests")
        case .logReleasedBeforeInstall:
            Trial(
                [.acknowledgedDataIsDurable, .recoveryLosesNothing], "swarm", "disks", seeds: 500,
                "the log is removed before the snapshot that replaces it is durable")
        case .snapshotLosesLogTime:
            Trial(
                [.stateMachineSafety, .noEarlyExpiration, .abandonedLeasesBecomeFree], "membership", "swarm",
                seeds: 200, "log time restarts with a snapshot")
        case .membershipAtCommit:
            Trial(
                [.oneLeaderPerTerm, .commitsAreDurable, .membershipsOverlap], "membership", seeds: 500,
                "a new membership takes effect when it is committed, not when it is appended")
        case .uncommittedMembersReported:
            Trial([.membershipsOverlap], "membership", seeds: 100, "a client sees a membership that is not committed")
        case .backupTakesUncommitted:
            Trial(
                [.logMatching, .stateMachineSafety], "swarm", "disks", seeds: 500,
                "a backup contains uncommitted entries")
        case .restoreKeepsIndex:
            Trial([.tokensIncrease], "swarm", seeds: 50, "a restored cluster continues at the backup's index")
        case .saveFromStaleSnapshot:
            Trial(
                [.readsAreCurrent], "swarm", "membership", seeds: 200, "a client that saves a snapshot gets an old one")
        case .partialSnapshotKept:
            Trial(
                [.limitsHold], "swarm", seeds: 100,
                "an interrupted snapshot transfer occupies its memory forever")
        case .frameChecksumSkipped:
            Trial(
                [.logMatching, .linearizability, .requestsTakeEffectOnce], "swarm", seeds: 500,
                "the checksum of a network frame is ignored")
        case .doneAfterTermChange:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 500,
                "a request is answered with whatever entry has its index")
        case .unknownAsNotDone:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 1000,
                "a deposed leader reports that appended requests had no effect")
        case .retryAppliedTwice:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 200,
                "the outcome of a request is not remembered")
        case .outcomeForgottenAtMark:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 1000,
                "the outcome of the lowest unacknowledged request is forgotten too early")
        case .duplicateFromMemory:
            Trial(
                [.noEarlyExpiration, .linearizability], "swarm", "clocks", seeds: 2000,
                "a repeated request is answered from memory instead of through the log")
        case .cancelForgotten:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 1000,
                "a cancel that arrives before its request is not remembered")
        case .correlationReused:
            Trial(
                [.endedClaimsStayEnded, .linearizability, .readsAreCurrent, .requestsTakeEffectOnce], "swarm",
                seeds: 500,
                "a client accepts the response to an earlier request with the same slot")
        case .forwardedUnknownAsNotDone:
            Trial(
                [.linearizability, .requestsTakeEffectOnce], "swarm", seeds: 500,
                "a follower that loses the leader reports that forwarded requests had no effect")
        case .forwardedReadFromOwnState:
            Trial([.readsAreCurrent], "swarm", seeds: 100, "a follower answers forwarded reads from its own state")
        case .validityFromForwarding:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks, .readsAreCurrent], "swarm", seeds: 500,
                "a lease is valid from the time a follower passes the answer on, not from the client's request")
        case .identityBelieved:
            Trial([.identitiesAreSeparate], "swarm", seeds: 100, "a node accepts commands in the name of any identity")
        case .channelAssertsIdentity:
            Trial([.identitiesAreSeparate], "swarm", seeds: 100, "any client can name the identity of a channel")
        case .requestsWithoutIdentity:
            Trial(
                [.linearizability, .requestsTakeEffectOnce, .identitiesAreSeparate], "swarm", seeds: 100,
                "a client can use up the request IDs of another identity")
        case .removedNodeTrusted:
            Trial(
                [.removedNodesChangeNothing], "membership", seeds: 100,
                "nodes listen to a node that was removed from the cluster")
        case .applyTrustsValidation:
            Trial(
                [.linearizability, .noEffectWithoutRight], "swarm", seeds: 100,
                "a command takes effect although it lost its right after the proposal")
        case .rightsDependOnNode:
            Trial(
                [.stateMachineSafety, .linearizability, .noEffectWithoutRight], "swarm", seeds: 100,
                "one node applies commands without checking their rights")
        case .waiterWithoutRightGranted:
            Trial(
                [.linearizability, .noEffectWithoutRight], "swarm", seeds: 100,
                "a lease is granted to a waiter that has lost its right")
        case .blockedConnectionStays:
            Trial(
                [.blockedIdentitiesAreDisconnected], "swarm", seeds: 100,
                "a node keeps the connections of an identity that was blocked")
        case .watchDeniedByOldRules:
            Trial(
                [.linearizability], "swarm", seeds: 500,
                "a node denies a watch without asking the leader if a new rule allows it")
        case .newCredentialRefused:
            Trial(
                [.credentialsAreCurrent], "swarm", seeds: 100,
                "a node refuses a credential without asking the leader if it is new")
        case .forwardedCredentialTrusted:
            Trial(
                [.credentialsAreCurrent], "swarm", seeds: 100, "a leader relies on the follower's check of a credential"
            )
        case .revokedCredentialStays:
            Trial(
                [.blockedIdentitiesAreDisconnected], "swarm", seeds: 100,
                "a node keeps the connections of a revoked credential")
        case .oldLeaderServesReads:
            Trial([.readsAreCurrent], "swarm", seeds: 500, "a leader answers reads without confirming its leadership")
        case .readBeforeOwnCommit:
            Trial(
                [.readsAreCurrent], "swarm", seeds: 1000, "a new leader answers reads before it has committed an entry")
        case .readIDReused:
            Trial([.readsAreCurrent], "swarm", seeds: 200, "responses to earlier messages confirm a later read")
        case .tokenCheckedAlone:
            Trial(
                [.readsAreCurrent], "swarm", seeds: 500,
                "a leader checks fencing tokens without confirming its leadership")
        case .watchResumesAtWrongIndex:
            Trial([.watchesAreComplete], "swarm", seeds: 200, "a watch that resumes at another node misses an event")
        case .watchDropsForSlowReader:
            Trial([.watchesAreComplete], "swarm", seeds: 200, "a slow watcher misses events without notice")
        case .tokenFromTerm:
            Trial([.tokensIncrease, .fencingWorks], "smoke", seeds: 20, "the fencing token is the term")
        case .tokenFromClock:
            Trial(
                [.tokensIncrease, .fencingWorks], "clocks", seeds: 200, "the fencing token is the leader's wall clock")
        case .tokenCounterForgotten:
            Trial(
                [.tokensIncrease, .fencingWorks], "swarm", seeds: 100,
                "the fencing token is a counter that restarts with the node")
        case .expiresAPulseEarly:
            Trial(
                [.mutualExclusion, .noEarlyExpiration], "swarm", seeds: 50,
                "a lease can be acquired half a second before it expires")
        case .renewalOfExpired:
            Trial(
                [.endedClaimsStayEnded], "swarm", seeds: 500,
                "an expired claim can be renewed until its end is recorded")
        case .releaseByName:
            Trial(
                [.noEarlyExpiration, .endedClaimsStayEnded], "swarm", seeds: 100,
                "a release ends whatever claim holds the lease")
        case .applyReadsNodeLimit:
            Trial([.stateMachineSafety], "swarm", seeds: 100, "applying an entry depends on a node's own configuration")
        case .deadWaiterGranted:
            Trial(
                [.linearizability, .waitersAreGrantedInOrder], "swarm", seeds: 500,
                "a lease is granted to a waiter that has expired")
        case .waiterNeverEnds:
            Trial(
                [
                    .endedClaimsStayEnded, .abandonedLeasesBecomeFree, .linearizability, .livenessAfterHealing,
                    .waitersAreGrantedInOrder,
                ], "swarm", seeds: 200, "an expired waiter stays in the queue and blocks it")
        case .queueServedLastFirst:
            Trial(
                [.linearizability, .waitersAreGrantedInOrder], "swarm", seeds: 500, "the last waiter is served first")
        case .twoGrantsPerEntry:
            Trial(
                [.tokensIncrease, .linearizability], "swarm", seeds: 500,
                "an entry grants two slots of a lease with the same token")
        case .capacityExceeded:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .linearizability], "swarm", seeds: 100,
                "a lease has more holders than slots")
        case .readerJoinsWriter:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks, .linearizability], "swarm", seeds: 100,
                "a grant ignores the capacities of the holders")
        case .writerJoinsReaders:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks, .linearizability], "swarm", seeds: 100,
                "a grant ignores the capacity of the new holder")
        case .readerOvertakesWriter:
            Trial(
                [.linearizability, .waitersAreGrantedInOrder], "swarm", seeds: 100,
                "a new reader is granted although a writer waits")
        case .transferIgnoresHolders:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks, .linearizability], "swarm", seeds: 100,
                "a reader transfers to a writer while others read")
        case .transferOvertakesWriter:
            Trial(
                [.linearizability, .waitersAreGrantedInOrder], "swarm", seeds: 100,
                "a transfer to a reader overtakes a waiting writer")
        case .lockDelayForgetsCapacity:
            Trial(
                [.noEarlyExpiration, .linearizability], "swarm", seeds: 100,
                "the lock-delay of a writer does not block readers")
        case .lockDelayIgnored:
            Trial(
                [.noEarlyExpiration, .linearizability], "swarm", seeds: 500,
                "a slot is free immediately after its holder expires")
        case .grantExtends:
            Trial([.linearizability], "swarm", seeds: 500, "a grant restarts the TTL of a waiting claim")
        case .revokedRenewed:
            Trial(
                [.endedClaimsStayEnded, .linearizability], "swarm", seeds: 500,
                "a claim that an administrator has ended can be renewed forever")
        case .transferKeepsToken:
            Trial([.tokensIncrease, .linearizability], "swarm", seeds: 500, "a transferred lease keeps its token")
        case .transferForgetsQueue:
            Trial(
                [
                    .moduleInvariants, .stateMachineSafety, .abandonedLeasesBecomeFree, .linearizability,
                    .readsAreCurrent,
                ], "swarm", seeds: 200,
                "after a transfer, a free slot is not granted to the next waiter")
        case .budgetIgnored:
            Trial([.linearizability], "swarm", seeds: 500, "a drain is allowed although its budget is exhausted")
        case .waitersMissingFromSnapshot:
            Trial(
                [.stateMachineSafety, .linearizability, .waitersAreGrantedInOrder], "membership", "swarm", seeds: 500,
                "a snapshot does not contain the waiters")
        case .transferredLeaseStillHeld:
            Trial(
                [.mutualExclusion, .fencingWorks], "swarm", seeds: 500,
                "a client relies on a lease while it transfers it")
        case .overdueWorkGivenUp:
            Trial(
                [.mutualExclusion], "swarm", seeds: 500, "a client stops renewing for work that is slow to stop")
        case .waitNeverCancelled:
            Trial(
                [.livenessAfterHealing], "swarm", seeds: 50, "a client that stops waiting leaves its claim in the queue"
            )
        case .termsForgottenInQueue:
            Trial(
                [.requestsTakeEffectOnce], "swarm", seeds: 100,
                "a repeated acquire loses its lock-delay, budget and value")
        case .successMissingFromSnapshot:
            Trial(
                [.stateMachineSafety, .linearizability], "membership", "swarm", seeds: 500,
                "a snapshot does not contain completed work")
        case .failureRecordsSuccess:
            Trial(
                [.endedClaimsStayEnded, .linearizability], "swarm", seeds: 500,
                "a normal release records successful work")
        case .successEndsAllWaiters:
            Trial(
                [.endedClaimsStayEnded, .linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "a success also ends the waiters of other occurrences")
        case .onlyLastOccurrenceDone:
            Trial(
                [.linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "an occurrence runs again after another one has succeeded")
        case .expiredAttemptIgnored:
            Trial(
                [.linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "a run that expires does not count as an attempt")
        case .forcedRunCompletes:
            Trial(
                [.linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "the success of a forced run satisfies scheduled runs")
        case .doneJobEvicted:
            Trial(
                [.linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "a new job evicts a success that still satisfies acquires")
        case .waiterGrantedDuringPause:
            Trial(
                [.linearizability, .readsAreCurrent], "swarm", seeds: 500,
                "a pause does not hold back the waiters of a lease")
        case .expiryByOwnClock:
            Trial([.stateMachineSafety], "swarm", seeds: 50, "each replica expires claims by its own clock")
        case .expiryByWallClock:
            Trial(
                [
                    .recoveryLosesNothing, .noEarlyExpiration, .abandonedLeasesBecomeFree, .linearizability,
                    .readsAreCurrent,
                ], "clocks", "swarm", seeds: 200, "claims expire by the wall clock")
        case .leaderKeepsAbsoluteTimes:
            Trial(
                [.mutualExclusion, .noEarlyExpiration], "swarm", seeds: 100,
                "a new leader compares deadlines with its own clock")
        case .leaderRestartsTTLs:
            Trial(
                [.abandonedLeasesBecomeFree, .linearizability], "swarm", seeds: 500,
                "each new leader restarts the TTL of all claims")
        case .deposedLeaderPulse:
            Trial([.logMatching], "swarm", seeds: 1000, "a deposed leader appends another clock entry")
        case .stampFromFirstReading:
            Trial(
                [.mutualExclusion, .noEarlyExpiration], "swarm", "clocks", seeds: 2000,
                "requests of a turn are stamped with an old clock reading")
        case .stallCharged:
            Trial(
                [.noEarlyExpiration], "swarm", "clocks", seeds: 500,
                "time in which the leader was stalled counts toward TTLs")
        case .clockReadAtMidpoint:
            Trial(
                [.clockEvidenceIsTrue], "swarm", "clocks", seeds: 500,
                "another node's clock is assumed to be read halfway between request and response")
        // The order in which ends are recorded determines which ones are forgotten first. Clients can observe this.
        case .tiesByInsertion:
            Trial(
                [.endedClaimsStayEnded, .linearizability, .readsAreCurrent], "swarm", seeds: 200,
                "claims with equal deadlines expire in the order of insertion")
        case .noPulseWhileIdle:
            Trial([.abandonedLeasesBecomeFree], "swarm", seeds: 100, "nothing expires while there are no requests")
        case .pulseOnlyWhenDue:
            Trial(
                [.abandonedLeasesBecomeFree], "swarm", seeds: 2000,
                "a leader change loses the time since the last entry")
        case .validityFromReply:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks], "swarm", "clocks", seeds: 1000,
                "a client counts its lease from the response instead of the request")
        case .validityFromNotice:
            Trial(
                [.mutualExclusion], "swarm", seeds: 300,
                "a waiter counts the validity of its lease from the notice of the grant")
        case .waiterExtendedByRetry:
            Trial(
                [.mutualExclusion], "swarm", seeds: 500,
                "a waiter counts the validity from a repeated acquire, which extends nothing")
        case .grantComparedWithNewestToken:
            Trial(
                [.tokensIncrease], "swarm", seeds: 300, "a client takes grants that overtake each other for a rollback")
        case .noticeWithoutRecord:
            Trial([.recordsAreFencedAndVersioned], "swarm", seeds: 300, "the notice of a grant lacks the record")
        case .validityIgnoresSuspension:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks], "swarm", "clocks", seeds: 1000,
                "a client's clock does not count time in suspension")
        case .validityIgnoresDrift:
            Trial(
                [.mutualExclusion, .noEarlyExpiration, .fencingWorks], "clocks", "swarm", seeds: 1000,
                "a client ignores the allowed difference between clock rates")
        case .recordWrittenByEndedClaim:
            Trial([.recordsAreFencedAndVersioned], "swarm", seeds: 500, "a former holder can still write the record")
        case .recordWrittenWhileHeld:
            Trial(
                [.recordsAreFencedAndVersioned], "swarm", seeds: 500,
                "a client without a claim can write the record of a held lease")
        case .olderRecordVersionAccepted:
            Trial(
                [.recordsAreFencedAndVersioned], "swarm", seeds: 500, "a write that expects an older version succeeds")
        case .recordsMissingFromSnapshot:
            Trial(
                [.stateMachineSafety, .recordsAreFencedAndVersioned], "swarm", seeds: 500,
                "a snapshot does not contain the records")
        case .queuedGrantWithoutRecord:
            Trial(
                [.recordsAreFencedAndVersioned], "swarm", seeds: 500, "a waiter is granted the lease without its record"
            )
        case .keysNotRenewedWithSession:
            Trial(
                [.noEarlyExpiration, .recordsAreFencedAndVersioned], "swarm", seeds: 500,
                "the renewal of a session does not extend its keys")
        case .keysOutliveSession:
            Trial(
                [.stateMachineSafety, .keysEndWithTheirSession], "swarm", seeds: 500,
                "keys stay locked after their session has ended")
        case .keyedGrantReleased:
            Trial(
                [.mutualExclusion], "swarm", seeds: 500,
                "a gateway releases a grant with a key when its caller disconnects")
        case .keyedAcquireCancelled:
            Trial(
                [.mutualExclusion], "swarm", seeds: 1000,
                "a gateway cancels an acquire with a key when the outcome is unknown")
        case .revokedKeyedClaimReleased:
            Trial(
                [.mutualExclusion], "swarm", seeds: 3000,
                "a waiting gateway releases a claim with a key that is being revoked")
        case .blockingWaitIgnoresSilence:
            Trial(
                [.gatewaysRespondWhenTheyShould], "http", seeds: 200,
                "a blocking acquire stays at a node that is cut off")
        case .serverKeepsWaiterAlive:
            Trial(
                [.freeLeasesReachHTTPClients], "http", seeds: 1500,
                "a gateway keeps renewing the claim of a waiter that a proxy hides")
        case .waitDiscountedTooLittle:
            Trial(
                [.mutualExclusion], "http", seeds: 1000,
                "the validity after a long wait allows for too little clock drift")
        case .followedClaimNotAnnounced:
            Trial([.freeLeasesReachHTTPClients], "http", seeds: 50, "a gateway gets no notice of a grant")
        case .fullKeyTableRetried:
            Trial(
                [.gatewaysRespondWhenTheyShould], "http", seeds: 200,
                "a gateway retries a request although the table of keys is full")
        case .recordWrittenWithoutVersion:
            Trial(
                [.recordsAreFencedAndVersioned], "http", seeds: 1000,
                "a write under a claim needs no version, so a late one undoes a newer one")
        case .gatewayReadyWithoutLeader:
            Trial(
                [.gatewaysRespondWhenTheyShould], "http", seeds: 100, "a gateway is ready although it reaches no leader"
            )
        case .sessionEndsAtItsTTL:
            Trial([.mutualExclusion], "http", seeds: 50, "a session of Consul lasts once its TTL, not twice")
        case .sessionChecksIgnored:
            Trial(
                [.livenessAfterHealing, .freeLeasesReachHTTPClients], "http", seeds: 50,
                "a session that depends on a health check is accepted")
        case .watchConfirmedByOthers:
            Trial(
                [.mutualExclusion, .freeLeasesReachHTTPClients], "http", seeds: 500,
                "the progress of other watches confirms one that is refused")
        case .silenceFailsBlockingRead:
            Trial(
                [.httpClientsKeepTheirLeases], "http", seeds: 300,
                "a blocking read fails when the node that serves its watch is silent")
        case .blockingReadFromOldIndex:
            Trial(
                [.gatewaysRespondWhenTheyShould], "http", seeds: 200,
                "a blocking read waits from an index whose events are discarded")
        case .connectionTrustedBehindProxy:
            Trial([.mutualExclusion], "http", seeds: 200, "a release is immediate on a connection that a proxy shares")
        case .deletionKeepsOwnLease:
            Trial([.freeLeasesReachHTTPClients], "http", seeds: 300, "a Lease that its holder has deleted stays taken")
        case .anonymousPatchRenews:
            Trial([.mutualExclusion], "http", seeds: 500, "a patch of renewTime succeeds for a deposed elector")
        case .foreignRenewalsNotUrgent:
            Trial(
                [.httpClientsKeepTheirLeases, .freeLeasesReachHTTPClients], "http", seeds: 300,
                "renewals of Kubernetes and Consul are refused like other requests")
        case .workNotEstimated:
            Trial([.entriesCostNoMoreThanEstimated], "flood", seeds: 20, "every command is charged the same work")
        case .sharesIgnoreIdentity:
            Trial(
                [.httpClientsKeepTheirLeases, .freeLeasesReachHTTPClients], "flood", seeds: 200,
                "all identities have one share")
        case .powerlessCommandLogged:
            Trial(
                [.powerlessIdentitiesCauseNoEntry], "flood", seeds: 100,
                "commands of an identity without rights and claims are logged")
        case .readBeforeApply:
            Trial(
                [.linearizability, .readsAreCurrent], "flood", seeds: 1000,
                "a read is answered before its read index is applied")
        case .noticesInOneTurn:
            Trial(
                [.oneElectionPerFailover, .failoverCausesFewDials], "failover", seeds: 20,
                "a node tells all clients about a new leader in one turn")
        case .everyClientDialsLeader:
            Trial(
                [
                    .abandonedLeasesBecomeFree, .noLeaseIsLostAtFailover, .oneElectionPerFailover,
                    .failoverCausesFewDials,
                ], "failover", seeds: 20, "every client dials a new leader at once")
        case .dialTimeoutFixed:
            Trial([.failoverCausesFewDials], "failover", seeds: 50, "the dial timeout and the hedge delay never grow")
        case .loneEndpointHasOneConnection:
            Trial(
                [.healthyMajorityServes], "lasting", seeds: 100,
                "a client with one address opens no connection beside a silent one")
        case .nameKeepsItsAddress:
            Trial([.healthyMajorityServes], "lasting", seeds: 100, "each dial of a name begins at the same address")
        case .stopMarginIgnored:
            Trial(
                [.healthyMajorityServes], "lasting", seeds: 100, "a runner plans its retries for the end of its lease")
        case .graceAfterDeadline:
            Trial(
                [.commandIsDeadBeforeNextGrant], "swarm", seeds: 500,
                "the grace period of a command begins when it should end")
        case .runnerTrustsGuardian:
            Trial(
                [.commandIsDeadBeforeNextGrant], "swarm", seeds: 500,
                "a runner does not kill the command when its guardian is stopped")
        case .releaseBeforeCommandEnds:
            Trial(
                [.commandIsDeadBeforeNextGrant], "swarm", seeds: 300,
                "a runner that loses its guardian releases the lease at once")
        case .cutOffWorkSucceeds:
            Trial(
                [.onlyFinishedWorkSucceeds], "swarm", seeds: 300,
                "a run succeeds although its guardian has ended awaited processes")
        case .quarantineSkipped:
            Trial([.commandIsDeadBeforeNextGrant], "declared", seeds: 300, "a restored cluster grants leases at once")
        case .assignmentIgnoresOwners:
            Trial(
                [.readsAreCurrent], "swarm", seeds: 200,
                "the assignment moves partitions that could stay with their owners")
        case .partitionCountUnchecked:
            Trial(
                [.linearizability], "swarm", seeds: 200,
                "the acquire of a partition succeeds with another count than the group's")
        case .partitionNeverGivenUp:
            Trial(
                [.livenessAfterHealing], "swarm", seeds: 300, "a worker keeps partitions that are assigned to another")
        case .partitionNeverDeclined:
            Trial([.livenessAfterHealing], "swarm", seeds: 500, "a worker does not report work that fails or hangs")
        case .rollCallSkipped:
            Trial(
                [.readsAreCurrent, .livenessAfterHealing], "swarm", seeds: 300,
                "every registration of a crash loop gets a share")
        case .bootstrapWithoutUnreachable:
            Trial(
                [.declaredNodesInitializeOneCluster], "declared", seeds: 200,
                "a bootstrap does not wait for declared nodes that do not answer")
        case .clusterInitializedWithoutInit:
            Trial(
                [.declaredNodesInitializeOneCluster], "declared", seeds: 200,
                "empty declared nodes initialize a cluster by themselves")
        case .seenClusterForgotten:
            Trial(
                [.declaredNodesInitializeOneCluster], "declared", seeds: 400,
                "a restarted empty node forgets the cluster that it has seen")
        case .evidenceOnlyAtHandshakes:
            Trial(
                [.diskCopiesDoNotVote], "declared", seeds: 200,
                "nodes learn the progress of a directory only at handshakes")
        case .delayedReportIsRollback:
            Trial(
                [.diskCopiesDoNotVote], "declared", seeds: 200,
                "a report that another message has overtaken counts as a rollback")
        case .rolledBackNodeVotesAgain:
            Trial(
                [.diskCopiesDoNotVote], "declared", seeds: 200,
                "a node that was rolled back returns to consensus after a restart")
        case .divergedNodeStays:
            Trial(
                [.mistakesGiveNoSecondHolder], "mistakes", seeds: 1500,
                "a node whose state differs from the majority's keeps serving")
        case .voteBeforeObjections:
            Trial(
                [.mistakesGiveNoSecondHolder], "sequences", seeds: 5000,
                "a node votes and leads although another one has seen a later state of it")
        case .rivalIgnored:
            Trial(
                [.mistakesGiveNoSecondHolder], "sequences", seeds: 300,
                "a quarantine ends although a declared node leads another cluster")
        case .cloneTrustedAtAnyAddress:
            Trial(
                [.diskCopiesDoNotVote], "declared", seeds: 200, "a clone asks to join as the successor of its original")
        case .liveMemberReplaced:
            Trial(
                [.membersAreNotExchangedWithoutCause], "declared", seeds: 300,
                "a learner replaces the voter of its name without waiting for silence")
        case .removalByOwnList:
            Trial(
                [.membersAreNotExchangedWithoutCause], "declared", seeds: 500,
                "a leader removes members without comparing the lists of the others")
        case .removalWithoutMajority:
            Trial(
                [.automationKeepsLiveMajority], "declared", seeds: 20,
                "members are removed although most remaining voters are down")
        case .stoppingVoterCounted:
            Trial(
                [.automationKeepsLiveMajority], "declared", seeds: 200,
                "a voter exits because others answer that are stopping too")
        case .auditedAtProposal:
            Trial([.auditLinesAreEqual], "swarm", seeds: 50, "audit lines are written when a command is proposed")
        }
    }
}
#endif
