package import LeaseModel
package import LeaseholdBase

/// The bearer tokens of a cluster, with the hashes of their secrets.
package struct BearerTokenStore: Sendable {
    struct Entry: Sendable {
        var token: BearerToken
        var hash: BearerTokenHash
    }

    private struct Key: Sendable {
        var prefix: UInt64
        var id: BearerTokenID
    }

    /// The tokens, in the order of their IDs.
    private(set) var entries: [Entry] = []
    /// The beginning of each hash with the ID of its token, in ascending order of the beginnings.
    private var keys: [Key] = []
    /// The sum of the hashes of all tokens.
    private(set) var digest: UInt128 = 0

    package var count: Int { entries.count }

    // MARK: Lookup

    /// The token with an ID. Nil if it was revoked, or never existed.
    /// - Complexity: O(log n).
    package subscript(id: BearerTokenID) -> BearerToken? { position(of: id).map { entries[$0].token } }

    /// Returns the token whose secret has this hash.
    /// - Complexity: O(log n).
    package func token(withHash hash: BearerTokenHash) -> BearerToken? {
        for key in keys[firstKey(from: hash.prefix)...] {
            guard key.prefix == hash.prefix else { return nil }
            if let position = position(of: key.id), entries[position].hash == hash { return entries[position].token }
        }
        return nil
    }

    /// Returns the tokens after an ID, up to about this many encoded bytes.
    package func page(after id: BearerTokenID, maxBytes: Int) -> BearerTokenPage {
        var page = BearerTokenPage(tokens: [], hasMore: false)
        var bytes = 0
        for entry in entries[firstPosition(from: id.next)...] {
            guard bytes < maxBytes else {
                page.hasMore = true
                break
            }
            let token = entry.token
            bytes += 27 + token.principal.utf8.count + token.creator.utf8.count + token.note.utf8.count
            page.tokens.append(token)
        }
        return page
    }

    private func position(of id: BearerTokenID) -> Int? {
        let position = firstPosition(from: id)
        return position < entries.count && entries[position].token.id == id ? position : nil
    }

    /// The position of the first token whose ID is not lower.
    private func firstPosition(from id: BearerTokenID) -> Int {
        Self.firstIndex(below: entries.count) { entries[$0].token.id >= id }
    }

    private func firstKey(from prefix: UInt64) -> Int {
        Self.firstIndex(below: keys.count) { keys[$0].prefix >= prefix }
    }

    /// The first index for which a condition is true. It is also true for all later ones.
    private static func firstIndex(below end: Int, where isReached: (Int) -> Bool) -> Int {
        var (low, high) = (0, end)
        while low < high {
            let middle = (low + high) / 2
            if isReached(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }

    // MARK: Changes

    /// Adds a token.
    /// - Returns: False if there are too many, if its ID is not higher than all others, or if its hash is known.
    mutating func add(_ token: BearerToken, hash: BearerTokenHash) -> Bool {
        guard entries.count < Limits.bearerTokens, entries.last.map({ $0.token.id < token.id }) ?? true,
            self.token(withHash: hash) == nil
        else { return false }
        let entry = Entry(token: token, hash: hash)
        entries.append(entry)
        keys.insert(Key(prefix: hash.prefix, id: token.id), at: firstKey(from: hash.prefix))
        digest &+= entry.digest
        return true
    }

    /// Removes a token. Returns whether there was one.
    mutating func remove(_ id: BearerTokenID) -> Bool {
        guard let position = position(of: id) else { return false }
        let entry = entries.remove(at: position)
        keys.removeAll { $0.id == id }
        digest &-= entry.digest
        return true
    }

    /// Removes the tokens that have expired. Returns whether there were any.
    /// - Complexity: O(n log n).
    mutating func removeExpired(at time: WallTime) -> Bool {
        let expired = entries.filter { $0.token.expiresAt <= time }
        guard !expired.isEmpty else { return false }
        for entry in expired { digest &-= entry.digest }
        entries.removeAll { $0.token.expiresAt <= time }
        keys = keys.filter { position(of: $0.id) != nil }
        return true
    }

    mutating func removeAll() { self = BearerTokenStore() }

    /// The invariants that do not hold.
    func violations() -> [String] {
        var violations: [String] = []
        if entries.reduce(0, { $0 &+ $1.digest }) != digest { violations.append("the digest of the tokens is wrong") }
        if keys.count != entries.count || entries.contains(where: { token(withHash: $0.hash) != $0.token }) {
            violations.append("a bearer token is not found by its hash")
        }
        return violations
    }
}

extension BearerTokenStore.Entry {
    fileprivate var digest: UInt128 {
        var bytes: [UInt8] = []
        hash.encode(into: &bytes)
        token.encode(into: &bytes)
        var hash = StateHash(.bearerToken)
        unsafe hash.add(bytes.span.bytes)
        return hash.value
    }
}

struct BearerTokenCapture: Sendable {
    private let store: BearerTokenStore
    private var next = 0

    init(_ store: BearerTokenStore) { self.store = store }

    /// Writes tokens until the limit of this turn is reached. Returns whether all are written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        var bytes: [UInt8] = []
        while next < store.count {
            guard !chunks.hasReachedTurnLimit else { return false }
            bytes.removeAll(keepingCapacity: true)
            let start = SnapshotFormat.beginItem(.bearerToken, in: &bytes)
            store.entries[next].hash.encode(into: &bytes)
            store.entries[next].token.encode(into: &bytes)
            SnapshotFormat.endItem(start, in: &bytes)
            unsafe chunks.add(bytes.span.bytes, to: .settings)
            next += 1
        }
        return true
    }
}

extension SnapshotLoader {
    mutating func readBearerToken(_ body: inout ByteReader) throws {
        let hash = try BearerTokenHash(decoding: &body)
        let token = try BearerToken(decoding: &body)
        guard token.isValid, token.id.rawValue <= machine.appliedIndex.rawValue,
            machine.bearerTokens.add(token, hash: hash)
        else { throw SnapshotItemError("invalid bearer token") }
    }
}
