internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

extension MembershipChange {
    /// A short description for people.
    var summary: String {
        switch self {
        case .addLearner(let member): return "adding node \(member.id) at \(member.peerAddress)"
        case .reconfigure(let promoted, []): return "promoting \(NodeID.list(promoted))"
        case .reconfigure([], let removed): return "removing \(NodeID.list(removed))"
        case .reconfigure(let promoted, let removed):
            return "promoting \(NodeID.list(promoted)), removing \(NodeID.list(removed))"
        }
    }
}

extension Refusal {
    /// The refusal of a membership change by consensus, for operators.
    init(_ refusal: MembershipRefusal, retryAfter: Nanoseconds) {
        switch refusal {
        case .notLeader, .transferring, .nothingCommittedInTerm: self.init(.notReady, retryAfter: retryAfter)
        case .changeInProgress(let index):
            self.init(
                .inProgress, retryAfter: retryAfter, message: "the change of entry \(index) is not over yet")
        case .unchanged: self.init(.usage, message: "that changes nothing")
        case .alreadyMember(let node): self.init(.usage, message: "there is a node \(node) already")
        case .unknownMember(let node): self.init(.notFound, message: "there is no node \(node)")
        case .alreadyVoter(let node): self.init(.usage, message: "node \(node) votes already")
        case .namedTwice(let node): self.init(.malformed, message: "node \(node) is named twice")
        case .invalidMember(let node):
            self.init(.usage, message: "node \(node) has no id or no directory of its own")
        case .idUsed(let highest):
            self.init(
                .usage,
                message: "an id is used once only: that of a new node is greater than \(highest), say "
                    + "\(highest.rawValue + 1)")
        case .invalidAddress: self.init(.usage, message: "an address is empty or too long")
        case .addressTaken(let node): self.init(.usage, message: "node \(node) has that address")
        case .tooManyMembers: self.init(.usage, message: "there are as many nodes as there can be")
        case .noVoters: self.init(.forceRequired, message: "no voter would be left")
        case .notCaughtUp(let node, let behind):
            self.init(
                .inProgress, retryAfter: retryAfter,
                message: "node \(node) does not keep up yet: it is \(behind) entries behind")
        case .unresponsive(let node):
            self.init(.inProgress, retryAfter: retryAfter, message: "node \(node) does not answer")
        }
    }
}
