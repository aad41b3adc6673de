internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Identifies the caller of each request, and finds the client that acts for that caller.
///
/// Each request is identified separately, because a proxy can mix callers on one connection. With TLS, the gateway's
/// own client only checks callers and reads the status, so no caller gains the gateway's rights.
extension GatewayCore {
    /// How long the check of a caller waits for a leader.
    private static var identityCheckTimeout: Nanoseconds { .seconds(3) }
    /// How many unused clients are examined to make room for a caller.
    private static var evictionCandidates: Int { 64 }
    /// How many idle clients are removed at most in one check of the timeouts.
    private static var idleClientsPerCheck: Int { 1_000 }

    // MARK: Identification

    /// Returns the caller of a request. Returns nil if there is neither TLS nor a credential. The caller is then
    /// anonymous, like the gateway's own client.
    func caller(of request: HTTPRequest, on id: ConnectionID) throws(HTTPError) -> GatewayConnection.Caller? {
        if let secret = try request.credential() {
            guard connections[id.slot].isPrivate else {
                throw HTTPError(
                    .tlsRequired,
                    "others on the network could read the credential: revoke it, and send the next one over TLS")
            }
            return (.credential(try driver.hash(credential: secret)), .credential(secret))
        }
        if case .failure(let error)? = connections[id.slot].certificate, let owner = driver.expiredIdentity(of: id) {
            driver.report(.refused(owner, error.report.message))
        }
        guard let identity = try connections[id.slot].certificate?.get() else { return nil }
        guard settings.isInNode else {
            throw .unauthenticated(
                "a separate gateway cannot act for a certificate: send a credential, or ask a node")
        }
        return (.certificate(identity), .verifiedByMember(identity))
    }

    /// Warns of a certificate that was close to its expiry when the client presented it. Reports it to the driver, and
    /// stores the warning for the responses on this connection.
    mutating func checkCertificate(of id: ConnectionID, presentedAt time: WallTime) {
        guard case .success(let identity)? = connections[id.slot].certificate,
            let warning = connections[id.slot].validity?.warning(about: "certificate", of: identity, at: time)
        else { return }
        let trouble = ClientTrouble.expires(identity, warning)
        connections[id.slot].warning = trouble.warning
        driver.report(trouble)
    }

    /// Records the caller of a connection, and the owner whose shares the connection uses.
    /// - Parameter identity: A verified identity. If it is nil, the caller is the identity in the connection's
    ///   certificate. Without a valid certificate, the connection has no caller.
    mutating func setCaller(_ identity: PresentedIdentity?, of id: ConnectionID) {
        var caller = identity
        if caller == nil, case .success(let identity)? = connections[id.slot].certificate {
            caller = .certificate(identity)
        }
        connections[id.slot].caller = caller
        if let caller {
            connections[id.slot].owner = shares.owner(caller)
        } else {
            connections[id.slot].owner =
                settings.policy.isEncrypted ? shares.owner(address: connections[id.slot].address) : .anonymous
        }
        shares.set(1, of: .connections, in: &connections[id.slot])
    }

    /// Asks the cluster to check a caller. The request continues when the answer arrives. If the owner has used its
    /// share of the checks, defers the request instead.
    mutating func beginCheck(
        of caller: GatewayConnection.Caller, _ access: RequestAccess, _ request: GatewayConnection.Request,
        _ id: ConnectionID, _ now: MonotonicTime
    ) throws(HTTPError) {
        assert(connections[id.slot].callerCheck.isIdle, "a connection checks one caller at a time")
        guard shares.admits(1, of: .checks, for: connections[id.slot].owner) else {
            connections[id.slot].callerCheck = .deferred(request)
            return
        }
        let own = Self.ownClient
        let check = IdentityCheckRequest(caller.identity, needsRights: access == .withRights)
        guard let handle = try? driver[own].checkIdentity(check, timeout: Self.identityCheckTimeout, now: now) else {
            throw HTTPError(.overloaded, "nothing was done: this server is checking too many identities")
        }
        driver.scheduleTurn(of: own)
        clients[own].wait(for: handle, on: id)
        connections[id.slot].callerCheck = .inFlight(
            CallerCheck.InFlight(handle: handle, caller: caller, access: access, request: request))
        shares.set(1, of: .checks, in: &connections[id.slot])
    }

