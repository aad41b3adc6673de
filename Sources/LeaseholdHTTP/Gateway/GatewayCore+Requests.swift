package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Requests and responses.
extension GatewayCore {
    /// How many requests of one connection a turn handles. Further ones wait, so that other connections are served.
    private static var requestsPerTurn: Int { 16 }

    // MARK: Connections

    /// Reports a new connection.
    /// - Parameter address: The address of the client, as a label. Empty if it has none.
    package mutating func accept(_ id: ConnectionID, from address: String, _ now: MonotonicTime) {
        while connections.count <= id.slot { connections.append(GatewayConnection()) }
        connections[id.slot] = GatewayConnection()
        connections[id.slot].id = id
        connections[id.slot].address = address.isEmpty ? "http" : address
        connections[id.slot].idleSince = now
        connections[id.slot].lastReadAt = now
        connectionCount += 1
        guard connectionCount > settings.maxConnections, !makeRoom(for: id, now) else { return }
        refuse(
            id,
            HTTPError(
                .unavailable, "too_many_connections", "this server has \(settings.maxConnections) connections"),
            now)
    }

    /// Closes the longest idle connection that has never shown a valid identity. If there is none, closes the longest
    /// idle connection of a caller that uses more than a quarter of the limit. Otherwise one client could lock out all
    /// others and the health probes. Returns false if no connection qualifies, and always without TLS.
    /// - Complexity: O(connections)
    private mutating func makeRoom(for new: ConnectionID, _ now: MonotonicTime) -> Bool {
        guard settings.policy.isEncrypted else { return false }
        let others = connections.indices.filter { connections[$0].id != nil && $0 != new.slot }
        var slotsByCaller: [CallerIdentity?: [Int]] = [:]
        for slot in others { slotsByCaller[connections[slot].caller, default: []].append(slot) }
        let share = settings.maxConnections / 4
        let candidates =
            slotsByCaller[nil] ?? others.compactMap { slotsByCaller[connections[$0].caller] }.first { $0.count > share }
        guard let slot = candidates?.min(by: { connections[$0].idleSince < connections[$1].idleSince }),
            let id = connections[slot].id
        else { return false }
        end(id, now)
        driver.abort(id)
        return true
    }

    func isCurrent(_ id: ConnectionID) -> Bool {
        id.slot < connections.count && connections[id.slot].id == id
    }

    /// Frees the slot of a connection that has ended or is about to be closed, and abandons its request.
    package mutating func end(_ id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        connectionCount -= 1
        if let check = connections[id.slot].check {
            driver[Self.ownClient].abandon(check.handle, now: now)
            driver.scheduleTurn(of: Self.ownClient)
        }
        endCall(of: id, now)
        let client = connections[id.slot].client
        if let stream = connections[id.slot].stream {
            clients[client].forget(stream.watch)
            driver[client].unwatch(stream.watch, now: now)
            releaseStream(of: id)
            callers.endUse(of: client, now: now)
            driver.scheduleTurn(of: client)
        }
        connections[id.slot] = GatewayConnection()
    }

    // MARK: Requests

    /// Reports that a connection has new input.
    package mutating func receive(_ id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        if connections[id.slot].requestBeganAt == nil { connections[id.slot].requestBeganAt = now }
        continueRequests(of: id, now)
    }

    /// Parses and begins the requests of a connection, until one has to wait for the cluster.
    mutating func continueRequests(of id: ConnectionID, _ now: MonotonicTime) {
        for _ in 0..<Self.requestsPerTurn {
            guard isCurrent(id), connections[id.slot].canBegin else { return }
            // A client that does not read its responses gets no further ones.
            if driver.queuedBytes(for: id) > Self.highWatermark { break }
            switch driver.parse(id, by: &connections[id.slot].parser) {
            case .needsInput:
                let isIdle = connections[id.slot].parser.isBetweenRequests && !driver.hasInput(id)
                if isIdle { connections[id.slot].requestBeganAt = nil }
                return
            case .expectsContinue: driver.send(HTTPResponse.continuation, to: id)
            case .failed(let error): return refuse(id, error, now)
            case .request(let request): begin(request, id, now)
            }
        }
        // The remaining requests wait for a later turn, and until the client has read its responses.
        if isCurrent(id), connections[id.slot].canBegin { unfinished.append(id) }
    }

