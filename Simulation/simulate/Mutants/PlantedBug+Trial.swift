#if PLANTED_BUGS
import LeaseholdBase

extension PlantedBug {
    /// How to search for a planted bug.
    struct Trial: Sendable {
        /// Numbers of the expected properties. One of them must find the bug. Zero is an internal invariant.
        let properties: [Int]
        /// The profiles, used in turn.
        let profiles: [String]
        /// Maximum number of seeds in a round.
        let seeds: Int
        /// A description of the bug.
        let summary: String

        init(_ properties: [Int], _ profiles: String..., seeds: Int, _ summary: String) {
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
            Trial([2, 8], "swarm", seeds: 100, "a node answers a vote request before the vote is durable")
        case .ownVoteBeforeDurable:
            Trial([2, 8], "swarm", seeds: 100, "a candidate requests votes before its own vote is durable")
        case .voteForgottenAtStart:
            Trial([2, 3], "swarm", seeds: 200, "a node forgets its vote when it restarts")
        case .voteClearedByStepDown:
            Trial([2, 3], "swarm", seeds: 500, "a candidate that steps down may vote again in the same term")
        case .preVoteCountsAsVote:
            Trial([1, 5], "swarm", seeds: 500, "an answer to a pre-vote counts as a vote")
        case .voteLogCheckMissing:
            Trial([5, 10], "swarm", seeds: 200, "a node votes without comparing logs")
        case .lengthBeforeTerm:
            Trial([5, 10], "swarm", seeds: 2000, "a voter prefers the longer log even if its last term is older")
        case .refusalTeachesNoTerm:
            Trial([16, 22], "swarm", seeds: 300, "a node ignores the higher term in a refused request")
        case .noPreVote:
            Trial([23], "swarm", seeds: 100, "a node starts an election without a pre-vote")
        case .noQuorumCheck:
            Trial([16, 22, 37], "swarm", seeds: 300, "a leader keeps leading although nobody answers")
        // A leader transfers leadership to the most up-to-date node that it heard from last, and repeats the request
        // with every heartbeat. The transfer fails only if that node is lost at this moment, and the leader must not
        // step down because of its disk. This needs a special plan, and another bug that also removes the choice of the
        // node.
        case .transferNeverEnds:
            Trial([16, 22, 24], "swarm", seeds: 200, "a failed leadership transfer blocks proposals forever")
        case .transferToAnyoneNeverEnds:
            Trial(
                [16, 22, 24], "membership", seeds: 1000,
                "leadership is transferred to any voter, and a failed transfer blocks proposals forever")
        // Remaining the leader is harmless by itself, because a quorum of other disks is enough to commit. This leader
        // therefore also waits for its own disk.
        case .stalledLeaderStays:
            Trial(
                [16, 22], "disks", "swarm", seeds: 500,
                "a leader with a stalled disk stays, and commits nothing without it")
        case .leaderWithoutCommitsStays:
            Trial(
                [16, 53], "lasting", seeds: 500,
                "a leader that commits nothing stays while a majority answers heartbeats")
        case .hungVoterCounted:
            Trial([16, 53], "lasting", seeds: 2000, "a voter counts for a removal although it stores nothing")
        case .slowLeaderAlwaysYields:
            Trial([51], "slowdown", seeds: 50, "a leader with a slow disk steps down for a node that is just as slow")
        case .electionTimeoutFixed:
            Trial([51], "slowdown", seeds: 500, "the timeout for responses never grows")
        case .deviatingClockKeepsLeading:
            Trial([28], "clocks", seeds: 300, "a leader whose clock deviates from a quorum keeps leading")
        case .stopIgnored:
            Trial([22], "swarm", seeds: 200, "a node ignores a request to stop")
        case .readyWithoutRoundTrip:
            Trial([37], "swarm", seeds: 100, "a follower that only hears the leader is ready")
        case .bootstrapReusesTokens:
            Trial([13], "smoke", seeds: 20, "a reinstalled cluster begins at index 1")
        case .appendBeforeSync:
            Trial([7, 8], "swarm", seeds: 100, "a follower acknowledges entries before they are durable")
        case .appendBeforeTermDurable:
            Trial([8], "swarm", seeds: 200, "a follower answers in a new term before that term is durable")
        case .leaderCountsItselfEarly:
            Trial([7, 8], "swarm", seeds: 100, "a leader counts its own copy of an entry before it is durable")
        case .commitWithoutQuorum:
            Trial([7, 8], "swarm", seeds: 100, "an entry counts as committed as soon as one follower has it")
        case .olderTermByCounting:
            Trial([7, 10], "swarm", seeds: 1000, "a leader commits an entry of an older term by counting replicas")
        case .olderTermOffByOne:
            Trial(
                [7, 10], "swarm", seeds: 2000,
                "the entry before the first one of the current term counts as part of it")
        case .truncateOnAnyAppend:
            Trial([7, 8, 10], "swarm", seeds: 500, "a follower removes entries that an append does not mention")
        case .conflictNotTruncated:
            Trial(
                [4, 6, 7], "swarm", seeds: 1000,
                "a follower keeps its own entries when they conflict with the leader's")
        case .prevBelowStartIsConflict:
            Trial(
                [7, 8, 10], "swarm", seeds: 2000,
                "an append before the start of the log in memory is treated as a conflict")
        // Using the whole commit index is harmless alone. A hint leads the next message to the entry where the logs
        // diverge, so conflicting entries are removed first, and a message without entries contains no higher commit
        // index than the receiver is known to have. This bug therefore uses the commit index before the logs are
        // compared.
        case .commitBeforeCompared:
            Trial(
                [6, 10], "swarm", seeds: 1000, "a follower uses the leader's commit index before the logs are compared")
        case .heartbeatCommitsAll:
            Trial([6, 10], "swarm", seeds: 1000, "a heartbeat commits entries that were not compared")
        case .nextIndexNeverBackedOff:
            Trial([16, 22], "swarm", seeds: 200, "a leader does not move back after a refused append")
        // Accepting a response from an earlier term of the same leader is almost always harmless. It can only claim too
        // much if both logs were truncated since. Accepting a response to an earlier message of the current term is
        // harmful if the leader assumes that it covers everything sent since.
        case .responseAcknowledgesAllSent:
            Trial([7, 10], "swarm", seeds: 100, "a response to an early message acknowledges everything sent since")
        case .completionWithoutTerm:
            Trial(
                [7, 8], "swarm", seeds: 2000, "a finished disk write acknowledges entries that were replaced meanwhile")
        case .checksumNotChecked:
            Trial([4, 6, 9], "disks", "swarm", seeds: 500, "recovery ignores the checksum of a batch")
        case .headerNotCovered:
            Trial([4, 6, 9], "disks", "swarm", seeds: 500, "the checksum does not cover the header of a batch")
        case .cutAtFirstBadRecord:
            Trial([3, 9], "disks", seeds: 500, "damage in the middle of the journal is treated as a torn write")
        case .tornTailFatal:
            Trial([9, 22], "disks", "swarm", seeds: 200, "a torn write is treated as damage")
        case .renameWithoutDirectorySync:
            Trial([7, 8, 9], "disks", "swarm", seeds: 500, "a new segment is used before its name is durable")
        case .syncErrorIgnored:
            Trial([7, 8, 9], "disks", seeds: 200, "a failed sync counts as successful")
        case .diskLowNeverClears:
            Trial([22], "disks", seeds: 300, "a disk that was full once counts as full forever")
        case .fullLeaderRefuses:
            Trial(
                [50], "disks", seeds: 100,
                "a leader with a full disk refuses new leases but keeps leading")
        case .halfRecordAfterFullDisk:
            Trial([7, 8, 9], "disks", seeds: 1000, "a partial write on a full disk counts as complete")
        case .tailCopiedToNewSegment:
            Trial([8, 9], "disks", "swarm", seeds: 1000, "recovery moves the last batches to a new segment unsafely")
        case .truncationOffByOne:
            Trial([4, 8, 9], "swarm", seeds: 2000, "the truncation of a single entry is not recorded")
        case .noSyncMarker:
            Trial(
                [3, 9], "disks", seeds: 1000,
                "nothing marks the last batch as synced, so damage there looks like a torn write")
        case .replacedSegmentIgnored:
            Trial(
                [7, 8, 9], "disks", "swarm", seeds: 200,
                "a node continues to write to a segment that another process has replaced")
        case .deletedDirectoryIgnored:
            Trial([7, 8, 9, 22], "disks", "swarm", seeds: 500, "a node continues in a directory that was deleted")
        case .snapshotWrongTerm:
            Trial(
                [4, 5, 8, 9, 10, 22], "membership", "swarm", seeds: 200,
                "a snapshot contains the wrong term of its last entry")
        case .requestsMissingFromSnapshot:
            Trial(
                [6, 17, 20], "membership", "swarm", seeds: 200, "a snapshot does not contain the remembered requests")
        case .logReleasedBeforeInstall:
            Trial(
                [8, 9], "swarm", "disks", seeds: 500,
                "the log is removed before the snapshot that replaces it is durable")
        case .snapshotLosesLogTime:
            Trial([6, 12, 16], "membership", "swarm", seeds: 200, "log time restarts with a snapshot")
        case .membershipAtCommit:
            Trial(
                [1, 7, 21], "membership", seeds: 500,
                "a new membership takes effect when it is committed, not when it is appended")
        case .uncommittedMembersReported:
            Trial([21], "membership", seeds: 100, "a client sees a membership that is not committed")
        case .backupTakesUncommitted:
            Trial([4, 6], "swarm", "disks", seeds: 500, "a backup contains uncommitted entries")
        case .restoreKeepsIndex:
            Trial([13], "swarm", seeds: 50, "a restored cluster continues at the backup's index")
        case .saveFromStaleSnapshot:
            Trial([18], "swarm", "membership", seeds: 200, "a client that saves a snapshot gets an old one")
        case .partialSnapshotKept:
            Trial(
                [24], "swarm", seeds: 100,
                "an interrupted snapshot transfer occupies its memory forever")
        case .frameChecksumSkipped:
            Trial([4, 17, 20], "swarm", seeds: 500, "the checksum of a network frame is ignored")
        case .doneAfterTermChange:
            Trial([17, 20], "swarm", seeds: 500, "a request is answered with whatever entry has its index")
        case .unknownAsNotDone:
            Trial([17, 20], "swarm", seeds: 1000, "a deposed leader reports that appended requests had no effect")
        case .retryAppliedTwice:
            Trial([17, 20], "swarm", seeds: 200, "the outcome of a request is not remembered")
        case .outcomeForgottenAtMark:
            Trial(
                [17, 20], "swarm", seeds: 1000,
                "the outcome of the lowest unacknowledged request is forgotten too early")
        case .duplicateFromMemory:
            Trial(
                [12, 17], "swarm", "clocks", seeds: 2000,
                "a repeated request is answered from memory instead of through the log")
        case .cancelForgotten:
            Trial([17, 20], "swarm", seeds: 1000, "a cancel that arrives before its request is not remembered")
        case .correlationReused:
            Trial(
                [15, 17, 18, 20], "swarm", seeds: 500,
                "a client accepts the response to an earlier request with the same slot")
        case .forwardedUnknownAsNotDone:
            Trial(
                [17, 20], "swarm", seeds: 500,
                "a follower that loses the leader reports that forwarded requests had no effect")
        case .forwardedReadFromOwnState:
            Trial([18], "swarm", seeds: 100, "a follower answers forwarded reads from its own state")
        case .validityFromForwarding:
            Trial(
                [11, 12, 14, 18], "swarm", seeds: 500,
                "a lease is valid from the time a follower passes the answer on, not from the client's request")
        case .identityBelieved:
            Trial([29], "swarm", seeds: 100, "a node accepts commands in the name of any identity")
        case .channelAssertsIdentity:
            Trial([29], "swarm", seeds: 100, "any client can name the identity of a channel")
        case .requestsWithoutIdentity:
            Trial([17, 20, 29], "swarm", seeds: 100, "a client can use up the request IDs of another identity")
        case .removedNodeTrusted:
            Trial([30], "membership", seeds: 100, "nodes listen to a node that was removed from the cluster")
        case .applyTrustsValidation:
            Trial(
                [17, 31], "swarm", seeds: 100, "a command takes effect although it lost its right after the proposal")
        case .rightsDependOnNode:
            Trial([6, 17, 31], "swarm", seeds: 100, "one node applies commands without checking their rights")
        case .waiterWithoutRightGranted:
            Trial([17, 31], "swarm", seeds: 100, "a lease is granted to a waiter that has lost its right")
        case .blockedConnectionStays:
            Trial([32], "swarm", seeds: 100, "a node keeps the connections of an identity that was blocked")
        case .watchDeniedByOldRules:
            Trial([17], "swarm", seeds: 500, "a node denies a watch without asking the leader if a new rule allows it")
        case .newCredentialRefused:
            Trial([33], "swarm", seeds: 100, "a node refuses a credential without asking the leader if it is new")
        case .forwardedCredentialTrusted:
            Trial([33], "swarm", seeds: 100, "a leader relies on the follower's check of a credential")
        case .revokedCredentialStays:
            Trial([32], "swarm", seeds: 100, "a node keeps the connections of a revoked credential")
        case .oldLeaderServesReads:
            Trial([18], "swarm", seeds: 500, "a leader answers reads without confirming its leadership")
        case .readBeforeOwnCommit:
            Trial([18], "swarm", seeds: 1000, "a new leader answers reads before it has committed an entry")
        case .readIDReused:
            Trial([18], "swarm", seeds: 200, "responses to earlier messages confirm a later read")
        case .tokenCheckedAlone:
            Trial([18], "swarm", seeds: 500, "a leader checks fencing tokens without confirming its leadership")
        case .watchResumesAtWrongIndex:
            Trial([19], "swarm", seeds: 200, "a watch that resumes at another node misses an event")
        case .watchDropsForSlowReader:
            Trial([19], "swarm", seeds: 200, "a slow watcher misses events without notice")
        case .tokenFromTerm:
            Trial([13, 14], "smoke", seeds: 20, "the fencing token is the term")
        case .tokenFromClock:
            Trial([13, 14], "clocks", seeds: 200, "the fencing token is the leader's wall clock")
        case .tokenCounterForgotten:
            Trial([13, 14], "swarm", seeds: 100, "the fencing token is a counter that restarts with the node")
        case .expiresAPulseEarly:
            Trial([11, 12], "swarm", seeds: 50, "a lease can be acquired half a second before it expires")
        case .renewalOfExpired:
            Trial([15], "swarm", seeds: 500, "an expired claim can be renewed until its end is recorded")
        case .releaseByName:
            Trial([12, 15], "swarm", seeds: 100, "a release ends whatever claim holds the lease")
        case .applyReadsNodeLimit:
            Trial([6], "swarm", seeds: 100, "applying an entry depends on a node's own configuration")
        case .deadWaiterGranted:
            Trial([17, 25], "swarm", seeds: 500, "a lease is granted to a waiter that has expired")
        case .waiterNeverEnds:
            Trial([15, 16, 17, 22, 25], "swarm", seeds: 200, "an expired waiter stays in the queue and blocks it")
        case .queueServedLastFirst:
            Trial([17, 25], "swarm", seeds: 500, "the last waiter is served first")
        case .twoGrantsPerEntry:
            Trial([13, 17], "swarm", seeds: 500, "an entry grants two slots of a lease with the same token")
        case .capacityExceeded:
            Trial([11, 12, 17], "swarm", seeds: 100, "a lease has more holders than slots")
        case .readerJoinsWriter:
            Trial([11, 12, 14, 17], "swarm", seeds: 100, "a grant ignores the capacities of the holders")
        case .writerJoinsReaders:
            Trial([11, 12, 14, 17], "swarm", seeds: 100, "a grant ignores the capacity of the new holder")
        case .readerOvertakesWriter:
            Trial([17, 25], "swarm", seeds: 100, "a new reader is granted although a writer waits")
        case .transferIgnoresHolders:
            Trial([11, 12, 14, 17], "swarm", seeds: 100, "a reader transfers to a writer while others read")
        case .transferOvertakesWriter:
            Trial([17, 25], "swarm", seeds: 100, "a transfer to a reader overtakes a waiting writer")
        case .lockDelayForgetsCapacity:
            Trial([12, 17], "swarm", seeds: 100, "the lock-delay of a writer does not block readers")
        case .lockDelayIgnored:
            Trial([12, 17], "swarm", seeds: 500, "a slot is free immediately after its holder expires")
        case .grantExtends:
            Trial([17], "swarm", seeds: 500, "a grant restarts the TTL of a waiting claim")
        case .revokedRenewed:
            Trial([15, 17], "swarm", seeds: 500, "a claim that an administrator has ended can be renewed forever")
        case .transferKeepsToken:
            Trial([13, 17], "swarm", seeds: 500, "a transferred lease keeps its token")
        case .transferForgetsQueue:
            Trial(
                [0, 6, 16, 17, 18], "swarm", seeds: 200,
                "after a transfer, a free slot is not granted to the next waiter")
        case .budgetIgnored:
            Trial([17], "swarm", seeds: 500, "a drain is allowed although its budget is exhausted")
        case .waitersMissingFromSnapshot:
            Trial([6, 17, 25], "membership", "swarm", seeds: 500, "a snapshot does not contain the waiters")
        case .transferredLeaseStillHeld:
            Trial([11, 14], "swarm", seeds: 500, "a client relies on a lease while it transfers it")
        case .waitNeverCancelled:
            Trial([22], "swarm", seeds: 50, "a client that stops waiting leaves its claim in the queue")
        case .termsForgottenInQueue:
            Trial([20], "swarm", seeds: 100, "a repeated acquire loses its lock-delay, budget and value")
        case .successMissingFromSnapshot:
            Trial([6, 17], "membership", "swarm", seeds: 500, "a snapshot does not contain completed work")
        case .failureRecordsSuccess:
            Trial([15, 17], "swarm", seeds: 500, "a normal release records successful work")
        case .successEndsAllWaiters:
            Trial([15, 17, 18], "swarm", seeds: 500, "a success also ends the waiters of other occurrences")
        case .onlyLastOccurrenceDone:
            Trial([17, 18], "swarm", seeds: 500, "an occurrence runs again after another one has succeeded")
        case .expiredAttemptIgnored:
            Trial([17, 18], "swarm", seeds: 500, "a run that expires does not count as an attempt")
        case .forcedRunCompletes:
            Trial([17, 18], "swarm", seeds: 500, "the success of a forced run satisfies scheduled runs")
        case .doneJobEvicted:
            Trial([17, 18], "swarm", seeds: 500, "a new job evicts a success that still satisfies acquires")
        case .expiryByOwnClock:
            Trial([6], "swarm", seeds: 50, "each replica expires claims by its own clock")
        case .expiryByWallClock:
            Trial([9, 12, 16, 17, 18], "clocks", "swarm", seeds: 200, "claims expire by the wall clock")
        case .leaderKeepsAbsoluteTimes:
            Trial([11, 12], "swarm", seeds: 100, "a new leader compares deadlines with its own clock")
        case .leaderRestartsTTLs:
            Trial([16, 17], "swarm", seeds: 500, "each new leader restarts the TTL of all claims")
        case .deposedLeaderPulse:
            Trial([4], "swarm", seeds: 1000, "a deposed leader appends another clock entry")
        case .stampFromFirstReading:
            Trial([11, 12], "swarm", "clocks", seeds: 2000, "requests of a turn are stamped with an old clock reading")
        case .stallCharged:
            Trial([12], "swarm", "clocks", seeds: 500, "time in which the leader was stalled counts toward TTLs")
        case .clockReadAtMidpoint:
            Trial(
                [27], "swarm", "clocks", seeds: 500,
                "another node's clock is assumed to be read halfway between request and response")
        // The order in which ends are recorded determines which ones are forgotten first. Clients can observe this.
        case .tiesByInsertion:
            Trial([15, 17, 18], "swarm", seeds: 200, "claims with equal deadlines expire in the order of insertion")
        case .noPulseWhileIdle:
            Trial([16], "swarm", seeds: 100, "nothing expires while there are no requests")
        case .pulseOnlyWhenDue:
            Trial([16], "swarm", seeds: 2000, "a leader change loses the time since the last entry")
        case .validityFromReply:
            Trial(
                [11, 12, 14], "swarm", "clocks", seeds: 1000,
                "a client counts its lease from the response instead of the request")
        case .validityFromNotice:
            Trial([11], "swarm", seeds: 300, "a waiter counts the validity of its lease from the notice of the grant")
        case .waiterExtendedByRetry:
            Trial(
                [11], "swarm", seeds: 500,
                "a waiter counts the validity from a repeated acquire, which extends nothing")
        case .grantComparedWithNewestToken:
            Trial([13], "swarm", seeds: 300, "a client takes grants that overtake each other for a rollback")
        case .noticeWithoutRecord: Trial([35], "swarm", seeds: 300, "the notice of a grant lacks the record")
        case .validityIgnoresSuspension:
            Trial([11, 12, 14], "swarm", "clocks", seeds: 1000, "a client's clock does not count time in suspension")
        case .validityIgnoresDrift:
            Trial(
                [11, 12, 14], "clocks", "swarm", seeds: 1000,
                "a client ignores the allowed difference between clock rates")
        case .recordWrittenByEndedClaim:
            Trial([35], "swarm", seeds: 500, "a former holder can still write the record")
        case .recordWrittenWhileHeld:
            Trial([35], "swarm", seeds: 500, "a client without a claim can write the record of a held lease")
        case .olderRecordVersionAccepted:
            Trial([35], "swarm", seeds: 500, "a write that expects an older version succeeds")
        case .recordsMissingFromSnapshot:
            Trial([6, 35], "swarm", seeds: 500, "a snapshot does not contain the records")
        case .queuedGrantWithoutRecord:
            Trial([35], "swarm", seeds: 500, "a waiter is granted the lease without its record")
        case .keysNotRenewedWithSession:
            Trial([12, 35], "swarm", seeds: 500, "the renewal of a session does not extend its keys")
        case .keysOutliveSession:
            Trial([6, 36], "swarm", seeds: 500, "keys stay locked after their session has ended")
        case .keyedGrantReleased:
            Trial([11], "swarm", seeds: 500, "a gateway releases a grant with a key when its caller disconnects")
        case .keyedAcquireCancelled:
            Trial([11], "swarm", seeds: 1000, "a gateway cancels an acquire with a key when the outcome is unknown")
        case .revokedKeyedClaimReleased:
            Trial([11], "swarm", seeds: 3000, "a waiting gateway releases a claim with a key that is being revoked")
        case .blockingWaitIgnoresSilence:
            Trial([40], "http", seeds: 200, "a blocking acquire stays at a node that is cut off")
        case .serverKeepsWaiterAlive:
            Trial([39], "http", seeds: 1500, "a gateway keeps renewing the claim of a waiter that a proxy hides")
        case .waitDiscountedTooLittle:
            Trial([11], "http", seeds: 1000, "the validity after a long wait allows for too little clock drift")
        case .followedClaimNotAnnounced:
            Trial([39], "http", seeds: 50, "a gateway gets no notice of a grant")
        case .fullKeyTableRetried:
            Trial([40], "http", seeds: 200, "a gateway retries a request although the table of keys is full")
        case .recordWrittenWithoutVersion:
            Trial([35], "http", seeds: 1000, "a write under a claim needs no version, so a late one undoes a newer one")
        case .gatewayReadyWithoutLeader:
            Trial([40], "http", seeds: 100, "a gateway is ready although it reaches no leader")
        case .sessionEndsAtItsTTL:
            Trial([11], "http", seeds: 50, "a session of Consul lasts once its TTL, not twice")
        case .sessionChecksIgnored:
            Trial([22, 39], "http", seeds: 50, "a session that depends on a health check is accepted")
        case .watchConfirmedByOthers:
            Trial([11, 39], "http", seeds: 500, "the progress of other watches confirms one that is refused")
        case .silenceFailsBlockingRead:
            Trial([38], "http", seeds: 300, "a blocking read fails when the node that serves its watch is silent")
        case .blockingReadFromOldIndex:
            Trial([40], "http", seeds: 200, "a blocking read waits from an index whose events are discarded")
        case .connectionTrustedBehindProxy:
            Trial([11], "http", seeds: 200, "a release is immediate on a connection that a proxy shares")
        case .deletionKeepsOwnLease:
            Trial([39], "http", seeds: 300, "a Lease that its holder has deleted stays taken")
        case .anonymousPatchRenews:
            Trial([11], "http", seeds: 500, "a patch of renewTime succeeds for a deposed elector")
        case .foreignRenewalsNotUrgent:
            Trial([38, 39], "http", seeds: 300, "renewals of Kubernetes and Consul are refused like other requests")
        case .workNotEstimated: Trial([41], "flood", seeds: 20, "every command is charged the same work")
        case .sharesIgnoreIdentity: Trial([38, 39], "flood", seeds: 200, "all identities have one share")
        case .powerlessCommandLogged:
            Trial([42], "flood", seeds: 100, "commands of an identity without rights and claims are logged")
        case .readBeforeApply:
            Trial([17, 18], "flood", seeds: 1000, "a read is answered before its read index is applied")
        case .noticesInOneTurn:
            Trial([47, 48], "failover", seeds: 20, "a node tells all clients about a new leader in one turn")
        case .everyClientDialsLeader:
            Trial([16, 46, 47, 48], "failover", seeds: 20, "every client dials a new leader at once")
        case .dialTimeoutFixed:
            Trial([48], "failover", seeds: 50, "the dial timeout and the hedge delay never grow")
        case .loneEndpointHasOneConnection:
            Trial([53], "lasting", seeds: 100, "a client with one address opens no connection beside a silent one")
        case .nameKeepsItsAddress:
            Trial([53], "lasting", seeds: 100, "each dial of a name begins at the same address")
        case .stopMarginIgnored:
            Trial([53], "lasting", seeds: 100, "a runner plans its retries for the end of its lease")
        case .graceAfterDeadline:
            Trial([49], "swarm", seeds: 500, "the grace period of a command begins when it should end")
        case .runnerTrustsGuardian:
            Trial([49], "swarm", seeds: 500, "a runner does not kill the command when its guardian is stopped")
        case .releaseBeforeCommandEnds:
            Trial([49], "swarm", seeds: 300, "a runner that loses its guardian releases the lease at once")
        case .quarantineSkipped:
            Trial([49], "declared", seeds: 300, "a restored cluster grants leases at once")
        case .assignmentIgnoresOwners:
            Trial([18], "swarm", seeds: 200, "the assignment moves partitions that could stay with their owners")
        case .partitionCountUnchecked:
            Trial([17], "swarm", seeds: 200, "the acquire of a partition succeeds with another count than the group's")
        case .partitionNeverGivenUp:
            Trial([22], "swarm", seeds: 300, "a worker keeps partitions that are assigned to another")
        case .partitionNeverDeclined:
            Trial([22], "swarm", seeds: 500, "a worker does not report work that fails or hangs")
        case .rollCallSkipped:
            Trial([18, 22], "swarm", seeds: 300, "every registration of a crash loop gets a share")
        case .bootstrapWithoutUnreachable:
            Trial([43], "declared", seeds: 200, "a bootstrap does not wait for declared nodes that do not answer")
        case .clusterInitializedWithoutInit:
            Trial([43], "declared", seeds: 200, "empty declared nodes initialize a cluster by themselves")
        case .seenClusterForgotten:
            Trial([43], "declared", seeds: 400, "a restarted empty node forgets the cluster that it has seen")
        case .evidenceOnlyAtHandshakes:
            Trial([52], "declared", seeds: 200, "nodes learn the progress of a directory only at handshakes")
        case .delayedReportIsRollback:
            Trial([52], "declared", seeds: 200, "a report that another message has overtaken counts as a rollback")
        case .rolledBackNodeVotesAgain:
            Trial([52], "declared", seeds: 200, "a node that was rolled back returns to consensus after a restart")
        case .divergedNodeStays:
            Trial([54], "mistakes", seeds: 1500, "a node whose state differs from the majority's keeps serving")
        case .voteBeforeObjections:
            Trial(
                [54], "sequences", seeds: 5000,
                "a node votes and leads although another one has seen a later state of it")
        case .rivalIgnored:
            Trial([54], "sequences", seeds: 300, "a quarantine ends although a declared node leads another cluster")
        case .cloneTrustedAtAnyAddress:
            Trial([52], "declared", seeds: 200, "a clone asks to join as the successor of its original")
        case .liveMemberReplaced:
            Trial([45], "declared", seeds: 300, "a learner replaces the voter of its name without waiting for silence")
        case .removalByOwnList:
            Trial([45], "declared", seeds: 500, "a leader removes members without comparing the lists of the others")
        case .removalWithoutMajority:
            Trial([44], "declared", seeds: 20, "members are removed although most remaining voters are down")
        case .stoppingVoterCounted:
            Trial([44], "declared", seeds: 200, "a voter exits because others answer that are stopping too")
        case .auditedAtProposal:
            Trial([34], "swarm", seeds: 50, "audit lines are written when a command is proposed")
        }
    }
}
#endif
