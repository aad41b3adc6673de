package import CommandLineToolkit
internal import LeaseholdBase

/// Generates shell completion scripts from the commands.
///
/// The scripts for all shells work alike. They skip flags and their values before the cursor, and join the remaining
/// words to the name of a command. Then they offer what can follow: a subcommand, a flag, or a value of the flag before
/// the cursor. After `--` the shell completes a command line as usual.
package struct CompletionScript: Sendable {
    /// The supported shells.
    package enum Shell: String, CaseIterable, Sendable {
        case bash, zsh, fish
    }

    /// The candidates that can follow some words.
    struct Completions: Hashable {
        /// The words so far: a command, the first word of one, or nothing.
        var words: String
        var candidates: [Candidate]
    }

    /// A word that can be typed.
    struct Candidate: Hashable {
        var word: String
        var help: String
    }

    let commands: [Subcommand]

    /// Creates scripts for these commands.
    package init(commands: [Subcommand]) { self.commands = commands }

    package func text(for shell: Shell) -> String {
        switch shell {
        case .bash: bash
        case .zsh: zsh
        case .fish: fish
        }
    }

    /// The subcommands and fixed arguments that can follow each command name.
    var subcommands: [Completions] {
        var next = [Completions(words: "", candidates: [Candidate(word: "help", help: "List all commands.")])]
        for command in commands {
            let words = command.name.split(at: " ")
            if words.count == 1 {
                next[0].candidates.append(Candidate(word: words[0], help: command.summary))
            } else if let group = next.firstIndex(where: { $0.words == words[0] }) {
                next[group].candidates.append(Candidate(word: words[1], help: command.summary))
            } else {
                next[0].candidates.append(Candidate(word: words[0], help: "See leasehold \(words[0]) --help."))
                next.append(
                    Completions(words: words[0], candidates: [Candidate(word: words[1], help: command.summary)]))
            }
        }
        for command in commands {
            guard let choices = command.parameters.first?.choices, !choices.isEmpty else { continue }
            next.append(Completions(words: command.name, candidates: choices.map { Candidate(word: $0, help: "") }))
        }
        return next
    }

    /// All flags that take a value, without duplicates, sorted by name.
    var flagsWithValues: [Flag] {
        var flags: [[UInt8]: Flag] = [:]
        for flag in Flag.common + commands.flatMap(\.flags) where flag.placeholder != nil {
            if flags[text: flag.name]?.choices.isEmpty ?? true { flags[text: flag.name] = flag }
        }
        return flags.values.sorted { $0.name < $1.name }
    }

    /// The flags as they are typed, joined by a separator. With `|` it is a pattern for `case` in any of the shells.
    func names(of flags: [Flag], separator: String) -> String {
        flags.flatMap { $0.name == "output" ? ["--output", "-o"] : ["--\($0.name)"] }.joined(separator: separator)
    }
}

extension Parameter {
    /// Whether the value is a file or a directory.
    var takesPath: Bool { name == "FILE" || name == "DIR" }
}

extension Flag {
    /// Whether the value is a file or a directory.
    var takesPath: Bool { placeholder == "FILE" || placeholder == "DIR" }
}
