package import LeaseModel
internal import LeaseholdBase

extension RequestOperation {
    /// Whether a delay or a refusal of a request could lose a lease or block one.
    ///
    /// Clients, followers and the leader serve such requests beyond their limits for others. They are the commands with
    /// ``CommandTraits/Priority/urgent``, the reads with which clients of reserved namespaces renew, and the requests
    /// with which a gateway waits for a grant or looks for a leader.
    /// - Parameter body: The encoded request.
    /// - Complexity: O(1) for commands, otherwise O(body).
    package func isUrgent(_ body: RawSpan) -> Bool {
        switch self {
        case .command: return CommandTraits(ofEncoded: body)?.priority == .urgent
        case .get, .records: return isReadBeforeRenewal(body)
        case .followClaims, .members: return true
        case .list, .status, .settings, .transfer, .changeMembers, .snapshot, .token, .history, .watch, .cancelWatch,
            .queue, .rights, .credentials, .readIndex, .checkIdentity, .jobs, .assignment, .initialize:
            return false
        }
    }

    /// What a request does with claims. Nil unless it is a command.
    package func claimEffect(_ body: RawSpan) -> CommandTraits.ClaimEffect? {
        self == .command ? CommandTraits(ofEncoded: body)?.claimEffect : nil
    }

    /// Whether a node may drop a request whose caller has left: it only reads, or only renews. A holder relies on a
    /// renewal only after the answer.
    package func isUselessWithoutCaller(_ body: RawSpan) -> Bool {
        switch self {
        case .command: CommandKind(ofEncoded: body) == .renew
        case .get, .list, .status, .settings, .token, .history, .watch, .queue, .rights, .credentials, .readIndex,
            .checkIdentity, .jobs, .assignment, .records, .followClaims, .members:
            true
        case .transfer, .changeMembers, .snapshot, .cancelWatch, .initialize: false
        }
    }

    private func isReadBeforeRenewal(_ body: RawSpan) -> Bool {
        if self == .get {
            guard let request = try? GetRequest(decoding: body) else { return false }
            return !request.stale && ReservedNamespace.isReadBeforeRenewal(request.name)
        }
        guard let request = try? RecordsRequest(decoding: body), !request.isPrefix, !request.isStale else {
            return false
        }
        return request.name.withBytes { ReservedNamespace.isReadBeforeRenewal($0) }
    }
}
