import LeaseholdBase

/// Branches of a node outside its consensus, state machine and journal that simulated runs must take.
package enum ReplicaMark: UInt8, CoverageMark {
    // MARK: Bootstrap and identity

    /// A message for or from another incarnation was dropped.
    case misdirectedMessageDropped
    /// A handshake for or from another incarnation was refused.
    case incarnationRefused
    /// A node was refused because its disk was rolled back.
    case rolledBackRefused
    /// This node has learned that its directory was rolled back or copied.
    case rolledBackWithdrawn

    // MARK: Declared nodes

    /// A declared node stored the first entry of a new cluster.
    case declaredClusterInitialized
    /// An empty node recorded that it has seen a cluster.
    case seenClusterRecorded
    /// Such a record prevented a new cluster.
    case initializationRefused
    /// A leader added a declared node as a learner.
    case declaredNodeAdded
    /// A leader promoted a declared learner.
    case declaredNodePromoted
    /// A leader replaced a silent voter with the learner of the same name.
    case declaredNodeReplaced
    /// A leader removed members that are no longer declared, or a learner whose directory is gone.
    case undeclaredNodeRemoved
    /// An empty node started over with the ID that it was given.
    case emptyDirectoryReplaced
    /// A node with data started over with a new ID.
    case directorySetAside
    /// A voter that was asked to stop found its exit safe.
    case stopWaitEnded
    /// A voter that was asked to stop exited because there was no majority with it either.
    case stopWaitWithoutMajority
    /// A voter that was asked to stop exited because its time was up.
    case stopWaitExpired

    // MARK: Links

    /// A handshake with another node got no response.
    case outgoingHandshakeTimedOut
    /// Another connection was dialed because the open one was slow to respond.
    case slowLinkRedialed
    /// A leader raised the minimum TTL to its election timeout.
    case minimumTTLRaised
    /// A node is too far away for the election timeout.
    case distanceWarned
    /// A node learned an address of a member that the membership does not have.
    case addressLearned
    /// A connection was closed because the other node did not respond.
    case unresponsiveLinkClosed
    /// A connection was closed because its handshake took too long.
    case incomingHandshakeTimedOut
    /// A connection was closed because a frame took too long.
    case frameTimedOut
    /// A connection was closed because of an invalid frame.
    case badFrameRefused
    /// A message of consensus was dropped because there was no connection.
    case messageDroppedWithoutLink

    // MARK: Clocks and levels

    /// This node's clock differs from the others.
    case ownClockFoundWrong
    /// This node's clock no longer differs from the others.
    case ownClockRecovered
    /// A leader logged that another node's clock differs.
    case peerClockLogged
    /// A leader raised the command level.
    case levelRaised
    /// A leader refused to raise the command level.
    case levelRaiseRefused
    /// A node stopped because its version is too old for the cluster.
    case stoppedAsTooOld
    /// A node was refused because its version is too old for the cluster.
    case oldProgramRefused

    // MARK: Proposals

    /// A membership change waits until the new voters have responded again.
    case membershipChangeAwaitsVoters
    /// A pulse was proposed because something was due.
    case pulseForDeadline
    /// A pulse was proposed because no other entry was proposed for a long time.
    case pulseAfterInterval
    /// A pulse could not be proposed.
    case pulseRefused
    /// Renewals of several clients became one entry.
    case renewalsBatched
    /// Routine renewals were left to a later turn.
    case renewalsDeferred
    /// A request was refused because its identity had used its share.
    case shareUsedUp
    /// Committed entries were left to the next turn.
    case applyDeferred
    /// A command of an identity without rights and claims was answered without an entry.
    case answeredWithoutEntry
    /// A request was refused because the log was full.
    case logFullRefused
    /// An acquire was refused because the disk was low.
    case diskLowRefused
    /// A request got the outcome `unknown` because leadership was lost.
    case unknownOutcomeReported

    // MARK: Reads

    /// A read was not answered because leadership was lost.
    case readAbandoned
    /// A read was refused because the leader had committed nothing in its term.
    case readNotReady
    /// Confirmed reads were deferred to the next turn.
    case readsDeferred
    /// A confirmed read was paused because its connection was under backpressure.
    case readPaused

    // MARK: Operations

    /// A requested leadership transfer succeeded.
    case leadershipTransferred
    /// A requested leadership transfer failed.
    case leadershipTransferFailed
    /// A node stopped because its data directory was deleted or replaced.
    case directoryReplaced
    /// A leader with a low disk transferred leadership to a node with free space.
    case transferredForDiskSpace
    /// A leader with a low disk accepted a new lease, because a majority of the disks had free space.
    case acceptedOnLowDisk
    /// A leader transferred its leadership before it stopped.
    case stoppedAfterTransfer
    /// A leader stopped without a successor.
    case stoppedWithoutTransfer
    /// A node stopped without closing its journal.
    case stoppedUnclean
    /// A requested membership change was completed.
    case membershipChangeCompleted
    /// A node connected that is not a member.
    case unknownPeerConnected
    /// A node learned that it was removed from the cluster.
    case removalDetected

    // MARK: Snapshots

    /// A captured state waited for its last entry to become durable, or for the journal.
    case snapshotAwaitedDisk
    /// A snapshot of this node's state was abandoned.
    case snapshotCreationAbandoned
    /// This node began to send a snapshot to a peer.
    case snapshotSendStarted
    /// A newer snapshot replaced the one that was being sent.
    case snapshotReplacedWhileSent
    /// The first chunk of a snapshot arrived.
    case snapshotReceiptStarted
    /// An offered snapshot was not needed.
    case snapshotNotNeeded
    /// A complete snapshot was no longer needed.
    case snapshotDiscarded
    /// A peer made no progress with a snapshot for too long.
    case snapshotSendTimedOut
    /// A snapshot whose transfer had stopped was abandoned.
    case snapshotReceiptAbandoned
    /// A snapshot replaced the state.
    case snapshotInstalled
    /// A client requested a snapshot that is newer than the current one.
    case snapshotRequested
    /// A client began to download a snapshot.
    case downloadStarted
    /// A download was refused because of other downloads.
    case downloadRefused
    /// A client requested a chunk of a snapshot that had been replaced.
    case downloadOutdated

    // MARK: Watches

    /// A watch resumed, and there were events after its position.
    case watchResumed
    /// A watch began after an entry that this node had not applied yet.
    case watchStartedAhead
    /// A watch ended or did not begin, because its next event was discarded.
    case watchCompacted
    /// A client that waited for a change of a partition group got a notice.
    case groupChangeAnnounced
    /// A watch was refused because of the load.
    case watchRefused
    /// A connection was closed because its client has lost the right to a watch.
    case watchDenied
    /// A connection of a blocked identity was refused or ended.
    case blockedIdentityRefused
    /// A channel within a connection has completed its handshake.
    case channelIdentified
    /// A client was notified that its waiting claim was granted.
    case grantNotified

    // MARK: Outages and forwarding

    /// The loss of the quorum was logged.
    case quorumLossReported
    /// A request was forwarded to the leader.
    case requestForwarded
    /// A request was not forwarded because of the load.
    case forwardingRefused
    /// A forwarded request reached a node that does not lead.
    case forwardedRequestRefused
    /// The response to a forwarded request arrived after its outcome was reported as unknown.
    case lateForwardedResponseDropped
    /// The outcome of a forwarded attempt was reported as unknown.
    case forwardedAttemptLost
}
