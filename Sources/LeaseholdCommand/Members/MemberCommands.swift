internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire
internal import Raft

extension Subcommand {
    static let memberList = Subcommand(
        name: "member list",
        flags: Flag.client,
        summary: "Show the members of the cluster, their votes and addresses.",
        details: "The list comes from the leader and includes a change in progress.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold member list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in try core.getMembers(now: now) }
        try MemberReport.write(try NodeAdmission.memberList(in: answer), to: arguments.output)
        return 0
    }

    static let memberAdd = Subcommand(
        name: "member add",
        parameters: [.required("ADDRESS")],
        flags: Flag.client,
        summary: "Add the node with the client address ADDRESS, as a learner.",
        details: """
            The node must run with an empty directory and an ID that was never used before. A node that was started with
            leasehold serve --join adds itself. It receives the log from then on; leasehold member promote gives it a
            vote. If a member has new addresses, this command records them.
            """,
        prerequisite: "while leasehold dev runs, and a node 4 that was started with --join",
        example: "leasehold member add 127.0.0.1:7404"
    ) { (arguments) throws(CommandError) -> Int32 in
        guard let address = Endpoint(arguments.positionals[0]) else {
            throw CommandError(.usage, "'\(arguments.positionals[0])' is not an address; give host:port")
        }
        var session = try ClientSession(arguments)
        let timeout = try arguments.timeout()
        session.verificationCommand = "leasehold member list"
        let automation = AutomationNotice(&session)
        let list: MemberList
        do throws(CommandError) { list = try NodeAdmission.admit(nodeAt: address, by: &session, within: timeout) } catch
        {
            guard automation != nil, [.unreachable, .memberRefused].contains(error.code) else { throw error }
            throw CommandError(
                error.code,
                "\(error.message). But if the node runs with --nodes, only the automation can add it: declare it on all "
                    + "nodes, and check that the setting automation is 1")
        }
        automation?.write(after: list)
        try MemberReport.write(list, done: "the node at \(address) is a member", to: arguments.output)
        return 0
    }

    static let memberPromote = Subcommand(
        name: "member promote",
        parameters: [.required("NODE")],
        flags: Flag.client + [Flag.force],
        summary: "Give a learner a vote once it has caught up with the log.",
        prerequisite: "while leasehold dev runs, and node 4 is a learner",
        example: "leasehold member promote 4"
    ) { (arguments) throws(CommandError) -> Int32 in
        try change(.promote(try parseNodeID(arguments.positionals[0])), arguments)
    }

    static let memberRemove = Subcommand(
        name: "member remove",
        parameters: [.required("NODE")],
        flags: Flag.client + [Flag.force],
        summary: "Remove a learner or a voter, including the leader.",
        details: """
            Stop the node afterwards, and never use its ID again. The command is refused if the remaining voters that
            answer are no majority. With --force the cluster stops until a majority is back.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold member remove 3"
    ) { (arguments) throws(CommandError) -> Int32 in
        try change(.remove(try parseNodeID(arguments.positionals[0])), arguments)
    }

    static let memberReplace = Subcommand(
        name: "member replace",
        parameters: [.required("NODE"), .required("WITH")],
        flags: Flag.client + [Flag.force],
        summary: "Replace a voter by a learner in one step.",
        details: "The old node may be down. The learner must have caught up with the log.",
        prerequisite: "while leasehold dev runs, and node 4 is a learner",
        example: "leasehold member replace 3 4"
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals
        let (node, other) = (try parseNodeID(words[0]), try parseNodeID(words[1]))
        guard node != other else {
            throw CommandError(
                .usage, "node \(node) cannot replace itself: name the voter to remove, then the learner")
        }
        return try change(.replace(node, with: other), arguments)
    }

    private static func change(_ change: MembershipChange, _ arguments: Arguments) throws(CommandError) -> Int32 {
        var session = try ClientSession(arguments)
        session.verificationCommand = "leasehold member list"
        let request = MembershipChangeRequest(change, isForced: arguments.has("force"))
        let automation = AutomationNotice(&session)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.changeMembers(request, now: now)
        }
        let list = try NodeAdmission.memberList(in: answer)
        automation?.write(after: list)
        try MemberReport.write(list, done: "the membership is changed", to: arguments.output)
        return 0
    }
}

extension Flag {
    /// Overrides the check that a majority remains.
    static let force = Flag.boolean("force", "do it even if the voters that answer are no majority afterwards")
}

/// The members as the commands write them.
enum MemberReport {
    /// Writes the list in the requested format.
    static func write(_ list: MemberList, done: String = "", to output: Output) throws(CommandError) {
        try output.write(json(list), done: done) { table(list) }
    }

    /// `{members: [{id, voter, peer_address, client_address, incarnation}]}`.
    static func json(_ list: MemberList) -> JSON {
        let members = list.members.map { item in
            JSON.object([
                ("id", .number(item.member.id.rawValue)), ("voter", .bool(item.isVoter)),
                ("peer_address", .string(item.member.peerAddress)),
                ("client_address", .string(item.member.clientAddress)),
                ("incarnation", .string(hexadecimal(item.member.incarnation.rawValue))),
            ])
        }
        return .object([("members", .array(members))])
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
