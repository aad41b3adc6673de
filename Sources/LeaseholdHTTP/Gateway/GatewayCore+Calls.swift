internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Calls: requests that wait for the cluster.
extension GatewayCore {
    /// The shortest time between two searches for calls whose timers have ended.
    private static var timerResolution: Nanoseconds { .milliseconds(50) }

    /// The size above which a response needs room in its caller's share of the unread output.
    private static var largeResponseBytes: Int { 64 << 10 }

    mutating func beginCall(_ request: RoutedRequest, _ http: HTTPRequest, _ id: ConnectionID, _ now: MonotonicTime)
        throws(HTTPError)
    {
        var context = CallContext(
            receivedAt: connections[id.slot].requestBeganAt ?? now,
            timeout: settings.requestTimeout)

        context.wallTime = driver.wallTime
        if let last = connections[id.slot].lastWaiter.take(), last.client == connections[id.slot].client,
            last.owner == connections[id.slot].owner
        {
            context.previousWaiter = last.waiter
        }
        if case .kubernetes(.write) = request {
            context.lastRenewal = connections[id.slot].lastRenewal
            if isOfOneClient(http) { context.holderWrites = connections[id.slot].holderWrites }
        }
        if case .leasehold(_, .status, _) = request, connections[id.slot].client == Self.ownClient {
            context.hasRightsOfServer = try caller(of: http, on: id) != nil
        }
        if request.needsNonce { context.nonce = UInt128(try driver.drawBits()) << 64 | UInt128(try driver.drawBits()) }
        if request.usesWatch { try reserve(1, of: .streams, for: id) }
        connections[id.slot].call = request.makeCall(context)
        if connections[id.slot].call?.channel.isBlocking == true { blockingCount += 1 }
        identities.beginUse(of: connections[id.slot].client)
        continueCall(of: id, .begin, now)
    }

    /// Whether the connection of a request belongs to one client. The operator has to configure that, because many
    /// proxies share their connections among clients and add no header that says so.
    private func isOfOneClient(_ request: HTTPRequest) -> Bool {
        return settings.isDirect && !request.isForwarded
    }

    /// Passes the result of a request to its call.
    mutating func continueCall(
        of id: ConnectionID, _ request: RequestHandle, _ result: RequestResult, _ now: MonotonicTime
    ) {
        // Ignore a result that the current call does not wait for. An abandoned request completes too, possibly after
        // the connection has begun another call.
        guard connections[id.slot].call?.channel.pending.contains(request) == true else { return }
        connections[id.slot].call?.channel.complete(request)
        switch (result, clients[connections[id.slot].client].refusal) {
        case (.notDone, let refusal?): failCall(of: id, refusal, now)
        case (.unknown, let refusal?):
            let message =
                "\(refusal.report.message); a request in flight may still take effect, until its TTL has passed"
            failCall(of: id, .unauthenticated(message), now)
        case (.done(let answer), _) where answer.hasMorePages && connections[id.slot].call?.collectsPages == true:
            continueCall(of: id, .result(result), now)
            // Reserve memory for a call that has asked for a further page. It keeps the earlier pages, unless it
            // streams them.
            guard isCurrent(id), connections[id.slot].call?.channel.pending.isEmpty == false,
                !connections[id.slot].isCallStreaming, connections[id.slot].holdings[.lists].units == 0
            else { return }
            do throws(HTTPError) { try reserve(1, of: .lists, for: id) } catch { failCall(of: id, error, now) }
        default: continueCall(of: id, .result(result), now)
        }
    }

    /// Makes room for a large response.
    /// - Complexity: O(connections) near the limit.
    private mutating func reserveOutput(for response: HTTPResponse, to id: ConnectionID) throws(HTTPError) {
        guard response.body.count > Self.largeResponseBytes else { return }
        guard response.body.count < Self.maxOutputBytes - 2 * Self.highWatermark else {
            throw HTTPError(.usage, "the response would be too long: ask for less")
        }
        if !shares.admits(response.body.count, of: .output, for: connections[id.slot].owner) { measureOutput() }
        try reserve(response.body.count, of: .output, for: id)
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
        let after = call.channel
        for request in after.pending where !before.pending.contains(request) {
            clients[client].wait(for: request, on: id)
        }
        if after.watch != before.watch {
            if let watch = before.watch { clients[client].forget(watch) }
            if let watch = after.watch { clients[client].follow(watch, on: id) }
        }
        nextTimer = min(nextTimer, after.timer)
        connections[id.slot].call = call
        if after.pending.isEmpty { release(.lists, of: id) }
        switch step {
        case .success(.wait): break
        case .success(.respond(let response)):
            // Fail the call if there is no room for its response. Only reads have large responses, so nothing has to be
            // undone.
            do throws(HTTPError) { try reserveOutput(for: response, to: id) } catch {
                return failCall(of: id, error, now)
            }
            endCall(of: id, now)
            if !respond(completing(response, for: id), to: id, now) { call.undo(&driver[client], now: now) }
        case .success(.stream(let lines, let isLast)): send(lines, isLast: isLast, to: id, now)
        case .failure(let error): failCall(of: id, error, now)
        }
    }

    /// Adds the fields that every call of the JSON API responds with.
    func completing(_ response: HTTPResponse, for id: ConnectionID) -> HTTPResponse {
        var response = response
        guard connections[id.slot].mayKnowCluster else { return response }
        let client = connections[id.slot].client
        response.addClusterFields(of: &driver[client])
        // A busy library looks for the leader among its endpoints. A separate gateway has no role, so its callers stay.
        if settings.isInNode {
            let isLeader = driver[client].isFirstNodeLeader && !response.reportsNoLeader
            response.fields.append(("Leasehold-Role", isLeader ? "leader" : "follower"))
        }
        // Do not pass on a warning for the gateway's own client. It concerns the gateway's identity, not the caller's.
        if let warning = connections[id.slot].warning ?? (client == Self.ownClient ? nil : driver[client].warning) {
            let ascii = warning.utf8.map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }
            response.fields.append(("Leasehold-Warning", String(decoding: ascii, as: UTF8.self)))
        }
        return response
    }

    /// Ends a call with an error: as its response, or as the last line of its stream.
    mutating func failCall(of id: ConnectionID, _ error: HTTPError, _ now: MonotonicTime) {
        var error = error
        if error.report.code == .unreachable, connections[id.slot].mayKnowCluster, let cause = driver.dialFailure {
            error = HTTPError(.unreachable, "\(error.report.message); \(cause)", status: error.status)
        }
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
        if let renewal = call.channel.context.lastRenewal { connections[id.slot].lastRenewal = renewal }
        if let waiter = call.channel.context.reportedWaiter {
            connections[id.slot].lastWaiter = (waiter, client, connections[id.slot].owner)
        }
        if call.channel.isBlocking { blockingCount -= 1 }
        release(.streams, of: id)
        release(.lists, of: id)
        connections[id.slot].deferredPage = nil
        identities.endUse(of: client, now: now)
        driver.scheduleTurn(of: client)
    }

    /// Sends the next lines of a call's stream. The connection ends with the stream.
    private mutating func send(_ lines: String, isLast: Bool, to id: ConnectionID, _ now: MonotonicTime) {
        let (format, isChunked) = (HTTPEventStream.jsonValues, connections[id.slot].isChunked)
        output.removeAll(keepingCapacity: true)
        if !connections[id.slot].isCallStreaming {
            connections[id.slot].isCallStreaming = true
            streamCount += 1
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
            enqueue(id)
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
        case .jobs(let response): response.page.hasMore
        default: false
        }
    }
}
