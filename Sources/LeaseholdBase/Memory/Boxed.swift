/// A large value in memory of its own.
///
/// The compiler copies a whole enum or optional only to find out which case it is. With a boxed payload, it copies one
/// reference. Copies of the box share the value until one of them changes it.
///
/// A box also saves compile time: each struct that embeds a large value gets its own code to copy and destroy it.
@frozen public struct Boxed<Value: Sendable>: Sendable {
    /// Always contains one value. An array is memory that copies share until they change.
    @usableFromInline var storage: [Value]

    /// Allocates memory for a value.
    @inlinable public init(_ value: Value) { storage = [value] }

    /// The value. Changing it allocates only while there is a copy of the box.
    @inlinable public var value: Value {
        get { storage[0] }
        _modify { yield &storage[0] }
    }
}
