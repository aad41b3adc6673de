package import CommandLineToolkit
internal import LeaseholdBase
package import Simulator

/// Parses a duration, and returns milliseconds. Returns nil if it is invalid.
package func milliseconds(_ text: String) -> Int? { parseDuration(text).map { Int($0.milliseconds) } }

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
