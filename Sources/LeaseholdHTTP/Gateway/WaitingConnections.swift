internal import LeaseholdBase
internal import LeaseholdClientCore

/// The HTTP connections that wait for one client core.
struct WaitingConnections {
    /// The connections that wait for a request, indexed by its slot.
    private var requests: [(handle: RequestHandle, connection: ConnectionID)?] = []
    /// The connections that follow a watch, indexed by its slot.
    private(set) var watches: [(handle: WatchHandle, connection: ConnectionID)?] = []
    /// The number of event streams and blocking reads.
    var streamCount = 0
    /// Why the nodes no longer accept the caller, if so.
    var refusal: HTTPError?

    /// Records which connection waits for a request.
    mutating func wait(for handle: RequestHandle, on connection: ConnectionID) {
        while requests.count <= Int(handle.slot) { requests.append(nil) }
        requests[Int(handle.slot)] = (handle, connection)
    }

    /// Records which connection follows a watch.
    mutating func follow(_ watch: WatchHandle, on connection: ConnectionID) {
        while watches.count <= Int(watch.slot) { watches.append(nil) }
        watches[Int(watch.slot)] = (watch, connection)
    }

    /// Records that nobody follows a watch any more.
    mutating func forget(_ watch: WatchHandle) { watches[Int(watch.slot)] = nil }

    /// Returns the connection that waits for a result, and forgets that it does. Nil if there is none.
    mutating func takeConnection(waitingFor effect: ClientEffect) -> ConnectionID? {
        guard case .completed(let handle, _) = effect, Int(handle.slot) < requests.count,
            let waiting = requests[Int(handle.slot)], waiting.handle == handle
        else { return nil }
        requests[Int(handle.slot)] = nil
        return waiting.connection
    }
}
