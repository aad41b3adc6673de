import LeaseholdBase

/// The payloads of the entries in memory, in the order of the log. Growing never moves a payload.
///
/// A payload is always contiguous. If it does not fit into the last page, it begins the next one, so about half of the
/// memory is unused at worst. Freed pages are reused. A payload that is larger than a page has an allocation of its own.
struct PayloadPages: Sendable {
    struct Location: Sendable, BitwiseCopyable {
        fileprivate let page: UInt32
        fileprivate let position: UInt32
    }

    static let pageBytes = 64 << 10

    private var pages: [[UInt8]] = []
    /// The numbers of the pages in use, oldest first.
    private var order = Deque<UInt32>()
    private var freePages: [UInt32] = []

    /// The memory of all pages, in bytes.
    /// - Complexity: O(pages).
    var allocatedBytes: Int { pages.reduce(0) { $0 + $1.capacity } }

    /// Copies a payload to the end.
    mutating func append(_ payload: RawSpan) -> Location {
        let page = page(withRoomFor: payload.byteCount)
        let location = Location(page: page, position: UInt32(pages[Int(page)].count))
        pages[Int(page)].append(bytes: payload)
        return location
    }

    /// The payload at a location that `append` returned.
    @_lifetime(borrow self)
    func payload(at location: Location, count: Int) -> RawSpan {
        let (page, first) = (pages[Int(location.page)], Int(location.position))
        // The local array shares its memory with `pages`, which cannot change while it is borrowed.
        return unsafe _overrideLifetime(page.span.bytes.extracting(first..<first + count), borrowing: self)
    }

    /// Frees the pages before a payload. Nil frees all pages.
    /// - Complexity: O(pages freed).
    mutating func release(before location: Location?) {
        while let page = order.first, page != location?.page {
            order.removeFirst(1)
            free(page)
        }
    }

    /// Removes a payload and all later ones.
    /// - Complexity: O(pages freed).
    mutating func truncate(to location: Location) {
        while let page = order.last, page != location.page {
            order.removeLast(1)
            free(page)
        }
        shorten(Int(location.page), to: Int(location.position))
    }

    private mutating func page(withRoomFor size: Int) -> UInt32 {
        if let last = order.last, pages[Int(last)].count + size <= Self.pageBytes { return last }
        let page = freePages.popLast() ?? UInt32(pages.count)
        if page == pages.count { pages.append([]) }
        pages[Int(page)].reserveCapacity(max(size, Self.pageBytes))
        order.append(page)
        return page
    }

    private mutating func free(_ page: UInt32) {
        shorten(Int(page), to: 0)
        freePages.append(page)
    }

    private mutating func shorten(_ page: Int, to count: Int) {
        // Small payloads must not keep the memory of a large one, which is alone in its page.
        if pages[page].count > Self.pageBytes { pages[page] = [] } else { pages[page].removeSubrange(count...) }
    }
}
