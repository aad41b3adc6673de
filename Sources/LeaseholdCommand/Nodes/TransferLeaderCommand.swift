internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension Subcommand {
    static let nodeTransferLeader = Subcommand(
        name: "node transfer-leader",
        parameters: [.optional("NODE")],
        flags: Flag.client,
        summary: "Make another node the leader.",
        details: """
            Without NODE, the most up-to-date node takes over. No lease is lost. Exits with
            76 if the node has not taken over in time, although it may still do so.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold node transfer-leader"
    ) { (arguments) throws(CommandError) -> Int32 in
        let target = try arguments.positionals.first.map(parseNodeID)
        var session = try ClientSession(arguments)
        session.verificationCommand = "leasehold status"
        let before = session.statusBeforeChange()
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.transferLeadership(to: target, now: now)
        }
        guard case .leadershipTransferred(let hint) = answer, let node = hint.node else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        if before?.term == hint.term { arguments.output.warnOfNoChange("node \(node) was already the leader") }
        let result = JSON.object([
            ("leader", .number(node.rawValue)), ("client_address", .string(hint.clientAddress)),
            ("term", .number(hint.term.rawValue)),
        ])
        try arguments.output.write(result, done: "node \(node) leads") {
            fieldTable([("leader", "\(node)"), ("client address", hint.clientAddress), ("term", "\(hint.term)")])
        }
        return 0
    }
}

/// Parses a node ID.
func parseNodeID(_ text: String) throws(CommandError) -> NodeID {
    guard let number = UInt64(text), number > 0 else {
        throw CommandError(.usage, "a node ID is a whole number from 1, not '\(text)'")
    }
    return NodeID(number)
}
