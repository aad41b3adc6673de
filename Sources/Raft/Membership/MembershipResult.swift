public import LeaseholdBase

/// The result of a proposed membership change.
public enum MembershipResult: Hashable, Sendable {
    /// The membership is in the leader's log with this index and term, and in effect. It is final once an entry with
    /// the same index and term is committed and the membership is no longer joint.
    case appended(LogIndex, Term)
    /// Nothing was appended.
    case refused(MembershipRefusal)
}

/// Why a membership change was refused. Nothing was appended.
public enum MembershipRefusal: Error, Hashable, Sendable {
    /// This node does not lead.
    case notLeader
    /// A leadership transfer is in progress.
    case transferring
    /// This leader has not committed an entry of its own term yet, so an earlier leader's change may still be in
    /// progress (trap 27). Retry later.
    case nothingCommittedInTerm
    /// Another change is in progress. The membership at this index is uncommitted or still joint.
    case changeInProgress(LogIndex)
    /// The change has no effect.
    case unchanged
    /// The node is already a member.
    case alreadyMember(NodeID)
    /// The node is not a member.
    case unknownMember(NodeID)
    /// The member is already a voter. Only learners can be promoted.
    case alreadyVoter(NodeID)
    /// The node is named twice.
    case namedTwice(NodeID)
    /// The ID is zero, or the incarnation is unknown or already in use.
    case invalidMember(NodeID)
    /// The ID is not greater than the highest one that any member ever had. IDs are never reused.
    case idUsed(highest: NodeID)
    /// An address is empty or longer than ``Membership/addressBytesLimit``.
    case invalidAddress
    /// Another member has the same address. Only a voter and the learner that replaces it may share their addresses.
    case addressTaken(by: NodeID)
    /// The cluster already has ``Membership/memberLimit`` members.
    case tooManyMembers
    /// The change would remove all voters.
    case noVoters
    /// The learner is too far behind or too slow. As a voter, it would delay commits. Retry later.
    case notCaughtUp(NodeID, entriesBehind: UInt64)
    /// The learner does not respond. Retry later.
    case unresponsive(NodeID)
}
