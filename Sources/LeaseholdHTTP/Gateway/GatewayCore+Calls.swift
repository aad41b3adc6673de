internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Calls: requests that wait for the cluster.
extension GatewayCore {
    /// The shortest time between two searches for calls whose timers have ended.
    private static var timerResolution: Nanoseconds { .milliseconds(50) }

    /// How many calls may collect pages at once. Each can take 8 MiB.
    private static var maxCollectingCalls: Int { 16 }
    /// A response of this size is sent only while all clients together have less than ``maxUnreadTotal`` to read.
    private static var largeResponseBytes: Int { 64 << 10 }
    private static var maxUnreadTotal: Int { 128 << 20 }

    private static var tooManyLargeReads: HTTPError {
        HTTPError(.tooManyRequests, "overloaded", "this server has too many large responses in progress; try again")
    }

    /// Begins the call of a request.
    mutating func beginCall(_ valid: GatewayConnection.Request, _ id: ConnectionID, _ now: MonotonicTime)
        throws(HTTPError)
    {
        let request = valid.routed
        var context = CallContext(
            receivedAt: connections[id.slot].requestBeganAt ?? now, endpoints: settings.endpointList,
            timeout: settings.requestTimeout, describe: settings.describe)
        context.wallTime = driver.wallTime
        if case .kubernetes(.write) = request, isOfOneClient(valid.http) {
            context.holderWrites = connections[id.slot].holderWrites
        }
        if request.needsNonce { context.nonce = UInt128(try driver.drawBits()) << 64 | UInt128(try driver.drawBits()) }
        if request.usesWatch { try reserveStream(for: id) }
        connections[id.slot].call = request.makeCall(context)
        if connections[id.slot].call?.channel.isBlocking == true { blockingCount += 1 }
        callers.beginUse(of: connections[id.slot].client)
        continueCall(of: id, .begin, now)
    }

    /// Whether the connection of a request belongs to one client. Only the operator knows: many proxies share their
    /// connections among clients, and add no field that says so.
    private func isOfOneClient(_ request: HTTPRequest) -> Bool {
        #if PLANTED_BUGS
        if planted(.connectionTrustedBehindProxy) { return !request.isForwarded }
        #endif
        return settings.isDirect && !request.isForwarded
    }

    /// Passes the result of a request to its call.
    mutating func continueCall(
        of id: ConnectionID, _ request: RequestHandle, _ result: RequestResult, _ now: MonotonicTime
    ) {
        // An abandoned request completes too, possibly after the connection has begun another call.
        guard connections[id.slot].call?.channel.pending.contains(request) == true else { return }
        connections[id.slot].call?.channel.complete(request)
        switch (result, clients[connections[id.slot].client].refusal) {
        case (.notDone, let refusal?): failCall(of: id, refusal, now)
        case (.unknown, let refusal?):
            let message =
                "\(refusal.report.message); a request in flight may still take effect, until its TTL has passed"
            failCall(of: id, .unauthenticated(message), now)
        case (.done(let answer), _) where answer.hasMorePages:
            continueCall(of: id, .result(result), now)
            // A call that has asked for a further page keeps the earlier ones, unless it streams them.
            guard isCurrent(id), connections[id.slot].call?.channel.pending.isEmpty == false,
                !connections[id.slot].isCallStreaming
            else { return }
            if !beginCollecting(for: id) { failCall(of: id, Self.tooManyLargeReads, now) }
        default: continueCall(of: id, .result(result), now)
        }
    }

    /// Counts a call that reads further pages. Returns false if there are too many.
    /// - Complexity: O(connections)
    private mutating func beginCollecting(for id: ConnectionID) -> Bool {
        if connections[id.slot].isCollecting { return true }
        guard connections.indices.count(where: { connections[$0].isCollecting }) < Self.maxCollectingCalls else {
            return false
        }
        connections[id.slot].isCollecting = true
        return true
    }

    /// Why there is no memory for a response, or nil.
    /// - Complexity: O(connections) for a large response.
    private func sizeError(of response: HTTPResponse) -> HTTPError? {
        guard response.body.count > Self.largeResponseBytes else { return nil }
        guard response.body.count < Self.maxOutputBytes - 2 * Self.highWatermark else {
            return HTTPError(.badRequest, "usage", "the response would be too long: ask for less")
        }
        var unread = 0
        for slot in connections.indices {
            if let id = connections[slot].id { unread += driver.queuedBytes(for: id) }
        }
        return unread < Self.maxUnreadTotal ? nil : Self.tooManyLargeReads
    }

