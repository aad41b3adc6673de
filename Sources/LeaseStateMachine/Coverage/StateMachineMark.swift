import LeaseholdBase

/// Branches of the state machine that simulator runs must cover.
package enum StateMachineMark: UInt8, CoverageMark {
    /// An entry that accessed a lease recorded the expiration of one of its claims.
    case expiredOnAccess
    /// An entry recorded an expiration because it was due.
    case expiredWhenDue
    /// More expirations were due than one entry may record.
    case expirationLimitReached
    /// An acquire found the lease held.
    case acquireFoundHeld
    /// A renewal named an ended claim.
    case renewalOfEnded
    /// A renewal left the expirations of its lease to the end of the entry, or to later entries.
    case renewalLeftExpirations
    /// A release named an ended claim.
    case releaseOfEnded
    /// A retried acquire was answered with the current state of its claim.
    case duplicateAcquire
    /// A retried acquire was answered with the end of its claim.
    case duplicateOfEndedAcquire
    /// Another retried command was answered with its first outcome.
    case duplicateOther
    /// A request below its client's lowest unanswered request was refused.
    case requestBelowLowestUnanswered
    /// A request older than the retention period was refused.
    case requestBelowRetentionFloor
    /// A cancel ended the claim of its acquire.
    case cancelEndedClaim
    /// A cancel found that the claim of its acquire had already ended.
    case cancelOfEnded
    /// A cancel arrived before its acquire and was recorded.
    case cancelRecorded
    /// An acquire arrived after its cancel and had no effect.
    case cancelledAcquireRefused
    /// An inactive client instance was removed.
    case instanceForgotten
    /// An ended claim was removed.
    case endedClaimForgotten
    /// A command was refused because a limit was reached.
    case overloaded
    /// A command was refused because the state is full.
    case stateFull
    /// A snapshot was started.
    case snapshotBegun
    /// A snapshot in progress was abandoned.
    case snapshotAbandoned
    /// A claim was renewed before the snapshot in progress had written it.
    case deadlineSaved
    /// A claim ended or changed its value before the snapshot in progress had written it.
    case leaseSaved
    /// A state machine was loaded from a snapshot.
    case snapshotLoaded
    /// A state was restored as that of a new cluster.
    case restored
    /// A renewal named a claim from before a restore.
    case renewalOfRestored
    /// An acquire was refused because of the quarantine after a restore.
    case quarantined
    /// A claim joined the queue of a lease.
    case queued
    /// The first waiter received a free slot.
    case waiterGranted
    /// A slot stayed free for one entry, because that entry had already granted the lease.
    case grantDeferred
    /// A claim reached the end of its wait.
    case waitTimedOut
    /// A slot stayed taken after its holder's end because of a lock-delay.
    case lockDelayBegun
    /// A slot became free at the end of its lock-delay.
    case lockDelayOver
    /// An administrator ended a lock-delay.
    case lockDelayRevoked
    /// An administrator ended a holder as of its deadline or after a grace period.
    case forcedEndScheduled
    /// An administrator ended a claim immediately.
    case endForcedAtOnce
    /// A renewal did not extend a claim that an administrator has ended.
    case renewalOfEnding
    /// A holder transferred its lease.
    case leaseTransferred
    /// A transfer was refused because of the capacity of its recipient or of an earlier waiter.
    case transferBlocked
    /// The capacity of an acquire allowed another holder, but that of a claim in a slot did not.
    case blockedByOtherCapacity
    /// The capacities allowed a slot for an acquire, but not for the first waiter.
    case blockedBySmallerWaiter
    /// An acquire was refused because of a quota.
    case quotaReached
    /// The first waiter did not receive a free slot because of its disruption budget.
    case grantBlockedByBudget
    /// An acquire without a wait, or a transfer, was refused because of a disruption budget.
    case refusedByBudget
    /// A waiter with a disruption budget was granted.
    case waiterGrantedUnderBudget
    /// A command that ends a claim was executed although its outcome could not be stored.
    case doneWithoutRecord
    /// Due expirations were recorded early, because a limit would otherwise have refused the command.
    case expiredToMakeRoom
    /// An occurrence of a job was completed.
    case completionRecorded
    /// An acquire was refused because its work had already succeeded.
    case acquireAlreadyDone
    /// A waiter ended because its work had succeeded in the meantime.
    case waiterAlreadyDone
    /// An acquire was refused because its occurrence had failed too often.
    case acquireWithoutAttempts
    /// A waiter ended because its occurrence had failed too often.
    case waiterWithoutAttempts
    /// The success of a forced run was recorded.
    case forcedSuccessRecorded
    /// The failure of a scheduled job was recorded.
    case jobFailureRecorded
    /// A request stated the next run of its job.
    case nextRunStated
    /// A scheduled request without a next run removed the one that another occurrence had stated.
    case nextRunCleared
    /// A new job took the place of an old one, because a limit was reached.
    case jobEvicted
    /// The run of a new job was refused, because a limit was reached and no job could be evicted.
    case jobRefused
    /// An operator removed a job.
    case jobForgotten
    /// An operator paused a prefix.
    case prefixPaused
    /// A pause reached the end of its duration.
    case pauseTimedOut
    /// An acquire found its lease paused.
    case acquireFoundPaused
    /// A holder released a claim that was revoked.
    case revocationObeyed
    /// An operator ended the quarantine after a restore.
    case quarantineEnded
    /// A worker was refused, because its partition group has another count or is full.
    case workerRefused
    /// A command was refused when it was applied, because its identity lacks the right.
    case commandDenied
    /// A claim was not renewed, because its owner has lost the right to hold the lease.
    case renewalWithoutRight
    /// A waiter ended instead of being granted, because its owner has lost the right to hold the lease.
    case waiterWithoutRight
    /// A record was written or deleted by a command.
    case recordWritten
    /// A write was refused, because it did not come from the holder of the lease.
    case recordFenced
    /// A write was refused, because the record had another version.
    case recordVersionMismatch
    /// A record was deleted after its TTL.
    case recordExpired
    /// A record stopped naming its holder, because the claim was revoked or its session ended.
    case holderRemovedFromRecord
    /// A session locked a key.
    case keyLocked
    /// A key ended together with its session.
    case keyEndedWithSession
}
