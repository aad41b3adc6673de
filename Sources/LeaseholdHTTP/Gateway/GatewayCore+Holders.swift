internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Applies the ``HolderPriority`` to HTTP connections.
///
/// A connection gets priority only after the cluster has confirmed a renewal on it. The gateway does not know the
/// access rules, and a confirmed renewal proves that the caller may hold leases.
extension GatewayCore {
    /// Whether a result shows that the caller has a live claim. Kubernetes clients renew by writing a record.
    private func confirmsClaim(_ result: RequestResult, of client: Int) -> Bool {
        switch result {
        case .done(.renewed(let range)): driver[client].renewedClaims[range].contains { $0.status.isRenewable }
        case .done(.outcome(.recordWritten(_, _, let status))): status.isRenewable
        default: false
        }
    }

    /// Gives a connection priority if a result confirms a renewal.
    mutating func recordResult(_ result: RequestResult, of client: Int, on id: ConnectionID, _ now: MonotonicTime) {
        // The result of an abandoned request can arrive after another caller has begun to use the connection.
        guard client == connections[id.slot].client, confirmsClaim(result, of: client) else { return }
        let identity = clients[client].holder ?? identity(of: client, on: id)
        clients[client].holder = identity
        // Record no sender for a credential, because a proxy can send the credentials of several callers over one
        // connection.
        let mayBeShared = if case .credential? = connections[id.slot].caller { true } else { false }
        holders.recordRenewal(on: id, sender: mayBeShared ? nil : identity, now: now)
        driver.setHolder(id, true)
    }

    /// Counts a read on a holder's connection, and guarantees its owner the work of one renewal. It runs before the
    /// input is parsed, so that probes, refused requests and fragments count too.
    mutating func recordRead(on id: ConnectionID) {
        guard holders.includes(id) else { return }
        holders.recordRead(on: id)
        shares.guaranteeRenewal(to: connections[id.slot].owner)
    }

    /// Ends the priority of a connection if its last renewal is too old. Each response calls this.
    mutating func expirePriority(of id: ConnectionID, _ now: MonotonicTime) {
        guard holders.includes(id) else { return }
        holders.expirePriority(of: id, now: now)
        if !holders.includes(id) { driver.setHolder(id, false) }
    }

    /// Ends an outdated priority if the connection's caller no longer has a client, for example because it was blocked.
    /// Otherwise only a response would end the priority.
    mutating func expirePriorityOfFormerCaller(_ id: ConnectionID, _ now: MonotonicTime) {
        guard settings.policy.isEncrypted, holders.includes(id) else { return }
        if connections[id.slot].caller.flatMap(identities.client) == nil { expirePriority(of: id, now) }
    }

    /// Counts the request of an accepted caller.
    /// - Throws: 429 if the request asks for a new claim, and the load of this server does not allow that.
    mutating func admit(_ request: RoutedRequest, on id: ConnectionID, _ now: MonotonicTime) throws(HTTPError) {
        let client = connections[id.slot].client
        driver.recordRequest(on: id)
        if let holder = clients[client].holder { holders.recordRequest(of: holder, on: id) }
        guard request.claimEffect == .creates else { return }
        let name = identity(of: client, on: id).bytes
        if unsafe holders.load.admitsNewClaim(of: name.span.bytes, now: now) { return }
        var error = HTTPError(.overloaded, "nothing was done: \(HolderPriority.refusalMessage)")
        error.retryDelay = Int(HolderPriority.retryDelay.rawValue / Nanoseconds.seconds(1).rawValue)
        throw error
    }

    /// The identity for which a client acts. All credentials of an identity count as one sender.
    ///
    /// A credential counts as anonymous until a node has told the client its identity. For that first request, the node
    /// decides by its own load whether to admit a new claim.
    private func identity(of client: Int, on id: ConnectionID) -> Identity {
        if case .certificate(let identity)? = connections[id.slot].caller { return identity }
        return Identity(driver[client].identity) ?? .anonymous
    }
}

extension ClaimStatus {
    fileprivate var isRenewable: Bool {
        switch self {
        case .holding, .waiting: true
        case .ending, .ended, .unknown: false
        }
    }
}
