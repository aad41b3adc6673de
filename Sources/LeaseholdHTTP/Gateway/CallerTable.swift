package import LeaseholdBase
package import LeaseholdWire

/// Which client of a gateway acts for which HTTP caller.
///
/// Each caller has a client with connections of its own, so the nodes check its rights. The table knows a client by its
/// index.
package struct CallerTable: Sendable {
    private struct Entry {
        let identity: CallerIdentity
        /// The calls and event streams in progress.
        var useCount = 0
        var lastUsedAt: MonotonicTime
    }

    private let capacity: Int
    /// Indexed by the client.
    private var entries: [Entry?] = []
    /// Never iterated.
    private var clientByIdentity: [CallerIdentity: Int] = [:]

    package init(capacity: Int) { self.capacity = capacity }

    /// The number of callers.
    package var count: Int { clientByIdentity.count }
    /// Whether a caller has to be removed before another one is added.
    package var isFull: Bool { count >= capacity }

    /// The client that acts for a caller, if there is one.
    package func client(of identity: CallerIdentity) -> Int? { clientByIdentity[identity] }

    package func contains(_ client: Int) -> Bool { client < entries.count && entries[client] != nil }

    /// Adds a caller that has no client yet.
    package mutating func add(_ identity: CallerIdentity, client: Int, now: MonotonicTime) {
        while entries.count <= client { entries.append(nil) }
        entries[client] = Entry(identity: identity, lastUsedAt: now)
        clientByIdentity[identity] = client
    }

    package mutating func remove(_ client: Int) {
        if let entry = entries[client].take() { clientByIdentity[entry.identity] = nil }
    }

    /// Records that a call or an event stream begins. Ignores clients without a caller.
    package mutating func beginUse(of client: Int) { if contains(client) { entries[client]?.useCount += 1 } }

    /// Records that a call or an event stream has ended. Ignores clients without a caller.
    package mutating func endUse(of client: Int, now: MonotonicTime) {
        guard contains(client) else { return }
        entries[client]?.useCount -= 1
        entries[client]?.lastUsedAt = now
    }

    /// The clients that have not been used for a duration, the longest idle first.
    /// - Complexity: O(n log n) for n callers.
    package func clients(idleFor duration: Nanoseconds, now: MonotonicTime) -> [Int] {
        var idle: [(since: MonotonicTime, client: Int)] = []
        for (client, entry) in entries.enumerated() {
            guard let entry, entry.useCount == 0, entry.lastUsedAt + duration <= now else { continue }
            idle.append((entry.lastUsedAt, client))
        }
        return idle.sorted(by: <).map(\.client)
    }
}
