#if PLANTED_BUGS
/// A deliberate bug of one to three lines, to test the checks. The raw value is its name on the command line.
public enum PlantedBug: String, CaseIterable, Sendable {
    // MARK: Elections
    case voteBeforeDurable = "vote-before-durable"
    case ownVoteBeforeDurable = "own-vote-before-durable"
    case voteForgottenAtStart = "vote-forgotten-at-start"
    case voteClearedByStepDown = "vote-cleared-by-step-down"
    case preVoteCountsAsVote = "pre-vote-counts-as-vote"
    case voteLogCheckMissing = "vote-log-check-missing"
    case lengthBeforeTerm = "length-before-term"
    case refusalTeachesNoTerm = "refusal-teaches-no-term"
    case noPreVote = "no-pre-vote"
    case noQuorumCheck = "no-quorum-check"
    case transferNeverEnds = "transfer-never-ends"
    case transferToAnyoneNeverEnds = "transfer-to-anyone-never-ends"
    case stalledLeaderStays = "stalled-leader-stays"
    case leaderWithoutCommitsStays = "leader-without-commits-stays"
    case hungVoterCounted = "hung-voter-counted"
    case slowLeaderAlwaysYields = "slow-leader-always-yields"
    case electionTimeoutFixed = "election-timeout-fixed"
    case deviatingClockKeepsLeading = "deviating-clock-keeps-leading"
    case stopIgnored = "stop-ignored"
    case readyWithoutRoundTrip = "ready-without-round-trip"
    case bootstrapReusesTokens = "bootstrap-reuses-tokens"

    // MARK: Replication
    case appendBeforeSync = "append-before-sync"
    case appendBeforeTermDurable = "append-before-term-durable"
    case leaderCountsItselfEarly = "leader-counts-itself-early"
    case commitWithoutQuorum = "commit-without-quorum"
    case olderTermByCounting = "older-term-by-counting"
    case olderTermOffByOne = "older-term-off-by-one"
    case truncateOnAnyAppend = "truncate-on-any-append"
    case conflictNotTruncated = "conflict-not-truncated"
    case prevBelowStartIsConflict = "prev-below-start-is-conflict"
    case commitBeforeCompared = "commit-before-compared"
    case heartbeatCommitsAll = "heartbeat-commits-all"
    case nextIndexNeverBackedOff = "next-index-never-backed-off"
    case responseAcknowledgesAllSent = "response-acknowledges-all-sent"
    case completionWithoutTerm = "completion-without-term"

    // MARK: The journal
    case checksumNotChecked = "checksum-not-checked"
    case headerNotCovered = "header-not-covered"
    case cutAtFirstBadRecord = "cut-at-first-bad-record"
    case tornTailFatal = "torn-tail-fatal"
    case renameWithoutDirectorySync = "rename-without-directory-sync"
    case syncErrorIgnored = "sync-error-ignored"
    case diskLowNeverClears = "disk-low-never-clears"
    case fullLeaderRefuses = "full-leader-refuses"
    case halfRecordAfterFullDisk = "half-record-after-full-disk"
    case tailCopiedToNewSegment = "tail-copied-to-new-segment"
    case truncationOffByOne = "truncation-off-by-one"
    case noSyncMarker = "no-sync-marker"
    case replacedSegmentIgnored = "replaced-segment-ignored"
    case deletedDirectoryIgnored = "deleted-directory-ignored"

    // MARK: Snapshots and members
    case snapshotWrongTerm = "snapshot-wrong-term"
    case requestsMissingFromSnapshot = "requests-missing-from-snapshot"
    case logReleasedBeforeInstall = "log-released-before-install"
    case snapshotLosesLogTime = "snapshot-loses-log-time"
    case membershipAtCommit = "membership-at-commit"
    case uncommittedMembersReported = "uncommitted-members-reported"
    case backupTakesUncommitted = "backup-takes-uncommitted"
    case restoreKeepsIndex = "restore-keeps-index"
    case saveFromStaleSnapshot = "save-from-stale-snapshot"
    case partialSnapshotKept = "partial-snapshot-kept"

    // MARK: Messages and requests
    case frameChecksumSkipped = "frame-checksum-skipped"
    case doneAfterTermChange = "done-after-term-change"
    case unknownAsNotDone = "unknown-as-not-done"
    case retryAppliedTwice = "retry-applied-twice"
    case outcomeForgottenAtMark = "outcome-forgotten-at-mark"
    case duplicateFromMemory = "duplicate-from-memory"
    case cancelForgotten = "cancel-forgotten"
    case correlationReused = "correlation-reused"
    case forwardedUnknownAsNotDone = "forwarded-unknown-as-not-done"
    case forwardedReadFromOwnState = "forwarded-read-from-own-state"
    case validityFromForwarding = "validity-from-forwarding"

