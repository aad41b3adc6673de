internal import LeaseholdBase

/// Client requests that this follower has forwarded to the leader, until their responses arrive.
///
/// Each request is sent once, to one leader, over one connection. It leaves the table when the response arrives, when
/// that connection ends, when another node leads, or when the client's timeout has passed.
struct ForwardedRequests: Sendable {
    /// The leader, and the connection to it.
    struct Route: Hashable, Sendable {
        var leader: NodeID
        var connection: ConnectionID
    }

    struct Request: Sendable {
        /// The client that waits for the response.
        var requester: Requester
        /// Where the request was sent.
        var route: Route
        /// When the client stops waiting.
        var expiresAt: MonotonicTime
        /// The estimated size of the request and its response.
        var ticket: Admission.Ticket
        /// Whether the leader responds even after it has lost its leadership. True for leadership transfers.
        var outlivesLeadership: Bool
    }

    private struct Entry: Sendable {
        var correlation: CorrelationID
        var request: Request
    }

    private var entries: [Entry?] = []
    private var freeSlots: [Int] = []
    private var sentCount: UInt64 = 0
    /// The number of requests without a response.
    private(set) var count = 0
    /// The current route when the table was last checked.
    private var checkedRoute: Route?
    private(set) var nextCheck = MonotonicTime.never
    /// Whether some requests were sent over another route than the current one.
    private var hasOtherRoutes = false

    /// The shortest time between two searches for expired requests.
    private static let checkInterval = Nanoseconds.milliseconds(100)

    // MARK: Requests

    /// Adds a request.
    /// - Returns: The number that its response will have. Numbers are never reused (trap 21).
    /// - Complexity: O(1).
    mutating func add(_ request: Request) -> CorrelationID {
        let slot = freeSlots.popLast() ?? entries.count
        if slot == entries.count { entries.append(nil) }
        sentCount += 1
        let correlation = CorrelationID(sentCount << 16 | UInt64(slot))
        entries[slot] = Entry(correlation: correlation, request: request)
        count += 1
        nextCheck = min(nextCheck, request.expiresAt)
        if request.route != checkedRoute { hasOtherRoutes = true }
        return correlation
    }

    /// Removes the request that a response belongs to.
    /// - Returns: `nil` if the request has left the table before.
    /// - Complexity: O(1).
    mutating func remove(_ correlation: CorrelationID, answeredOn connection: ConnectionID) -> Request? {
        let slot = Int(correlation.rawValue & 0xFFFF)
        guard slot < entries.count, let entry = entries[slot], entry.correlation == correlation,
            entry.request.route.connection == connection
        else { return nil }
        free(slot)
        return entry.request
    }

    /// Removes the requests that will get no response.
    /// - Parameters:
    ///   - route: The current route, `nil` without a leader or a connection to it.
    ///   - isOpen: Whether a connection to another node is still open.
    /// - Complexity: O(1) while nothing has changed or expired, otherwise O(requests).
    mutating func removeLost(route: Route?, now: MonotonicTime, isOpen: (ConnectionID) -> Bool) -> [Request] {
        guard count > 0, route != checkedRoute || hasOtherRoutes || now >= nextCheck else { return [] }
        (checkedRoute, nextCheck, hasOtherRoutes) = (route, .never, false)
        var lost: [Request] = []
        for slot in entries.indices {
            guard let request = entries[slot]?.request else { continue }
            let isCurrent = request.route == route
            if now >= request.expiresAt || !isOpen(request.route.connection)
                || !isCurrent && !request.outlivesLeadership
            {
                free(slot)
                lost.append(request)
            } else {
                if !isCurrent { hasOtherRoutes = true }
                nextCheck = min(nextCheck, max(request.expiresAt, now + Self.checkInterval))
            }
        }
        return lost
    }

    private mutating func free(_ slot: Int) {
        entries[slot] = nil
        freeSlots.append(slot)
        count -= 1
    }

    /// The invariants that do not hold. O(1).
    func violations() -> [String] {
        var found: [String] = []
        if count > ReplicaLimits.forwardedRequests { found.append("\(count) requests are forwarded") }
        if count + freeSlots.count != entries.count { found.append("slots of forwarded requests are lost") }
        return found
    }
}
