internal import LeaseModel
internal import LeaseholdBase

extension RequestOperation {
    /// Whether a delay or a refusal of a request could lose a lease or block one.
    ///
    /// Clients, followers and the leader all ask here, and serve such requests beyond their limits for others. They are
    /// renewals, releases and cancels, the reads with which clients of Kubernetes and Consul renew, the requests
    /// with which a gateway waits for a grant or looks for a leader, and those with which an administrator ends a flood.
    /// - Parameter body: The encoded request.
    /// - Complexity: O(1) for commands other than writes of records, otherwise O(body).
    package func isUrgent(_ body: RawSpan) -> Bool {
        switch self {
        case .command: return Self.isUrgent(command: body)
        case .get, .records: return Self.isForeignRenewalUrgent && isReadBeforeRenewal(body)
        case .followClaims, .members: return true
        case .list, .status, .settings, .transfer, .changeMembers, .snapshot, .token, .history, .watch, .cancelWatch,
            .queue, .rights, .bearerTokens, .readIndex, .checkCaller:
            return false
        }
    }

    private static var isForeignRenewalUrgent: Bool {
        #if PLANTED_BUGS
        if planted(.foreignRenewalsNotUrgent) { return false }
        #endif
        return true
    }

    private static func isUrgent(command: RawSpan) -> Bool {
        guard command.byteCount >= 2 else { return false }
        switch CommandKind(rawValue: command[1]) {
        case .renew, .release, .complete, .cancel, .changeRights, .changeBearerTokens: return true
        case .writeRecord:
            guard isForeignRenewalUrgent, let view = try? CommandView(command) else { return false }
            return view.writesRecordAndRenewsOrReleases
        case .acquire, .update, .settings, .forceEnd, .transfer, .quota, .endQuarantine, nil:
            return false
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
        return unsafe ReservedNamespace.isReadBeforeRenewal(Array(request.name.utf8).span.bytes)
    }
}
