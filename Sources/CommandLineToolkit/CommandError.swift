package import LeaseholdBase

/// An error that ends a command.
package struct CommandError: Error, Sendable {
    /// The stable code for scripts.
    package let code: ErrorCode
    /// The class of the code, or the one that a newer node has sent.
    package var errorClass: ErrorClass
    /// The message for people: a sentence without a full stop.
    package let message: String
    /// Printable lines for people, which precede the message.
    package var explanation = ""
    /// Further keys of the JSON form.
    package let details: [JSON.Member]
    /// The code's exit status, unless the command has chosen another one.
    package var exitStatus: Int32
    /// The number of the signal that has ended the command. The process then ends by that signal, without an exit status.
    package let signal: Int32?

    package init(
        _ code: ErrorCode, _ message: String, details: [JSON.Member] = [],
        terminatedBy signal: Int32? = nil
    ) {
        self.code = code
        errorClass = code.errorClass
        self.message = message
        self.details = details
        self.signal = signal
        exitStatus = code.exitStatus
    }

    package var json: JSON { .object(members) }

    /// The keys of the JSON form.
    package var members: [JSON.Member] {
        [("error", .string(code.rawValue)), ("class", .string(errorClass.name)), ("message", .string(message))]
            + details
    }

    /// The flag does not exist, or not for this command.
    static func unknownFlag(_ word: String, _ flags: [Flag]) -> CommandError {
        let name = String(decoding: word.utf8.drop { $0 == UInt8(ascii: "-") }, as: UTF8.self)
        if let mixUp = flags.compactMap(\.mixUp).first(where: { $0.name == name }), word == "--\(name)" {
            return CommandError(.usage, "unknown flag \(word); \(mixUp.advice)")
        }
        let hint = closestMatch(to: name, among: flags.map(\.name)).map { "; did you mean --\($0)?" } ?? ""
        return CommandError(.usage, "unknown flag \(word)\(hint)")
    }
}
