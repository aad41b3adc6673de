internal import LeaseholdBase

/// A set of partitions. The value of a worker's registration is the set that it declines.
package struct PartitionSet: Hashable, Sendable {
    /// Bit `n` stands for partition `n`. The last word is not zero.
    package private(set) var words: [UInt64] = []

    package init(_ partitions: [Int] = []) {
        for partition in partitions { insert(partition) }
    }

    /// Reads a hexadecimal number in lower case. Any other value is the empty set, and bits beyond the group are ignored.
    package init(value: RawSpan, partitionCount: Int) {
        for position in 0..<value.byteCount {
            let (byte, first) = (value[value.byteCount - 1 - position], 4 * position)
            let (digit, letter) = (byte &- UInt8(ascii: "0"), byte &- UInt8(ascii: "a"))
            guard digit < 10 || letter < 6 else {
                words = []
                return
            }
            guard first < partitionCount else { continue }
            let mask: UInt64 = (1 << min(4, partitionCount - first)) - 1
            insert(bits: UInt64(digit < 10 ? digit : letter + 10) & mask, from: first)
        }
    }

    /// The set as a hexadecimal number of up to 1,024 digits, or nothing if it is empty.
    package var value: [UInt8] {
        words.reversed().reduce(into: []) { value, word in
            let digits = Array(String(word, radix: 16).utf8)
            if !value.isEmpty { value += repeatElement(UInt8(ascii: "0"), count: 16 - digits.count) }
            value += digits
        }
    }

    package var count: Int { words.reduce(0) { $0 + $1.nonzeroBitCount } }

    package func contains(_ partition: Int) -> Bool {
        partition / 64 < words.count && (words[partition / 64] >> (partition % 64)) & 1 == 1
    }

    package mutating func insert(_ partition: Int) { insert(bits: 1, from: partition) }

    /// The partitions that are not in another set, in ascending order.
    /// - Complexity: O(words + the result).
    func partitions(notIn other: PartitionSet) -> [Int] {
        var partitions: [Int] = []
        for (index, word) in words.enumerated() {
            var rest = index < other.words.count ? word & ~other.words[index] : word
            while rest != 0 {
                partitions.append(64 * index + rest.trailingZeroBitCount)
                rest &= rest - 1
            }
        }
        return partitions
    }

    private mutating func insert(bits: UInt64, from first: Int) {
        guard bits != 0 else { return }
        while words.count <= first / 64 { words.append(0) }
        words[first / 64] |= bits << (first % 64)
    }
}
