internal import LeaseModel
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Requests and responses.
extension GatewayCore {
    /// How many headers and bodies of one connection a turn handles at most. The limit leaves time for the owner's
    /// other connections.
    private static var stepsPerTurn: Int { 16 }

    // MARK: Connections

    /// Reports a new connection.
    /// - Parameter address: The address of the client, as a label. Empty if it has none.
    package mutating func accept(_ id: ConnectionID, from address: String, _ now: MonotonicTime) {
        while connections.count <= id.slot { connections.append(GatewayConnection()) }
        connections[id.slot] = GatewayConnection()
        connections[id.slot].id = id
        connections[id.slot].address = address.isEmpty ? "http" : address
        connections[id.slot].isPrivate = settings.policy.isEncrypted || driver.isPrivate(id)
        connections[id.slot].idleSince = now
        connections[id.slot].lastReadAt = now
        if settings.policy.isEncrypted {
            connections[id.slot].certificate = Result { () throws(HTTPError) in try driver.identity(of: id) }
            (connections[id.slot].validity, connections[id.slot].openedAt) = (driver.validity(of: id), now)
            checkCertificate(of: id, presentedAt: driver.wallTime)
        }
        setCaller(nil, of: id)
        guard connectionCount > settings.maxConnections, !makeRoom(for: id, now) else { return }
        let reason = "this server has \(settings.maxConnections) connections"
        driver.report(.refused((try? connections[id.slot].certificate?.get()) ?? .anonymous, "\(reason) over HTTP"))
        refuse(id, HTTPError(.overloaded, reason, status: .unavailable), now)
    }

    func isCurrent(_ id: ConnectionID) -> Bool {
        id.slot < connections.count && connections[id.slot].id == id
    }

    /// Reports that a client has closed its connection. A release, cancel or save that the client has already sent
    /// still takes effect, even if it is waiting for its turn or for a leader.
    package mutating func handleClose(of id: ConnectionID, unconsumed input: [UInt8], _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        beginLastRequest(in: input, of: id, now)
        let client = connections[id.slot].client
        // Let the holder's writes outlive the connection, unless too many requests are active. The client of the
        // cluster must keep room for one request of each open connection.
        if driver[client].activeRequestCount <= settings.maxConnections {
            connections[id.slot].call?.channel.detachWritesOfHolder(in: driver[client])
        }
        end(id, now)
    }

    /// Begins the request that is left in the input of a closed connection, if it is complete and its caller is known.
    private mutating func beginLastRequest(in input: [UInt8], of id: ConnectionID, _ now: MonotonicTime) {
        connections[id.slot].isAbandoned = true
        var rest = unsafe input.span.bytes
        while isCurrent(id), connections[id.slot].canBegin, connections[id.slot].callerCheck.isIdle, !rest.isEmpty {
            let (consumed, progress) = connections[id.slot].parser.parse(rest)
            rest = rest.extracting(droppingFirst: consumed)
            switch progress {
            case .header(let request): begin((request, isComplete: false), id, now)
            case .request(let request): return begin((request, isComplete: true), id, now)
            case .needsInput, .expectsContinue, .failed: return
            }
        }
    }

    /// Frees the slot of a connection that has ended or is about to be closed, and abandons its request.
    package mutating func end(_ id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        if case .inFlight(let check) = connections[id.slot].callerCheck {
            driver[Self.ownClient].abandon(check.handle, now: now)
            driver.scheduleTurn(of: Self.ownClient)
        }
        endCall(of: id, now)
        let client = connections[id.slot].client
        if connections[id.slot].isCallStreaming { streamCount -= 1 }
        if let stream = connections[id.slot].stream {
            streamCount -= 1
            clients[client].forget(stream.watch)
            driver[client].unwatch(stream.watch, now: now)
            identities.endUse(of: client, now: now)
            driver.scheduleTurn(of: client)
        }
        for resource in GatewayShares.Resource.allCases { release(resource, of: id) }
        connections[id.slot] = GatewayConnection()
    }

    /// Makes a client replace a connection whose certificate expires soon. The connection closes after its next
    /// response, so that no request is interrupted.
    package mutating func retire(_ id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        connections[id.slot].isRetired = true
        // Close a stream now, because it has no next response. Its client resumes after the last event that it has
        // received.
        guard connections[id.slot].stream != nil || connections[id.slot].isCallStreaming else { return }
        end(id, now)
        driver.close(id)
    }

    // MARK: Requests

    /// Reports that a connection has new input.
    /// - Parameter isAbandoned: Whether the client has already closed the connection.
    package mutating func receive(_ id: ConnectionID, isAbandoned: Bool = false, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        connections[id.slot].isAbandoned = isAbandoned
        recordRead(on: id)
        if connections[id.slot].requestBeganAt == nil { connections[id.slot].requestBeganAt = now }
        enqueue(id)
    }

