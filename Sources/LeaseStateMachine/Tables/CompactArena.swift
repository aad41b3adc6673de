internal import LeaseholdBase

/// Stores byte strings like ``ByteArena``, but without gaps, so that its memory follows the bytes that it holds.
///
/// A client that chooses the sizes of its strings, and which of them to remove, could otherwise leave almost empty
/// pages in every size class. Here the last string of a class moves into the slot of a removed one, and empty pages go
/// to a pool that all classes share. Each string has an owner, a number by which the caller finds the reference to it.
///
/// A string takes at most half more than its length, plus 12 bytes. Each of the 32 classes has at most one page
/// that is not full.
struct CompactArena: Sendable {
    private struct SizeClass: Sendable {
        var pages: [UInt32] = []
        var count = 0
    }

    private static var ownerBytes: Int { 4 }
    private static var pageSize: Int { 4 * (ByteArena.maximumLength + ownerBytes) }

    private var memory = PagedMemory()
    private var classes = [SizeClass](repeating: SizeClass(), count: 32)
    private var freePages: [UInt32] = []

    /// Creates an empty arena.
    init() {}

    /// The memory of all pages, in bytes. It is the most that was ever needed at one time.
    var reservedBytes: Int { memory.pageCount * Self.pageSize }

    /// Stores a copy of up to ``ByteArena/maximumLength`` bytes, and returns its slot.
    /// - Complexity: O(n).
    mutating func insert(_ bytes: RawSpan, owner: UInt32) -> UInt32 {
        let length = bytes.byteCount
        precondition(length <= ByteArena.maximumLength, "the string is too long")
        guard length > 0 else { return 0 }
        let sizeClass = ByteArena.sizeClass(of: length)
        let slot = classes[sizeClass].count
        if slot % Self.slotsPerPage(length) == 0 {
            if freePages.isEmpty {
                freePages.append(UInt32(memory.pageCount))
                memory.appendPage(ofSize: Self.pageSize)
            }
            classes[sizeClass].pages.append(freePages.removeLast())
        }
        classes[sizeClass].count += 1
        memory.prepareToWrite(page(of: slot, length))
        let target = unsafe address(of: slot, length)
        unsafe target.storeBytes(of: owner, as: UInt32.self)
        unsafe bytes.withUnsafeBytes { source in
            guard let start = source.baseAddress else { return }
            unsafe (target + Self.ownerBytes).copyMemory(from: start, byteCount: length)
        }
        return UInt32(slot)
    }

    /// Removes a string. The length must be the one that it was created with.
    /// - Returns: The owner of the string that has moved into the slot, if any.
    /// - Complexity: O(length).
    mutating func remove(_ slot: UInt32, length: Int) -> UInt32? {
        guard length > 0 else { return nil }
        let sizeClass = ByteArena.sizeClass(of: length)
        let last = classes[sizeClass].count - 1
        var moved: UInt32?
        if Int(slot) != last {
            memory.prepareToWrite(page(of: Int(slot), length))
            let source = unsafe address(of: last, length)
            unsafe address(of: Int(slot), length).copyMemory(from: source, byteCount: Self.stride(length))
            moved = unsafe source.load(as: UInt32.self)
        }
        classes[sizeClass].count = last
        if last % Self.slotsPerPage(length) == 0 { freePages.append(classes[sizeClass].pages.removeLast()) }
        return moved
    }

    /// Returns the bytes in a slot.
    @_lifetime(borrow self)
    func bytes(_ slot: UInt32, length: Int) -> RawSpan {
        guard length > 0 else { return RawSpan() }
        let start = unsafe UnsafeRawPointer(address(of: Int(slot), length) + Self.ownerBytes)
        let span = unsafe RawSpan(_unsafeStart: start, byteCount: length)
        // The page cannot change while the arena is borrowed, and the result is bound to that borrow.
        return unsafe _overrideLifetime(span, borrowing: self)
    }

    private static func stride(_ length: Int) -> Int { ByteArena.size(for: length) + ownerBytes }
    private static func slotsPerPage(_ length: Int) -> Int { pageSize / stride(length) }

    private func page(of slot: Int, _ length: Int) -> Int {
        let sizeClass = ByteArena.sizeClass(of: length)
        precondition(slot < classes[sizeClass].count, "the slot is not in use")
        return Int(classes[sizeClass].pages[slot / Self.slotsPerPage(length)])
    }

    private func address(of slot: Int, _ length: Int) -> UnsafeMutableRawPointer {
        let offset = slot % Self.slotsPerPage(length) * Self.stride(length)
        return unsafe memory.pages[page(of: slot, length)].address.unsafelyUnwrapped + offset
    }
}
