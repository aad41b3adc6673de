package import LeaseholdBase
package import LeaseholdWire

/// Which client of a gateway acts for which identity.
///
/// Each identity has a client with channels of its own, so the nodes check its rights. The table knows a client by its index.
/// All operations take constant time: the unused clients are a linked list, the longest idle first.
package struct IdentityTable: Sendable {
    private struct Entry {
        let identity: PresentedIdentity
        /// The number of calls and event streams in progress.
        var useCount = 0
        var lastUsedAt: MonotonicTime
        /// The neighbors in the list of unused clients.
        var older: Int?
        var newer: Int?
    }

    private let capacity: Int
    /// Indexed by the client.
    private var entries: [Entry?] = []
    /// The index of each identity's client. Never iterated.
    private var clientByIdentity: [PresentedIdentity: Int] = [:]
    private var oldest: Int?
    private var newest: Int?

    package init(capacity: Int) { self.capacity = capacity }

    /// The number of identities.
    package var count: Int { clientByIdentity.count }
    /// Whether an identity has to be removed before another one is added.
    package var isFull: Bool { count >= capacity }

    /// The client that acts for an identity, if there is one.
    package func client(of identity: PresentedIdentity) -> Int? { clientByIdentity[identity] }

    package func contains(_ client: Int) -> Bool { client < entries.count && entries[client] != nil }

    /// Adds an identity that has no client yet.
    package mutating func add(_ identity: PresentedIdentity, client: Int, now: MonotonicTime) {
        while entries.count <= client { entries.append(nil) }
        entries[client] = Entry(identity: identity, lastUsedAt: now)
        clientByIdentity[identity] = client
        link(client)
    }

    package mutating func remove(_ client: Int) {
        if entries[client]?.useCount == 0 { unlink(client) }
        if let entry = entries[client].take() { clientByIdentity[entry.identity] = nil }
    }

    /// Records that a call or an event stream begins. Ignores clients without an identity.
    package mutating func beginUse(of client: Int) {
        guard contains(client) else { return }
        if entries[client]?.useCount == 0 { unlink(client) }
        entries[client]?.useCount += 1
    }

    /// Records that a call or an event stream has ended. Ignores clients without an identity.
    package mutating func endUse(of client: Int, now: MonotonicTime) {
        guard contains(client) else { return }
        entries[client]?.useCount -= 1
        entries[client]?.lastUsedAt = now
        if entries[client]?.useCount == 0 { link(client) }
    }

    /// The clients that have not been used for a duration, the longest idle first.
    /// - Complexity: O(limit).
    package func clients(idleFor duration: Nanoseconds, limit: Int, now: MonotonicTime) -> [Int] {
        var (idle, next) = ([Int](), oldest)
        while idle.count < limit, let client = next, let entry = entries[client], entry.lastUsedAt + duration <= now {
            idle.append(client)
            next = entry.newer
        }
        return idle
    }

    private mutating func link(_ client: Int) {
        entries[client]?.older = newest
        entries[client]?.newer = nil
        if let newest { entries[newest]?.newer = client } else { oldest = client }
        newest = client
    }

    private mutating func unlink(_ client: Int) {
        let (older, newer) = (entries[client]?.older, entries[client]?.newer)
        if let older { entries[older]?.newer = newer } else { oldest = newer }
        if let newer { entries[newer]?.older = older } else { newest = older }
    }
}
