internal import LeaseholdBase

/// Stores short byte strings in pages of at most 8 KiB, so that they need no allocations of their own.
///
/// A string is identified by its slot and its length. The caller keeps both. Each page holds strings of one size class.
/// Sizes are rounded up to a multiple of 8 up to 64 bytes, then to a quarter of a power of two, which wastes at most a
/// quarter. Copies of the arena share pages until they are written to.
struct ByteArena: Sendable {
    /// The length of the longest string, in bytes.
    static let maximumLength = 4096

    static let maximumPageSize = 8192
    /// The lower bits of a slot are the position of the string in its page. The upper bits are the number of the page.
    static let positionBits: UInt32 = 10
    /// Ends a list of free slots. The limit for pages excludes this number.
    static let noSlot = UInt32.max

    var memory = PagedMemory()
    var classes: [SizeClass]

    /// The free slots of a size class.
    struct SizeClass: Sendable {
        /// The first freed slot. The first four bytes of each freed slot contain the next one.
        var firstFree = ByteArena.noSlot
        /// The next slot that was never used, and the number of unused slots from there to the end of its page.
        var nextUnused: UInt32 = 0
        var unusedCount: UInt32 = 0
        init() {}
    }

    /// Creates an empty arena.
    init() { classes = [SizeClass](repeating: SizeClass(), count: 32) }

    /// The memory of all pages, in bytes. For measurements.
    var reservedBytes: Int { (0..<memory.pageCount).reduce(0) { unsafe $0 + Int(memory.pages[$1].size) } }

    /// Stores a copy of the bytes, with the suffix after them, and returns its slot.
    /// - Complexity: O(n). Allocates a page if the size class has no free slot.
    mutating func insert(_ bytes: RawSpan, suffix: RawSpan) -> UInt32 {
        let length = bytes.byteCount + suffix.byteCount
        precondition(length <= Self.maximumLength, "the string is too long")
        guard length > 0 else { return 0 }
        let slot = allocate(sizeClass: Self.sizeClass(of: length), size: Self.size(for: length))
        memory.prepareToWrite(Self.page(of: slot))
        let target = unsafe address(of: slot, size: Self.size(for: length))
        unsafe Self.copy(bytes, to: target)
        unsafe Self.copy(suffix, to: target + bytes.byteCount)
        return slot
    }

    /// Stores a copy of the bytes and returns its slot.
    mutating func insert(_ bytes: RawSpan) -> UInt32 { insert(bytes, suffix: RawSpan()) }

    @inline(__always) static func copy(_ bytes: RawSpan, to target: UnsafeMutableRawPointer) {
        unsafe bytes.withUnsafeBytes { source in
            if let start = source.baseAddress { unsafe target.copyMemory(from: start, byteCount: source.count) }
        }
    }

    mutating func allocate(sizeClass: Int, size: Int) -> UInt32 {
        if classes[sizeClass].firstFree != Self.noSlot {
            let slot = classes[sizeClass].firstFree
            classes[sizeClass].firstFree = unsafe address(of: slot, size: size).load(as: UInt32.self)
            return slot
        }
        if classes[sizeClass].unusedCount == 0 {
            let page = memory.pageCount
            precondition(page < 1 << (32 - Self.positionBits) - 1, "an arena has fewer than 2²² pages")
            let count = Self.maximumPageSize / size
            memory.appendPage(ofSize: count * size)
            classes[sizeClass].nextUnused = UInt32(page) << Self.positionBits
            classes[sizeClass].unusedCount = UInt32(count)
        }
        let slot = classes[sizeClass].nextUnused
        classes[sizeClass].nextUnused &+= 1
        classes[sizeClass].unusedCount &-= 1
        return slot
    }

    /// Frees a slot. The length must be the one that it was created with.
    mutating func remove(_ slot: UInt32, length: Int) {
        guard length > 0 else { return }
        precondition(Self.page(of: slot) < memory.pageCount, "the slot was never allocated")
        memory.prepareToWrite(Self.page(of: slot))
        let sizeClass = Self.sizeClass(of: length)
        unsafe address(of: slot, size: Self.size(for: length)).storeBytes(
            of: classes[sizeClass].firstFree, as: UInt32.self)
        classes[sizeClass].firstFree = slot
    }

    /// Returns the bytes in a slot.
    @_lifetime(borrow self)
    func bytes(_ slot: UInt32, length: Int) -> RawSpan {
        guard length > 0 else { return RawSpan() }
        precondition(Self.page(of: slot) < memory.pageCount, "the slot was never allocated")
        let start = unsafe UnsafeRawPointer(address(of: slot, size: Self.size(for: length)))
        let span = unsafe RawSpan(_unsafeStart: start, byteCount: length)
        // The page cannot change while the arena is borrowed, and the result is bound to that borrow.
        return unsafe _overrideLifetime(span, borrowing: self)
    }

    @inline(__always) static func page(of slot: UInt32) -> Int { Int(slot >> positionBits) }

    @inline(__always) func address(of slot: UInt32, size: Int) -> UnsafeMutableRawPointer {
        let position = Int(slot & (1 << Self.positionBits - 1))
        let page = unsafe memory.pages[Self.page(of: slot)]
        precondition(unsafe (position &+ 1) &* size <= Int(page.size), "the slot was never allocated")
        return unsafe page.address.unsafelyUnwrapped + position &* size
    }

    /// Returns the size class of a length, from 0 to 31.
    static func sizeClass(of length: Int) -> Int {
        if length <= 64 { return (length &- 1) >> 3 }
        let width = Int.bitWidth &- 1 &- (length &- 1).leadingZeroBitCount
        return 8 &+ (width &- 6) &* 4 &+ ((length &- 1) >> (width &- 2)) &- 4
    }

    /// Returns the size of the slots for strings of a length.
    @inline(__always) static func size(for length: Int) -> Int {
        if length <= 64 { return (length &+ 7) & ~7 }
        let quarter = 1 << (Int.bitWidth &- 3 &- (length &- 1).leadingZeroBitCount)
        return (length &+ quarter &- 1) & ~(quarter &- 1)
    }
}