    /// Lets a call take a step, and sends what it produces.
    mutating func continueCall(of id: ConnectionID, _ event: CallEvent, _ now: MonotonicTime) {
        guard var call = connections[id.slot].call.take() else { return }
        let (client, before) = (connections[id.slot].client, call.channel)
        let step: Result<CallStep, HTTPError>
        do throws(HTTPError) { step = .success(try call.handle(event, &driver[client], now: now)) } catch {
            step = .failure(error)
        }
        driver.scheduleTurn(of: client)
        for request in call.channel.pending where !before.pending.contains(request) {
            clients[client].wait(for: request, on: id)
        }
        if call.channel.watch != before.watch {
            if let watch = before.watch { clients[client].forget(watch) }
            if let watch = call.channel.watch { clients[client].follow(watch, on: id) }
        }
        nextTimer = min(nextTimer, call.channel.timer)
        connections[id.slot].call = call
        if call.channel.pending.isEmpty { connections[id.slot].isCollecting = false }
        switch step {
        case .success(.wait): break
        case .success(.respond(let response)):
            // Only reads have large responses, so nothing has to be undone.
            if let error = sizeError(of: response) { return failCall(of: id, error, now) }
            endCall(of: id, now)
            if !respond(completing(response, for: id), to: id, now) { call.undo(&driver[client], now: now) }
        case .success(.stream(let lines, let isLast)): send(lines, isLast: isLast, to: id, now)
        case .failure(let error): failCall(of: id, error, now)
        }
    }

    /// Adds the fields that every call of the JSON API responds with.
    func completing(_ response: HTTPResponse, for id: ConnectionID) -> HTTPResponse {
        var response = response
        if connections[id.slot].mayKnowCluster { response.addClusterFields(of: driver[connections[id.slot].client]) }
        return response
    }

    /// Ends a call with an error: as its response, or as the last line of its stream.
    mutating func failCall(of id: ConnectionID, _ error: HTTPError, _ now: MonotonicTime) {
        if connections[id.slot].isCallStreaming {
            return send(connections[id.slot].interface.lastLine(for: error), isLast: true, to: id, now)
        }
        endCall(of: id, now)
        respond(error, to: id, now)
    }

    /// Ends the call of a connection, if it has one. An acquire in flight is cancelled.
    mutating func endCall(of id: ConnectionID, _ now: MonotonicTime) {
        guard var call = connections[id.slot].call.take() else { return }
        let client = connections[id.slot].client
        if let watch = call.channel.watch { clients[client].forget(watch) }
        call.channel.close(&driver[client], now: now)
        if let writes = call.channel.context.holderWrites { connections[id.slot].holderWrites = writes }
        if call.channel.isBlocking { blockingCount -= 1 }
        releaseStream(of: id)
        connections[id.slot].isCollecting = false
        callers.endUse(of: client, now: now)
        driver.scheduleTurn(of: client)
    }

    /// Sends the next lines of a call's stream. The connection ends with the stream.
    private mutating func send(_ lines: String, isLast: Bool, to id: ConnectionID, _ now: MonotonicTime) {
        let (format, isChunked) = (HTTPEventStream.jsonValues, connections[id.slot].isChunked)
        output.removeAll(keepingCapacity: true)
        if !connections[id.slot].isCallStreaming {
            connections[id.slot].isCallStreaming = true
            encodeStreamHead(format, for: id)
        }
        format.encode(lines: lines, isLast: isLast, into: &output, isChunked: isChunked)
        sendToStream(id, now)
        guard isLast, isCurrent(id) else { return }
        end(id, now)
        driver.close(id)
    }

    /// Continues the calls whose timers have ended.
    /// - Complexity: O(connections)
    mutating func handleTimers(_ now: MonotonicTime) {
        nextTimer = .never
        for slot in connections.indices {
            guard let id = connections[slot].id, let timer = connections[slot].call?.channel.timer else { continue }
            guard timer <= now else {
                nextTimer = min(nextTimer, timer)
                continue
            }
            connections[slot].call?.channel.timer = .never
            continueCall(of: id, .timer, now)
            continueRequests(of: id, now)
        }
        nextTimer = max(nextTimer, now + Self.timerResolution)
    }
}

extension RequestAnswer {
    /// Whether this is a page of a list that continues.
    fileprivate var hasMorePages: Bool {
        switch self {
        case .records(let response): response.page.hasMore
        case .page(let response): response.page.hasMore
        default: false
        }
    }
}
