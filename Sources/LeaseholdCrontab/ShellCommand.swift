internal import LeaseholdBase

/// The outline of a line for a POSIX shell. It serves only checks, so it expands nothing and accepts any text.
struct ShellCommand {
    /// Words after which a command begins.
    private static let keywords = ["!", "{", "if", "then", "elif", "else", "while", "until", "do"]
    /// Programs that start another one, which follows their own arguments.
    private static let launchers = [
        "chronic", "chrt", "command", "env", "eval", "exec", "find", "flock", "ionice", "nice", "nohup", "setsid",
        "stdbuf", "taskset", "time", "timeout",
        "xargs",
    ]
    /// Programs whose option `-c` takes a line for a shell.
    private static let shells = ["bash", "dash", "flock", "sh", "zsh"]
    /// Deeper brackets are read as separators, which limits the recursion.
    private static let maxDepth = 32

    /// The words of each command without their quotes, and without redirections. Substituted commands are included.
    private(set) var simpleCommands: [[String]] = []
    private(set) var endsWithAmpersand = false
    /// Whether the line has `&>`, which bash reads as a redirection, and dash as the end of a background command.
    private(set) var hasCombinedRedirection = false
    private var rest: ArraySlice<UInt8>

    init(_ text: String) {
        rest = [UInt8](text.utf8)[...]
        readCommands(until: nil, depth: 0)
    }

    /// Returns the words of each command that starts a program with one of these file names, from that program on.
    func calls(of programs: [String]) -> [[String]] {
        func names(_ word: String, _ list: [String]) -> Bool { list.contains(word.split(atLast: "/")?.after ?? word) }
        return simpleCommands.flatMap { words -> [[String]] in
            let command = words.drop { Self.keywords.contains($0) || $0.contains("=") }
            let candidates = names(command.first ?? "", Self.launchers) ? command : command.prefix(1)
            if let index = candidates.firstIndex(where: { names($0, programs) }) { return [Array(words[index...])] }
            guard candidates.contains(where: { names($0, Self.shells) }),
                let line = command.drop(while: { !$0.hasPrefix("-") || !$0.hasSuffix("c") }).dropFirst().first
            else { return [] }
            return ShellCommand(line).calls(of: programs)
        }
    }

    private mutating func readCommands(until closer: Unicode.Scalar?, depth: Int) {
        var words: [String] = []
        while let byte = rest.first {
            let character = Unicode.Scalar(byte)
            switch character {
            case " ", "\t": rest.removeFirst()
            case "#": rest = []
            case "<", ">":
                rest = rest.drop { "<>&| \t".utf8.contains($0) }
                _ = readWord(until: closer, depth: depth)
            case _ where character == closer, ";", "|", "&", "(", ")":
                rest.removeFirst()
                if !words.isEmpty { simpleCommands.append(exchange(&words, with: [])) }
                if character == closer { return }
                endsWithAmpersand = character == "&"
                if character == "&", rest.first == UInt8(ascii: ">") { hasCombinedRedirection = true }
                if character == "(", depth < Self.maxDepth { readCommands(until: ")", depth: depth + 1) }
            default:
                let word = readWord(until: closer, depth: depth)
                let isDescriptor = word.utf8.allSatisfy(\.isDigit) && "<>".utf8.contains { $0 == rest.first }
                if !isDescriptor { words.append(word) }
            }
        }
        if !words.isEmpty { simpleCommands.append(words) }
    }

    private mutating func readWord(until closer: Unicode.Scalar?, depth: Int) -> String {
        var word: [UInt8] = []
        var isQuoted = false
        while let byte = rest.first {
            let character = Unicode.Scalar(byte)
            if !isQuoted, character == closer || " \t;|&()<>".utf8.contains(byte) { break }
            rest.removeFirst()
            switch character {
            case "\\": if let next = rest.popFirst() { word.append(next) }
            case "\"": isQuoted.toggle()
            case "'" where !isQuoted:
                let text = rest.prefix { $0 != byte }
                word += text
                rest = rest.dropFirst(text.count + 1)
            case "`" where depth < Self.maxDepth: readCommands(until: "`", depth: depth + 1)
            case "$" where rest.first == UInt8(ascii: "(") && depth < Self.maxDepth:
                rest.removeFirst()
                readCommands(until: ")", depth: depth + 1)
            default: word.append(byte)
            }
        }
        endsWithAmpersand = false
        return String(decoding: word, as: UTF8.self)
    }
}
