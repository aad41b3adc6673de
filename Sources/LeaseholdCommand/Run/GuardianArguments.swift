internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The arguments that start a guardian. They are internal to the program, and the user's command follows them.
///
///     lease-guardian guard CHANNEL GROUP TERMINATE KILL GRACE term|kill claim=ID:NAME… VARIABLE=VALUE… -- COMMAND…
struct GuardianArguments {
    /// The first argument. It is not a documented command.
    static var subcommand: String { "guard" }
    /// The process name. It differs from the runner's, so that killing or stopping one of them by name leaves the other
    /// one to end the command.
    static var processName: String { "lease-guardian" }

    /// The guardian's end of the message channel.
    var channel: Int32
    /// The runner's process group, which gets the terminal back. Nil if the command never gets the terminal.
    var runnerGroup: ProcessGroup?
    /// Deadlines on the steady clock, which all processes of a machine share.
    var deadlines: CommandDeadlines
    var grace: Nanoseconds
    var sendsTerminateFirst: Bool
    /// The claims to release if the runner is killed.
    var claims: [ClaimReference]
    /// The environment variables to add for the command.
    var environment: [(name: String, value: String)]
    /// The command line as the runner received it.
    var command: [[UInt8]]

    /// Whether the command is the run of a scheduled job.
    var isJob: Bool { environment.contains { $0.name == "LEASE_OCCURRENCE" } }

    /// The arguments of the guardian process.
    var words: [[UInt8]] {
        var words = [
            Self.processName, Self.subcommand, "\(channel)", "\(runnerGroup?.id ?? 0)", "\(deadlines.terminateAt)",
            "\(deadlines.killAt)",
            "\(grace.rawValue)", sendsTerminateFirst ? "term" : "kill",
        ]
        words += claims.map { "claim=\($0.id):\($0.name)" }
        words += environment.map { "\($0.name)=\($0.value)" }
        return (words + ["--"]).map { Array($0.utf8) } + command
    }

    /// Parses the arguments, without the program's name; nil if they are others.
    init?(_ words: [[UInt8]]) {
        let separator = Array("--".utf8)
        guard words.first == Array(Self.subcommand.utf8), let end = words.firstIndex(of: separator), end >= 7 else {
            return nil
        }
        let text = words[1..<end].map { String(decoding: $0, as: UTF8.self) }
        guard let channel = Int32(text[0]), let group = Int32(text[1]), let terminateAt = UInt64(text[2]),
            let killAt = UInt64(text[3]), let grace = Int64(text[4]), end + 1 < words.count
        else { return nil }
        self.channel = channel
        runnerGroup = group == 0 ? nil : ProcessGroup(id: group)
        deadlines = CommandDeadlines(terminateAt: MonotonicTime(terminateAt), killAt: MonotonicTime(killAt))
        self.grace = Nanoseconds(grace)
        sendsTerminateFirst = text[5] == "term"
        (claims, environment) = ([], [])
        for word in text[6...] {
            let claim = word.removingPrefix("claim=")
            let parts = (claim ?? word).split(
                at: claim == nil ? "=" : ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { return nil }
            if claim == nil {
                environment.append((parts[0], parts[1]))
            } else if let id = ClaimID(parsing: parts[0]) {
                claims.append(ClaimReference(id: id, name: parts[1]))
            }
        }
        command = Array(words[(end + 1)...])
    }

    /// Joins the fields.
    init(
        channel: Int32, runnerGroup: ProcessGroup?, deadlines: CommandDeadlines, grace: Nanoseconds,
        sendsTerminateFirst: Bool, claims: [ClaimReference],
        environment: [(name: String, value: String)], command: [[UInt8]]
    ) {
        self.channel = channel
        self.runnerGroup = runnerGroup
        self.deadlines = deadlines
        self.grace = grace
        self.sendsTerminateFirst = sendsTerminateFirst
        self.claims = claims
        self.environment = environment
        self.command = command
    }
}
