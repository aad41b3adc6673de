internal import CommandLineToolkit
internal import LeaseholdBase

extension Subcommand {
    static let completion = Subcommand(
        name: "completion",
        parameters: [.required("SHELL", choices: CompletionScript.Shell.allCases.map(\.rawValue))],
        summary: "Print the completion script for bash, zsh or fish.",
        details: """
            Add this line to ~/.bashrc, or to ~/.zshrc after compinit, with the name of the shell:
              source <(leasehold completion bash)
            For fish, run:
              leasehold completion fish > ~/.config/fish/completions/leasehold.fish
            """,
        example: "leasehold completion bash"
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        guard let shell = CompletionScript.Shell(rawValue: name) else {
            let names = CompletionScript.Shell.allCases.map(\.rawValue)
            let hint = closestMatch(to: name, among: names).map { "; did you mean \($0)?" } ?? ""
            throw CommandError(.usage, "completion scripts exist for bash, zsh and fish, not '\(name)'\(hint)")
        }
        guard arguments.output.format == .table else {
            throw CommandError(.usage, "a completion script cannot be written as JSON: leave out -o")
        }
        try arguments.output.write(CompletionScript(commands: Subcommand.all).text(for: shell))
        return 0
    }
}
