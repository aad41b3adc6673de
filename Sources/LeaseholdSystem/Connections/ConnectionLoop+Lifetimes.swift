internal import LeaseholdBase

/// A connection ends with the certificate of its other side.
extension ConnectionLoop {
    /// The shortest time between two searches for connections whose action is due.
    private static var lifetimeResolution: Nanoseconds { .milliseconds(100) }

    /// Begins the lifetime of a connection whose handshake is complete.
    mutating func beginLifetime(_ slot: Int, _ session: TLSSession) {
        // Only the side that has dialed can replace a connection.
        let ownEnd = table[slot].dial?.security?.context.validUntil ?? .never
        let lifetime = ConnectionLifetime(
            otherEnd: session.verifiedUntil, ownEnd: ownEnd, now: SystemClocks.wall, &random)
        table[slot].lifetime = lifetime
        nextLifetimeCheck = min(nextLifetimeCheck, lifetime.deadline)
    }

    /// When ``checkLifetimes(_:)`` is due. The wall clock can jump, so a long wait is repeated.
    var lifetimeDeadline: MonotonicTime {
        guard nextLifetimeCheck != .never else { return .never }
        return SystemClocks.monotonic + min(nextLifetimeCheck - SystemClocks.wall, .seconds(60))
    }

    /// Reports the connections that need a replacement, and closes those whose certificate has expired.
    /// - Complexity: O(connections) if any is due.
    mutating func checkLifetimes(_ events: inout [LoopEvent]) {
        let now = SystemClocks.wall
        guard now >= nextLifetimeCheck else { return }
        var next = WallTime.never
        for slot in 0..<table.initializedCount where table[slot].phase == .open {
            switch table[slot].lifetime.takeAction(now: now) {
            case .close: handleClosed(slot, .certificateExpired, &events)
            case .replace: events.append(.expiring(table.id(at: slot)))
            case nil: break
            }
            next = min(next, table[slot].lifetime.deadline)
        }
        nextLifetimeCheck = max(next, now + Self.lifetimeResolution)
    }
}
