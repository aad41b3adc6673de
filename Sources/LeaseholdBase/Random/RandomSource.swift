/// A seeded random number generator (xoshiro256**, Blackman and Vigna).
///
/// All pure code samples with these methods. The standard library may change its sampling between versions, and
/// simulated runs must not change with it.
@frozen public struct RandomSource: Sendable {
    @usableFromInline var s0: UInt64
    @usableFromInline var s1: UInt64
    @usableFromInline var s2: UInt64
    @usableFromInline var s3: UInt64

    /// Creates a generator from a seed, which splitmix64 expands to the full state.
    public init(seed: UInt64) {
        var state = seed
        func spread() -> UInt64 {
            state &+= 0x9E37_79B9_7F4A_7C15
            return mix64(state)
        }
        (s0, s1, s2, s3) = (spread(), spread(), spread(), spread())
    }

    /// Returns the next 64 random bits.
    @inlinable public mutating func next() -> UInt64 {
        let product = s1 &* 5
        let result = (product << 7 | product >> 57) &* 9
        let shifted = s1 << 17
        s2 ^= s0
        s3 ^= s1
        s1 ^= s2
        s0 ^= s3
        s2 ^= shifted
        s3 = s3 << 45 | s3 >> 19
        return result
    }

    /// Returns a number in `0..<bound`, with negligible bias (multiply-high). The bound must be positive.
    @inlinable public mutating func below(_ bound: UInt64) -> UInt64 {
        precondition(bound > 0, "the bound must be positive")
        return next().multipliedFullWidth(by: bound).high
    }

    /// Returns a number in the closed range.
    @inlinable public mutating func integer(in range: ClosedRange<Int>) -> Int {
        let width = UInt64(bitPattern: Int64(range.upperBound &- range.lowerBound))
        return range.lowerBound &+ Int(width == .max ? next() : below(width &+ 1))
    }

    /// Returns a duration in the closed range.
    @inlinable public mutating func duration(in range: ClosedRange<Nanoseconds>) -> Nanoseconds {
        Nanoseconds(
            Int64(integer(in: Int(range.lowerBound.rawValue)...Int(range.upperBound.rawValue))))
    }

    /// Returns a delay between half the limit and the limit, so that clients that have failed together retry apart.
    @inlinable public mutating func jitteredDelay(upTo limit: Nanoseconds) -> Nanoseconds {
        limit / 2 + duration(in: .zero...(limit / 2))
    }

    /// Returns true with a probability of `numerator` in `denominator`.
    @inlinable public mutating func chance(_ numerator: UInt64, in denominator: UInt64) -> Bool {
        below(denominator) < numerator
    }
}

/// The finalizer of splitmix64: every input bit affects every output bit.
@inlinable public func mix64(_ value: UInt64) -> UInt64 {
    var bits = value
    bits = (bits ^ (bits >> 30)) &* 0xBF58_476D_1CE4_E5B9
    bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
    return bits ^ (bits >> 31)
}
