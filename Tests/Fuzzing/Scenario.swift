/// Reads the steps of a scenario from an input. After the end of the input, all values are zero or empty.
struct Scenario {
    private let input: [UInt8]
    private var offset = 0

    init(_ input: [UInt8]) { self.input = input }

    var isAtEnd: Bool { offset >= input.count }

    mutating func byte() -> UInt8 {
        guard !isAtEnd else { return 0 }
        defer { offset += 1 }
        return input[offset]
    }

    /// Two bytes.
    mutating func number() -> Int { Int(byte()) | Int(byte()) << 8 }

    /// Bytes behind their length in two bytes.
    mutating func field() -> [UInt8] {
        let count = min(number(), input.count - offset)
        defer { offset += count }
        return Array(input[offset..<offset + count])
    }

    /// All bytes that follow.
    mutating func rest() -> [UInt8] {
        defer { offset = input.count }
        return Array(input[offset...])
    }

    /// Encodes a field, for seeds.
    static func field(_ bytes: [UInt8]) -> [UInt8] {
        [UInt8(truncatingIfNeeded: bytes.count), UInt8(truncatingIfNeeded: bytes.count >> 8)] + bytes
    }
}
