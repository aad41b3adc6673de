internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire
internal import Raft

extension Subcommand {
    static let nodeList = Subcommand(
        name: "node list",
        flags: Flag.client,
        summary: "Show the nodes, their votes and addresses.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold node list",
        synonyms: ["member"]
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in try core.getMembers(now: now) }
        try NodeListReport.write(try members(in: answer), to: arguments.output)
        return 0
    }

    static let nodePromote = Subcommand(
        name: "node promote",
        parameters: [.required("NODE")],
        flags: Flag.client + [Flag.force],
        summary: "Promote a learner that has caught up to a voter.",
        prerequisite: "while leasehold dev runs, and node 4 is a learner",
        example: "leasehold node promote 4"
    ) { (arguments) throws(CommandError) -> Int32 in
        try change(promote: [try parseNodeID(arguments.positionals[0])], arguments)
    }

    static let nodeRemove = Subcommand(
        name: "node remove",
        parameters: [.required("NODE")],
        flags: Flag.client + [Flag.force],
        summary: "Remove a learner or a voter, including the leader.",
        details: """
            This command is for emergencies. NODE is an ID from leasehold node list. Take
            the node off --nodes first, or it joins again. If --force leaves no quorum, the
            cluster is unavailable until enough nodes are back.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold node remove 3"
    ) { (arguments) throws(CommandError) -> Int32 in
        try change(remove: [try parseNodeID(arguments.positionals[0])], arguments)
    }

    static let nodeReplace = Subcommand(
        name: "node replace",
        parameters: [.required("NODE"), .required("WITH")],
        flags: Flag.client + [Flag.force],
        summary: "Replace a voter with a learner in one step.",
        details: "The old node may be down. The learner must have caught up with the log.",
        prerequisite: "while leasehold dev runs, and node 4 is a learner",
        example: "leasehold node replace 3 4"
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals
        let (node, other) = (try parseNodeID(words[0]), try parseNodeID(words[1]))
        guard node != other else {
            throw CommandError(
                .usage, "node \(node) cannot replace itself: name the voter to remove, then the learner")
        }
        return try change(promote: [other], remove: [node], arguments)
    }

    private static func members(in answer: RequestAnswer) throws(CommandError) -> MemberList {
        guard case .members(let list) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        return list
    }

    private static func change(
        promote: [NodeID] = [], remove: [NodeID] = [], _ arguments: Arguments
    ) throws(CommandError) -> Int32 {
        var session = try ClientSession(arguments)
        session.verificationCommand = "leasehold node list"
        let request = MembershipChangeRequest(promote: promote, remove: remove, isForced: arguments.has("force"))
        let before = session.statusBeforeChange()
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.changeMembers(request, now: now)
        }
        let list = try members(in: answer)
        if let before {
            let isUnchanged = before.members.elementsEqual(list.members) {
                $0.node == $1.member.id && $0.isVoter == $1.isVoter
            }
            if isUnchanged { arguments.output.warnOfNoChange("the nodes and their votes were already as shown") }
            for line in AutomationNotice(before).lines(after: list.members.map(\.member.peerAddress)) {
                arguments.output.warn(line)
            }
        }
        let reminder =
            "\nCheck that the targets of Prometheus and the endpoints of clients name exactly these nodes.\n"
        try NodeListReport.write(list, done: "the nodes are changed", reminder: reminder, to: arguments.output)
        return 0
    }
}

extension ClientSession {
    /// Asks any node. A failure is left for the change itself to report.
    mutating func statusBeforeChange() -> NodeStatus? {
        let answer = try? perform { (core, now) throws(SubmissionError) in
            try core.getStatus(of: nil, timeout: .seconds(2), now: now)
        }
        guard case .status(let status) = answer else { return nil }
        return status
    }
}

extension Flag {
    /// Overrides the check that a majority remains.
    static let force = Flag.boolean("force", "proceed even if the reachable voters would not form a quorum")
}

/// The nodes as the commands write them.
enum NodeListReport {
    /// Writes the list in the requested format. The reminder follows the table, and is not part of the JSON.
    static func write(
        _ list: MemberList, done: String = "", reminder: String = "", to output: Output
    ) throws(CommandError) {
        try output.write(json(list), done: done) { table(list) + reminder }
    }

    /// `{nodes: [{id, voter, peer_address, client_address, incarnation}]}`.
    static func json(_ list: MemberList) -> JSON {
        let members = list.members.map { item in
            JSON.object([
                ("id", .number(item.member.id.rawValue)), ("voter", .bool(item.isVoter)),
                ("peer_address", .string(item.member.peerAddress)),
                ("client_address", .string(item.member.clientAddress)),
                ("incarnation", .string(hexadecimal(item.member.incarnation.rawValue))),
            ])
        }
        return .object([("nodes", .array(members))])
    }

    private static func table(_ list: MemberList) -> String {
        var table = Table([.number("id"), .text("votes"), .text("peer"), .text("client"), .text("incarnation")])
        for item in list.members {
            table.append([
                "\(item.member.id)", item.isVoter ? "yes" : "no", item.member.peerAddress, item.member.clientAddress,
                hexadecimal(item.member.incarnation.rawValue),
            ])
        }
        return table.text
    }
}
