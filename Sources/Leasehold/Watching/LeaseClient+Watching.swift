internal import LeaseholdSystem
internal import LeaseholdWire

extension LeaseClient {
    /// Watches one lease.
    ///
    /// ```swift
    /// let status = try await client.get("services/scheduler")
    /// for try await event in client.watch(name: "services/scheduler", after: WatchPosition(status.readPoint)) {
    ///     print(event)
    /// }
    /// ```
    /// - Parameters:
    ///   - name: The name of the lease. The lease need not exist.
    ///   - position: All changes after it are reported. Use the position of an earlier change or of a read. Without
    ///     one, only changes from now on are reported.
    public func watch(name: String, after position: WatchPosition? = nil) -> WatchEvents {
        WatchEvents(client: self, scope: .name(name), position: position)
    }

    /// Watches all leases whose names begin with a prefix.
    ///
    /// ```swift
    /// for try await event in client.watch(prefix: "services/") {
    ///     switch event {
    ///     case .changed(let change): print(change.name, change.kind, change.holder)
    ///     case .resyncRequired: known = try await client.list(prefix: "services/").leases
    ///     @unknown default: break
    ///     }
    /// }
    /// ```
    /// - Parameters:
    ///   - prefix: The beginning of the names, or an empty string for all leases.
    ///   - position: All changes after it are reported. Without one, only changes from now on are reported.
    public func watch(prefix: String, after position: WatchPosition? = nil) -> WatchEvents {
        WatchEvents(client: self, scope: .prefix(prefix), position: position)
    }

    /// Reports the holders of a lease, such as a leader or the members of a service: first the current ones, then every
    /// change.
    ///
    /// ```swift
    /// for try await change in client.observe("services/scheduler") {
    ///     print(change.leader?.valueString ?? "no leader")
    /// }
    /// ```
    public func observe(_ name: String) -> HolderChanges { HolderChanges(client: self, name: name) }
}

extension ClientThread {
    /// Starts a watch, and the thread if necessary.
    func watch(_ subscription: Subscription) {
        if let reason = start() { return subscription.finish(.notDone(reason)) }
        let (isOver, reason) = commandQueue.withLock { queue -> (Bool, LeaseholdError.NotDoneReason?) in
            if case .ended = queue.phase { return (true, nil) }
            if let reason = queue.unavailableReason { return (true, reason) }
            queue.enqueue(.watch(subscription))
            return (false, nil)
        }
        if isOver { subscription.finish(reason.map { .notDone($0) }) }
    }
}
