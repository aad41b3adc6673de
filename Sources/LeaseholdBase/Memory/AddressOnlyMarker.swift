/// Makes the compiler pass the enclosing struct by address.
///
/// Without it, the compiler copies a large struct byte by byte for many calls of nonmutating methods. The state of a
/// node is 10 KB, and a turn makes many such calls. A field of a type with a dynamic size prevents the copies. This one
/// is always empty. `Tools/benchmarks/instructions/count` shows whether a later compiler still needs it.
public struct AddressOnlyMarker: Sendable {
    private let field: (any Sendable)? = nil

    /// Creates the marker.
    public init() {}
}
