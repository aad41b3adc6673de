internal import LeaseholdBase

/// Stores names, labels, notes and outcomes. A text is identified by its slot and its length.
///
/// Clients choose the lengths, and could fill each size class of a ``ByteArena`` in turn. So only short texts use one.
/// Longer ones share the memory of a ``CompactArena``, at the cost of a second lookup.
struct TextArena: Sendable {
    private static var maxShortLength: Int { 48 }

    private var short = ByteArena()
    private var long = CompactArena()
    /// Where each long text is now. The removal of one text moves another.
    private var positions = SlotPool<UInt32>()
    /// Joins a long text and its suffix without an allocation.
    private var buffer: [UInt8] = []

    /// The memory of all pages, in bytes.
    var reservedBytes: Int { short.reservedBytes + long.reservedBytes }

    /// Stores a copy of the bytes and returns its slot.
    @inline(__always) mutating func insert(_ bytes: RawSpan) -> UInt32 { insert(bytes, suffix: RawSpan()) }

    /// Stores a copy of the bytes, with the suffix after them, and returns its slot.
    @inline(__always) mutating func insert(_ bytes: RawSpan, suffix: RawSpan) -> UInt32 {
        if bytes.byteCount + suffix.byteCount > Self.maxShortLength { return insertLong(bytes, suffix: suffix) }
        return short.insert(bytes, suffix: suffix)
    }

    private mutating func insertLong(_ bytes: RawSpan, suffix: RawSpan) -> UInt32 {
        var text = exchange(&buffer, with: [])
        text.removeAll(keepingCapacity: true)
        text.append(bytes: bytes)
        text.append(bytes: suffix)
        let slot = positions.insert(0)
        let position = unsafe long.insert(text.span.bytes, owner: slot)
        positions[slot] = position
        buffer = text
        return slot
    }

    /// Frees a slot. The length must be the one that it was created with.
    mutating func remove(_ slot: UInt32, length: Int) {
        guard length > Self.maxShortLength else { return short.remove(slot, length: length) }
        let position = positions[slot]
        if let moved = long.remove(position, length: length) { positions[moved] = position }
        positions.remove(slot)
    }

    /// Returns the bytes in a slot. The length must be the one that it was created with.
    @_lifetime(borrow self)
    func bytes(_ slot: UInt32, length: Int) -> RawSpan {
        if length > Self.maxShortLength { return long.bytes(positions[slot], length: length) }
        return short.bytes(slot, length: length)
    }
}
