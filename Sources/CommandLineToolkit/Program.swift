internal import LeaseholdBase

/// A program with subcommands. Parses the command line and formats the help.
package struct Program: Sendable {
    /// What a command line asks for.
    package enum Action: Sendable {
        case run(Subcommand, Arguments)
        /// Print this text to standard output.
        case show(String)
    }

    /// The name that users type.
    package let name: String
    /// The subcommands, in the order of the help text.
    package let commands: [Subcommand]
    private let summary: String
    private let notes: String
    private let example: String
    private let groups: [CommandGroup]
    private let everyday: [(word: String, summary: String)]
    private let commonFlags: [Flag]

    /// Creates a program.
    /// - Parameters:
    ///   - notes: Text after the list of commands in the help.
    ///   - commonFlags: Flags that every command has.
    ///   - everyday: The entries of the short help. If there are none, `--help` lists all commands.
    package init(
        name: String, summary: String, notes: String = "", example: String,
        commonFlags: [Flag] = [.help], groups: [CommandGroup], everyday: [(word: String, summary: String)] = []
    ) {
        self.name = name
        self.summary = summary
        self.notes = notes
        self.example = example
        self.groups = groups
        self.everyday = everyday
        self.commonFlags = commonFlags
        commands = groups.flatMap(\.commands)
    }

    /// Parses a command line. `help` lists all commands, and `help COMMAND` is the same as `COMMAND --help`. If the
    /// program has a command `version`, `--version` runs it.
    /// - Parameter raw: The original bytes of the arguments, which may not be valid UTF-8.
    package func parse(_ line: [String], raw: [[UInt8]] = []) throws(CommandError) -> Action {
        let isHelp = line.first == "help"
        let line = isHelp ? ["--help"] + line.dropFirst() : line
        let version = command(named: ["version"])
        let versionFlags = version == nil ? [] : [Flag.boolean("version", "show the version")]
        let probable = command(named: line.filter { !$0.hasPrefix("-") })
        // The flags of an unknown command are probably unknown too, which would hide the cause.
        if let word = line.first, !word.hasPrefix("-"), !commands.contains(where: { $0.words[0] == word }) {
            throw unknownCommand(line)
        }
        var arguments = try Arguments(
            line, raw: isHelp ? [] : raw, flags: commands.flatMap(\.flags) + commonFlags + versionFlags,
            suggestions: probable.map(flags)
        ) { words in command(named: words)?.takesCommandLine ?? false }
        if let version, arguments.has("version") { return .run(version, arguments) }
        guard let first = arguments.positionals.first else {
            if arguments.has("help") || line.isEmpty { return .show(isHelp || everyday.isEmpty ? overview : shortHelp) }
            throw CommandError(.usage, "no command given; \(name) help lists all commands")
        }
        guard let command = command(named: arguments.positionals) else {
            if arguments.has("help"), let help = groupHelp(first) { return .show(help) }
            throw unknownCommand(arguments.positionals)
        }
        if arguments.has("help") { return .show(help(for: command)) }
        arguments.positionals.removeFirst(command.words.count)
        try validate(arguments, for: command)
        return .run(command, arguments)
    }

    /// All flags of a command.
    package func flags(of command: Subcommand) -> [Flag] { command.flags + commonFlags }

    /// The command with the longest name that the words begin with.
    private func command(named words: [String]) -> Subcommand? {
        commands.filter { words.starts(with: $0.words) }.max { $0.words.count < $1.words.count }
    }

    private func validate(_ arguments: Arguments, for command: Subcommand) throws(CommandError) {
        let flags = flags(of: command)
        for name in arguments.flagOrder where !flags.contains(where: { $0.name == name }) {
            throw .unknownFlag("--\(name)", flags)
        }
        let (given, parameters) = (arguments.positionals, command.parameters)
        if given.count < parameters.count, !parameters[given.count].isOptional {
            throw CommandError(.usage, "\(parameters[given.count].name) is missing: \(usage(of: command))")
        }
        if given.count > parameters.count, parameters.last?.isRepeatable != true {
            throw CommandError(.usage, "unexpected argument '\(given[parameters.count])': \(usage(of: command))")
        }
        if command.takesCommandLine, arguments.commandLine.isEmpty {
            throw CommandError(.usage, "the command to run is missing: \(usage(of: command))")
        }
    }
}

