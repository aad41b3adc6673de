/// The position of a row in one of the client's tables. The type of the row keeps the indices of different tables apart.
///
/// An index is valid only while its row is in use. To refer to a request or a lease for longer, keep its handle.
struct TableIndex<Row>: Hashable, Comparable, Sendable {
    let rawValue: Int

    init(_ rawValue: Int) { self.rawValue = rawValue }

    static func == (left: Self, right: Self) -> Bool { left.rawValue == right.rawValue }
    static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// The indices of all rows of a table, in order. Unlike a range, it allocates nothing in debug builds.
struct TableIndices<Row>: Sequence, IteratorProtocol {
    private var position = 0
    private let end: Int

    init(count: Int) { end = count }

    mutating func next() -> TableIndex<Row>? {
        guard position < end else { return nil }
        position += 1
        return TableIndex(position - 1)
    }
}

typealias RequestIndex = TableIndex<PendingRequest>
typealias LeaseIndex = TableIndex<ManagedLease>
typealias EndpointIndex = TableIndex<PooledEndpoint>

extension Array {
    subscript(index: TableIndex<Element>) -> Element {
        // Not `_read`: debug builds of Swift 6.3 can copy a field of a large value after they have freed it.
        get { self[index.rawValue] }
        _modify { yield &self[index.rawValue] }
    }

    /// The indices of all rows.
    var rows: TableIndices<Element> { TableIndices(count: count) }

    /// Returns the index of the first row that meets a condition.
    func firstRow(where isMatch: (Element) -> Bool) -> TableIndex<Element>? {
        firstIndex(where: isMatch).map { TableIndex($0) }
    }

    /// Returns the index at a position, for a search that wraps around. The array must not be empty.
    func row(wrapping position: Int) -> TableIndex<Element> { TableIndex(position % count) }

    /// Appends a row, and returns its index.
    mutating func appendRow(_ row: consuming Element) -> TableIndex<Element> {
        append(row)
        return TableIndex(count - 1)
    }
}
