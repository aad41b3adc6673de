package import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdSystem

/// The output formats.
package enum OutputFormat: String, CaseIterable, Sendable {
    case table, json, jsonl
}

/// Writes results to standard output and errors to standard error. A result is written in one piece, so standard output
/// stays empty if a command fails, unless the result explains the failure.
package struct Output: Sendable {
    /// The requested format.
    package let format: OutputFormat
    private let stream: StandardStream

    package init(format: OutputFormat, to stream: StandardStream = .output) {
        self.format = format
        self.stream = stream
    }

    /// Writes the result of a command.
    /// - Parameters:
    ///   - done: What the command has changed, as a sentence. If the result cannot be written, the error says it.
    ///   - details: Further JSON keys of that error.
    package func write(
        _ value: JSON, done: String = "", details: [JSON.Member] = [], table: () -> String
    ) throws(CommandError) {
        try write(render(value, table: table), done: done, details: details)
    }

    /// Writes formatted text. A closed pipe is an error only if the command changed something, because the result is
    /// the only report of that change.
    package func write(
        _ text: String, done: String = "", details: [JSON.Member] = []
    ) throws(CommandError) {
        do throws(SystemError) { try stream.writeAll(Array(text.utf8)) } catch {
            if error.code == .brokenPipe, done.isEmpty { return }
            let message = "the result cannot be written to standard output: \(error.code)"
            throw CommandError(.ioError, done.isEmpty ? message : "\(done), but \(message)", details: details)
        }
    }

    /// Formats a result as ``write(_:done:details:table:)`` writes it.
    package func render(_ value: JSON, table: () -> String) -> String {
        switch format {
        case .table:
            // Tables escape their cells to align them. This covers the sentences around them.
            return table().split(at: "\n", omittingEmptySubsequences: false).map(printable).joined(separator: "\n")
        case .json: return value.text + "\n"
        case .jsonl:
            guard case .array(let values) = value else { return value.text + "\n" }
            return values.map { $0.text + "\n" }.joined()
        }
    }

    /// Keeps other users from reading the file that the shell has created for the output. Call this before the first
    /// byte of a secret.
    func prepareForSecret() {
        do throws(SystemError) { try stream.makePrivate() } catch {
            warn(
                "all users can read the file that receives this secret, and its mode cannot be changed (\(error.code)); "
                    + "move the secret to a private file")
        }
    }

    /// Writes a line for people to standard error, about a command that may not have the intended effect.
    func warn(_ text: String) { StandardStream.error.write("leasehold: warning: \(printable(text))\n") }

    /// Says that a command has succeeded without an effect. A repeated command must not fail a script.
    func warnOfNoChange(_ reason: String) { warn("nothing has changed: \(reason)") }

    /// A name can contain an asterisk, but the user probably means a wildcard.
    func warnIfPattern(prefix: String) {
        guard prefix.utf8.contains(UInt8(ascii: "*")) else { return }
        warn(Self.explainPattern(prefix))
    }

    static func explainPattern(_ prefix: String) -> String {
        "a prefix is not a pattern: '\(prefix)' matches only names that contain the * itself"
    }

    /// Writes an error to standard error: a line for people and, unless the format is `table`, one of JSON.
    package func write(_ failure: CommandError) {
        StandardStream.error.write(StandardStream.error.journalPrefix(.error) + render(failure))
    }

    /// Formats an error as ``write(_:)`` writes it.
    package func render(_ failure: CommandError) -> String {
        var text = failure.explanation + "leasehold: \(printable(failure.message)) (\(failure.code.rawValue))\n"
        if format != .table { text += failure.json.text + "\n" }
        return text
    }
}
