internal import LeaseholdBase

/// Encoded items that a snapshot has saved but not yet written.
///
/// They are stored in blocks of 64 KiB. A block is freed once all its items have been written, so no large allocation
/// is ever moved or freed at once.
struct SavedItems: Sendable {
    private struct Location: BitwiseCopyable, Sendable {
        var block: UInt32
        var offset: UInt32
        var count: UInt32
        /// The length of the lease's name, if the item is a lease.
        var nameCount: UInt8
    }
    /// The offset of the name in the item of a lease.
    static let nameOffset = SnapshotFormat.itemHeaderBytes + 2
    private static let blockBytes = 64 << 10

    private var locations = ChunkedTable<Location>()
    private var blocks: [[UInt8]] = []
    private var liveCounts: [UInt32] = []

    /// The number of items ever saved.
    var count: Int { locations.count }
    /// The allocated size, for measurements.
    var reservedBytes: Int { blocks.reduce(0) { $0 + $1.capacity } }

    /// Saves encoded items, and returns their number. Numbers start at 0.
    mutating func add(_ items: [UInt8], nameCount: Int = 0) -> UInt32 {
        if blocks.isEmpty || blocks[blocks.count - 1].count + items.count > Self.blockBytes {
            var block: [UInt8] = []
            block.reserveCapacity(max(Self.blockBytes, items.count))
            blocks.append(block)
            liveCounts.append(0)
        }
        let block = blocks.count - 1
        locations.append(
            Location(
                block: UInt32(truncatingIfNeeded: block), offset: UInt32(truncatingIfNeeded: blocks[block].count),
                count: UInt32(truncatingIfNeeded: items.count), nameCount: UInt8(truncatingIfNeeded: nameCount)))
        blocks[block].append(contentsOf: items)
        liveCounts[block] += 1
        return UInt32(truncatingIfNeeded: locations.count - 1)
    }

    /// The bytes saved under a number that has not been removed.
    @_lifetime(borrow self)
    func items(_ number: UInt32) -> RawSpan {
        let location = locations[Int(number)]
        let start = Int(location.offset)
        return bytes(start..<start + Int(location.count), of: location.block)
    }

    /// The name of the lease saved under a number.
    @_lifetime(borrow self)
    func name(_ number: UInt32) -> RawSpan {
        let location = locations[Int(number)]
        let start = Int(location.offset) + Self.nameOffset
        return bytes(start..<start + Int(location.nameCount), of: location.block)
    }

    @_lifetime(borrow self)
    private func bytes(_ range: Range<Int>, of block: UInt32) -> RawSpan {
        let block = blocks[Int(block)]
        let bytes = unsafe block.span.bytes.extracting(range)
        // The block outlives this borrow of `self`, to which the result is bound.
        return unsafe _overrideLifetime(bytes, borrowing: self)
    }

    /// Removes what was saved under a number.
    mutating func remove(_ number: UInt32) {
        let block = Int(locations[Int(number)].block)
        liveCounts[block] -= 1
        // More items may be appended to the last block.
        if liveCounts[block] == 0, block < blocks.count - 1 { blocks[block] = [] }
    }
}
