internal import CommandLineToolkit
internal import LeaseholdBase

extension CompletionScript {
    var bash: String {
        let values = flagsWithValues.filter { !$0.choices.isEmpty }.map { flag in
            "        \(names(of: [flag], separator: "|"))) words=\(shellQuoted(flag.choices.joined(separator: " "))) "
                + ";;\n"
        }
        let flags = commands.map { command in
            let words = (command.flags + Flag.common).map { "--\($0.name)" }.joined(separator: " ")
            return "        '\(command.name) '*) words='\(words)' ;;\n"
        }
        let next = subcommands.map { next in
            "        '\(next.words)') words='\(next.candidates.map(\.word).joined(separator: " "))' ;;\n"
        }
        return """
            # Completion of leasehold for bash: source <(leasehold completion bash)
            _leasehold() {
                local current=${COMP_WORDS[COMP_CWORD]} command='' flag='' words='' word index
                COMPREPLY=()
                for ((index = 1; index < COMP_CWORD; index++)); do
                    word=${COMP_WORDS[index]}
                    # Bash splits --flag=value into three words.
                    if [[ $word == '=' ]]; then continue; fi
                    # It also splits an address at its colon.
                    if [[ $word == :* ]]; then ((index++)); continue; fi
                    if [[ -n $flag ]]; then flag=''; continue; fi
                    case $word in
                    --)
                        if ((index == COMP_CWORD - 1)); then COMPREPLY=($(compgen -c -- "$current")); fi
                        return ;;
                    \(names(of: flagsWithValues, separator: "|"))) flag=$word ;;
                    -*) ;;
                    *) command+=${command:+ }$word ;;
                    esac
                done
                if [[ $current == '=' ]]; then current=''; fi
                if [[ -n $flag ]]; then
                    case $flag in
            \(values.joined())        esac
                elif [[ $current == -* ]]; then
                    case "$command " in
            \(flags.joined())        *) words='--help --version' ;;
                    esac
                else
                    case $command in
            \(next.joined())        esac
                fi
                COMPREPLY=($(compgen -W "$words" -- "$current"))
            }
            complete -o default -F _leasehold leasehold

            """
    }
}
