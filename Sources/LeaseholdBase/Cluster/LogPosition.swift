/// The index and term of an entry. On every node, they identify the entry and all entries before it.
@frozen public struct LogPosition: Hashable, Sendable {
    /// The index.
    public var index: LogIndex
    /// The term of the entry there.
    public var term: Term

    /// Creates a position.
    @inlinable public init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }

    /// The position before the first entry.
    @inlinable public static var zero: LogPosition { LogPosition(index: .zero, term: .zero) }
}
