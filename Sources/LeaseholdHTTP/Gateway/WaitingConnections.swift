internal import LeaseholdBase
internal import LeaseholdClientCore

/// The HTTP connections that wait for one client core.
struct WaitingConnections {
    /// The connections that wait for a request. A slot is not enough as a key: the core reuses that of an abandoned
    /// request before its result is handled. Never iterated.
    private var requests: [RequestHandle: ConnectionID] = [:]
    /// The connections that follow a watch, indexed by its slot.
    private(set) var watches: [(handle: WatchHandle, connection: ConnectionID)?] = []
    /// Why the nodes no longer accept the caller, if so.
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

    /// Returns the connection that waits for a result, and forgets that it does. Nil if there is none.
    mutating func takeConnection(waitingFor effect: ClientEffect) -> ConnectionID? {
        guard case .completed(let handle, _) = effect else { return nil }
        return requests.removeValue(forKey: handle)
    }
}