    private mutating func begin(_ request: HTTPRequest, _ id: ConnectionID, _ now: MonotonicTime) {
        connections[id.slot].interface = HTTPInterface(request)
        connections[id.slot].hasBody = request.method != .head
        connections[id.slot].isChunked = request.isVersion11
        connections[id.slot].keepsConnection = request.keepsConnection
        connections[id.slot].allowedOrigin = settings.policy.allowedOrigin(of: request)
        if request.method == .options, connections[id.slot].allowedOrigin != nil {
            respond(HTTPResponse(""), to: id, now)
            return
        }
        do throws(HTTPError) {
            let valid: GatewayConnection.Request = (
                request, try RoutedRequest(request, caller: connections[id.slot].address, policy: settings.policy)
            )
            guard !valid.routed.isPublic, let caller = try caller(of: request, on: id) else {
                return try perform(valid, by: Self.ownClient, id, now)
            }
            guard valid.routed.needsRights, let client = callers.client(of: caller.identity) else {
                return try beginCheck(of: caller, for: valid, id, now)
            }
            connections[id.slot].caller = caller.identity
            try perform(valid, by: client, id, now)
        } catch { respond(error, to: id, now) }
    }

    private mutating func perform(
        _ request: GatewayConnection.Request, by client: Int, _ id: ConnectionID, _ now: MonotonicTime
    ) throws(HTTPError) {
        connections[id.slot].client = client
        connections[id.slot].mayKnowCluster = connections[id.slot].interface == .leasehold && !request.routed.isPublic
        switch request.routed {
        case .leasehold(.ready, _, _):
            if let error = readinessError(now: now) { throw error }
            respond(HTTPResponse("ok\n"), to: id, now)
        case .leasehold(.metrics, _, _): respond(metricsResponse, to: id, now)
        case .leasehold(_, .watch(let scope, let position, let showsContent), _):
            try beginStream(scope, after: position, showsContent: showsContent, request.http, id, now)
        default: try beginCall(request, id, now)
        }
    }

    private var metricsResponse: HTTPResponse {
        var page = driver.processMetrics()
        metrics.write(to: &page)
        page.addGauge("leasehold_http_connections", "Open HTTP connections.", connectionCount)
        page.addGauge("leasehold_http_callers", "HTTP identities with connections to the nodes.", callers.count)
        return HTTPResponse(page.text, mediaType: MetricsPage.mediaType)
    }

    // MARK: Responses

    mutating func handle(_ event: ClientEvent, for id: ConnectionID?, _ now: MonotonicTime) {
        switch event.effect {
        case .completed(let handle, let result):
            guard let id, isCurrent(id) else { return }
            if connections[id.slot].check?.handle == handle, let check = connections[id.slot].check.take() {
                do throws(HTTPError) {
                    let client = try client(for: check.caller, check.request.routed, after: result, now)
                    connections[id.slot].caller = check.caller.identity
                    try perform(check.request, by: client, id, now)
                } catch {
                    if error.status == .forbidden {
                        driver.reportRefusal(of: connections[id.slot].address, error.report.message)
                    }
                    respond(error, to: id, now)
                }
            } else {
                continueCall(of: id, handle, result, now)
            }
            continueRequests(of: id, now)
        case .watchUpdated(let watch, let update): handle(update, of: watch, by: event.client, now)
        case .dial, .cancelDial, .send, .close, .leaseChanged, .clusterChanged: break
        }
    }

    /// Sends an error in the format of the request's interface.
    mutating func respond(_ error: HTTPError, to id: ConnectionID, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        if error.status == .unauthorized || error.report.code == "tls_required" {
            driver.reportRefusal(of: connections[id.slot].address, error.report.message)
        }
        respond(completing(connections[id.slot].interface.response(for: error), for: id), to: id, now)
    }

    /// Sends a response. Returns false if the client is gone.
    @discardableResult
    mutating func respond(_ response: HTTPResponse, to id: ConnectionID, _ now: MonotonicTime) -> Bool {
        guard isCurrent(id) else { return false }
        let connection = connections[id.slot]
        metrics.count(response.status)
        output.removeAll(keepingCapacity: true)
        response.encode(
            into: &output, hasBody: connection.hasBody, keepsConnection: connection.keepsConnection,
            allowedOrigin: connection.allowedOrigin, time: driver.wallTime)
        let isSent = driver.send(output, to: id)
        guard connection.keepsConnection, isSent else {
            end(id, now)
            driver.close(id)
            return isSent
        }
        connections[id.slot].idleSince = now
        connections[id.slot].mayKnowCluster = false
        // The next request may have only just arrived. An earlier start time would overstate how long its lease is
        // valid.
        connections[id.slot].requestBeganAt = driver.hasInput(id) ? now : nil
        return true
    }

    /// Sends an error, and closes the connection.
    package mutating func refuse(_ id: ConnectionID, _ error: HTTPError, _ now: MonotonicTime) {
        guard isCurrent(id) else { return }
        connections[id.slot].hasBody = true
        connections[id.slot].keepsConnection = false
        respond(error, to: id, now)
    }
}
