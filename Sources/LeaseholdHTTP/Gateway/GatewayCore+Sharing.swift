internal import LeaseholdBase
internal import LeaseholdWire

/// How callers share the thread, the connections and the memory.
///
/// The owners of connections with input take turns, until each has used its share of the turn. Owners that got nothing go
/// first in the next turn. So the delay of a request depends on the number of other owners, not on their connections or on
/// what they send. Each owner spends its share on the connections of holders first.
extension GatewayCore {
    // MARK: The queue

    /// Lets a connection continue with its requests at the end of the turn, or later.
    mutating func enqueue(_ id: ConnectionID) {
        guard isCurrent(id), !connections[id.slot].isQueued, hasStep(id) else { return }
        connections[id.slot].isQueued = true
        queue.arrivals.append(id)
    }

    private func hasStep(_ id: ConnectionID) -> Bool {
        if connections[id.slot].deferredPage != nil || connections[id.slot].callerCheck.isAccepted { return true }
        return connections[id.slot].canBegin
            && (connections[id.slot].callerCheck.isDeferred || driver.hasInput(id)
                || connections[id.slot].parser.isInBody)
    }

    /// Whether a connection cannot continue even when its turn comes. Either its client must first read the queued
    /// output, or its owner has no room for another check of a caller.
    func isBlocked(_ id: ConnectionID) -> Bool {
        guard isCurrent(id) else { return false }
        if driver.queuedBytes(for: id) > Self.highWatermark { return true }
        return connections[id.slot].callerCheck.isDeferred
            && !shares.admits(1, of: .checks, for: connections[id.slot].owner)
    }

    /// Whether a connection may take a step in this turn.
    func mayContinue(_ id: ConnectionID) -> Bool {
        shares.admits(HTTPLimits.workPerStep, of: .work, for: connections[id.slot].owner) && !isBlocked(id)
    }

    /// Continues the connections in the queue, as far as the work of a turn allows.
    mutating func serveQueue(_ now: MonotonicTime) {
        shares.beginTurn()
        queue.retryBlocked()
        while let id = queue.arrivals.popFirst() {
            guard isCurrent(id) else { continue }
            if isBlocked(id) {
                queue.blocked.append(id)
            } else {
                queue[lane(of: id)].append(id, of: connections[id.slot].owner.account(for: .work))
            }
        }
        // Serve strangers first, but only for an eighth of the turn. Health probes are strangers, and must not starve.
        // The limit keeps an attacker with many addresses from delaying holders.
        serve(.strangers, maxWork: HTTPLimits.workPerTurn / 8, now)
        // In every eighth turn, serve the other connections before those of holders. Otherwise large renewals could use
        // up an owner's share in every turn.
        queue.turnCount += 1
        if queue.turnCount.isMultiple(of: 8) { serve(.others, now) }
        serve(.holders, now)
        serve(.others, now)
        serve(.strangers, now)
        shares.endTurn()
    }

    private func lane(of id: ConnectionID) -> GatewayQueue.Lane {
        if case .stranger = connections[id.slot].owner { return .strangers }
        return holders.includes(id) ? .holders : .others
    }

    private mutating func serve(_ lane: GatewayQueue.Lane, maxWork: Int = .max, _ now: MonotonicTime) {
        defer { queue[lane].resumeOwners() }
        while shares[.work].used < maxWork, let id = queue[lane].first {
            if !isCurrent(id) {
                queue[lane].popFirst()
            } else if isBlocked(id) {
                queue[lane].popFirst()
                queue.blocked.append(id)
            } else if mayContinue(id) {
                queue[lane].popFirst()
                connections[id.slot].isQueued = false
                continueRequests(of: id, now)
            } else if shares.hasWorked(for: connections[id.slot].owner) {
                queue[lane].pauseFirstOwner()
            } else {
                return
            }
        }
    }

    /// Looks for an owner with many connections in the queue. If two checks in a row find the same owner, prepares a
    /// notice for the log that names it.
    /// - Complexity: O(connections)
    mutating func findFlood(_ now: MonotonicTime) {
        let previous = flood.suspect.take()
        guard !queue.isEmpty else { return }
        let waiting = connections.indices.filter { connections[$0].isQueued }.map {
            (slot: $0, owner: connections[$0].owner.account(for: .work))
        }
        var counts = FairShare(capacity: waiting.count)
        for entry in waiting { counts.take(1, for: entry.owner) }
        guard let largest = counts.largestUser, counts.usage(of: largest) >= Flood.minConnections,
            let slot = waiting.first(where: { $0.owner == largest })?.slot
        else { return }
        flood.suspect = largest
        guard largest == previous, now >= flood.nextNotice, settings.policy.isEncrypted else { return }
        let name =
            switch connections[slot].caller {
            case .certificate(let identity)?: "\(identity)"
            case .credential?, nil: "the client"
            }
        flood.nextNotice = now + Flood.noticeInterval
        flood.notice =
            "\(name) at \(connections[slot].address) has requests on "
            + "\(counts.usage(of: largest)) HTTP connections, and has to wait"
    }

