internal import LeaseholdWire

/// The changes of watched leases, in order, without gaps and repetitions.
///
/// The sequence continues after disconnections, failovers and restarts. It ends when the task is cancelled or the
/// client is stopped. Each loop over it starts a new watch at the same position.
public struct WatchEvents: AsyncSequence, Sendable {
    /// An element of a watch.
    public typealias Element = WatchEvent
    /// Thrown if no lease can have the watched name.
    public typealias Failure = LeaseholdError

    let client: LeaseClient
    let scope: WatchScope
    let position: WatchPosition?

    /// Creates an iterator. The watch starts with the first call of `next()`.
    public func makeAsyncIterator() -> Iterator {
        Iterator(client: client, watch: WatchReader(Subscription(scope, after: position), client.thread))
    }

    /// Returns one event after the other.
    public struct Iterator: AsyncIteratorProtocol {
        /// Keeps the client running.
        let client: LeaseClient
        let watch: WatchReader

        /// Waits for the next event. Nil at the end.
        public mutating func next(
            isolation actor: isolated (any Actor)? = #isolation
        ) async throws(LeaseholdError) -> WatchEvent? {
            while !Task.isCancelled {
                switch watch.subscription.next() {
                case .done(let result): return try result.get()
                case .staleness: break
                case .start: client.thread.watch(watch.subscription)
                case .wait: await watch.wait()
                }
            }
            return nil
        }
    }
}

/// Ends a watch when its iterator no longer exists.
final class WatchReader: Sendable {
    let subscription: Subscription
    private let thread: ClientThread

    init(_ subscription: Subscription, _ thread: ClientThread) {
        self.subscription = subscription
        self.thread = thread
    }

    deinit { thread.enqueue(.unwatch(subscription)) }

    /// Waits until there is an event, or until the task is cancelled.
    /// - Parameter isInBackground: The wait is not one of the program.
    func wait(isInBackground: Bool = false) async {
        if !isInBackground { thread.environment?.beginWait() }
        defer { if !isInBackground { thread.environment?.endWait() } }
        await subscription.wait()
    }
}
