package import LeaseModel
package import LeaseholdBase

/// The credentials of a cluster, with the hashes of their secrets.
package struct CredentialStore: Sendable {
    struct Entry: Sendable {
        var credential: Credential
        var hash: CredentialHash
    }

    private struct Key: Sendable {
        var prefix: UInt64
        var id: CredentialID
    }

    /// The credentials, in the order of their IDs.
    private(set) var entries: [Entry] = []
    /// The beginning of each hash with the ID of its credential, in ascending order of the beginnings.
    private var keys: [Key] = []
    /// The sum of the hashes of all credentials.
    private(set) var digest: UInt128 = 0

    package var count: Int { entries.count }

    // MARK: Lookup

    /// The credential with an ID. Nil if it was revoked, or never existed.
    /// - Complexity: O(log n).
    package subscript(id: CredentialID) -> Credential? { position(of: id).map { entries[$0].credential } }

    /// Returns the credential whose secret has this hash.
    /// - Complexity: O(log n).
    package func credential(withHash hash: CredentialHash) -> Credential? {
        for key in keys[firstKey(from: hash.prefix)...] {
            guard key.prefix == hash.prefix else { return nil }
            if let position = position(of: key.id), entries[position].hash == hash {
                return entries[position].credential
            }
        }
        return nil
    }

    /// Returns the credentials after an ID, up to about this many encoded bytes.
    package func page(after id: CredentialID, maxBytes: Int) -> CredentialPage {
        var page = CredentialPage(credentials: [], hasMore: false)
        var bytes = 0
        for entry in entries[firstPosition(from: id.next)...] {
            guard bytes < maxBytes else {
                page.hasMore = true
                break
            }
            let credential = entry.credential
            bytes += 27 + credential.identity.utf8.count + credential.creator.utf8.count + credential.note.utf8.count
            page.credentials.append(credential)
        }
        return page
    }

    private func position(of id: CredentialID) -> Int? {
        let position = firstPosition(from: id)
        return position < entries.count && entries[position].credential.id == id ? position : nil
    }

    /// The position of the first credential whose ID is not lower.
    private func firstPosition(from id: CredentialID) -> Int {
        Self.firstIndex(below: entries.count) { entries[$0].credential.id >= id }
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

    /// Adds a credential.
    /// - Returns: False if there are too many, if its ID is not higher than all others, or if its hash is known.
    mutating func add(_ credential: Credential, hash: CredentialHash) -> Bool {
        guard entries.count < Limits.credentials, entries.last.map({ $0.credential.id < credential.id }) ?? true,
            self.credential(withHash: hash) == nil
        else { return false }
        let entry = Entry(credential: credential, hash: hash)
        entries.append(entry)
        keys.insert(Key(prefix: hash.prefix, id: credential.id), at: firstKey(from: hash.prefix))
        digest &+= entry.digest
        return true
    }

    /// Removes a credential. Returns whether there was one.
    mutating func remove(_ id: CredentialID) -> Bool {
        guard let position = position(of: id) else { return false }
        let entry = entries.remove(at: position)
        keys.removeAll { $0.id == id }
        digest &-= entry.digest
        return true
    }

    /// Whether no credential can be added.
    package var isFull: Bool { entries.count >= Limits.credentials }

    /// The credential that has expired first, if any has.
    /// - Complexity: O(n).
    func firstExpired(at time: WallTime) -> CredentialID? {
        entries.lazy.map(\.credential).filter { $0.expiresAt <= time }.min { $0.expiresAt < $1.expiresAt }?.id
    }

    mutating func removeAll() { self = CredentialStore() }

    /// The invariants that do not hold.
    func violations() -> [String] {
        var violations: [String] = []
        if entries.reduce(0, { $0 &+ $1.digest }) != digest {
            violations.append("the digest of the credentials is wrong")
        }
        if keys.count != entries.count || entries.contains(where: { credential(withHash: $0.hash) != $0.credential }) {
            violations.append("a credential is not found by its hash")
        }
        return violations
    }
}

extension CredentialStore.Entry {
    fileprivate var digest: UInt128 {
        var bytes: [UInt8] = []
        hash.encode(into: &bytes)
        credential.encode(into: &bytes)
        var hash = StateHash(.credential)
        unsafe hash.add(bytes.span.bytes)
        return hash.value
    }
}

struct CredentialCapture: Sendable {
    private let store: CredentialStore
    private var next = 0
    /// The sum of the hashes of the items that were encoded.
    private(set) var digest: UInt128 = 0

    init(_ store: CredentialStore) { self.store = store }

    /// Writes credentials until the limit of this turn is reached. Returns whether all are written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        var bytes: [UInt8] = []
        while next < store.count {
            guard !chunks.hasReachedTurnLimit else { return false }
            bytes.removeAll(keepingCapacity: true)
            let start = SnapshotFormat.beginItem(.credential, in: &bytes)
            store.entries[next].hash.encode(into: &bytes)
            store.entries[next].credential.encode(into: &bytes)
            SnapshotFormat.endItem(start, in: &bytes)
            unsafe chunks.add(bytes.span.bytes, to: .settings)
            digest &+= store.entries[next].digest
            next += 1
        }
        return true
    }
}

extension SnapshotLoader {
    mutating func readCredential(_ body: inout ByteReader) throws {
        let hash = try CredentialHash(decoding: &body)
        let credential = try Credential(decoding: &body)
        guard credential.isValid, credential.id.rawValue <= machine.appliedIndex.rawValue,
            machine.credentials.add(credential, hash: hash)
        else { throw SnapshotItemError("invalid credential") }
    }
}
