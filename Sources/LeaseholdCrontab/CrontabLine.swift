internal import LeaseholdBase
internal import LeaseholdClientCore

/// A line of a source: one of crontab(5), or a directive.
enum CrontabLine {
    case blank
    /// `isJob` says whether the comment looks like a job line that was commented out.
    case comment(isJob: Bool)
    case variable(name: String, value: String)
    /// `zone`, `once` or `everywhere`, and the words after it.
    case directive(String, arguments: [String])
    /// `user` is nil in the crontab of a user. `command` is the rest of the line, including the input after a `%`.
    case job(schedule: String, user: String?, command: String)
    case unknown

    init(_ line: String, hasUsers: Bool) {
        let text = [UInt8](line.utf8).drop(while: \.isBlank)
        var rest = text
        let first = rest.takeWord()
        if text.isEmpty {
            self = .blank
        } else if first.hasPrefix("#") {
            self = .comment(isJob: Self.beginsWithSchedule(text.drop { $0.isBlank || $0 == UInt8(ascii: "#") }))
        } else if let variable = Self.variable(text) {
            self = variable
        } else if ["zone", "once", "everywhere"].contains(first) {
            let commands = ShellCommand(String(decoding: rest, as: UTF8.self)).simpleCommands
            self = commands.count > 1 ? .unknown : .directive(first, arguments: commands.first ?? [])
        } else {
            self = Self.job(text, hasUsers: hasUsers)
        }
    }

    private static func job(_ text: ArraySlice<UInt8>, hasUsers: Bool) -> CrontabLine {
        guard let first = text.first, first.isDigit || "*@?~-".utf8.contains(first) else { return .unknown }
        var rest = text
        let fields = (0..<(first == UInt8(ascii: "@") ? 1 : 5)).map { _ in rest.takeWord() }
        let user = hasUsers ? rest.takeWord() : nil
        return .job(schedule: fields.joined(separator: " "), user: user, command: String(decoding: rest, as: UTF8.self))
    }

    /// Cron allows blanks around the `=`, and removes quotes around the name and the value.
    private static func variable(_ text: ArraySlice<UInt8>) -> CrontabLine? {
        let equals = UInt8(ascii: "=")
        let name = text.prefix { !$0.isBlank && $0 != equals }
        let rest = text[name.endIndex...].drop(while: \.isBlank)
        guard !name.isEmpty, rest.first == equals else { return nil }
        var value = rest.dropFirst().drop(while: \.isBlank)
        while value.last?.isBlank == true { value.removeLast() }
        return .variable(name: unquoted(name), value: unquoted(value))
    }

    private static func unquoted(_ text: ArraySlice<UInt8>) -> String {
        let isQuoted = text.count > 1 && text.first == text.last && "'\"".utf8.contains { $0 == text.first }
        return String(decoding: isQuoted ? text.dropFirst().dropLast() : text, as: UTF8.self)
    }

    private static func beginsWithSchedule(_ text: ArraySlice<UInt8>) -> Bool {
        var rest = text
        let words = (0..<3).map { _ in rest.takeWord() }
        if words[0].hasPrefix("@") { return words[0] == "@reboot" || (try? CronSchedule(words[0])) != nil }
        return words.allSatisfy { word in
            word.utf8.first.map { $0.isDigit || $0 == UInt8(ascii: "*") } == true
                && word.utf8.allSatisfy { $0.isDigit || "*,-/".utf8.contains($0) }
        }
    }
}

/// The command of a job line. Cron ends it at the first `%` without a backslash, and passes the rest as its input.
struct CronCommand {
    /// The command as the line spells it.
    let written: String
    /// The first `%` and all that follows, or nothing.
    let writtenInput: String

    init(_ text: String) {
        let bytes = [UInt8](text.utf8)
        var end = 0
        while end < bytes.count, bytes[end] != UInt8(ascii: "%") { end += bytes[end] == UInt8(ascii: "\\") ? 2 : 1 }
        written = String(decoding: bytes.prefix(end), as: UTF8.self)
        writtenInput = String(decoding: bytes.dropFirst(end), as: UTF8.self)
    }

    /// What Debian's cron passes to the shell. It removes the backslash before a `%` or a second backslash.
    var script: String {
        var rest = [UInt8](written.utf8)[...]
        var result: [UInt8] = []
        while let byte = rest.popFirst() {
            let isEscape = byte == UInt8(ascii: "\\") && "%\\".utf8.contains { $0 == rest.first }
            result.append(isEscape ? rest.removeFirst() : byte)
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// What the command reads. Here a backslash escapes only `%`, and any other `%` is a newline. Cron ends the last line,
    /// unless that line has only backslashes.
    var input: String {
        let backslash = UInt8(ascii: "\\")
        let newline = UInt8(ascii: "\n")
        var result: [UInt8] = []
        for (previous, byte) in zip(writtenInput.utf8, writtenInput.utf8.dropFirst()) {
            let isPercent = byte == UInt8(ascii: "%")
            if isPercent, previous == backslash { result.removeLast() }
            result.append(isPercent && previous != backslash ? newline : byte)
        }
        if result.last(where: { $0 != backslash }) ?? newline != newline { result.append(newline) }
        return String(decoding: result, as: UTF8.self)
    }
}

extension UInt8 {
    fileprivate var isBlank: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") }
}

extension ArraySlice<UInt8> {
    /// Removes the first word, and the blanks after it.
    fileprivate mutating func takeWord() -> String {
        let word = prefix { !$0.isBlank }
        self = self[word.endIndex...].drop(while: \.isBlank)
        return String(decoding: word, as: UTF8.self)
    }
}
