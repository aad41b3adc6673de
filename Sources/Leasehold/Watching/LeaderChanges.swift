internal import LeaseholdClientCore

/// The holder of an exclusive lease, and its changes: see ``LeaseClient/leaderChanges(of:)``.
///
/// The sequence continues after disconnections and failovers. If the cluster has discarded changes in the meantime, the
/// next element is marked as stale, and the current state follows. The sequence ends when the task is cancelled, or when
/// the client is drained or stopped.
public struct LeaderChanges: AsyncSequence, Sendable {
    /// The holder from some position on.
    public struct Element: Hashable, Sendable {
        /// The holder; nil if there is none.
        public let leader: LeaseHolder?
        /// Whether the answer may be out of date: for three seconds, no node has confirmed it, or changes were
        /// missed. Another element follows when the answer is current again.
        public let isStale: Bool
        /// The position of the change, or of the read that found this state.
        public let position: WatchPosition
    }

    /// Thrown if no lease can have this name.
    public typealias Failure = LeaseholdError

    let client: LeaseClient
    let name: String

    /// Creates an iterator. The first call of `next()` reads the current holder.
    public func makeAsyncIterator() -> Iterator { Iterator(reader: HolderReader(client: client, name: name)) }

    /// Returns one change after the other.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate var reader: HolderReader

        /// Waits for the next change. Nil at the end.
        public mutating func next(
            isolation actor: isolated (any Actor)? = #isolation
        ) async throws(LeaseholdError) -> Element? {
            guard let update = try await reader.next() else { return nil }
            return Element(
                leader: update.observed.holder.map { LeaseHolder($0) }, isStale: update.isStale,
                position: WatchPosition(update.observed.position))
        }
    }
}