    /// Returns the client that performs a request, given the result of its caller's check. Adds a client if necessary.
    /// - Throws: If the check has failed or has refused the caller, or if there is no room for another client.
    mutating func client(
        for caller: GatewayConnection.Caller, _ access: RequestAccess, after check: RequestResult,
        _ now: MonotonicTime
    ) throws(HTTPError) -> Int {
        guard case .done(.identityStatus(let status)) = check else { throw failedCheckError }
        switch (status, caller.identity) {
        case (.refused, .credential):
            throw .unauthenticated("the credential is wrong, expired or revoked, or its client is blocked")
        case (.refused, .certificate(let identity)): throw .unauthenticated("\(identity) is blocked")
        // The status must also work when a new client could not connect, or has no room.
        case (.accepted, _) where access == .status && driver[Self.ownClient].outage == nil:
            return identities.client(of: caller.identity) ?? (try? addClient(for: caller, now)) ?? Self.ownClient
        case _ where access != .withRights: return Self.ownClient
        case (.withoutRights(let identity), _):
            throw HTTPError(
                .denied,
                "no rule lets \(identity) use leases; \(Right.hold.advice(for: identity.description, prefix: nil))")
        case (.accepted, _):
            if let client = identities.client(of: caller.identity) { return client }
            return try addClient(for: caller, now)
        }
    }

    /// The error for a check that got no answer. It does not pass on the error code of the gateway's own client,
    /// because the caller would think that the code is about its own identity.
    private var failedCheckError: HTTPError {
        if let outage = driver[Self.ownClient].outage { return HTTPError(ErrorReport(outage)) }
        let cause = driver.dialFailure ?? driver[Self.ownClient].unreachableReason.message
        return HTTPError(.notReady, "nothing was done: no leader could check the identity: \(cause)")
    }

    // MARK: Clients

    private mutating func addClient(for caller: GatewayConnection.Caller, _ now: MonotonicTime) throws(HTTPError) -> Int
    {
        if identities.isFull {
            // Evict an unused client, but only one without requests in flight. It could still be cancelling an acquire.
            guard
                let idle = identities.clients(idleFor: .zero, limit: Self.evictionCandidates, now: now).first(where: {
                    driver[$0].activeRequestCount == 0
                })
            else {
                throw HTTPError(.overloaded, "nothing was done: this server has too many identities")
            }
            removeClient(idle, now)
        }
        let core = settings.makeClient(instance: try driver.drawBits(), seed: try driver.drawBits(), now: now)
        if freeClients.isEmpty { clients.append(WaitingConnections()) }
        let client = freeClients.popLast() ?? clients.count - 1
        clients[client] = WaitingConnections()
        driver.start(core, at: client, as: caller.proof)
        identities.add(caller.identity, client: client, now: now)
        return client
    }

    /// Shuts a client down. The next turn completes its requests and closes its channels.
    private mutating func removeClient(_ client: Int, _ now: MonotonicTime) {
        identities.remove(client)
        driver[client].shutDown(now: now)
        driver.scheduleTurn(of: client)
        removedClients.append(client)
    }

    mutating func removeIdleClients(_ now: MonotonicTime) {
        let idle = identities.clients(idleFor: HTTPLimits.identityIdleTime, limit: Self.idleClientsPerCheck, now: now)
        for client in idle { removeClient(client, now) }
    }

    /// Ends the calls and event streams of callers that were blocked, or whose credential was revoked.
    mutating func removeRefusedClients(among used: [Int], _ now: MonotonicTime) {
        for client in used where identities.contains(client) {
            guard let failure = driver[client].identityRefusal else { continue }
            let refusal = HTTPError.unauthenticated(failure.detail)
            clients[client].refusal = refusal
            for case let watch? in clients[client].watches {
                if connections[watch.connection.slot].call == nil {
                    endStream(of: watch.connection, with: refusal.report, now)
                } else {
                    failCall(of: watch.connection, refusal, now)
                    enqueue(watch.connection)
                }
            }
            removeClient(client, now)
        }
    }
}
