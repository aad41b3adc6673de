internal import LeaseholdBase

/// How many claims of a lease take a slot, by their capacity. Derived from the claims.
struct CapacityCounts: Sendable {
    private struct Row: BitwiseCopyable, Sendable {
        var lease: LeaseSlot
        var capacity: UInt32
        var count: UInt32 = 0
    }

    private var rows = Table<Row>()
    private var index = HashIndex<Row>(segmentBits: 8)
    private let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    /// The number of pairs of a lease and a capacity that have claims.
    var pairCount: Int { rows.count }

    func count(ofCapacity capacity: UInt32, onLease lease: LeaseSlot) -> UInt32 {
        row(ofCapacity: capacity, onLease: lease).map { rows[$0].count } ?? 0
    }

    mutating func add(capacity: UInt32, onLease lease: LeaseSlot) {
        if let slot = row(ofCapacity: capacity, onLease: lease) { return rows[slot].count += 1 }
        index.insert(rows.insert(Row(lease: lease, capacity: capacity, count: 1)), hash: hash(of: capacity, lease))
    }

    mutating func remove(capacity: UInt32, onLease lease: LeaseSlot) {
        guard let slot = row(ofCapacity: capacity, onLease: lease) else {
            preconditionFailure("a claim was counted when it took its slot")
        }
        rows[slot].count -= 1
        guard rows[slot].count == 0 else { return }
        index.remove(slot, hash: hash(of: capacity, lease))
        rows.remove(slot)
    }

    private func row(ofCapacity capacity: UInt32, onLease lease: LeaseSlot) -> Slot<Row>? {
        var probe = index.probe(hash(of: capacity, lease))
        while let slot = index.next(&probe) {
            if rows[slot].lease == lease, rows[slot].capacity == capacity { return slot }
        }
        return nil
    }

    private func hash(of capacity: UInt32, _ lease: LeaseSlot) -> UInt64 {
        hash(UInt64(lease.rawValue) << 32 | UInt64(capacity))
    }
}
