internal import LeaseholdBase
internal import LeaseholdClientCore

/// The HTTP connections that wait for one client core.
struct WaitingConnections {
    /// The connection that waits for each request. Never iterated.
    ///
    /// The key is the whole handle, because the core reuses the slot of an abandoned request before its result is
    /// handled.
    private var requests: [RequestHandle: ConnectionID] = [:]
    /// The connection that follows each watch, indexed by the slot of the watch.
    private(set) var watches: [(handle: WatchHandle, connection: ConnectionID)?] = []
    /// Why the nodes no longer accept the caller. Nil while they accept it.
    var refusal: HTTPError?
    /// The identity of the caller, once the cluster has confirmed one of its renewals.
    var holder: Identity?

    /// Records which connection waits for a request.
    mutating func wait(for handle: RequestHandle, on connection: ConnectionID) { requests[handle] = connection }

    /// Records which connection follows a watch.
    mutating func follow(_ watch: WatchHandle, on connection: ConnectionID) {
        while watches.count <= Int(watch.slot) { watches.append(nil) }
        watches[Int(watch.slot)] = (watch, connection)
    }

    /// Records that nobody follows a watch any more.
    mutating func forget(_ watch: WatchHandle) { watches[Int(watch.slot)] = nil }

    /// Removes and returns the connection that waits for the result in an effect. Nil if there is no such connection.
    mutating func takeConnection(waitingFor effect: ClientEffect) -> ConnectionID? {
        guard case .completed(let handle, _) = effect else { return nil }
        return requests.removeValue(forKey: handle)
    }
}
