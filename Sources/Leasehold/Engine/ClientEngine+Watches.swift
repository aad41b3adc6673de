internal import LeaseholdBase
internal import LeaseholdClientCore

/// Watches: from the core to the tasks that read them.
extension ClientEngine {
    /// A watch of the core, and the subscription that gets its events.
    struct OpenWatch {
        let handle: WatchHandle
        let subscription: Subscription
        /// The state counts as confirmed at this time, without a report of a node.
        let assumedCurrentAt: MonotonicTime
        /// Whether the reader knows that no node confirms its state.
        var isStale: Bool
    }

    /// After this time without a confirmation, the observed state is stale. Nodes report every second.
    private static var stalenessLimit: Nanoseconds { .seconds(3) }

    /// When the state of a watch becomes stale, unless a node confirms it.
    private func staleAt(_ watch: OpenWatch) -> MonotonicTime {
        max(loop.cores[0].confirmedAt(watch.handle), watch.assumedCurrentAt) + Self.stalenessLimit
    }

    /// When the next watch becomes stale.
    var nextStalenessChange: MonotonicTime {
        watches.reduce(.never) { next, watch in
            watch.subscription.reportsStaleness && !watch.isStale ? min(next, staleAt(watch)) : next
        }
    }

    /// Tells the readers that want to know whether a node confirms their state.
    mutating func updateStaleness() {
        guard !watches.isEmpty else { return }
        let now = thread.now
        for index in watches.indices where watches[index].subscription.reportsStaleness {
            let isStale = now >= staleAt(watches[index])
            guard isStale != watches[index].isStale else { continue }
            watches[index].isStale = isStale
            watches[index].subscription.setIsStale(isStale)
        }
    }

    /// Starts a watch at the position of its subscription.
    mutating func watch(_ subscription: Subscription, _ now: MonotonicTime) {
        guard !isDraining else { return subscription.finish(nil) }
        do throws(SubmissionError) {
            let handle = try loop.cores[0].watch(subscription.scope, after: subscription.position, now: now)
            // A watch starts again after its buffer was full. A stale one stays stale until a node confirms it.
            let isStale = subscription.isStale
            watches.append(
                OpenWatch(
                    handle: handle, subscription: subscription, assumedCurrentAt: isStale ? .zero : now,
                    isStale: isStale))
        } catch { subscription.finish(LeaseholdError(error)) }
    }

    /// Ends a watch that has no reader.
    mutating func unwatch(_ subscription: Subscription, _ now: MonotonicTime) {
        guard let index = watches.firstIndex(where: { $0.subscription === subscription }) else { return }
        loop.cores[0].unwatch(watches.remove(at: index).handle, now: now)
    }

    mutating func handleWatchUpdate(_ update: WatchUpdate, of handle: WatchHandle) {
        guard let index = watches.firstIndex(where: { $0.handle == handle }) else { return }
        let subscription = watches[index].subscription
        switch update {
        case .begins(let position, let isResync): subscription.start(after: position, isResync: isResync)
        case .refused(let error):
            watches.remove(at: index)
            subscription.finish(LeaseholdError(error))
        case .events(let range):
            guard !subscription.append(loop.cores[0].watchedEvents[range]) else { return }
            // The buffer is full. The reader starts the watch again when it has caught up.
            watches.remove(at: index)
            loop.cores[0].unwatch(handle, now: thread.now)
            loop.scheduleTurn(of: 0)
        }
    }

    /// Ends all watches.
    /// - Parameter error: Nil if the client drains.
    mutating func endWatches(_ now: MonotonicTime, with error: LeaseholdError? = nil) {
        for watch in watches {
            loop.cores[0].unwatch(watch.handle, now: now)
            watch.subscription.finish(error)
        }
        watches.removeAll()
    }
}
