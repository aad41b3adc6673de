/// A double-ended queue in a ring buffer.
///
/// The buffer grows by doubling and never shrinks, so a queue of constant size does not allocate. Elements are bitwise
/// copyable, so removed ones need no cleanup.
@frozen public struct Deque<Element: BitwiseCopyable & Sendable>: Sendable {
    @usableFromInline var slots: [Element] = []
    @usableFromInline var head = 0
    @usableFromInline var used = 0

    /// Creates an empty queue.
    @inlinable public init() {}

    /// The number of elements.
    @inlinable public var count: Int { used }
    /// Whether the queue is empty.
    @inlinable public var isEmpty: Bool { used == 0 }
    /// The first element.
    @inlinable public var first: Element? { used == 0 ? nil : self[0] }
    /// The last element.
    @inlinable public var last: Element? { used == 0 ? nil : self[used &- 1] }

    /// The element at a position below `count`, counted from the front.
    @inlinable public subscript(position: Int) -> Element {
        get {
            precondition(position >= 0 && position < used, "the position is out of range")
            return slots[(head &+ position) & (slots.count &- 1)]
        }
        set {
            precondition(position >= 0 && position < used, "the position is out of range")
            slots[(head &+ position) & (slots.count &- 1)] = newValue
        }
    }

    /// Adds an element at the back.
    /// - Complexity: O(1) amortized.
    @inlinable public mutating func append(_ element: Element) {
        if used == slots.count { grow(with: element) }
        slots[(head &+ used) & (slots.count &- 1)] = element
        used &+= 1
    }

    /// Removes and returns the first element, or returns nil if the queue is empty.
    @inlinable public mutating func popFirst() -> Element? {
        guard used > 0 else { return nil }
        let element = slots[head]
        head = (head &+ 1) & (slots.count &- 1)
        used &-= 1
        return element
    }

    /// Removes the given number of elements from the front. The queue must contain that many.
    /// - Complexity: O(1).
    @inlinable public mutating func removeFirst(_ number: Int) {
        precondition(number >= 0 && number <= used, "the queue has fewer elements")
        guard number > 0 else { return }
        head = (head &+ number) & (slots.count &- 1)
        used &-= number
    }

    /// Removes the given number of elements from the back. The queue must contain that many.
    /// - Complexity: O(1).
    @inlinable public mutating func removeLast(_ number: Int) {
        precondition(number >= 0 && number <= used, "the queue has fewer elements")
        used &-= number
    }

    /// Removes all elements and keeps the memory.
    @inlinable public mutating func removeAll() {
        head = 0
        used = 0
    }

    /// Doubles the buffer. The filler initializes unused slots and is never read.
    @inlinable @inline(never) mutating func grow(with filler: Element) {
        var larger = [Element](repeating: filler, count: Swift.max(8, slots.count * 2))
        for position in 0..<used { larger[position] = self[position] }
        slots = larger
        head = 0
    }
}
