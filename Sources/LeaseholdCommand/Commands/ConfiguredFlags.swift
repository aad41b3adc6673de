package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// The flags of a server that come from the environment or from its configuration file.
///
/// The command line takes precedence over the environment, and the environment over the file. An empty value counts as
/// missing. A repeatable flag takes all its values from one source.
package struct ConfiguredFlags: Sendable {
    private struct Setting: Sendable {
        let flag: Flag
        let value: String
        /// The variable, or the file and line.
        let origin: String
    }

    /// The maximum size of a configuration file.
    package static let maxFileBytes = 64 << 10

    private var settings: [Setting] = []

    /// Finds the values of the flags that are not on the command line. Finds none unless `--config` is among them.
    /// - Parameter readFile: Returns the text of the file that `--config` or its variable names.
    package init(
        _ flags: [Flag], given: Arguments, environment: (String) -> String?,
        readFile: (String) throws(CommandError) -> String
    ) throws(CommandError) {
        guard flags.contains(where: { $0.name == Flag.config.name }) else { return }
        func setting(of flag: Flag) -> Setting? {
            guard let value = environment(flag.variable), !value.isEmpty else { return nil }
            return Setting(flag: flag, value: value, origin: flag.variable)
        }
        let flags = flags.filter { $0.name != Flag.config.name && $0.name != Flag.check.name }
        var inFile: [Setting] = []
        if let path = given.text(Flag.config.name) ?? setting(of: .config)?.value {
            // The dispatcher has checked the command line, so only the variable can fail here.
            try TypedValue.check(path, of: .config, origin: Flag.config.variable)
            inFile = try Self.parse(try readFile(path), path: path, flags)
        }
        for flag in flags where given.text(flag.name) == nil && !given.has(flag.name) {
            settings += setting(of: flag).map { [$0] } ?? inFile.filter { $0.flag.name == flag.name }
        }
        // Decoding replaces invalid bytes. A node would begin with an empty directory of a similar name.
        for setting in settings where setting.value.unicodeScalars.contains("\u{FFFD}") {
            throw CommandError(.usage, "\(setting.origin): '\(setting.value)' is not valid UTF-8")
        }
        for setting in settings {
            try TypedValue.checkSetting(setting.value, of: setting.flag, origin: setting.origin)
        }
        for setting in settings where setting.flag.name == Flag.output.name {
            guard OutputFormat(rawValue: setting.value) == nil else { continue }
            throw CommandError(.usage, "\(setting.origin): output takes table, json or jsonl, not '\(setting.value)'")
        }
        for setting in settings where setting.flag.placeholder == nil && !["true", "false"].contains(setting.value) {
            throw CommandError(
                .usage, "\(setting.origin): \(setting.flag.name) takes true or false, not '\(setting.value)'")
        }
    }

    /// The settings as words of a command line.
    package var words: [String] {
        settings.compactMap { setting in
            if setting.flag.placeholder != nil { return "--\(setting.flag.name)=\(setting.value)" }
            return setting.value == "true" ? "--\(setting.flag.name)" : nil
        }
    }

    /// Adds to a usage error where the flags that it names were set. They are not on the command line.
    package func addingOrigins(to error: CommandError) -> CommandError {
        let named = error.message.split(at: " ").map { $0.prefix(before: ",").prefix(before: ";").prefix(before: ":") }
        let origins = settings.filter { named.contains("--\($0.flag.name)") }.map {
            "; --\($0.flag.name) is set in \($0.origin)"
        }
        guard error.code == .usage, !origins.isEmpty else { return error }
        return CommandError(error.code, error.message + origins.joined(), details: error.details)
    }

    private static func parse(_ text: String, path: String, _ flags: [Flag]) throws(CommandError) -> [Setting] {
        var settings: [Setting] = []
        for (index, line) in text.fileLines.map(trimmed).enumerated() where !line.isEmpty && !line.hasPrefix("#") {
            let origin = "\(path), line \(index + 1)"
            let sides = line.split(at: "=", maxSplits: 1, omittingEmptySubsequences: false).map(trimmed)
            guard sides.count == 2 else {
                throw CommandError(.usage, "\(origin): write a setting as name = value, such as backup-every = 6h")
            }
            guard let flag = flags.first(where: { $0.name == sides[0] }) else {
                // The search takes quadratic time, and no name is that long.
                let match = sides[0].utf8.count > 64 ? nil : closestMatch(to: sides[0], among: flags.map(\.name))
                let hint = match.map { "did you mean \($0)?" } ?? "the names are those of the flags, without dashes"
                throw CommandError(.usage, "\(origin): unknown setting '\(sides[0])'; \(hint)")
            }
            let value = sides[1].removingPrefix("\"")?.removingSuffix("\"") ?? sides[1]
            guard !value.isEmpty else { continue }
            if !flag.isRepeatable, let first = settings.first(where: { $0.flag.name == flag.name }) {
                throw CommandError(.usage, "\(origin): \(flag.name) is already set in \(first.origin)")
            }
            // Otherwise `data = /srv/leasehold # a note` would begin with an empty directory of that name.
            guard !value.contains(" #"), !value.contains("\t#"), !value.hasPrefix("#") else {
                throw CommandError(.usage, "\(origin): a comment needs a line of its own")
            }
            guard !value.contains(" ;"), !value.contains("\t;"), !value.hasPrefix(";") else {
                throw CommandError(.usage, "\(origin): a comment needs a line of its own, which begins with #")
            }
            settings.append(Setting(flag: flag, value: value, origin: origin))
        }
        return settings
    }

    private static func trimmed(_ text: String) -> String {
        let isBlank = { (byte: UInt8) in byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
        return String(
            decoding: text.utf8.drop(while: isBlank).reversed().drop(while: isBlank).reversed(), as: UTF8.self)
    }
}

extension ConfiguredFlags {
    /// Reads the environment of this process, and the file.
    init(of command: Subcommand, given: Arguments) throws(CommandError) {
        guard command.name != Subcommand.status.name else {
            try self.init(forStatus: given)
            return
        }
        // These commands read the settings of a declared node.
        let readsNode = [Subcommand.backupRestore.name, Subcommand.initialize.name].contains(command.name)
        // Only a node watches its file.
        let frequency: FileSystem.ReadFrequency = command.name == Subcommand.serve.name ? .repeatedly : .once
        try self.init(
            (readsNode ? Subcommand.serve : command).configurableFlags, given: given,
            environment: { command.isServerSide ? CurrentProcess.environment($0) : nil },
            readFile: { (path) throws(CommandError) in try Self.text(at: path, frequency) })
        guard readsNode else { return }
        let shared = [Flag.nodes.name, Flag.nodeName.name, "data", "tls"]
        let accepted = command.flags.map(\.name).filter { shared.contains($0) }
        settings.removeAll { !accepted.contains($0.flag.name) }
    }

    /// Takes the endpoints and the certificate from the settings of a node. Other lines of its file are skipped: a mistake
    /// there is one of the problems that the command must report.
    private init(forStatus given: Arguments) throws(CommandError) {
        try self.init([.config, .nodes, .tls], given: given, environment: { _ in nil }) {
            (path) throws(CommandError) in
            let names = [Flag.nodes.name, Flag.tls.name]
            return try Self.text(at: path, .once).fileLines.map {
                names.contains(Self.trimmed($0.prefix(before: "="))) ? $0 : ""
            }
            .joined(separator: "\n")
        }
        guard let index = settings.firstIndex(where: { $0.flag.name == Flag.nodes.name }) else { return }
        let nodes = settings.remove(at: index)
        guard given.text("endpoints") == nil else { return }
        let list = try NodeName.parseList(nodes.value).list.nodes.map(\.clientAddress).joined(separator: ",")
        settings += Flag.client.filter { $0.name == "endpoints" }.map {
            Setting(flag: $0, value: list, origin: nodes.origin)
        }
    }

    static func text(at path: String, _ frequency: FileSystem.ReadFrequency) throws(CommandError) -> String {
        let bytes: [UInt8]
        do throws(FileReadError) {
            bytes = try FileWatchdog.watch(.configuration, at: path) { () throws(FileReadError) in
                try FileSystem.readAll(path, maxBytes: maxFileBytes, frequency)
            }
        } catch {
            throw CommandError(.usage, "cannot read the configuration file \(path): \(error)")
        }
        guard !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw CommandError(.usage, "the configuration file \(path) must be UTF-8 text")
        }
        return text
    }
}

