package import LeaseholdBase

/// The offsets of a time zone, from a TZif file of version 2 or later (RFC 9636).
///
/// This type parses the file itself. The C library can switch to another zone only through the environment variable
/// `TZ`, which a program with threads must not change.
package struct ZoneRules: Sendable {
    package static let utc = ZoneRules()

    private var firstOffset = 0
    /// The changes of the offset, in chronological order. Their times are Unix seconds.
    private var transitions: [(time: Int, offset: Int)] = []
    /// Applies from the last transition on.
    private var yearlyRule: YearlyZoneRule?

    private init() {}

    package init(file: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(file)
        // The data of version 1 comes first, with times of four bytes.
        let old = try Header(&reader)
        _ = try reader.slice(5 * old.transitions + 6 * old.types + old.otherBytes)
        let header = try Header(&reader)
        var times = ByteReader(try reader.slice(8 * header.transitions))
        var types = ByteReader(try reader.slice(header.transitions))
        var offsets: [Int] = []
        for _ in 0..<header.types {
            offsets.append(Int(Int32(bitPattern: try reader.uint32().byteSwapped)))
            _ = try reader.slice(2)
        }
        guard let first = offsets.first, offsets.allSatisfy({ abs($0) < 26 * 3_600 }) else { throw .invalid }
        firstOffset = first
        for _ in 0..<header.transitions {
            let (time, type) = (Int(Int64(bitPattern: try times.uint64().byteSwapped)), Int(try types.byte()))
            guard type < offsets.count else { throw .invalid }
            transitions.append((time, offsets[type]))
        }
        _ = try reader.slice(header.otherBytes)
        let newline = UInt8(ascii: "\n")
        guard try reader.byte() == newline else { throw .invalid }
        var footer: [UInt8] = []
        while case let byte = try reader.byte(), byte != newline { footer.append(byte) }
        if !footer.isEmpty { yearlyRule = try YearlyZoneRule(footer) }
    }

    /// How many seconds the local time is ahead of UTC.
    package func offset(at time: WallTime) -> Int {
        let now = time.unixSeconds
        if let yearlyRule, now >= transitions.last?.time ?? .min { return yearlyRule.offset(at: time) }
        return transitions.last { $0.time <= now }?.offset ?? firstOffset
    }

    /// The offset at a time in Unix seconds.
    func offset(atSecond second: Int) -> Int { offset(at: WallTime(UInt64(max(0, second)) * 1_000_000_000)) }

    /// Finds the Unix second at which the offset changes, between two times with different offsets.
    func changeOfOffset(after start: Int, through end: Int) -> Int {
        let newOffset = offset(atSecond: end)
        var before = start
        var change = end
        while change - before > 1 {
            let middle = before + (change - before) / 2
            if offset(atSecond: middle) == newOffset { change = middle } else { before = middle }
        }
        return change
    }

    private struct Header {
        let transitions: Int
        let types: Int
        /// The size of the abbreviations and indicators.
        let otherBytes: Int

        init(_ reader: inout ByteReader) throws(ByteDecodingError) {
            let start = try reader.slice(20)
            guard start.hasPrefix(text: "TZif") else { throw .invalid }
            var counts: [Int] = []
            for _ in 0..<6 { counts.append(Int(try reader.uint32().byteSwapped)) }
            // Refuse a file with leap seconds, because its times are not Unix times.
            guard counts[2] == 0 else { throw .unsupported }
            (transitions, types, otherBytes) = (counts[3], counts[4], counts[0] + counts[1] + counts[5])
        }
    }
}
