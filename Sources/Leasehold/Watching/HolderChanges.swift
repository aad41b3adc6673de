internal import LeaseModel
internal import LeaseholdClientCore

/// The holders of a lease, and their changes: see ``LeaseClient/observe(_:)``.
///
/// The sequence continues after disconnections and failovers. If the cluster has discarded changes in the meantime, the
/// next element is marked as stale, and the current state follows. The sequence ends when the task is cancelled, or when
/// the client is drained or stopped.
public struct HolderChanges: AsyncSequence, Sendable {
    /// The holders from some position on.
    public struct Element: Hashable, Sendable {
        /// All holders, in the order of their tokens; at most 1,000.
        public let holders: [LeaseHolder]
        /// The holder of an exclusive lease; nil if there is none.
        public var leader: LeaseHolder? { holders.first }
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

    /// Follows the changes in the background, so that the latest holders are always at hand.
    /// - Throws: `.refused(.nameInvalid)` if no lease can have this name.
    public func cached() throws(LeaseholdError) -> LeaseObservation {
        guard (1...Limits.nameBytes).contains(name.utf8.count) else { throw .refused(.nameInvalid) }
        return LeaseObservation(name, client: client)
    }

    /// Creates an iterator. The first call of `next()` reads the current holders.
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
                holders: update.observed.holders.map { LeaseHolder($0) }.sorted { $0.token < $1.token },
                isStale: update.isStale,
                position: WatchPosition(update.observed.position))
        }
    }
}
