/// Copy-on-write memory in pages. The tables in this folder and the state machine's arenas are built on it.
///
/// A copy costs one reference. The next write to either copy then copies the list of pages, and the first write to each
/// page copies that page. A snapshot can therefore keep a table of a million records while the original changes. While
/// there is no copy, a write checks one reference count, and a read checks none, unlike with an array of arrays.
///
/// - Important: The memory of a new page is not initialized. The owner must write each byte before it reads it.
@safe @frozen public struct PagedMemory: @unchecked Sendable {
    @usableFromInline var list: PageList
    /// The pages of `list`, cached to avoid an indirection.
    public var pages: UnsafeMutablePointer<Page>

    /// Creates memory with the given number of empty pages.
    public init(emptyPages count: Int = 0) {
        list = PageList(capacity: max(count, 4), emptyPages: count)
        unsafe pages = list.pages
    }

    /// The number of pages.
    @inlinable public var pageCount: Int { unsafe list.count }

    /// Makes a page writable. Call this before each write.
    @inlinable @inline(__always) public mutating func prepareToWrite(_ page: Int) {
        if unsafe !isKnownUniquelyReferenced(&list) || list.origin != nil { makeWritable(page) }
    }

    @usableFromInline @inline(never) mutating func makeWritable(_ page: Int) {
        if !isKnownUniquelyReferenced(&list) {
            list = list.copy()
            unsafe pages = list.pages
        }
        list.makeOwned(page)
    }

    /// Adds a page of the given size in bytes.
    @inline(never) public mutating func appendPage(ofSize size: Int) {
        if !isKnownUniquelyReferenced(&list) { list = list.copy() }
        unsafe list.append(Page(size: size))
        unsafe pages = list.pages
    }

    /// Replaces a page. Frees its memory unless a copy still uses it.
    @usableFromInline mutating func replacePage(_ index: Int, with page: Page) {
        if !isKnownUniquelyReferenced(&list) {
            list = list.copy()
            unsafe pages = list.pages
        }
        unsafe list.replace(index, with: page)
    }
}

/// A page of memory.
@unsafe @frozen public struct Page {
    /// Nil for an empty page.
    public var address: UnsafeMutableRawPointer?
    /// The size in bytes.
    public let size: UInt32
    /// A number for the owner of the memory. A ``LookupTable`` counts the entries of the page here.
    @usableFromInline var used: UInt32 = 0

    @inlinable init() {
        unsafe address = nil
        unsafe size = 0
    }

    @usableFromInline init(size: Int) {
        unsafe address = .allocate(byteCount: size, alignment: 16)
        unsafe self.size = UInt32(size)
    }

    /// Returns a new page with the same contents.
    func copy() -> Page {
        guard let source = unsafe address else { return unsafe self }
        var copy = unsafe Page(size: Int(size))
        unsafe copy.address?.copyMemory(from: source, byteCount: Int(size))
        unsafe copy.used = used
        return unsafe copy
    }
}

/// A list of pages, some of which may belong to the list that it was copied from.
///
/// A list only changes while a single ``PagedMemory`` refers to it, so copies may be used on several threads.
///
/// Lists form a chain: each copy has an `origin`, which may itself have one. A page belongs to the oldest list of the
/// chain that contains it, and that list frees it. When nothing else refers to an origin any more, the next write to
/// the copy takes over its pages and shortens the chain.
@safe @usableFromInline final class PageList: @unchecked Sendable {
    /// The maximum number of origins. A copy beyond it gets pages of its own at once, which bounds the memory of lists
    /// that are only written to while copies of them exist.
    static let maxDepth = 16

    // A run-time check of exclusive access would cost more than a write to a table. Only `PagedMemory` calls this type, and it
    // changes a list only while it has the single reference.
    @exclusivity(unchecked) @usableFromInline private(set) var pages: UnsafeMutablePointer<Page>
    @exclusivity(unchecked) @usableFromInline private(set) var count = 0
    @exclusivity(unchecked) private var capacity: Int
    /// The list that this one was copied from, until all pages belong to this list.
    @exclusivity(unchecked) @usableFromInline private(set) var origin: PageList?
    /// The number of origins in the chain.
    @exclusivity(unchecked) private var depth = 0

    init(capacity: Int, emptyPages: Int = 0) {
        unsafe self.capacity = capacity
        unsafe pages = .allocate(capacity: capacity)
        unsafe pages.initialize(repeating: Page(), count: emptyPages)
        unsafe count = emptyPages
    }

    deinit {
        for index in unsafe 0..<count {
            if let address = unsafe pages[index].address, isOwned(index) { unsafe address.deallocate() }
        }
        unsafe pages.deallocate()
    }

    /// Returns whether a page belongs to this list. All others are at the same address in the origin.
    private func isOwned(_ index: Int) -> Bool {
        guard let origin = unsafe origin, unsafe index < origin.count else { return true }
        return unsafe pages[index].address != origin.pages[index].address
    }

    /// Returns a list that shares the pages of this one.
    /// - Complexity: O(pages), without copying their contents, up to ``maxDepth`` copies of copies.
    func copy() -> PageList {
        let copy = unsafe PageList(capacity: capacity)
        let isShared = unsafe depth < Self.maxDepth
        for index in unsafe 0..<count { unsafe copy.append(isShared ? pages[index] : pages[index].copy()) }
        if isShared {
            unsafe copy.origin = self
            unsafe copy.depth = depth + 1
        }
        return copy
    }

    /// Ensures that a page belongs to this list, so that it can be written to.
    func makeOwned(_ page: Int) {
        while unsafe isKnownUniquelyReferenced(&origin) { takeOverOrigin() }
        if !isOwned(page) { unsafe pages[page] = pages[page].copy() }
    }

    /// Takes over the shared pages of an origin to which nothing else refers, and removes it from the chain.
    private func takeOverOrigin() {
        guard let former = unsafe origin else { return }
        for index in unsafe 0..<former.count where !isOwned(index) && former.isOwned(index) {
            unsafe former.pages[index].address = nil
        }
        unsafe origin = former.origin
        unsafe depth = former.depth
    }

    func append(_ page: Page) {
        if unsafe count == capacity {
            let larger = unsafe UnsafeMutablePointer<Page>.allocate(capacity: capacity * 2)
            unsafe larger.moveInitialize(from: pages, count: count)
            unsafe pages.deallocate()
            unsafe pages = larger
            unsafe capacity *= 2
        }
        unsafe (pages + count).initialize(to: page)
        unsafe count += 1
    }

    func replace(_ index: Int, with page: Page) {
        if isOwned(index) { unsafe pages[index].address?.deallocate() }
        unsafe pages[index] = page
    }
}