    /// Parses and begins the requests of a connection, until one has to wait for the cluster or for a later turn.
    mutating func continueRequests(of id: ConnectionID, _ now: MonotonicTime) {
        if let page = connections[id.slot].deferredPage.take() {
            shares.charge(work: HTTPLimits.workPerTurn, to: connections[id.slot].owner)
            continueCall(of: id, page.request, page.result, now)
        }
        if let check = connections[id.slot].callerCheck.takeAccepted() {
            let request = check.request
            shares.charge(work: HTTPLimits.workPerStep + request.http.body.count, to: connections[id.slot].owner)
            do throws(HTTPError) {
                // Look the client up again. It may have been removed since the check, to make room for another caller.
                let client = try client(for: check.caller, check.access, after: check.result, now)
                try perform(request, check.access, by: client, id, now)
            } catch { reject(request, error, id, now) }
        }
        for _ in 0..<Self.stepsPerTurn {
            guard isCurrent(id), connections[id.slot].canBegin else { return }
            guard mayContinue(id) else { break }
            shares.charge(work: HTTPLimits.workPerStep, to: connections[id.slot].owner)
            if let request = connections[id.slot].callerCheck.takeDeferred() {
                begin(request, id, now)
                continue
            }
            let progress = driver.parse(id, by: &connections[id.slot].parser)
            shares.charge(work: connections[id.slot].parser.consumedBytes, to: connections[id.slot].owner)
            switch progress {
            case .needsInput:
                let isIdle = connections[id.slot].parser.isBetweenRequests && !driver.hasInput(id)
                if isIdle { connections[id.slot].requestBeganAt = nil }
                return
            case .expectsContinue: driver.send(HTTPResponse.continuation, to: id)
            case .failed(let error): return refuse(id, error, now)
            case .header(let request): begin((request, isComplete: false), id, now)
            case .request(let request): begin((request, isComplete: true), id, now)
            }
        }
        enqueue(id)
    }

    /// Begins a request: identifies its caller, and then performs the request or has the cluster check the caller.
    ///
    /// A request with a body begins twice: before the body is stored, and before it is parsed. The caller may have been
    /// blocked in between.
    private mutating func begin(_ request: GatewayConnection.Request, _ id: ConnectionID, _ now: MonotonicTime) {
        let http = request.http
        connections[id.slot].interface = HTTPInterface(http)
        connections[id.slot].hasBody = http.method != .head
        connections[id.slot].isChunked = http.isVersion11
        connections[id.slot].keepsConnection = http.keepsConnection
        connections[id.slot].allowedOrigin = settings.policy.allowedOrigin(of: http)
        // Charge the owner for the whole request, even if its bytes have arrived over many turns.
        defer {
            if isCurrent(id) { shares.charge(work: http.bytes.count + http.body.count, to: connections[id.slot].owner) }
        }
        if let refusal = connections[id.slot].refusal.take() { return respond(refusal, to: id, now) }
        if http.method == .options, connections[id.slot].allowedOrigin != nil {
            guard request.isComplete else { return connections[id.slot].parser.discardBody() }
            respond(HTTPResponse(""), to: id, now)
            return
        }
        do throws(HTTPError) {
            let access = try RequestAccess(http, policy: settings.policy)
            // Discard the body of a request that needs no rights. Such requests take no body.
            guard request.isComplete || access == .withRights else { return connections[id.slot].parser.discardBody() }
            guard access != .anybody, let caller = try caller(of: http, on: id) else {
                return try perform(request, access, by: Self.ownClient, id, now)
            }
            let client = identities.client(of: caller.identity)
            setCaller(client == nil ? nil : caller.identity, of: id)
            guard access == .withRights, let client else { return try beginCheck(of: caller, access, request, id, now) }
            try perform(request, access, by: client, id, now)
        } catch { reject(request, error, id, now) }
    }

    /// Responds with an error. If the body has not arrived yet, skips it first, because many clients read no response
    /// until they have sent the whole request.
    private mutating func reject(
        _ request: GatewayConnection.Request, _ error: HTTPError, _ id: ConnectionID, _ now: MonotonicTime
    ) {
        guard !request.isComplete else { return respond(error, to: id, now) }
        connections[id.slot].parser.discardBody()
        connections[id.slot].refusal = error
    }