    // MARK: Identity
    case identityBelieved = "identity-believed"
    case channelAssertsIdentity = "channel-asserts-identity"
    case requestsWithoutIdentity = "requests-without-identity"
    case removedNodeTrusted = "removed-node-trusted"

    // MARK: Rights
    case applyTrustsValidation = "apply-trusts-validation"
    case rightsDependOnNode = "rights-depend-on-node"
    case waiterWithoutRightGranted = "waiter-without-right-granted"
    case blockedConnectionStays = "blocked-connection-stays"
    case watchDeniedByOldRules = "watch-denied-by-old-rules"

    // MARK: Credentials
    case newCredentialRefused = "new-credential-refused"
    case forwardedCredentialTrusted = "forwarded-credential-trusted"
    case revokedCredentialStays = "revoked-credential-stays"

    // MARK: Reads
    case oldLeaderServesReads = "old-leader-serves-reads"
    case readBeforeOwnCommit = "read-before-own-commit"
    case readIDReused = "read-id-reused"
    case tokenCheckedAlone = "token-checked-alone"

    // MARK: Watching
    case watchResumesAtWrongIndex = "watch-resumes-at-wrong-index"
    case watchDropsForSlowReader = "watch-drops-for-slow-reader"

    // MARK: Tokens and claims
    case tokenFromTerm = "token-from-term"
    case tokenFromClock = "token-from-clock"
    case tokenCounterForgotten = "token-counter-forgotten"
    case expiresAPulseEarly = "expires-a-pulse-early"
    case renewalOfExpired = "renewal-of-expired"
    case releaseByName = "release-by-name"
    case applyReadsNodeLimit = "apply-reads-node-limit"

    // MARK: Queues and capacities
    case deadWaiterGranted = "dead-waiter-granted"
    case waiterNeverEnds = "waiter-never-ends"
    case queueServedLastFirst = "queue-served-last-first"
    case twoGrantsPerEntry = "two-grants-per-entry"
    case capacityExceeded = "capacity-exceeded"
    case readerJoinsWriter = "reader-joins-writer"
    case writerJoinsReaders = "writer-joins-readers"
    case readerOvertakesWriter = "reader-overtakes-writer"
    case transferIgnoresHolders = "transfer-ignores-holders"
    case transferOvertakesWriter = "transfer-overtakes-writer"
    case lockDelayForgetsCapacity = "lock-delay-forgets-capacity"
    case lockDelayIgnored = "lock-delay-ignored"
    case grantExtends = "grant-extends"
    case revokedRenewed = "revoked-renewed"
    case transferKeepsToken = "transfer-keeps-token"
    case transferForgetsQueue = "transfer-forgets-queue"
    case budgetIgnored = "budget-ignored"
    case waitersMissingFromSnapshot = "waiters-missing-from-snapshot"
    case transferredLeaseStillHeld = "transferred-lease-still-held"
    case overdueWorkGivenUp = "overdue-work-given-up"
    case waitNeverCancelled = "wait-never-cancelled"
    case termsForgottenInQueue = "terms-forgotten-in-queue"

    // MARK: Scheduled jobs
    case successMissingFromSnapshot = "success-missing-from-snapshot"
    case failureRecordsSuccess = "failure-records-success"
    case successEndsAllWaiters = "success-ends-all-waiters"
    case onlyLastOccurrenceDone = "only-last-occurrence-done"
    case expiredAttemptIgnored = "expired-attempt-ignored"
    case forcedRunCompletes = "forced-run-completes"
    case doneJobEvicted = "done-job-evicted"
    case waiterGrantedDuringPause = "waiter-granted-during-pause"

    // MARK: Time
    case expiryByOwnClock = "expiry-by-own-clock"
    case expiryByWallClock = "expiry-by-wall-clock"
    case leaderKeepsAbsoluteTimes = "leader-keeps-absolute-times"
    case leaderRestartsTTLs = "leader-restarts-ttls"
    case deposedLeaderPulse = "deposed-leader-pulse"
    case stampFromFirstReading = "stamp-from-first-reading"
    case stallCharged = "stall-charged"
    case clockReadAtMidpoint = "clock-read-at-midpoint"
    case tiesByInsertion = "ties-by-insertion"
    case noPulseWhileIdle = "no-pulse-while-idle"
    case pulseOnlyWhenDue = "pulse-only-when-due"
    case validityFromReply = "validity-from-reply"
    case validityFromNotice = "validity-from-notice"
    case waiterExtendedByRetry = "waiter-extended-by-retry"
    case grantComparedWithNewestToken = "grant-compared-with-newest-token"
    case noticeWithoutRecord = "notice-without-record"
    case validityIgnoresSuspension = "validity-ignores-suspension"
    case validityIgnoresDrift = "validity-ignores-drift"

