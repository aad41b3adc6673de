package import CommandLineToolkit
package import Simulator

/// Parses a duration with a unit, such as `500ms`, `1.5s`, `2m` or `1h`, and returns milliseconds. Returns nil if the
/// unit is missing, the result is not a whole number, or it is too large.
package func milliseconds(_ text: String) -> Int? {
    let number = text.prefix { $0 == "." || ("0"..."9").contains($0) }
    let unit: Int
    switch text.dropFirst(number.count) {
    case "ms": unit = 1
    case "s": unit = 1_000
    case "m": unit = 60_000
    case "h": unit = 3_600_000
    default: return nil
    }
    let parts = number.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    // Seven decimals are enough for an hour in milliseconds.
    guard let whole = Int(parts[0]), parts.count == 1 || (1...7).contains(parts[1].count) else { return nil }
    var (sum, overflow) = whole.multipliedReportingOverflow(by: unit)
    if parts.count == 2 {
        guard let fraction = Int(parts[1]) else { return nil }
        let scale = parts[1].reduce(1) { scale, _ in scale * 10 }
        guard fraction * unit % scale == 0, !overflow else { return nil }
        (sum, overflow) = sum.addingReportingOverflow(fraction * unit / scale)
    }
    return overflow ? nil : sum
}

/// Parses a seed: a non-negative integer.
package func seed(_ text: String) throws(CommandError) -> UInt64 {
    guard let seed = UInt64(text), text.first != "+" else {
        throw CommandError("a seed must be an integer from 0 to \(UInt64.max), not '\(text)'")
    }
    return seed
}

/// Parses a range of seeds, `A..B`, with both ends included.
package func seeds(_ text: String) throws(CommandError) -> ClosedRange<UInt64> {
    let message = CommandError("--seeds must be a range such as 1..3000, not '\(text)'")
    guard let dots = text.firstRange(of: "..") else { throw message }
    let (left, right) = (text[..<dots.lowerBound], text[dots.upperBound...])
    guard let first = UInt64(left), let last = UInt64(right), left.first != "+", right.first != "+"
    else { throw message }
    guard first <= last else {
        throw CommandError("--seeds \(text) is reversed; use \(last)..\(first)")
    }
    return first...last
}

/// Parses the name of a profile.
package func profile(_ text: String) throws(CommandError) -> Profile {
    guard let profile = Profile(rawValue: text) else {
        let names = Profile.supported.map(\.rawValue)
        let hint =
            closestMatch(to: text, among: names).map { "did you mean \($0)?" }
            ?? "profiles are \(names.joined(separator: ", "))"
        throw CommandError("unknown profile '\(text)'; \(hint)")
    }
    return profile
}

extension Profile {
    /// The profiles of a fleet. A seed uses the profile at its number modulo their count.
    package static var supported: [Profile] { allCases }
}