/// Suggestions for mistyped commands.
extension Program {
    private func unknownCommand(_ words: [String]) -> CommandError {
        let group = commands.filter { $0.words[0] == words[0] }
        guard !group.isEmpty else {
            let hint = suggestion(for: words).map { "did you mean \($0)?" } ?? "\(name) help lists all commands"
            return CommandError(.usage, "unknown command '\(words[0])'; \(hint)")
        }
        let names = group.map(\.name).joined(separator: ", ")
        guard words.count > 1 else {
            // An error, so that a script does not take `backup` alone for a saved backup.
            var error = CommandError(.usage, "\(words[0]) needs a subcommand")
            error.explanation = list(group, under: "Commands") + "\n"
            return error
        }
        let meant = group.first { $0.synonyms.contains("\(words[0]) \(words[1])") }
        let match =
            meant?.words.last ?? closestMatch(to: words[1], among: group.compactMap { $0.words.dropFirst().first })
        let hint = match.map { "did you mean \(words[0]) \($0)?" } ?? "there are \(names)"
        return CommandError(.usage, "unknown command '\(words[0]) \(words[1])'; \(hint)")
    }

    /// The command that the user probably meant, found by a synonym, or by its first or second word.
    private func suggestion(for words: [String]) -> String? {
        if let command = commands.first(where: { $0.synonyms.contains(words[0]) }) { return command.name }
        let bySecondWord = commands.filter { $0.words.dropFirst().first == words[0] }
        if !bySecondWord.isEmpty { return bySecondWord.map(\.name).joined(separator: " or ") }
        guard let first = closestMatch(to: words[0], among: commands.map { $0.words[0] }) else { return nil }
        if commands.contains(where: { $0.name == first }) { return first }
        let group = commands.filter { $0.words[0] == first }
        let second = words.count > 1 ? closestMatch(to: words[1], among: group.map { $0.words[1] }) : nil
        return second.map { "\(first) \($0)" } ?? group.map(\.name).joined(separator: " or ")
    }
}

/// The help.
extension Program {
    /// The usage line of a command.
    package func usage(of command: Subcommand) -> String {
        var words = [name, command.name] + command.parameters.map { $0.isOptional ? "[\($0.name)]" : $0.name }
        if command.parameters.last?.isRepeatable == true { words[words.count - 1] += "…" }
        if !command.flags.isEmpty { words.append("[flags]") }
        if command.takesCommandLine { words.append("-- COMMAND…") }
        return words.joined(separator: " ")
    }

    /// The text of `COMMAND --help`.
    package func help(for command: Subcommand) -> String {
        var text = "Usage: \(usage(of: command))\n\n\(command.summary)\n\n"
        text += FlagList(command.flags + commonFlags.grouped(FlagList.commonGroup)).text
        if !command.details.isEmpty { text += "\n\(command.details)\n" }
        let heading = command.prerequisite.isEmpty ? "Example" : "Example, \(command.prerequisite)"
        return text + "\n\(heading):\n" + indented(command.example)
    }

    /// The text of `--help`.
    private var shortHelp: String {
        """
        \(summary)
        Usage: \(name) COMMAND [flags]

        \(formatColumns(everyday.map { ($0.word, $0.summary) }))
        Details: \(name) COMMAND --help. All commands: \(name) help

        """
    }

    /// The text of `help`.
    private var overview: String {
        let sections = groups.map { list($0.commands, under: $0.title) }
        return """
            \(summary)

            Usage: \(name) COMMAND [flags]

            \(sections.joined(separator: "\n"))
            Run \(name) COMMAND --help for details.
            \(notes.isEmpty ? "" : "\n\(notes)\n")
            Example:
            \(indented(example))
            """
    }

    /// The help for commands of two words that begin with the same one.
    private func groupHelp(_ word: String) -> String? {
        let group = commands.filter { $0.words[0] == word }
        guard let first = group.first else { return nil }
        return group.count == 1 ? help(for: first) : list(group, under: "Commands")
    }

    private func list(_ commands: [Subcommand], under title: String) -> String {
        "\(title):\n" + formatColumns(commands.map { ($0.name, $0.summary) })
    }

    private func indented(_ text: String) -> String { text.split(at: "\n").map { "  \($0)\n" }.joined() }
}

/// Formats two aligned columns, indented by two spaces.
package func formatColumns(_ rows: [(String, String)]) -> String {
    let width = rows.reduce(0) { max($0, $1.0.displayWidth) }
    return rows.map { left, right in
        "  " + left + String(repeating: " ", count: width - left.displayWidth) + "  " + right + "\n"
    }.joined()
}
