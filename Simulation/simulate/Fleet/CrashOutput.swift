/// Extracts the message and the location of a trap from the standard error of a process.
package enum CrashOutput {
    /// Environment variable for short backtraces on standard error.
    static let environment =
        "SWIFT_BACKTRACE=enable=yes,color=no,interactive=no,threads=crashed,limit=14,images=none,registers=none,"
        + "symbolicate=fast,timeout=20s,output-to=stderr"

    /// The most important lines.
    package static func summarize(_ text: String, maxLines most: Int = 10) -> [String] {
        let lines = text.split(separator: "\n").map { String($0.drop { $0 == " " }) }.filter { !$0.isEmpty }
        let messages = lines.filter { isTrapMessage($0) || $0.hasPrefix("*** Program crashed") }
        let frames = lines.compactMap(frame)
        guard !frames.isEmpty else {
            // A statically linked program has no backtracer, and follows the message with frames in another format.
            guard let trap = lines.lastIndex(where: isTrapMessage) else { return Array(lines.suffix(most)) }
            return Array(lines[trap...].prefix(most))
        }
        return Array((messages.suffix(2) + frames).prefix(most))
    }

    /// Whether a line is the message of a trap, such as `Raft/RaftNode.swift:9: Assertion failed: no leader`.
    static func isTrapMessage(_ line: String) -> Bool {
        ["Fatal error", "Assertion failed", "Precondition failed"].contains { line.contains($0) }
    }

    /// The function and location in a line such as `3 [ra] 0x000055cf0c3b722d run(_:) + 12 in simulate at
    /// /a/b.swift:9:67`.
    private static func frame(_ line: String) -> String? {
        let words = line.split(separator: " ")
        guard words.count > 3, let number = words.first, number.allSatisfy(\.isNumber),
            let address = words.firstIndex(where: { $0.hasPrefix("0x") }), address + 1 < words.count
        else { return nil }
        let rest = words[(address + 1)...].joined(separator: " ")
        // Skip frames of the runtime.
        guard rest.contains(" in simulate") else { return nil }
        let parts = rest.split(separator: " in simulate", maxSplits: 1).map(String.init)
        guard parts.count == 2, let slash = parts[1].lastIndex(of: "/") else { return parts.first }
        return "\(parts[1][parts[1].index(after: slash)...]) \(parts[0])"
    }
}
