internal import LeaseholdBase

/// Remembers the results of name lookups between connection attempts.
///
/// A lookup can take longer than a connection attempt, for example if the first name server is down. A result that
/// arrives too late is kept for the next attempt, and a name is never looked up twice at the same time. An address that
/// does not respond uses up the whole attempt, so the next attempt starts with the address after it.
struct AddressCache {
    private struct Entry {
        let endpoint: Endpoint
        /// Whether a lookup is in progress.
        var isLookupPending = false
        /// A result that arrived after the connection attempt had ended.
        var unusedResult: (addresses: [SocketAddress], at: MonotonicTime)?
        /// The result of the last successful lookup, however old.
        var knownAddresses: [SocketAddress]?
        /// The index of the address to try first: the one tried last if it responded, otherwise the one after it.
        var firstAddressIndex = 0
    }

    /// The maximum number of names. Beyond it, the oldest one without a lookup in progress is removed.
    private static var maxEntries: Int { 256 }
    /// The maximum age of an unused result. It is short, so that a node that has moved is found.
    private static var maxResultAge: Nanoseconds { .seconds(60) }

    private var entries: [Entry] = []

    /// Removes and returns the unused result of an earlier lookup, if it is recent enough.
    mutating func takeAddresses(for endpoint: Endpoint, now: MonotonicTime) -> [SocketAddress]? {
        guard let position = index(of: endpoint), let result = entries[position].unusedResult else { return nil }
        entries[position].unusedResult = nil
        return now - result.at <= Self.maxResultAge ? result.addresses : nil
    }

    /// Records the start of a lookup. Returns false if one is already in progress.
    mutating func beginLookup(_ endpoint: Endpoint) -> Bool {
        if let position = index(of: endpoint) {
            defer { entries[position].isLookupPending = true }
            return !entries[position].isLookupPending
        }
        if entries.count >= Self.maxEntries, let oldest = entries.firstIndex(where: { !$0.isLookupPending }) {
            entries.remove(at: oldest)
        }
        entries.append(Entry(endpoint: endpoint, isLookupPending: true))
        return true
    }

    /// Records the end of a lookup, with its result if it has succeeded.
    mutating func endLookup(_ endpoint: Endpoint, found addresses: [SocketAddress]? = nil) {
        guard let position = index(of: endpoint) else { return }
        entries[position].isLookupPending = false
        if let addresses { entries[position].knownAddresses = addresses }
    }

    /// Returns the addresses to use while a name does not resolve.
    func knownAddresses(of endpoint: Endpoint) -> [SocketAddress]? {
        index(of: endpoint).flatMap { entries[$0].knownAddresses }
    }

    /// Stores a result that no connection attempt is waiting for.
    mutating func store(_ addresses: [SocketAddress], for endpoint: Endpoint, now: MonotonicTime) {
        if let position = index(of: endpoint) { entries[position].unusedResult = (addresses, now) }
    }

    /// Returns the index of the address to try first.
    func firstAddressIndex(for endpoint: Endpoint, count: Int) -> Int {
        guard let position = index(of: endpoint), count > 0 else { return 0 }
        return entries[position].firstAddressIndex % count
    }

    /// Records that an address was tried, or that it has responded.
    mutating func recordAttempt(_ endpoint: Endpoint, address: Int, succeeded: Bool) {
        if let position = index(of: endpoint) {
            entries[position].firstAddressIndex = succeeded ? address : address + 1
        }
    }

    private func index(of endpoint: Endpoint) -> Int? { entries.firstIndex { $0.endpoint == endpoint } }
}
