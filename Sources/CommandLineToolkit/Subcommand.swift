internal import LeaseholdBase

/// A command-line flag.
package struct Flag: Sendable {
    /// The name without dashes.
    package let name: String
    /// The placeholder of its value in the help text; nil for a Boolean flag.
    package let placeholder: String?
    /// One line of help, including the default.
    package let help: String
    /// The possible values, for shell completion; empty if any value is allowed.
    package let choices: [String]
    /// Whether the flag can be given several times.
    package private(set) var isRepeatable = false

    /// The first words of the flag's heading in a long help, such as "Job". Empty for a main flag of its command.
    fileprivate(set) var group = ""

    /// Another flag that people give instead of this one, and what to tell them.
    private(set) var mixUp: (name: String, advice: String)?

    /// Adds advice for people who give another flag, which the command does not have.
    package func confused(with name: String, advice: String) -> Flag {
        var flag = self
        flag.mixUp = (name, advice)
        return flag
    }

    /// A flag with a value that can be given several times.
    package static func repeated(_ name: String, _ placeholder: String, _ help: String) -> Flag {
        Flag(name: name, placeholder: placeholder, help: help, choices: [], isRepeatable: true)
    }

    /// A flag with a value.
    package static func value(
        _ name: String, _ placeholder: String, _ help: String, choices: [String] = []
    ) -> Flag {
        Flag(name: name, placeholder: placeholder, help: help, choices: choices)
    }

    /// A Boolean flag.
    package static func boolean(_ name: String, _ help: String) -> Flag {
        Flag(name: name, placeholder: nil, help: help, choices: [])
    }

    /// Shows the help of a command.
    package static let help = Flag.boolean("help", "show this help, also -h")
}

extension [Flag] {
    /// Puts these flags under the heading "TITLE flags" of a long help.
    package func grouped(_ title: String) -> [Flag] {
        map { flag in
            var flag = flag
            flag.group = title
            return flag
        }
    }
}

/// A positional parameter.
package struct Parameter: Sendable {
    /// The name in the help text.
    package let name: String
    /// Whether it may be left out.
    package let isOptional: Bool
    /// The possible values; empty if any value is allowed.
    package let choices: [String]
    /// Whether it takes all remaining arguments.
    package private(set) var isRepeatable = false

    /// A last parameter that takes one or more arguments.
    package static func repeated(_ name: String) -> Parameter {
        Parameter(name: name, isOptional: false, choices: [], isRepeatable: true)
    }

    /// A required parameter.
    package static func required(_ name: String, choices: [String] = []) -> Parameter {
        Parameter(name: name, isOptional: false, choices: choices)
    }

    /// An optional parameter.
    package static func optional(_ name: String) -> Parameter {
        Parameter(name: name, isOptional: true, choices: [])
    }
}

/// A subcommand: its name, parameters, help and action.
package struct Subcommand: Sendable {
    /// One or two words.
    package let name: String
    /// Positional parameters, in order.
    package let parameters: [Parameter]
    /// The command's own flags, in addition to the common ones.
    package let flags: [Flag]
    /// True if the command runs another one, which follows `--`.
    package let takesCommandLine: Bool
    /// One sentence.
    package let summary: String
    /// A few short paragraphs that follow the flags: what a person needs at the terminal, and any warning.
    package let details: String
    /// What the example requires, such as a running cluster.
    package let prerequisite: String
    /// An example that works as printed, including the commands that it depends on.
    package let example: String
    /// Names that people try instead of this one. They only lead to a suggestion.
    package let synonyms: [String]
    /// Runs the command and returns its exit status.
    package let action: @Sendable (Arguments) throws(CommandError) -> Int32

    package init(
        name: String, parameters: [Parameter] = [], flags: [Flag] = [], takesCommandLine: Bool = false,
        summary: String, details: String = "", prerequisite: String = "", example: String, synonyms: [String] = [],
        action: @escaping @Sendable (Arguments) throws(CommandError) -> Int32
    ) {
        self.name = name
        self.parameters = parameters
        self.flags = flags
        self.takesCommandLine = takesCommandLine
        self.summary = summary
        self.details = details
        self.prerequisite = prerequisite
        self.example = example
        self.synonyms = synonyms
        self.action = action
    }

    /// The words of the name.
    package var words: [String] { name.split(at: " ") }
}

/// Commands that the help lists under one heading.
package struct CommandGroup: Sendable {
    package let title: String
    package let commands: [Subcommand]

    package init(_ title: String, _ commands: [Subcommand]) { (self.title, self.commands) = (title, commands) }
}
