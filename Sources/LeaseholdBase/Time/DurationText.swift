/// Parses a duration: one or more decimal numbers, each with a unit, such as `500ms`, `1.5s`, `1m30s` or `7d`.
///
/// This is the syntax of Go without signs, and with `d` for 24 hours. A number without a unit is ambiguous, and
/// invalid. Returns nil if the text is invalid or longer than 64 bytes, or if the duration overflows.
/// - Parameter resolution: The duration must be a multiple of this. Most of the protocol counts milliseconds.
package func parseDuration(_ text: String, resolution: Nanoseconds = .milliseconds(1)) -> Nanoseconds? {
    var rest = Array(text.utf8.prefix(maxDurationBytes + 1))[...]
    guard (1...maxDurationBytes).contains(rest.count) else { return nil }
    var total: Int128 = 0
    while !rest.isEmpty {
        let number = rest.prefix(while: isPartOfNumber)
        let name = rest.dropFirst(number.count).prefix { !isPartOfNumber($0) }
        rest = rest.dropFirst(number.count + name.count)
        let parts = number.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        // With this few digits, no product overflows.
        guard number.count <= 21, parts.count <= 2, let unit = nanoseconds(inUnit: name),
            let digits = Int128(String(decoding: parts.joined(), as: UTF8.self))
        else { return nil }
        total += parts.dropFirst().joined().reduce(digits * unit) { value, _ in value / 10 }
    }
    guard let count = Int64(exactly: total), count.isMultiple(of: resolution.rawValue) else { return nil }
    return Nanoseconds(count)
}

private var maxDurationBytes: Int { 64 }

private func isPartOfNumber(_ byte: UInt8) -> Bool {
    byte == UInt8(ascii: ".") || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
}

private func nanoseconds(inUnit name: ArraySlice<UInt8>) -> Int128? {
    switch String(decoding: name, as: UTF8.self) {
    case "ns": 1
    case "us", "µs": 1_000
    case "ms": 1_000_000
    case "s": 1_000_000_000
    case "m": 60_000_000_000
    case "h": 3_600_000_000_000
    case "d": 86_400_000_000_000
    default: nil
    }
}

/// Formats a duration as ``parseDuration(_:resolution:)`` accepts it, in the largest unit that is exact.
package func formatDuration(_ duration: Nanoseconds) -> String {
    let milliseconds = duration.milliseconds
    for (unit, name) in [(3_600_000, "h"), (60_000, "m"), (1_000, "s")] as [(Int64, String)]
    where milliseconds >= unit && milliseconds % unit == 0 {
        return "\(milliseconds / unit)\(name)"
    }
    return "\(milliseconds)ms"
}
