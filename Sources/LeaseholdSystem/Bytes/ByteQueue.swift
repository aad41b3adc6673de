/// A queue of received or outgoing bytes in contiguous memory, so that frames can be parsed in place.
///
/// ```
///  storage                 head              tail           capacity
///  |  consumed, reusable   |  readableBytes  |    free       |
/// ```
/// The memory doubles up to a limit. When all bytes are consumed, the queue starts again at the front. When there is no
/// free space at the back, the readable bytes are moved to the front if that frees at least half of the memory.
/// Otherwise the memory grows. Under constant load, the queue does not allocate.
@safe package struct ByteQueue: ~Copyable {
    @usableFromInline var storage: UnsafeMutableRawPointer?
    @usableFromInline var capacity = 0
    @usableFromInline var head = 0
    @usableFromInline var tail = 0
    /// The maximum number of bytes in the queue.
    package internal(set) var limit: Int

    /// The size of the first allocation, in bytes.
    @usableFromInline static var minCapacity: Int { 4096 }

    /// Creates an empty queue. It allocates memory with the first byte.
    package init(limit: Int) {
        precondition(limit > 0, "the limit must be positive")
        unsafe storage = nil
        self.limit = limit
    }

    deinit { unsafe storage?.deallocate() }

    @inlinable package var count: Int { tail &- head }
    @inlinable package var isEmpty: Bool { head == tail }
    /// How many more bytes fit into the queue.
    @inlinable package var writableCount: Int { limit &- count }
    /// The size of the allocated memory, in bytes.
    package var allocatedBytes: Int { capacity }

    /// All queued bytes, the oldest first.
    @inlinable package var readableBytes: RawSpan {
        @_lifetime(borrow self)
        get {
            guard let storage = unsafe storage else { return RawSpan() }
            let span = unsafe RawSpan(_unsafeStart: storage + head, byteCount: count)
            return unsafe _overrideLifetime(span, borrowing: self)
        }
    }

    /// Appends all of the bytes, or none if they exceed the limit.
    ///
    /// - Returns: False if the bytes exceed the limit.
    /// - Complexity: O(bytes), amortized.
    @inlinable package mutating func append(_ bytes: RawSpan) -> Bool {
        let added = bytes.byteCount
        guard added <= writableCount else { return false }
        guard added > 0 else { return true }
        let destination = unsafe reserve(added)
        unsafe bytes.withUnsafeBytes { source in
            if let start = source.baseAddress { unsafe destination.copyMemory(from: start, byteCount: added) }
        }
        tail &+= added
        return true
    }

    /// Removes bytes from the front. The queue must contain that many.
    @inlinable package mutating func consume(_ consumed: Int) {
        precondition(consumed >= 0 && consumed <= count, "the queue has fewer bytes")
        head &+= consumed
        if head == tail { (head, tail) = (0, 0) }
    }

    /// Removes all bytes. Frees the memory if it exceeds the given size.
    package mutating func removeAll(keeping maxCapacity: Int = .max) {
        (head, tail) = (0, 0)
        guard capacity > maxCapacity else { return }
        unsafe storage?.deallocate()
        unsafe storage = nil
        capacity = 0
    }

    /// Returns memory for the given number of bytes at the back. Call ``commit(_:)`` after writing to it.
    @usableFromInline mutating func reserve(_ byteCount: Int) -> UnsafeMutableRawPointer {
        precondition(byteCount > 0 && byteCount <= writableCount, "the reservation exceeds the limit")
        if let storage = unsafe storage {
            if capacity &- tail >= byteCount { return unsafe storage + tail }
            if count &+ byteCount <= capacity && head >= capacity / 2 {
                unsafe storage.copyMemory(from: storage + head, byteCount: count)
                (head, tail) = (0, count)
                return unsafe storage + tail
            }
        }
        return unsafe grow(by: byteCount)
    }

    /// Adds bytes that were written to the reserved memory.
    mutating func commit(_ added: Int) {
        precondition(added >= 0 && added <= capacity - tail, "the commit exceeds the reservation")
        tail &+= added
    }

    private mutating func grow(by byteCount: Int) -> UnsafeMutableRawPointer {
        var size = max(capacity, Self.minCapacity)
        while size < count &+ byteCount { size &*= 2 }
        // Twice the needed size leaves half of the memory free, so that bytes are rarely moved to the front.
        if size < limit && size < 2 &* (count &+ byteCount) && capacity > 0 { size &*= 2 }
        // One large response gets the memory that it needs and no more, because all of it counts against a budget.
        // The buffer still at least doubles.
        if byteCount >= 1 << 20, count &+ byteCount >= 2 &* capacity { size = count &+ byteCount }
        let larger = UnsafeMutableRawPointer.allocate(byteCount: size, alignment: 16)
        if let old = unsafe storage {
            unsafe larger.copyMemory(from: old + head, byteCount: count)
            unsafe old.deallocate()
        }
        (head, tail, capacity) = (0, count, size)
        unsafe storage = larger
        return unsafe larger + tail
    }
}
