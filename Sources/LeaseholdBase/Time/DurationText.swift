/// Parses a duration: an integer with a unit, such as `500ms`, `15s`, `2m` or `1h`. A number without a unit is
/// ambiguous, and invalid. Returns nil if the text is invalid or the duration overflows.
package func parseDuration(_ text: String) -> Nanoseconds? {
    let digits = text.prefix { $0.isASCII && $0.isNumber }
    guard let count = Int64(digits) else { return nil }
    let unit: Int64
    switch text.dropFirst(digits.count) {
    case "ms": unit = 1_000_000
    case "s": unit = 1_000_000_000
    case "m": unit = 60_000_000_000
    case "h": unit = 3_600_000_000_000
    default: return nil
    }
    let (product, overflow) = count.multipliedReportingOverflow(by: unit)
    return overflow ? nil : Nanoseconds(product)
}

/// Formats a duration as ``parseDuration(_:)`` accepts it, in the largest unit that is exact.
package func formatDuration(_ duration: Nanoseconds) -> String {
    let milliseconds = duration.milliseconds
    for (unit, name) in [(3_600_000, "h"), (60_000, "m"), (1_000, "s")] as [(Int64, String)]
    where milliseconds >= unit && milliseconds % unit == 0 {
        return "\(milliseconds / unit)\(name)"
    }
    return "\(milliseconds)ms"
}
