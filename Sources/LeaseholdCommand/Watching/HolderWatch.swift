internal import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension Subcommand {
    /// Runs `watch --holders`.
    static func watchHolders(_ arguments: Arguments) throws(CommandError) -> Int32 {
        guard let name = arguments.positionals.first, !arguments.has("records"), arguments.text("after") == nil else {
            throw CommandError(.usage, "--holders needs the name of a lease, and excludes --records and --after")
        }
        var lines = LineStreamWriter(arguments.output.format, limit: try arguments.integer("count", in: 1...Int.max))
        var session = try ClientSession(arguments)
        while true {
            var observed = ObservedHolders(try session.read(name))
            lines.append(HoldersReport(name: name, observed: observed))
            guard try lines.flush() else { return 0 }
            var mustReadAgain = false
            try session.watch(.name(name), after: observed.position) {
                (update, events) throws(CommandError) -> Bool in
                switch update {
                case .events(let range):
                    for event in events[range] where !lines.isFull && observed.apply(event) {
                        lines.append(HoldersReport(name: name, observed: observed))
                    }
                    mustReadAgain = observed.needsRead
                case .begins(_, let isResync): mustReadAgain = isResync
                case .refused(let error): throw CommandError(error)
                }
                return try lines.flush() && !mustReadAgain
            }
            guard mustReadAgain, !lines.isFull else { return 0 }
        }
    }
}

extension ClientSession {
    /// Reads a lease, and restarts the command's timeout.
    fileprivate mutating func read(_ name: String) throws(CommandError) -> LeaseResponse {
        resetDeadline()
        let answer = try perform { (core, now) throws(SubmissionError) in try core.get(name: name, now: now) }
        guard case .lease(let lease) = answer else { throw Self.unexpectedAnswerError(answer) }
        return lease
    }
}

/// The holders of a lease as `watch --holders` writes them.
package struct HoldersReport: LineReport, Sendable {
    let name: String
    let observed: ObservedHolders

    package var line: String {
        let holders = observed.holders.map(\.line).joined(separator: "; ")
        return "\(observed.position)  \(holders.isEmpty ? "nobody" : holders)"
    }

    package var json: JSON {
        .object([
            ("position", .string(observed.position.description)), ("name", .string(name)),
            ("holders", .array(observed.holders.map(\.json))),
        ])
    }
}

extension ObservedHolders.Holder {
    private var text: String? { String(validating: value, as: UTF8.self) }

    fileprivate var line: String {
        let shown = text ?? "base64:" + base64(value)
        return "\(label)  token \(token)" + (value.isEmpty ? "" : "  \(shown)")
    }

    fileprivate var json: JSON {
        var members: [JSON.Member] = [
            ("claim", .claim(claim)), ("token", .decimalString(token.rawValue)), ("holder", .string(label)),
            ("value", .nullable(value.isEmpty ? nil : text.map(JSON.string))),
        ]
        if text == nil { members.append(("value_base64", .string(base64(value)))) }
        return .object(members)
    }
}