    // MARK: Records
    case recordWrittenByEndedClaim = "record-written-by-ended-claim"
    case recordWrittenWhileHeld = "record-written-while-held"
    case olderRecordVersionAccepted = "older-record-version-accepted"
    case recordsMissingFromSnapshot = "records-missing-from-snapshot"
    case queuedGrantWithoutRecord = "queued-grant-without-record"
    case keysNotRenewedWithSession = "keys-not-renewed-with-session"
    case keysOutliveSession = "keys-outlive-session"

    // Requests with an Idempotency-Key.
    case keyedGrantReleased = "keyed-grant-released"
    case keyedAcquireCancelled = "keyed-acquire-cancelled"
    case revokedKeyedClaimReleased = "revoked-keyed-claim-released"

    // MARK: HTTP clients
    case blockingWaitIgnoresSilence = "blocking-wait-ignores-silence"
    case serverKeepsWaiterAlive = "server-keeps-waiter-alive"
    case waitDiscountedTooLittle = "wait-discounted-too-little"
    case followedClaimNotAnnounced = "followed-claim-not-announced"
    case fullKeyTableRetried = "full-key-table-retried"
    case recordWrittenWithoutVersion = "record-written-without-version"
    case gatewayReadyWithoutLeader = "gateway-ready-without-leader"
    case sessionEndsAtItsTTL = "session-ends-at-its-ttl"
    case sessionChecksIgnored = "session-checks-ignored"
    case watchConfirmedByOthers = "watch-confirmed-by-others"
    case silenceFailsBlockingRead = "silence-fails-blocking-read"
    case blockingReadFromOldIndex = "blocking-read-from-old-index"
    case connectionTrustedBehindProxy = "connection-trusted-behind-proxy"
    case deletionKeepsOwnLease = "deletion-keeps-own-lease"
    case anonymousPatchRenews = "anonymous-patch-renews"
    case foreignRenewalsNotUrgent = "foreign-renewals-not-urgent"

    // MARK: Floods
    case workNotEstimated = "work-not-estimated"
    case sharesIgnoreIdentity = "shares-ignore-identity"
    case powerlessCommandLogged = "powerless-command-logged"
    case readBeforeApply = "read-before-apply"

    // MARK: Failovers with many clients
    case noticesInOneTurn = "notices-in-one-turn"
    case everyClientDialsLeader = "every-client-dials-leader"
    case dialTimeoutFixed = "dial-timeout-fixed"
    case loneEndpointHasOneConnection = "lone-endpoint-has-one-connection"
    case nameKeepsItsAddress = "name-keeps-its-address"
    case stopMarginIgnored = "stop-margin-ignored"

    // MARK: Commands under a lease
    case graceAfterDeadline = "grace-after-deadline"
    case runnerTrustsGuardian = "runner-trusts-guardian"
    case releaseBeforeCommandEnds = "release-before-command-ends"
    case cutOffWorkSucceeds = "cut-off-work-succeeds"

    // MARK: Restores
    case quarantineSkipped = "quarantine-skipped"

    // MARK: Partitions
    case assignmentIgnoresOwners = "assignment-ignores-owners"
    case partitionCountUnchecked = "partition-count-unchecked"
    case partitionNeverGivenUp = "partition-never-given-up"
    case partitionNeverDeclined = "partition-never-declined"
    case rollCallSkipped = "roll-call-skipped"

    // MARK: Declared nodes
    case bootstrapWithoutUnreachable = "bootstrap-without-unreachable"
    case clusterInitializedWithoutInit = "cluster-initialized-without-init"
    case seenClusterForgotten = "seen-cluster-forgotten"
    case evidenceOnlyAtHandshakes = "evidence-only-at-handshakes"
    case delayedReportIsRollback = "delayed-report-is-rollback"
    case rolledBackNodeVotesAgain = "rolled-back-node-votes-again"
    case divergedNodeStays = "diverged-node-stays"
    case voteBeforeObjections = "vote-before-objections"
    case rivalIgnored = "rival-ignored"
    case cloneTrustedAtAnyAddress = "clone-trusted-at-any-address"
    case liveMemberReplaced = "live-member-replaced"
    case removalByOwnList = "removal-by-own-list"
    case removalWithoutMajority = "removal-without-majority"
    case stoppingVoterCounted = "stopping-voter-counted"

    // MARK: Audit
    case auditedAtProposal = "audited-at-proposal"
}
#endif
