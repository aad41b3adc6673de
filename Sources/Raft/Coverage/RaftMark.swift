import LeaseholdBase

/// Branches that tests and simulator runs must reach.
package enum RaftMark: UInt8, CoverageMark {
    /// A pre-vote was refused because there is a live leader.
    case preVoteRefusedForLeader
    /// A pre-vote was refused because the other node's log is older.
    case preVoteRefusedByLog
    /// A pre-candidate gave up its own round for a node with precedence.
    case ownPreVoteAbandoned
    /// A pre-candidate granted a pre-vote and continued its own round.
    case preVoteGrantedByPreCandidate
    /// A refused pre-vote showed a greater term.
    case termLearnedFromRefusal
    /// A vote was refused, and its greater term ignored, because there is a live leader.
    case voteRefusedForLeader
    /// A vote was refused because the candidate's log is older.
    case voteRefusedByLog
    /// A vote was refused because another candidate already has it.
    case voteRefusedAsAlreadyGiven
    /// A granted vote had to wait for the disk.
    case voteDelayedForDisk
    /// A quorum refused to vote for a candidate.
    case voteLost
    /// An election timeout passed on a node that may not campaign.
    case campaignNotAllowed
    /// A lost connection to the leader shortened the election timeout.
    case electionHastenedByDisconnect
    /// A leader stepped down because it saw a greater term.
    case steppedDownForTerm
    /// A leader stepped down because no quorum responded.
    case steppedDownByQuorumCheck
    /// A response arrived after a candidate or leader had given up, and lengthened its timeout.
    case timeoutGrownByLateResponse
    /// A vote arrived after the timeout of its election, and was counted.
    case electionResumedByLateVote
    /// A leader with a stalled disk stepped down.
    case steppedDownForStalledDisk
    /// A leader started a transfer.
    case transferBegun
    /// A leader started a transfer because an entry has waited too long.
    case transferBegunByStall
    /// A transfer timed out.
    case transferTimedOut
    /// A follower started an election because the leader asked for it.
    case campaignedForTransfer
    /// A leader gave up leadership because its clock is the outlier.
    case yieldedForClock
    /// A leader with an outlying clock found no node to take over, and stepped down.
    case steppedDownForClock
    /// A node skipped an election because its clock is the outlier.
    case electionSkippedForClock
    /// A proposal was refused because a transfer is in progress.
    case proposalRefusedDuringTransfer
    /// A proposal was refused because too many bytes are uncommitted.
    case logFull
    /// Entries that conflict with the leader's log were truncated.
    case conflictTruncated
    /// Entries were truncated while they were being written to disk.
    case truncatedInFlight
    /// An append was rejected, because the previous entry does not match.
    case appendEntriesRejected
    /// An append from a former leader was rejected.
    case staleAppendEntriesRejected
    /// An append contained entries that the log already had.
    case duplicateEntriesSkipped
    /// The leader's commit index was beyond the match index, and only the entries up to the latter were committed.
    case commitIndexLimitedToMatch
    /// A response to the leader had to wait until the term was durable.
    case responseDelayedForTerm
    /// A response to an append was ignored because of its term, or because the node no longer leads.
    case staleResponseIgnored
    /// An old rejection was ignored.
    case staleRejectionIgnored
    /// A quorum has entries of an earlier term, which were not committed by counting.
    case olderTermNotCommitted
    /// A peer got no entries because too many are in flight.
    case inFlightLimitReached
    /// Released entries were requested from the journal.
    case journalReadRequested
    /// Entries from the journal were sent to a peer.
    case journalEntriesSent
    /// A change of voters started with a joint membership.
    case jointMembershipEntered
    /// A joint membership ended.
    case jointMembershipLeft
    /// Learners or addresses changed, which takes a single entry.
    case membersChanged
    /// A membership change was refused.
    case membershipChangeRefused
    /// A membership change was refused because a learner has not caught up.
    case promotionTooEarly
    /// An uncommitted membership was truncated with its entry.
    case membershipRolledBack
    /// A removed leader started a transfer, because its removal is committed.
    case removedLeaderTransferred
    /// A removed peer knows about its removal.
    case removedPeerNotified
    /// A removed peer did not respond in time.
    case removedPeerTimedOut
    /// A node that asked for votes was sent a removal notice.
    case removalNoticeSent
    /// A node stopped campaigning because it received a removal notice.
    case campaignEndedByRemovalNotice
    /// A message of a removed node was ignored.
    case removedNodeIgnored
    /// Entries that a snapshot contains were removed.
    case logCompacted
    /// A snapshot was requested for a peer that needs compacted entries.
    case snapshotBegun
    /// A snapshot transfer made no progress and was requested again.
    case snapshotStalled
    /// A snapshot transfer failed.
    case snapshotFailed
    /// A peer that received a snapshot gets entries again.
    case snapshotTransferCompleted
    /// A received snapshot was older than the commit index.
    case snapshotObsolete
    /// A snapshot was installed, and later entries were kept.
    case snapshotKeptLogSuffix
    /// A snapshot replaced the log.
    case snapshotReplacedLog
}
