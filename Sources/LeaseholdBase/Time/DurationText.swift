/// Parses a duration: one or more decimal numbers, each with a unit, such as `500ms`, `1.5s`, `1m30s` or `7d`.
///
/// This is the syntax of Go without signs, and with `d` for 24 hours. A number without a unit is ambiguous, and
/// invalid. Returns nil if the text is invalid or longer than 64 bytes, or if the duration overflows.
/// - Parameter resolution: The duration must be a multiple of this. Most of the protocol counts milliseconds.
package func parseDuration(_ text: String, resolution: Nanoseconds = .milliseconds(1)) -> Nanoseconds? {
    guard (1...maxDurationBytes).contains(text.utf8.count), let total = text.withBytes({ nanoseconds(in: $0) }),
        let count = Int64(exactly: total), count.isMultiple(of: resolution.rawValue)
    else { return nil }
    return Nanoseconds(count)
}

private var maxDurationBytes: Int { 64 }

private func nanoseconds(in text: RawSpan) -> Int128? {
    var (total, start): (Int128, Int) = (0, 0)
    while start < text.byteCount {
        // With this few digits, no product overflows.
        guard let unitStart = text.firstOffset(from: start, where: { !isPartOfNumber($0) }), unitStart - start <= 21
        else { return nil }
        let end = text.firstOffset(from: unitStart, where: isPartOfNumber) ?? text.byteCount
        guard let unit = nanoseconds(inUnit: String(bytes: text.extracting(unitStart..<end))),
            let part = product(of: text.extracting(start..<unitStart), unit)
        else { return nil }
        (total, start) = (total + part, end)
    }
    return total
}

private func isPartOfNumber(_ byte: UInt8) -> Bool { byte == UInt8(ascii: ".") || byte.isDigit }

/// A decimal number times a unit, rounded down. Nil without a digit, or with several points.
private func product(of number: RawSpan, _ unit: Int128) -> Int128? {
    var (digits, divisor): (Int128?, Int128?) = (nil, nil)
    for offset in number.byteOffsets {
        if number[offset].isDigit {
            digits = (digits ?? 0) * 10 + Int128(number[offset] - UInt8(ascii: "0"))
            divisor? *= 10
        } else if exchange(&divisor, with: 1) != nil {
            return nil
        }
    }
    return digits.map { $0 * unit / (divisor ?? 1) }
}

private func nanoseconds(inUnit name: String) -> Int128? {
    switch name {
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
    func exact(in unit: Int64, _ name: String) -> String? {
        milliseconds >= unit && milliseconds % unit == 0 ? "\(milliseconds / unit)\(name)" : nil
    }
    // Swift 6.3 compiles a loop over these pairs differently from build to build, but releases must be reproducible.
    return exact(in: 3_600_000, "h") ?? exact(in: 60_000, "m") ?? exact(in: 1_000, "s") ?? "\(milliseconds)ms"
}
