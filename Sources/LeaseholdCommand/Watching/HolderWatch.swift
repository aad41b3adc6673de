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
            lines.append(CurrentHolderReport(name: name, observed: observed))
            guard try lines.flush() else { return 0 }
            var mustReadAgain = false
            try session.watch(.name(name), after: observed.position) {
                (update, events) throws(CommandError) -> Bool in
                switch update {
                case .events(let range):
                    for event in events[range] where !lines.isFull && observed.apply(event) {
                        lines.append(CurrentHolderReport(name: name, observed: observed))
                    }
                case .begins(_, let isResync): mustReadAgain = isResync
                case .refused(let error): throw CommandError(error)
                }
                return try lines.flush() && !mustReadAgain
            }
            guard mustReadAgain else { return 0 }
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

/// The holder of a lease as `watch --holders` writes it.
package struct CurrentHolderReport: LineReport, Sendable {
    let name: String
    let observed: ObservedHolders

    private var text: String? { observed.holder.flatMap { String(validating: $0.value, as: UTF8.self) } }

    package var line: String {
        guard let holder = observed.holder else { return "\(observed.position)  nobody" }
        let value = holder.value.isEmpty ? "" : "  " + (text ?? "base64:" + base64(holder.value))
        return "\(observed.position)  \(holder.label)  token \(holder.token)" + value
    }

    package var json: JSON {
        let holder = observed.holder
        var members: [JSON.Member] = [
            ("position", .string(observed.position.description)), ("name", .string(name)),
            ("claim", .nullable(holder.map { .claim($0.claim) })),
            ("token", .nullable(holder.map { .decimalString($0.token.rawValue) })),
            ("holder", .nullable(holder.map { .string($0.label) })),
            ("value", .nullable(holder.flatMap { $0.value.isEmpty ? nil : text.map(JSON.string) })),
        ]
        if let holder, text == nil { members.append(("value_base64", .string(base64(holder.value)))) }
        return .object(members)
    }
}