extension Subcommand {
    /// The flags that the file and the variables of a server can set. They include the format of its log.
    var configurableFlags: [Flag] { flags + [.output] }

    /// Whether the command runs or prepares a server. Then only the variables of servers apply, otherwise only those of
    /// clients.
    var isServerSide: Bool { [Self.serve, .gateway, .dev, .backupRestore].contains { $0.name == name } }
}

extension Flag {
    /// A server with this flag also takes its other flags from the environment.
    package static let config = Flag.value(
        "config", "FILE", "read flags from lines such as 'listen-http = 0.0.0.0:7601' (default LEASEHOLD_SERVE_CONFIG)")

    /// For commands that read the file of a node.
    static let nodeConfig = Flag.value(
        "config", "FILE", "read nodes and tls from a node's configuration file")
    /// Only the command line can set it.
    static let check = Flag.boolean("check", "validate the settings and the certificates, and exit")

    /// The environment variable of a server's flag: `LEASEHOLD_SERVE_LISTEN_PEER` for `--listen-peer`.
    package var variable: String {
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        let bytes = name.replacingEach("-", with: "_").utf8.map { letters.contains($0) ? $0 - 32 : $0 }
        return "LEASEHOLD_SERVE_" + String(decoding: bytes, as: UTF8.self)
    }
}
