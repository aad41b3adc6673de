internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// Finds what a shell would have removed from a value, or expanded. In a file, in a variable and in `--data=~/a`, such
/// characters stay, and a path then names another directory.
enum TypedValue {
    private static let quotes = Array("\"'`\u{2018}\u{2019}\u{201C}\u{201D}".unicodeScalars)
    /// Spaces beyond ASCII that come from web pages and editors.
    private static let spaces = Array("\u{A0}\u{200B}\u{202F}\u{3000}\u{FEFF}".unicodeScalars)

    static func hasQuotes(_ text: String) -> Bool { ends(of: text).contains { quotes.contains($0) } }

    static func hasStraySpace(_ text: String) -> Bool {
        ends(of: text).contains { $0.value <= 0x20 || spaces.contains($0) }
    }

    private static func ends(of text: String) -> [Unicode.Scalar] {
        [text.unicodeScalars.first, text.unicodeScalars.last].compactMap { $0 }
    }

    /// Throws if a value cannot be meant as it stands.
    /// - Parameters:
    ///   - flag: The flag that gets the value. Nil for a path that is a positional argument.
    ///   - origin: Where the value was given.
    static func check(_ value: String, of flag: Flag?, origin: String) throws(CommandError) {
        guard let mistake = mistake(in: value, of: flag) else { return }
        guard !CredentialFile.containsSecret(value) else {
            throw CommandError(.usage, "\(origin): \(CredentialFile.secretAsPathReason)")
        }
        throw CommandError(.usage, "\(origin): <\(value)> \(mistake)")
    }

    /// Checks a value from the configuration file or from a variable.
    ///
    /// A node creates what is missing at the paths where it stores something. So a keyword, a remote location or a
    /// placeholder would become a local name without an error, and no list of such mistakes is complete.
    static func checkSetting(_ value: String, of flag: Flag, origin: String) throws(CommandError) {
        try check(value, of: flag, origin: origin)
        guard isStoragePath(flag), !["/", "./", "../"].contains(where: { value.hasPrefix($0) }) else {
            return
        }
        guard !CredentialFile.containsSecret(value) else {
            throw CommandError(.usage, "\(origin): \(CredentialFile.secretAsPathReason)")
        }
        throw CommandError(
            .usage,
            "\(origin): \(flag.name) takes a local path that begins with /, ./ or ../, not <\(value)>")
    }

    private static func mistake(in value: String, of flag: Flag?) -> String? {
        // The parser of lists ignores white space around their entries.
        let isList = flag?.placeholder?.contains(",") == true
        if !isList, hasStraySpace(value) { return "begins or ends with white space; remove it" }
        if hasQuotes(value) { return "has quotes, which would be part of the value; remove them" }
        let takesPath = flag?.takesPath ?? true
        guard let path = takesPath ? value : value.removingPrefix("unix:") else { return nil }
        if path.hasPrefix("~") { return "has a tilde, which only a shell expands; write the full path" }
        if hasVariable(path) {
            return "has a variable, which only a shell expands; write the full path"
        }
        if path.contains("://") { return "is a URL, but only a local path works; to use a bucket, mount it first" }
        guard flag?.name == "audit" || flag?.name == "backup-dir" else { return nil }
        switch value.asciiLowercased {
        case "off", "false", "no", "none", "0":
            return "would be taken as a path; to turn this off, leave the setting out"
        case "on", "true", "yes", "1": return "would be taken as a path; to turn this on, give the full path"
        case "-": return "would be taken as a path, not as standard output; give the full path"
        default: return nil
        }
    }

    /// Whether a part of a path begins with a dollar sign, or contains `$NAME`, `${name}` or `$(name)`.
    private static func hasVariable(_ path: String) -> Bool {
        if path.hasPrefix("$") || path.contains("/$") { return true }
        return zip(path.utf8, path.utf8.dropFirst()).contains { sign, next in
            let isCapital = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(next)
            return sign == UInt8(ascii: "$") && (isCapital || "{(".utf8.contains(next))
        }
    }

    /// Whether a node stores something at the path of a flag.
    private static func isStoragePath(_ flag: Flag) -> Bool { ["data", "backup-dir", "audit"].contains(flag.name) }
}

extension Subcommand {
    /// Checks the paths on the command line, including those of sockets.
    func refuseMistypedPaths(given: Arguments) throws(CommandError) {
        for flag in flags where flag.takesPath || flag.placeholder == "ADDRESS" {
            if let path = given.text(flag.name) { try TypedValue.check(path, of: flag, origin: "--\(flag.name)") }
        }
        for (parameter, path) in zip(parameters, given.positionals) where parameter.takesPath {
            try TypedValue.check(path, of: nil, origin: parameter.name)
        }
    }
}
