internal import CommandLineToolkit
internal import LeaseholdBase

extension CompletionScript {
    var fish: String {
        var lines: [String] = []
        for next in subcommands {
            for candidate in next.candidates {
                let help = candidate.help.isEmpty ? "" : " -d \(fishQuoted(candidate.help))"
                lines.append("complete -c leasehold -n '__leasehold_at \"\(next.words)\"' -a \(candidate.word)\(help)")
            }
        }
        for command in commands {
            if command.parameters.contains(where: \.takesPath) {
                lines.append("complete -c leasehold -n '__leasehold_in \"\(command.name)\"' -F")
            }
            for flag in command.flags + Flag.common {
                lines.append(
                    "complete -c leasehold -n '__leasehold_in \"\(command.name)\"' -l \(flag.name)\(shape(flag)) "
                        + "-d \(fishQuoted(flag.help))")
            }
        }
        return """
            # Completion of leasehold for fish: leasehold completion fish > ~/.config/fish/completions/leasehold.fish
            function __leasehold_command
                set -l found
                set -l is_value 0
                for word in (commandline -opc)[2..-1]
                    if test $is_value = 1
                        set is_value 0
                        continue
                    end
                    switch $word
                        case -- --
                            echo behind
                            return
                        case \(names(of: flagsWithValues, separator: " "))
                            set is_value 1
                        case '-*'
                        case '*'
                            set -a found $word
                    end
                end
                echo "$found"
            end
            function __leasehold_at
                test (__leasehold_command) = "$argv[1]"
            end
            function __leasehold_in
                string match -q -- "$argv[1] *" (__leasehold_command)" "
            end
            complete -c leasehold -f
            complete -c leasehold -n '__leasehold_at behind' -F
            complete -c leasehold -n '__leasehold_at ""' -l version -d 'the version'
            complete -c leasehold -n '__leasehold_at ""' -l help -d 'all commands'
            \(lines.joined(separator: "\n"))

            """
    }

    /// The options of `complete` for a flag's value.
    private func shape(_ flag: Flag) -> String {
        let short = flag.name == "output" ? " -s o" : ""
        if flag.placeholder == nil { return short }
        if flag.takesPath { return short + " -r -F" }
        return short + " -x" + (flag.choices.isEmpty ? "" : " -a '\(flag.choices.joined(separator: " "))'")
    }

    /// Quotes text for fish, where backslashes are special even in single quotes.
    private func fishQuoted(_ text: String) -> String {
        "'" + text.replacingEach("\\", with: "\\\\").replacingEach("'", with: "\\'") + "'"
    }
}
