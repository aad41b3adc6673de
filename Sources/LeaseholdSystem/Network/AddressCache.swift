internal import LeaseholdBase

/// Remembers the results of name lookups between connection attempts.
///
/// A lookup can take longer than a connection attempt, for example if the first name server is down. A result that
/// arrives too late is kept for the next attempt, and a name is never looked up twice at the same time. Each name
/// also has an `AddressRotation`, which decides where the next attempt starts.
struct AddressCache {
    private struct Entry {
        let endpoint: Endpoint
        /// Whether a lookup is in progress.
        var isLookupPending = false
        /// A result that arrived after the connection attempt had ended.
        var unusedResult: (addresses: [SocketAddress], at: MonotonicTime)?
        /// The result of the last successful lookup, however old.
        var knownAddresses: [SocketAddress]?
        /// Whether a lookup has reported that the name has no address.
        var isMissing = false
        var rotation: AddressRotation
    }

    /// The maximum number of names. Beyond it, the oldest one without a lookup in progress is removed.
    private static var maxEntries: Int { 256 }
    /// The maximum age of an unused result. It is short, so that a node that has moved is found.
    private static var maxResultAge: Nanoseconds { .seconds(60) }

    private var entries: [Entry] = []
    /// The seed for the rotations of further names.
    var rotationSeed: UInt64?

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
        entries.append(Entry(endpoint: endpoint, isLookupPending: true, rotation: AddressRotation(seed: rotationSeed)))
        return true
    }

    /// Records the end of a lookup, with its result if it has succeeded.
    mutating func endLookup(_ endpoint: Endpoint, found addresses: [SocketAddress]? = nil) {
        guard let position = index(of: endpoint) else { return }
        entries[position].isLookupPending = false
        if let addresses { entries[position].knownAddresses = addresses }
    }

    /// Records that the name is reported to have no address.
    mutating func recordMissing(_ endpoint: Endpoint) {
        if let position = index(of: endpoint) { entries[position].isMissing = true }
    }

    /// Whether any lookup has found addresses, or has reported that there are none.
    func hasAnswer(for endpoint: Endpoint) -> Bool {
        index(of: endpoint).map { entries[$0].knownAddresses != nil || entries[$0].isMissing } ?? false
    }

    /// Returns the addresses to use while a name does not resolve.
    func knownAddresses(of endpoint: Endpoint) -> [SocketAddress]? {
        index(of: endpoint).flatMap { entries[$0].knownAddresses }
    }

    /// Stores a result that no connection attempt is waiting for.
    mutating func store(_ addresses: [SocketAddress], for endpoint: Endpoint, now: MonotonicTime) {
        if let position = index(of: endpoint) { entries[position].unusedResult = (addresses, now) }
    }

    /// Returns the addresses of a name in the order in which an attempt tries them.
    func sort(_ addresses: [SocketAddress], of endpoint: Endpoint, avoiding occupied: [String]) -> [SocketAddress] {
        guard let position = index(of: endpoint) else { return addresses }
        return entries[position].rotation.order(of: addresses.map { $0.text ?? "" }, avoiding: occupied)
            .map { addresses[$0] }
    }

    /// Records that an address is being tried.
    mutating func recordDial(of address: SocketAddress, for endpoint: Endpoint) {
        if let position = index(of: endpoint) { entries[position].rotation.recordDial(of: address.text ?? "") }
    }

    /// Lets the next attempt start at an address.
    mutating func prefer(_ address: SocketAddress, for endpoint: Endpoint) {
        if let position = index(of: endpoint) { entries[position].rotation.prefer(address.text ?? "") }
    }

    private func index(of endpoint: Endpoint) -> Int? { entries.firstIndex { $0.endpoint == endpoint } }
}