    /// Returns the notice for the log that names a throttled caller, and clears it. Nil if there is no notice.
    package mutating func takeThrottledNotice() -> String? { flood.notice.take() }

    /// The state of the search for a caller that floods the gateway.
    struct Flood {
        static var minConnections: Int { 64 }
        static var noticeInterval: Nanoseconds { .seconds(10) }

        var suspect: FairShare.Owner?
        var notice: String?
        var nextNotice = MonotonicTime.zero
    }

    // MARK: Shares

    /// Takes units of a resource for a connection.
    /// - Throws: 429 if its owner has used its share.
    mutating func reserve(_ units: Int, of resource: GatewayShares.Resource, for id: ConnectionID) throws(HTTPError) {
        guard shares.admits(units, of: resource, for: connections[id.slot].owner) else {
            let name =
                switch resource {
                case .streams: "event streams"
                case .bodies: "large requests in progress"
                default: "large responses in progress"
                }
            let caller =
                switch connections[id.slot].caller {
                case .certificate(let identity)?: "\(identity)"
                case .credential?: "the credential"
                case nil: "the server"
                }
            let reason = "\(caller) has too many \(name)"
            driver.reportRefusal(of: connections[id.slot].address, reason)
            throw HTTPError(.overloaded, "nothing was done: \(reason); try again")
        }
        shares.set(units, of: resource, in: &connections[id.slot])
    }

    /// Frees the units of a resource that a connection has taken.
    mutating func release(_ resource: GatewayShares.Resource, of id: ConnectionID) {
        shares.set(0, of: resource, in: &connections[id.slot])
    }

    // MARK: Connections

    /// Makes room for a new connection by closing another one. Otherwise one client could lock out all others and the
    /// health probes.
    ///
    /// It closes the connection that has been idle longest among those of the strangers. If the strangers have at most
    /// a sixteenth of the limit, it chooses among those of the caller with the most connections instead, provided that
    /// this caller has more. Strangers are protected because a client with a credential is a stranger until it is
    /// checked.
    /// - Returns: False if no connection qualifies, and always without TLS.
    /// - Complexity: O(connections)
    mutating func makeRoom(for new: ConnectionID, _ now: MonotonicTime) -> Bool {
        guard settings.policy.isEncrypted else { return false }
        let safeCount = max(1, settings.maxConnections / 16)
        var loser = ConnectionOwner.strangers
        if shares[.connections].usage(of: loser) <= safeCount, let largest = shares[.connections].largestUser,
            shares[.connections].usage(of: largest) > safeCount
        {
            loser = largest
        }
        var (oldest, idleSince) = (ConnectionID?.none, MonotonicTime.never)
        for slot in connections.indices where slot != new.slot && connections[slot].idleSince < idleSince {
            guard let id = connections[slot].id, connections[slot].holdings[.connections].owner == loser else {
                continue
            }
            (oldest, idleSince) = (id, connections[slot].idleSince)
        }
        guard let id = oldest else { return false }
        abort(id, now)
        return true
    }

    /// Closes a connection, and discards its output.
    mutating func abort(_ id: ConnectionID, _ now: MonotonicTime) {
        end(id, now)
        driver.abort(id)
    }

    // MARK: Output

    /// Queues ``output`` for a connection. Returns false if the client is gone.
    @discardableResult
    mutating func sendOutput(to id: ConnectionID) -> Bool {
        let isSent = driver.send(output, to: id)
        shares.charge(work: output.count, to: connections[id.slot].owner)
        shares.set(driver.queuedBytes(for: id), of: .output, in: &connections[id.slot])
        return isSent
    }

    /// Counts the unread output again, because the driver does not report what clients have read.
    /// - Complexity: O(connections)
    mutating func measureOutput() {
        for slot in connections.indices where connections[slot].holdings[.output].units > 0 {
            if let id = connections[slot].id {
                shares.set(driver.queuedBytes(for: id), of: .output, in: &connections[slot])
            }
        }
    }

    /// Above the limit of unread output, closes connections of the owners that have the most, until an eighth is free.
    /// - Complexity: O(n log n) for n connections.
    mutating func reclaimOutput(_ now: MonotonicTime) {
        guard shares[.output].used > HTTPLimits.unreadBytes else { return }
        measureOutput()
        let target = HTTPLimits.unreadBytes - HTTPLimits.unreadBytes / 8
        var candidates: [(slot: Int, ownerBytes: Int)] = []
        for slot in connections.indices {
            let (owner, units) = connections[slot].holdings[.output]
            if units > 0 { candidates.append((slot, shares[.output].usage(of: owner))) }
        }
        candidates.sort { $0.ownerBytes > $1.ownerBytes }
        for (slot, _) in candidates where shares[.output].used > target {
            if let id = connections[slot].id { abort(id, now) }
        }
    }
}
