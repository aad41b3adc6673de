import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Watches, which continue after disconnections, failovers and restarts.
extension ClientCore {
    /// Watches leases until ``unwatch(_:now:)`` is called. Events arrive as ``ClientEffect/watchUpdated(_:_:)``.
    /// - Parameter position: All later events are reported. Without a position, the watch starts with the current
    ///   events.
    package mutating func watch(
        _ scope: WatchScope, after position: EventPosition? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> WatchHandle {
        guard !isShutDown else { throw .shutDown }
        guard watches.count < ClientLimits.watches else { throw .tooManyRequests }
        let byteCount = scope.text.utf8.count
        if !scope.isPrefix, byteCount == 0 { throw .invalid(.nameInvalid) }
        guard byteCount <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        advance(to: now)
        return watches.add(scope, after: position)
    }

    /// Ends a watch. Events from this turn may still be among the effects.
    package mutating func unwatch(_ watch: WatchHandle, now: MonotonicTime) {
        advance(to: now)
        watches.remove(watch, &connections, &context)
    }

    /// Returns up to where a watch has reported all events. Another client can continue from there.
    package func position(of watch: WatchHandle) -> EventPosition? { watches.position(of: watch) }

    /// Returns the time, by this client's clock, up to which a watch is known to have reported everything.
    ///
    /// It advances only while a node serves this very watch, and has sent all its events. It is zero before.
    package func confirmedAt(_ watch: WatchHandle) -> MonotonicTime { watches.confirmedAt(watch) }

    /// The node that serves the watches, while one does.
    package var watchServer: NodeID? { watches.servingEndpoint.flatMap { connections.connectedNode(at: $0) } }
}
