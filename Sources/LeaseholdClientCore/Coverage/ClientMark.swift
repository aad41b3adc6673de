import LeaseholdBase

/// Rare branches of a client. Simulated runs must take each of them.
package enum ClientMark: UInt8, CoverageMark {
    /// A renewal was not answered in time, and its leases are at risk.
    case renewalMissed
    /// A late answer to a renewal extended leases.
    case lateRenewalUsed
    /// A lease was lost because its deadline passed.
    case leaseExpiredLocally
    /// A lease was lost because the process was paused.
    case pauseDetected
    /// A lease was lost because the cluster has ended it.
    case endedByCluster
    /// A grant arrived too late to be used, and its acquire was repeated.
    case lateGrantRetried
    /// An acquire with an unknown outcome is cancelled.
    case acquireUndone
    /// The cluster refused a request as expired, and the client sent it again under a new request number.
    case renumbered
    /// An answer arrived after the client had stopped waiting for it.
    case lateAnswerIgnored
    /// A node did not know the outcome of a request, which is retried.
    case unknownRetried
    /// A node refused a request temporarily, and it is retried.
    case refusalRetried
    /// A node refused a request because another one leads.
    case redirected
    /// The client followed a report about another leader.
    case hintFollowed
    /// A report about the leader of an older term was ignored.
    case staleHintIgnored
    /// An attempt was not answered in time.
    case attemptTimedOut
    /// The connection of an attempt ended before its answer.
    case attemptLost
    /// A retry had to wait because the budget is empty.
    case budgetEmpty
    /// The circuit breaker of an endpoint opened.
    case breakerOpened
    /// A request had to wait for a circuit breaker.
    case breakerBlockedRequest
    /// Another node was dialed while a dial was pending.
    case hedgeDialed
    /// A dial timed out.
    case dialTimedOut
    /// A ping timed out, and its connection was closed.
    case pingTimedOut
    /// An urgent request was sent to any node while no leader was known.
    case sentWithoutLeader
    /// A connection was closed because of an invalid message.
    case invalidFrameReceived
    /// A node closed the connection, and reported why.
    case connectionRefused
    /// A node belongs to another cluster.
    case otherClusterSeen
    /// The client moved to another cluster.
    case clusterChanged
    /// The watches moved because their node was silent for too long.
    case watchMovedForSilence
    /// The watches moved because their node knew no leader for too long, or lagged behind.
    case watchMovedForLag
    /// The watches moved to the leader because other nodes did not serve them.
    case watchAtLeader
    /// A node refused a watch temporarily.
    case watchRefused
    /// A watch had to resync because its next events were discarded.
    case watchResynced
    /// A frame for watches had to wait for a later turn.
    case watchFrameDeferred
    /// A lost lease was still held in the cluster, and was resumed.
    case claimResumed
    /// An acquire was queued.
    case acquireQueued
    /// The client renewed a queued claim because of a grant notice.
    case grantNoticeFollowed
    /// A grant notice proved that the lease is held for long enough, so no renewal was needed to confirm the grant.
    case grantNoticeAccepted
    /// A request was repeated before its timeout, because another node leads.
    case resentToNewLeader
    /// A late answer reported the old queue position of a held lease.
    case staleQueuePositionIgnored
    /// A renewal confirmed that a queued claim holds the lease.
    case grantConfirmed
    /// A queued acquire was sent again after its claim had ended.
    case acquireRequeued
    /// A lease could not be transferred.
    case transferRefused
    /// A request was sent to a follower that forwards it.
    case requestForwarded
    /// A follower lost the leader before it had the answer to a forwarded request.
    case forwardedAttemptLost
    /// Requests use the direct path to the leader again.
    case directPathRestored
    /// The client reconnected to an address because another node may answer there.
    case reconnectedElsewhere
    /// The client opened another connection to its only endpoint, and closed it because it reached a node to which the
    /// client was already connected.
    case duplicateConnectionClosed
    /// A client with leases connected to a second node.
    case spareDialed
    /// A release was repeated without its reason, because the cluster was at level 1.
    case failureReasonDropped
    /// A revocation has given a holder added time, in which its renewals go on.
    case renewedInAddedTime
    /// The first poll of an HTTP client needed no renewal, because its claim was just created.
    case firstPollNotRenewed
    /// A request was also sent to a second node, before its first attempt had timed out.
    case earlyAttemptSent
    /// A second node was dialed for an early attempt, because the only connected node did not answer a ping.
    case secondNodeDialed
}
