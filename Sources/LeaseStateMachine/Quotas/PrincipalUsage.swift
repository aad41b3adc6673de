internal import LeaseModel
internal import LeaseholdBase

/// How many rows of a store belong to each principal, and their ``StateWeight``. Derived from the state.
///
/// A principal is stored only while it has rows.
struct PrincipalUsage: Sendable {
    /// The rows of one principal.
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
    /// The weight of the rows of all principals.
    private(set) var totalBytes = 0
    private let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    /// - Complexity: O(1).
    func usage(of principal: RawSpan) -> Usage {
        principal.byteCount == 0 ? anonymous : slot(of: principal).map { rows[$0].usage } ?? Usage()
    }

    /// The principals whose rows have at least this weight.
    /// - Complexity: O(principals).
    func principals(withAtLeast bytes: Int) -> [[UInt8]] {
        var found: [[UInt8]] = []
        for slot in rows.allSlots where rows[slot].usage.count > 0 && rows[slot].usage.bytes >= bytes {
            found.append(names.bytes(rows[slot].nameSlot, length: Int(rows[slot].nameLength)).array)
        }
        return found
    }

    /// Changes the usage of a principal. Negative numbers reduce it.
    mutating func add(count: Int, bytes: Int, for principal: RawSpan) {
        totalBytes += bytes
        guard principal.byteCount > 0 else {
            anonymous.count += count
            anonymous.bytes += bytes
            return
        }
        let slot = slot(of: principal) ?? insert(principal)
        rows[slot].usage.count += count
        rows[slot].usage.bytes += bytes
        guard rows[slot].usage.count == 0 else { return }
        rowByName.remove(slot, hash: hash(principal))
        names.remove(rows[slot].nameSlot, length: principal.byteCount)
        rows.remove(slot)
    }

    /// Changes the usage of a principal whose name is the end of a stored text.
    mutating func add(
        count: Int, bytes: Int, for name: Range<Int>, ofText slot: UInt32, in texts: borrowing TextArena
    ) {
        add(count: count, bytes: bytes, for: texts.bytes(slot, length: name.upperBound).extracting(name))
    }

    private func slot(of principal: RawSpan) -> Slot<Row>? {
        var probe = rowByName.probe(hash(principal))
        while let slot = rowByName.next(&probe) {
            let name = names.bytes(rows[slot].nameSlot, length: Int(rows[slot].nameLength))
            if name.hasSameBytes(as: principal) { return slot }
        }
        return nil
    }

    private mutating func insert(_ principal: RawSpan) -> Slot<Row> {
        let slot = rows.insert(
            Row(nameSlot: names.insert(principal), nameLength: UInt8(truncatingIfNeeded: principal.byteCount)))
        rowByName.insert(slot, hash: hash(principal))
        return slot
    }
}
