internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// What a guardian runs, and under which leases.
///
/// The guardian gets its plan in a file without a name. If its arguments contained the command or the name of a lease,
/// an operator who kills or stops a script by its name would hit the runner and the guardian together (trap 56).
///
///     lease-guardian guard CHANNEL FILE
///
/// The file contains these words, each followed by a null byte:
///
///     GROUP TERMINATE KILL GRACE term|kill none|forever|WAIT claim=ID:NAME… VARIABLE=VALUE… -- COMMAND…
struct GuardianPlan {
    /// The first argument. It is not a documented command.
    static var subcommand: String { "guard" }
    /// The process name. It differs from the runner's, so that killing or stopping one of them by name leaves the other
    /// one to end the command.
    static var processName: String { "lease-guardian" }

    /// The runner's process group, which gets the terminal back. Nil if the command never gets the terminal.
    var runnerGroup: ProcessGroup?
    /// Deadlines on the steady clock, which all processes of a machine share.
    var deadlines: CommandDeadlines
    var grace: Nanoseconds
    var sendsTerminateFirst: Bool
    /// How long to wait for the processes of the command's session after exit 0.
    var maxWait: Wait
    /// The claims to release if the runner is killed.
    var claims: [ClaimReference]
    /// The environment variables to add for the command.
    var environment: [(name: String, value: String)]
    /// The command line as the runner received it.
    var command: [[UInt8]]

    /// Whether the command is the run of a scheduled job.
    var isJob: Bool { environment.contains { $0.name == "LEASE_OCCURRENCE" } }

    /// Whether the runner saves a record after exit 0. The variable is empty if only an outer run has a record.
    var savesRecord: Bool { environment.contains { $0.name == "LEASE_RECORD" && !$0.value.isEmpty } }

    var kind: RunFailure.Kind {
        if isJob { return .job }
        return environment.contains { $0.name == "LEASE_PARTITION" } ? .partition : .plain
    }

    /// Writes the plan to a new file.
    func write() throws(SystemError) -> File {
        let file = try File.anonymous()
        let bytes: [UInt8] = words.flatMap { $0 + [0] }
        try file.write(unsafe bytes.span.bytes, at: 0)
        return file
    }

    private var words: [[UInt8]] {
        let wait =
            switch maxWait {
            case .none: "none"
            case .forever: "forever"
            case .upTo(let time): "\(time.rawValue)"
            }
        var words = [
            "\(runnerGroup?.id ?? 0)", "\(deadlines.terminateAt)", "\(deadlines.killAt)", "\(grace.rawValue)",
            sendsTerminateFirst ? "term" : "kill", wait,
        ]
        words += claims.map { "claim=\($0.id):\($0.name)" }
        words += environment.map { "\($0.name)=\($0.value)" }
        return (words + ["--"]).map { Array($0.utf8) } + command
    }
}

extension GuardianPlan {
    /// Reads a plan, and closes its file so that the command does not inherit it. Nil if the file contains no plan.
    init?(_ file: consuming File) {
        var bytes: [UInt8] = []
        guard (try? file.read(at: 0, count: file.size(), appendingTo: &bytes)) != nil else { return nil }
        let words = bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast().map(Array.init)
        guard let end = words.firstIndex(of: Array("--".utf8)), end >= 6, end + 1 < words.count else { return nil }
        let text = words[..<end].map { String(decoding: $0, as: UTF8.self) }
        guard let group = Int32(text[0]), let terminateAt = UInt64(text[1]), let killAt = UInt64(text[2]),
            let grace = Int64(text[3])
        else { return nil }
        runnerGroup = group == 0 ? nil : ProcessGroup(id: group)
        deadlines = CommandDeadlines(terminateAt: MonotonicTime(terminateAt), killAt: MonotonicTime(killAt))
        self.grace = Nanoseconds(grace)
        sendsTerminateFirst = text[4] == "term"
        maxWait = text[5] == "none" ? .none : Int64(text[5]).map { .upTo(Nanoseconds($0)) } ?? .forever
        claims = []
        environment = []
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
}
