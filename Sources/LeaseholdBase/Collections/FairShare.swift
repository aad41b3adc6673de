/// Shares a limited resource between identities, such as the room in a queue, the memory of buffers or the time of a
/// turn. The unit is up to the caller.
///
/// An identity gets more only while it has at most three times as much as remains free. So a single identity can use
/// three quarters of the capacity, `n` greedy ones converge to equal parts, and `1 / (3n + 1)` of the capacity stays
/// free for identities that use little. Nothing has to be configured for an identity, and nothing is stored for one that
/// uses nothing. This is the dynamic threshold of shared-memory switches (Choudhury and Hahne, 1998).
///
///     guard share.admits(cost, for: owner) else { return refuse() }
///     share.take(cost, for: owner)
///     …
///     share.release(cost, of: owner)
///
/// The shares converge only if units are released. If an identity can keep them, take them back from ``largestUser``.
public struct FairShare: Sendable {
    /// The user of a share: an identity, or the address of a client that is not identified yet.
    @frozen public struct Owner: Hashable, Sendable, BitwiseCopyable {
        @usableFromInline let hash: UInt64

        /// Identifies an owner by the hash of its name. The seed is secret, so no client can choose to collide with
        /// another. Owners that collide by chance have one share.
        @inlinable public init(_ name: RawSpan, hash: SeededHash) { self.hash = hash(name) }

        /// Identifies an owner by a number that no other owner has.
        @inlinable public init(number: UInt64) { hash = mix64(number) }
    }

    private struct Entry: Sendable {
        var owner: Owner
        var units: Int
    }

    /// How many times the free capacity one owner may have.
    private static var weight: Int { 3 }

    /// The units that all owners may have together.
    public var capacity: Int
    /// The units that all owners have together.
    public private(set) var used = 0
    /// The order depends only on the calls, not on the hashes.
    private var entries: [Entry] = []
    private var entryByOwner = LookupTable(segmentBits: 2)

    /// Creates a resource that nobody uses.
    public init(capacity: Int) { self.capacity = capacity }

    /// The units of an owner.
    /// - Complexity: O(1).
    public func usage(of owner: Owner) -> Int { position(of: owner).map { entries[$0].units } ?? 0 }

    /// Whether an owner may take more units.
    ///
    /// The last free units go only to an owner that has nothing and asks for little: at most a thousandth of the
    /// capacity, or one unit. An unused resource admits any amount, so that a large request is not refused forever.
    /// - Complexity: O(1).
    public func admits(_ units: Int, for owner: Owner) -> Bool {
        let remaining = capacity - used - units
        if used == 0 || used + units <= Self.weight * remaining { return true }
        guard remaining >= 0 else { return false }
        let own = usage(of: owner)
        return own == 0 && units <= max(1, capacity / 1_000) || own + units <= Self.weight * remaining
    }

    /// Adds units to an owner, even beyond its share.
    /// - Complexity: O(1) amortized.
    public mutating func take(_ units: Int, for owner: Owner) {
        guard units > 0 else { return }
        used += units
        if let position = position(of: owner) {
            entries[position].units += units
        } else {
            entryByOwner.insert(UInt32(entries.count), hash: owner.hash)
            entries.append(Entry(owner: owner, units: units))
        }
    }

    /// Returns units that an owner has taken. Traps if it has fewer.
    /// - Complexity: O(1).
    public mutating func release(_ units: Int, of owner: Owner) {
        guard units > 0 else { return }
        guard let position = position(of: owner), entries[position].units >= units else {
            preconditionFailure("an owner releases only what it has taken")
        }
        used -= units
        entries[position].units -= units
        if entries[position].units == 0 { remove(at: position) }
    }

    /// Returns the units of all owners.
    /// - Complexity: O(owners).
    public mutating func releaseAll() {
        while !entries.isEmpty { remove(at: entries.count - 1) }
        used = 0
    }

    /// The owner with the most units. Nil if nothing is used.
    /// - Complexity: O(owners).
    public var largestUser: Owner? { entries.max { $0.units < $1.units }?.owner }

    private func position(of owner: Owner) -> Int? {
        var probe = entryByOwner.probe(owner.hash)
        while let position = entryByOwner.next(&probe) {
            if entries[Int(position)].owner == owner { return Int(position) }
        }
        return nil
    }

    private mutating func remove(at position: Int) {
        entryByOwner.remove(UInt32(position), hash: entries[position].owner.hash)
        let last = entries.removeLast()
        guard position < entries.count else { return }
        entryByOwner.remove(UInt32(entries.count), hash: last.owner.hash)
        entryByOwner.insert(UInt32(position), hash: last.owner.hash)
        entries[position] = last
    }
}
