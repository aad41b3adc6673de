/// A stored property of this type lets the compiler read a large struct in place.
///
/// Swift 6.3 treats most structs as values in registers. For a large one, it then copies all bytes before many calls of a
/// non-mutating method, which was about a sixth of a client's work. A struct that contains an existential always stays in memory.
/// `Tools/benchmarks/instructions/count` shows whether a later compiler still needs this.
struct InPlace: Sendable {
    private let existential: (any Sendable)? = nil
}
