import LeaseholdBase

/// A double-ended queue for millions of elements. It grows by one page, and never moves an element.
///
/// Freed pages are reused, so a queue of constant size does not allocate.
struct PagedDeque<Element: BitwiseCopyable & Sendable>: Sendable {
    private static var pageSize: Int { 128 }

    private var rows = ChunkedTable<Element>()
    /// The first row of each page in use, from the front to the back.
    private var pages = Deque<Int>()
    private var freePages: [Int] = []
    /// The position of the first element in the first page.
    private var head = 0
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }
    var first: Element? { isEmpty ? nil : self[0] }
    var last: Element? { isEmpty ? nil : self[count - 1] }
    /// The number of elements that all pages can hold.
    var capacity: Int { rows.count }

    /// The element at a position below `count`, counted from the front.
    subscript(position: Int) -> Element {
        precondition(position >= 0 && position < count, "the position is out of range")
        return rows[row(at: position)]
    }

    mutating func append(_ element: Element) {
        if head + count == pages.count * Self.pageSize { addPage(filler: element) }
        rows[row(at: count)] = element
        count += 1
    }

    /// Removes elements from the front. The queue must contain that many.
    /// - Complexity: O(pages freed).
    mutating func removeFirst(_ number: Int) {
        precondition(number >= 0 && number <= count, "the queue has fewer elements")
        (head, count) = (head + number, count - number)
        while head >= Self.pageSize, let page = pages.popFirst() {
            freePages.append(page)
            head -= Self.pageSize
        }
    }

    /// Removes elements from the back. The queue must contain that many. Later elements take their places.
    mutating func removeLast(_ number: Int) {
        precondition(number >= 0 && number <= count, "the queue has fewer elements")
        count -= number
    }

    private func row(at position: Int) -> Int {
        let (page, offset) = (head &+ position).quotientAndRemainder(dividingBy: Self.pageSize)
        return pages[page] &+ offset
    }

    /// The filler initializes new rows and is never read.
    private mutating func addPage(filler: Element) {
        if let page = freePages.popLast() { return pages.append(page) }
        pages.append(rows.count)
        for _ in 0..<Self.pageSize { rows.append(filler) }
    }
}