    /// Continues with a request whose caller may make it: makes room for its body, or parses and begins it.
    private mutating func perform(
        _ request: GatewayConnection.Request, _ access: RequestAccess, by client: Int, _ id: ConnectionID,
        _ now: MonotonicTime
    ) throws(HTTPError) {
        guard request.isComplete else {
            return try reserve(connections[id.slot].parser.maxBodyBytes, of: .bodies, for: id)
        }
        shares.set(request.http.body.count, of: .bodies, in: &connections[id.slot])
        let routed = try RoutedRequest(request.http, caller: connections[id.slot].address)
        connections[id.slot].client = client
        connections[id.slot].mayKnowCluster = connections[id.slot].interface == .leasehold && access != .anybody
        if access != .anybody { try admit(routed, on: id, now) }
        if connections[id.slot].isAbandoned, access == .withRights, routed.onlyRenews || request.http.method == .get {
            throw HTTPError(.requestTimeout, "nothing was done: the client has closed its side of the connection")
        }
        switch routed {
        case .leasehold(.ready, _, _):
            if let error = readinessError(now: now) { throw error }
            respond(HTTPResponse("ok\n"), to: id, now)
        case .leasehold(.metrics, _, _): respond(metricsResponse, to: id, now)
        case .leasehold(_, .watch(let scope, let position, let showsContent), _):
            try beginStream(scope, after: position, showsContent: showsContent, request.http, id, now)
        default: try beginCall(routed, request.http, id, now)
        }
    }

    private var metricsResponse: HTTPResponse {
        var page = driver.processMetrics()
        metrics.write(to: &page)
        page.addGauge("leasehold_http_connections", "Open HTTP connections.", connectionCount)
        page.addGauge("leasehold_http_identities", "HTTP identities with channels to the nodes.", identities.count)
        return HTTPResponse(page.text, mediaType: MetricsPage.mediaType)
    }

    // MARK: Responses

    mutating func handle(_ event: ClientEvent, for id: ConnectionID?, _ now: MonotonicTime) {
        switch event.effect {
        case .completed(let handle, let result):
            guard let id, isCurrent(id) else { return }
            if let check = connections[id.slot].callerCheck.takeInFlight(handle) {
                // Free the check's unit of the share. A request that needs no rights keeps the unit until its response,
                // because the gateway's own client performs that request too.
                if check.access == .withRights { release(.checks, of: id) }
                do throws(HTTPError) {
                    _ = try client(for: check.caller, check.access, after: result, now)
                    setCaller(check.caller.identity, of: id)
                    connections[id.slot].callerCheck = .accepted(
                        CallerCheck.Accepted(
                            result: result, caller: check.caller, access: check.access, request: check.request))
                } catch {
                    if error.status == .forbidden {
                        driver.reportRefusal(of: connections[id.slot].address, error.report.message)
                    }
                    reject(check.request, error, id, now)
                }
            } else if connections[id.slot].holdings[.lists].units > 0, connections[id.slot].deferredPage == nil {
                connections[id.slot].deferredPage = (handle, result)
            } else {
                recordResult(result, of: event.client, on: id, now)
                continueCall(of: id, handle, result, now)
            }
            enqueue(id)
        case .watchUpdated(let watch, let update): handle(update, of: watch, by: event.client, now)
        case .dial, .cancelDial, .send, .close, .leaseChanged, .clusterChanged: break
        }
    }

    /// Sends an error in the format of the request's interface.
    mutating func respond(_ error: HTTPError, to id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        if error.status == .unauthorized || error.report.code == .tlsRequired {
            driver.reportRefusal(of: connections[id.slot].address, error.report.message)
        }
        respond(completing(connections[id.slot].interface.response(for: error), for: id), to: id, now)
    }

    /// Sends a response. Returns false if the client is gone.
    @discardableResult
    mutating func respond(_ response: HTTPResponse, to id: ConnectionID, _ now: MonotonicTime) -> Bool {
        guard isCurrent(id) else { return false }
        let keepsConnection = connections[id.slot].keepsConnection && !connections[id.slot].isRetired
        release(.bodies, of: id)
        release(.checks, of: id)
        expirePriority(of: id, now)
        metrics.count(response.status)
        output.removeAll(keepingCapacity: true)
        response.encode(
            into: &output, hasBody: connections[id.slot].hasBody, keepsConnection: keepsConnection,
            allowedOrigin: connections[id.slot].allowedOrigin, time: driver.wallTime)
        let isSent = sendOutput(to: id)
        guard keepsConnection, isSent else {
            end(id, now)
            driver.close(id)
            return isSent
        }
        connections[id.slot].idleSince = now
        connections[id.slot].mayKnowCluster = false
        // Count the next request from now. It may have only just arrived, and an earlier time would overstate how long
        // its lease is valid.
        connections[id.slot].requestBeganAt = driver.hasInput(id) ? now : nil
        return true
    }

    package mutating func refuse(_ id: ConnectionID, _ error: HTTPError, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        connections[id.slot].hasBody = true
        connections[id.slot].keepsConnection = false
        respond(error, to: id, now)
    }
}
