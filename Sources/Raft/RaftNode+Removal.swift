public import LeaseholdBase

/// A node's role in the membership that is in effect, as far as its own log shows.
public enum MembershipRole: Hashable, Sendable {
    /// Its vote counts.
    case voter
    /// Its vote counts until the joint membership ends. Then it is no longer a member.
    case outgoing
    /// It receives the log, and its vote does not count.
    case learner
    /// It is not a member: not yet, no longer, or the membership has another data directory under its ID (trap 36).
    case nonMember
}

/// Identifies a value of ``RaftNode/contacts``. The contacts can only have changed if the version has.
public struct ContactsVersion: Hashable, Sendable {
    let membership: LogIndex
    let truncationCount: UInt64
    let removedPeers: [NodeID]
}

/// Removed nodes must not disrupt the cluster (thesis §4.2.3; trap 10), even if they are compromised.
///
/// The leader keeps sending entries to a removed node until the node knows that its removal is committed. After that it
/// does not campaign. A node that was unreachable during its removal asks for pre-votes when it returns. These change
/// nothing, and a node that knows about the removal answers with a notice.
extension RaftNode {
    /// This node's role in the membership that is in effect.
    public var membershipRole: MembershipRole {
        guard membership.member(id) != nil, isCurrentIncarnation else { return .nonMember }
        if membership.voters.contains(id) { return .voter }
        return membership.outgoing.contains(id) ? .outgoing : .learner
    }

    /// Whether this node received a removal notice for an entry that its own log has not reached yet.
    public var hasReceivedRemovalNotice: Bool { !hasReachedRemoval }

    /// Whether a node was a member, and is missing from the newest committed membership that this node knows.
    ///
    /// IDs are never reused, so this cannot change any more. A node with a higher ID is not removed: a lagging node
    /// does not know later members yet (trap 34).
    public func isRemoved(_ node: NodeID) -> Bool {
        guard membership.member(node) == nil else { return false }
        let committed = committedMembership
        return node <= committed.highestID && committed.member(node) == nil
    }

    /// Handles a message of a removed node. It may acknowledge what it receives and ask for pre-votes, so that it
    /// learns about its removal. Nothing that it sends changes this node's term, vote or log.
    mutating func handleMessageOfRemovedNode(
        _ message: RaftMessage, from sender: NodeID, into effects: inout [RaftEffect]
    ) {
        switch message.body {
        case .requestPreVote:
            send(.preVoteResponse(granted: false), to: sender, into: &effects)
            sendRemovalNotice(to: sender, into: &effects)
        case .appendEntriesResponse(let response, let round) where message.term <= term:
            handleAppendEntriesResponse(response, in: message.term, round: round, from: sender, into: &effects)
        // A leader that has committed its own removal asks for a successor (trap 33). The others may know about the
        // commit by then.
        case .timeoutNow where message.term == term && termLeader == sender:
            handleTimeoutNow(in: message.term, from: sender)
        default: marks.hit(.removedNodeIgnored)
        }
    }

    /// The nodes that this node may have messages for: the other members and, on a leader, removed members that do not
    /// know about their removal yet.
    public var contacts: [Member] {
        membership.members.filter { $0.id != id } + (role.leaderState?.removedPeers.map(\.member) ?? [])
    }

    /// Changes whenever ``contacts`` changes.
    public var contactsVersion: ContactsVersion {
        ContactsVersion(
            membership: memberships.currentIndex, truncationCount: log.truncationCount,
            removedPeers: role.leaderState?.removedPeers.map(\.member.id) ?? [])
    }

    /// Whether this log is at least as long as the newest removal notice requires. Until then the node does not
    /// campaign.
    ///
    /// This costs the cluster nothing, even if the notice is wrong or stale. The notice names a committed entry, so a
    /// node with an older log cannot win an election anyway.
    var hasReachedRemoval: Bool { (log.lastTerm, log.lastIndex) >= (removalNotice.term, removalNotice.index) }

    /// Tells a node that it is not a member, if the membership is committed and does not contain it.
    mutating func sendRemovalNotice(to node: NodeID, into effects: inout [RaftEffect]) {
        guard !membership.members.isEmpty, membership.member(node) == nil, membershipChangeInProgress == nil else {
            return
        }
        let index = max(memberships.currentIndex, log.compactedPosition.index)
        guard let indexTerm = log.term(at: index) else { return }
        marks.hit(.removalNoticeSent)
        send(.removalNotice(index: index, indexTerm: indexTerm), to: node, into: &effects)
    }

    /// Handles the notice that this node is not a member as of a committed entry.
    ///
    /// If this log has the entry, it is now known to be committed, and the log shows this node's role.
    mutating func handleRemovalNotice(
        index: LogIndex, indexTerm: Term, in messageTerm: Term, into effects: inout [RaftEffect]
    ) {
        observeTerm(messageTerm)
        guard !role.isLeader else { return }
        if log.term(at: index) == indexTerm { advanceCommitIndex(to: index, into: &effects) }
        if (indexTerm, index) > (removalNotice.term, removalNotice.index) { removalNotice = (index, indexTerm) }
        guard !canCampaign, case .preCandidate = role else { return }
        marks.hit(.campaignEndedByRemovalNotice)
        stepDown()
    }
}
