package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdWire

/// An HTTP server without its I/O: it reads requests, performs them through clients of the cluster, and responds.
///
/// In each turn the driver reads its sockets, runs the clients, and reads the clock. Then it calls
/// ``handleClientEvents(_:used:_:)``, reports what has happened on the connections of HTTP clients, and calls
/// ``endTurn(_:)``. The next turn begins at ``deadline`` at the latest.
///
/// The clock must be read after the input: a lease is valid from the time at which its request was sent (trap 67).
package struct GatewayCore {
    /// An effect of a client that concerns the gateway, with the index of that client.
    package typealias ClientEvent = (client: Int, effect: ClientEffect)

    let settings: GatewaySettings
    let driver: any GatewayDriver
    var metrics: HTTPMetrics

    /// Indexed by the slot of the connection.
    var connections: [GatewayConnection] = []
    var shares: GatewayShares
    var connectionCount: Int { shares[.connections].used }
    /// The number of calls with ``CallChannel/isBlocking``.
    var blockingCount = 0
    /// The number of connections with an event stream.
    var streamCount = 0
    private var probe = LeaderProbe()
    /// The earliest time of the next search for blocking calls that have waited too long for a leader.
    private var nextBlockingCheck = MonotonicTime.zero
    private var isStopping = false
    /// For each client, the connections that wait for it. Indexed like the clients of the driver.
    var clients = [WaitingConnections()]
    var identities: IdentityTable
    /// Clients that were shut down in this turn. Their last events arrive in the next one.
    var removedClients: [Int] = []
    /// Indices of clients that can be used again.
    var freeClients: [Int] = []
    /// The connections that have requests to continue. Each appears at most once, and may have ended since it was
    /// queued.
    var queue = GatewayQueue()
    /// The connections of holders, which are served first. The driver records here whether it keeps up with them.
    package var holders = HolderPriority()
    var flood = Flood()
    /// The bytes of one response.
    var output: [UInt8] = []

    /// When the timers of calls are checked next.
    var nextTimer = MonotonicTime.never
    private var nextCheck = MonotonicTime.zero
    private var checkCount = 0

    /// The client with the identity of the gateway itself.
    package static var ownClient: Int { 0 }
    /// The limit on the queued output of one connection. It fits the longest response: a list whose values need escape
    /// sequences.
    package static var maxOutputBytes: Int { 16 << 20 }
    /// While a connection has more queued output than this, its next request waits.
    package static var highWatermark: Int { 256 << 10 }
    /// How often timeouts are checked.
    private static var checkInterval: Nanoseconds { .seconds(1) }
    /// After this many checks, event streams get a heartbeat.
    private static var checksPerHeartbeat: Int { 10 }

    /// Creates a gateway, and starts its own client.
    package init(_ settings: GatewaySettings, client: ClientCore, driver: any GatewayDriver) {
        (self.settings, self.driver) = (settings, driver)
        identities = IdentityTable(capacity: settings.maxIdentities)
        shares = GatewayShares(maxConnections: settings.maxConnections, seed: (try? driver.drawBits()) ?? 0)
        metrics = HTTPMetrics(version: settings.version)
        driver.start(client, at: Self.ownClient, as: nil)
    }

    // MARK: The turn

    /// Whether requests wait for a later turn. If so, the driver must send its output before it reads ``deadline``,
    /// because some of these requests wait only for that output to leave.
    package var hasUnfinishedRequests: Bool { !queue.isEmpty }

    /// When the next turn is due.
    package var deadline: MonotonicTime {
        if queue.canContinue(isBlocked: isBlocked) { return .zero }
        let timers = connectionCount > 0 || identities.count > 0 ? min(nextCheck, nextTimer) : .never
        return min(timers, probeDeadline, leaderLossDeadline)
    }

    /// Handles the results of requests and the events of watches.
    ///
    /// Call it first in a turn, before reporting closed connections. A caller that has disconnected in this turn may
    /// have got a lease, which the gateway then has to release.
    /// - Parameter used: The clients that took part in the turn.
    package mutating func handleClientEvents(_ events: [ClientEvent], used: [Int], _ now: MonotonicTime) {
        let finishedClients = exchange(&removedClients, with: [])
        for case (Self.ownClient, .completed(let request, let result)) in events { probe.handle(result, of: request) }
        for event in events { handle(event, for: clients[event.client].takeConnection(waitingFor: event.effect), now) }
        removeRefusedClients(among: used, now)
        freeClients += finishedClients
    }

    /// Handles the timers that are due, and the requests that fit into the turn.
    package mutating func endTurn(_ now: MonotonicTime) {
        reclaimOutput(now)
        if now >= nextTimer { handleTimers(now) }
        serveQueue(now)
        if now >= nextCheck { check(now) }
        if now >= probeDeadline {
            probe.send(through: &driver[Self.ownClient], now: now)
            driver.scheduleTurn(of: Self.ownClient)
        }
        if now >= leaderLossDeadline { endBlockingCalls(now) }
    }

    // MARK: Contact with the leader

    /// Why this server cannot serve requests now. Nil if it can.
    package func readinessError(now: MonotonicTime) -> HTTPError? {
        guard settings.isInNode ? !driver.isNodeReady : !probe.reachesLeader(now: now) else { return nil }
        let message =
            settings.isInNode
            ? "the node is not ready; leasehold node health --ready says why"
            : "this gateway reaches no leader; leasehold status shows which nodes answer"
        return HTTPError(.notReady, message)
    }

    /// When the next probe for the leader is due. A gateway in a node probes only while callers wait or follow events,
    /// because the node already knows whether it is ready.
    private var probeDeadline: MonotonicTime {
        !isStopping && (!settings.isInNode || blockingCount + streamCount > 0) ? probe.deadline : .never
    }

    private var leaderLossDeadline: MonotonicTime {
        guard blockingCount > 0, let since = probe.unansweredSince else { return .never }
        return max(since + HTTPLimits.leaderlessWait, nextBlockingCheck)
    }

    /// Ends the blocking acquires that have waited too long for a leader, so that their callers try another server.
    /// - Complexity: O(connections)
    private mutating func endBlockingCalls(_ now: MonotonicTime) {
        nextBlockingCheck = now + .milliseconds(100)
        for slot in connections.indices {
            guard let id = connections[slot].id, let channel = connections[slot].call?.channel, channel.isBlocking,
                now - channel.context.receivedAt >= HTTPLimits.leaderlessWait
            else { continue }
            continueCall(of: id, .leaderLost, now)
            enqueue(id)
        }
    }

    // MARK: Stopping

    /// Refuses new acquires, and cancels those of waiting callers.
    package mutating func beginStop(_ now: MonotonicTime) {
        isStopping = true
        for client in clients.indices {
            driver[client].stopAcquiring(now: now)
            driver.scheduleTurn(of: client)
        }
    }

    /// Whether a request to the cluster is not complete.
    package var hasRequestsInFlight: Bool { clients.indices.contains { driver[$0].activeRequestCount > 0 } }

    // MARK: Timeouts

    /// Whether the gateway has reached no leader for too long, counting only the time since a stream began at `start`.
    private func isCutOff(since start: MonotonicTime, _ now: MonotonicTime) -> Bool {
        guard let unansweredSince = probe.unansweredSince else { return false }
        return now - max(unansweredSince, start) >= HTTPLimits.leaderlessWait
    }

    /// Runs the periodic checks: removes idle clients, retires connections with expiring certificates, sends
    /// heartbeats, and ends connections that have timed out.
    /// - Complexity: O(connections)
    private mutating func check(_ now: MonotonicTime) {
        nextCheck = now + Self.checkInterval
        checkCount += 1
        let isHeartbeatDue = checkCount % Self.checksPerHeartbeat == 0
        removeIdleClients(now)
        measureOutput()
        findFlood(now)
        let wallTime = driver.wallTime
        for slot in connections.indices {
            guard let id = connections[slot].id else { continue }
            if let validity = connections[slot].validity, validity.isNearEnd(at: wallTime) {
                let age = now - connections[slot].openedAt
                let isReportDue = (checkCount + slot) % Self.checksPerHeartbeat == 0
                if isReportDue { checkCertificate(of: id, presentedAt: wallTime - age) }
                // Only a new connection shows whether the client has renewed its certificate.
                let predatesWarning = !validity.isNearEnd(at: wallTime - age)
                if predatesWarning || age >= ClientTrouble.connectionLifetime { retire(id, now) }
                guard isCurrent(id) else { continue }
            }
            expirePriorityOfFormerCaller(id, now)
            let unreadBytes = driver.queuedBytes(for: id)
            if unreadBytes == 0 || unreadBytes < connections[slot].unreadBytes { connections[slot].lastReadAt = now }
            connections[slot].unreadBytes = unreadBytes
            if now - connections[slot].lastReadAt > HTTPLimits.unreadTime {
                abort(id, now)
                continue
            }
            if let stream = connections[slot].stream, isCutOff(since: stream.beganAt, now) {
                endStream(of: id, with: Self.streamIsCutOff, now)
            } else if connections[slot].isCallStreaming, let start = connections[slot].call?.channel.context.receivedAt,
                isCutOff(since: start, now)
            {
                failCall(of: id, HTTPError(Self.streamIsCutOff), now)
            } else if connections[slot].stream != nil || connections[slot].isCallStreaming {
                if isHeartbeatDue { sendHeartbeat(to: id) }
            } else if !connections[slot].canBegin {
                continue
            } else if let start = connections[slot].requestBeganAt {
                guard now - start > HTTPLimits.requestTime else { continue }
                refuse(id, HTTPError(.requestTimeout, "the request was not complete in time"), now)
            } else if now - connections[slot].idleSince > HTTPLimits.idleTime {
                end(id, now)
                driver.close(id)
            }
        }
    }
}
