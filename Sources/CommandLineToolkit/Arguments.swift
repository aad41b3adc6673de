package import LeaseholdBase

/// A parsed command line: positional arguments, flags and their values.
package struct Arguments: Sendable {
    /// Positional arguments. The command's own name is among them until the command has been found.
    package internal(set) var positionals: [String] = []
    private var values: [[UInt8]: String] = [:]
    /// All values of repeatable flags.
    private var repeatedValues: [[UInt8]: [String]] = [:]
    private var switches: [String] = []
    /// The command after `--`, for a command that runs another one. It may not be valid UTF-8.
    package private(set) var commandLine: [[UInt8]] = []
    /// Flags in the order of the command line, so that the first wrong one is reported.
    private(set) var flagOrder: [String] = []
    private var rawValues: [[UInt8]: [UInt8]] = [:]
    /// The indices of the arguments that are, or end with, the value of one of ``binaryFlags``.
    private var binaryValueIndices: [Int] = []

    /// The flags whose values may be invalid UTF-8. A reason is repaired, because it must not fail a release.
    private static let binaryFlags = ["value", "reason"]

    /// Parses a command line. All flags must be known, because flags may precede the command.
    /// - Parameters:
    ///   - line: The arguments after the program's name.
    ///   - raw: The original bytes of the arguments; if empty, the UTF-8 of `line`.
    ///   - flags: The flags of all commands.
    ///   - suggestions: The flags to suggest for a mistyped one; nil for all.
    ///   - takesCommandLine: Whether these words name a command that runs another one.
    package init(
        _ line: [String], raw: [[UInt8]] = [], flags: [Flag], suggestions: [Flag]? = nil,
        takesCommandLine: ([String]) -> Bool = { _ in false }
    ) throws(CommandError) {
        var rest = line[...]
        var ownCount = line.count
        while let word = rest.popFirst() {
            if word == "--" {
                if takesCommandLine(positionals) {
                    // A lease name may start with a dash: `run -- --odd-name -- command`.
                    if positionals.count == 1, rest.first?.hasPrefix("-") == true, let next = rest.firstIndex(of: "--")
                    {
                        positionals += rest[..<next]
                        rest = rest[(next + 1)...]
                    }
                    ownCount = rest.startIndex
                    commandLine = raw.isEmpty ? rest.map { Array($0.utf8) } : Array(raw[ownCount...])
                } else {
                    positionals += rest
                }
                break
            }
            // A negative number is a positional argument. It is probably out of range, which the command reports
            // better.
            guard word.hasPrefix("-"), word.utf8.dropFirst().first?.isDigit == false else {
                positionals.append(word)
                continue
            }
            try parseFlag(Self.expandShortFlag(word), flags, suggestions ?? flags, raw, &rest)
        }
        // Decoding replaces invalid bytes, and the result could be the name of another lease.
        for (index, (word, bytes)) in zip(line.prefix(ownCount), raw).enumerated()
        where !binaryValueIndices.contains(index) {
            guard Array(word.utf8) == bytes else {
                throw CommandError(
                    .usage, "'\(word)' is not valid UTF-8; only --value may contain other bytes")
            }
        }
    }

    private mutating func parseFlag(
        _ word: String, _ flags: [Flag], _ suggestions: [Flag], _ raw: [[UInt8]], _ rest: inout ArraySlice<String>
    ) throws(CommandError) {
        let parts = word.split(at: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard let name = parts[0].removingPrefix("--"), let flag = flags.first(where: { $0.name == name }) else {
            throw .unknownFlag(parts[0], suggestions)
        }
        guard values[text: name] == nil || flag.isRepeatable, !switches.contains(name) else {
            throw CommandError(.usage, "--\(name) is given twice")
        }
        flagOrder.append(name)
        defer {
            if Self.binaryFlags.contains(name) { binaryValueIndices.append(rest.startIndex - 1) }
            if flag.isRepeatable, let value = values[text: name] {
                repeatedValues[Array(name.utf8), default: []].append(value)
            }
        }
        guard let placeholder = flag.placeholder else {
            guard parts.count == 1 else { throw CommandError(.usage, "--\(name) takes no value") }
            switches.append(name)
            return
        }
        if parts.count == 2 {
            values[text: name] = parts[1]
            if raw.indices.contains(rest.startIndex - 1) {
                rawValues[text: name] = Array(raw[rest.startIndex - 1].drop { $0 != UInt8(ascii: "=") }.dropFirst())
            }
        } else if let next = rest.first, !next.hasPrefix("--") {
            values[text: name] = rest.removeFirst()
            if raw.indices.contains(rest.startIndex - 1) { rawValues[text: name] = raw[rest.startIndex - 1] }
        } else {
            throw CommandError(.usage, "--\(name) needs a value: --\(name) \(placeholder)")
        }
    }

    /// Expands `-h` and `-o`.
    private static func expandShortFlag(_ word: String) -> String {
        switch word {
        case "-h": "--help"
        case "-o": "--output"
        default: word.removingPrefix("-o=").map { "--output=" + $0 } ?? word
        }
    }

    /// Whether a Boolean flag was given.
    package func has(_ name: String) -> Bool { switches.contains(name) }

    /// A flag's value; nil if the flag was not given.
    package func text(_ name: String) -> String? { values[text: name] }

    /// Sets the value of a flag, for defaults that depend on other flags. Nil removes it.
    package mutating func setText(_ name: String, to value: String?) { values[Array(name.utf8)] = value }

    /// The values of a repeatable flag, in their order.
    package func texts(_ name: String) -> [String] { repeatedValues[text: name] ?? [] }

    /// A flag's value as its original bytes, which may not be valid UTF-8; nil if the flag was not given.
    package func bytes(_ name: String) -> [UInt8]? {
        rawValues[text: name] ?? values[text: name].map { Array($0.utf8) }
    }

    /// The value of a required flag.
    /// - Parameter advice: Where to find the value.
    package func required(_ name: String, advice: String = "") throws(CommandError) -> String {
        guard let value = values[text: name] else {
            throw CommandError(.usage, "--\(name) is missing" + (advice.isEmpty ? "" : "; \(advice)"))
        }
        return value
    }

    /// The value of an integer flag within a range.
    package func integer(_ name: String, in range: ClosedRange<Int>) throws(CommandError) -> Int? {
        guard let text = values[text: name] else { return nil }
        guard let value = Int(text), !text.hasPrefix("+"), range.contains(value) else {
            throw CommandError(
                .usage,
                "--\(name) takes a whole number from \(range.lowerBound) to \(range.upperBound), not '\(text)'")
        }
        return value
    }

    /// The value of a flag that takes a duration.
    package func duration(_ name: String) throws(CommandError) -> Nanoseconds? {
        guard let text = values[text: name] else { return nil }
        guard let value = parseDuration(text) else {
            throw CommandError(.usage, "--\(name) takes a duration such as 500ms, 1.5s, 1m30s or 7d, not '\(text)'")
        }
        return value
    }
}
