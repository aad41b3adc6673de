internal import LeaseModel
internal import LeaseholdBase

/// How many rows of a store belong to each identity, and their ``StateWeight``. Derived from the state.
///
/// An identity is stored only while it has rows.
struct IdentityUsage: Sendable {
    /// The rows of one identity.
    struct Usage: BitwiseCopyable, Equatable, Sendable {
        var count = 0
        var bytes = 0
    }

    private struct Row: BitwiseCopyable, Sendable {
        var nameSlot: UInt32
        var nameLength: UInt8
        var usage = Usage()
    }

    private var rows = Table<Row>()
    private var names = ByteArena()
    private var rowByName = HashIndex<Row>(segmentBits: 4)
    /// Needs no lookup, because without TLS all rows are anonymous.
    private var anonymous = Usage()
    /// The weight of the rows of all identities.
    private(set) var totalBytes = 0
    private let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    /// - Complexity: O(1).
    func usage(of identity: RawSpan) -> Usage {
        identity.byteCount == 0 ? anonymous : slot(of: identity).map { rows[$0].usage } ?? Usage()
    }

    /// The identities whose rows have at least this weight.
    /// - Complexity: O(identities).
    func identities(withAtLeast bytes: Int) -> [[UInt8]] {
        var found: [[UInt8]] = []
        for slot in rows.allSlots where rows[slot].usage.count > 0 && rows[slot].usage.bytes >= bytes {
            found.append(names.bytes(rows[slot].nameSlot, length: Int(rows[slot].nameLength)).array)
        }
        return found
    }

    /// Changes the usage of an identity. Negative numbers reduce it.
    mutating func add(count: Int, bytes: Int, for identity: RawSpan) {
        totalBytes += bytes
        guard identity.byteCount > 0 else {
            anonymous.count += count
            anonymous.bytes += bytes
            return
        }
        let slot = slot(of: identity) ?? insert(identity)
        rows[slot].usage.count += count
        rows[slot].usage.bytes += bytes
        guard rows[slot].usage.count == 0 else { return }
        rowByName.remove(slot, hash: hash(identity))
        names.remove(rows[slot].nameSlot, length: identity.byteCount)
        rows.remove(slot)
    }

    /// Changes the usage of an identity whose name is the end of a stored text.
    mutating func add(
        count: Int, bytes: Int, for name: Range<Int>, ofText slot: UInt32, in texts: borrowing TextArena
    ) {
        add(count: count, bytes: bytes, for: texts.bytes(slot, length: name.upperBound).extracting(name))
    }

    private func slot(of identity: RawSpan) -> Slot<Row>? {
        var probe = rowByName.probe(hash(identity))
        while let slot = rowByName.next(&probe) {
            let name = names.bytes(rows[slot].nameSlot, length: Int(rows[slot].nameLength))
            if name.hasSameBytes(as: identity) { return slot }
        }
        return nil
    }

    private mutating func insert(_ identity: RawSpan) -> Slot<Row> {
        let slot = rows.insert(
            Row(nameSlot: names.insert(identity), nameLength: UInt8(truncatingIfNeeded: identity.byteCount)))
        rowByName.insert(slot, hash: hash(identity))
        return slot
    }
}
