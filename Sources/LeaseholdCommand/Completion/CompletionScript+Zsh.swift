internal import CommandLineToolkit
internal import LeaseholdBase

extension CompletionScript {
    var zsh: String {
        let values = flagsWithValues.compactMap { flag -> String? in
            let name = names(of: [flag], separator: "|")
            if flag.takesPath { return "        (\(name)) _files ;;\n" }
            return flag.choices.isEmpty
                ? nil : "        (\(name)) compadd -- \(flag.choices.joined(separator: " ")) ;;\n"
        }
        let flags = commands.map { command in
            let candidates = (command.flags + Flag.common).map { Candidate(word: "--\($0.name)", help: $0.help) }
            return "        ('\(command.name) '*) found=(\(described(candidates))) ;;\n"
        }
        let next = subcommands.map { "        ('\($0.words)') found=(\(described($0.candidates))) ;;\n" }
        return """
            #compdef leasehold
            # Completion of leasehold for zsh: source <(leasehold completion zsh), after compinit.
            _leasehold() {
                local command='' flag='' word index
                local -a found
                for ((index = 2; index < CURRENT; index++)); do
                    word=$words[index]
                    if [[ -n $flag ]]; then flag=''; continue; fi
                    case $word in
                    (--)
                        shift $index words
                        ((CURRENT -= index))
                        _normal
                        return ;;
                    (\(names(of: flagsWithValues, separator: "|"))) flag=$word ;;
                    (-*) ;;
                    (*) command+=${command:+ }$word ;;
                    esac
                done
                if [[ $words[CURRENT] == --*=* ]]; then
                    flag=${words[CURRENT]%%=*}
                    compset -P '*='
                fi
                if [[ -n $flag ]]; then
                    case $flag in
            \(values.joined())        esac
                    return
                fi
                if [[ $words[CURRENT] == -* ]]; then
                    case "$command " in
            \(flags.joined())        (*) found=('--help:show this help' '--version:show the version') ;;
                    esac
                else
                    case $command in
            \(next.joined())        (*) _files; return ;;
                    esac
                fi
                _describe leasehold found
            }
            if [[ ${funcstack[1]} == _leasehold ]]; then _leasehold "$@"; else compdef _leasehold leasehold; fi

            """
    }

    /// Formats candidates with their descriptions after a colon.
    private func described(_ candidates: [Candidate]) -> String {
        candidates.map { candidate in
            let help = candidate.help.replacingEach(":", with: "\\:")
            return shellQuoted(candidate.word + (help.isEmpty ? "" : ":\(help)"))
        }.joined(separator: " ")
    }
}
