internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The options of `leasehold run`.
struct RunOptions {
    /// The names as the command line lists them.
    let names: [String]
    /// The request for the first name. The others differ only in their name.
    private(set) var acquire: Acquire
    /// How long to wait for all leases together.
    let wait: Wait
    /// The time between SIGTERM and SIGKILL after a loss; zero if no TERM is sent.
    let grace: Nanoseconds
    /// The time between SIGTERM and SIGKILL while the lease is still held.
    let stopGrace: Nanoseconds
    /// How long before the end of a lease the command is ended.
    var stopMargin: Nanoseconds { CommandDeadlines.stopMargin(ttl: acquire.ttl, grace: grace) }
    /// How long the command may run.
    let maxHold: Nanoseconds?
    /// With `--partitions`, the number of partitions in the group.
    let partitionCount: Int?
    let outerLeases = OuterLease.list(from: CurrentProcess.environment(OuterLease.variable) ?? "")
    /// When the next run of a job is due.
    let nextRunAt: MonotonicTime?
    /// Set if a scheduled run that is not forced starts long after its time.
    let lateStartWarning: String?
    let sendsTerminateFirst: Bool
    /// Whether the list of processes shows all descendants. Otherwise an empty list proves nothing.
    let seesDescendants: Bool
    private let allowsHidden: Bool
    /// Whether all processes that outlast the command count as daemons.
    private let killsBackground: Bool
    /// The list as it was given. A library in the command may need its HTTP ports and URLs.
    let endpoints: String
    let command: [[UInt8]]

    init(_ arguments: Arguments) throws(CommandError) {
        names = arguments.positionals
        try Self.checkCombinations(arguments)
        partitionCount = try arguments.integer("partitions", in: 1...Limits.partitionsPerGroup)
        let ttl = try arguments.duration("ttl") ?? .seconds(15)
        let job = try arguments.job()
        acquire = Acquire(
            name: arguments.positionals[0],
            holder: arguments.text("holder") ?? "\(CurrentProcess.hostName):\(CurrentProcess.id)", ttl: ttl,
            value: arguments.bytes("value") ?? [], capacity: try arguments.capacity(),
            lockDelay: try arguments.lockDelay(), budget: try arguments.budget(forLease: arguments.positionals[0]),
            job: job?.request)
        nextRunAt = job?.nextRunIn.map { SystemClocks.monotonic + $0 }
        lateStartWarning = job.flatMap { Self.warning(ofLateRun: $0, name: arguments.positionals[0]) }
        wait = arguments.text("wait") == nil ? job.map { .upTo($0.defaultWait) } ?? .none : try arguments.wait()
        sendsTerminateFirst = try Self.readsTerminateFirst(arguments)
        stopGrace = try arguments.duration("grace") ?? CommandDeadlines.defaultGrace(ttl: ttl)
        grace = sendsTerminateFirst ? stopGrace : .zero
        maxHold = try arguments.duration("max-hold")
        guard maxHold != .zero else { throw CommandError(.usage, "--max-hold takes a duration above zero") }
        guard grace <= CommandDeadlines.maxGrace(ttl: ttl) else {
            throw CommandError(
                .usage,
                "--grace can be at most half of --ttl, here \(formatDuration(CommandDeadlines.maxGrace(ttl: ttl))): "
                    + "renewals need the rest")
        }
        endpoints = arguments.namedEndpoints?.list ?? ClientVariable.defaultEndpoints
        command = arguments.commandLine
        try Self.checkChangeOfUser(arguments)
        seesDescendants = try Self.checkSupervision(arguments)
        allowsHidden = arguments.has("allow-hidden")
        killsBackground = arguments.has("kill-background")
        acquire.wantsRecord = arguments.has("record")
    }

    private static func warning(ofLateRun run: ScheduledRun, name: String) -> String? {
        guard let start = run.lateStart, !run.request.terms.isForced else { return nil }
        return "this run of \(name) has started at \(start), and counts for the scheduled time "
            + "\(run.request.occurrence); unless it is a retry, compare --schedule and --zone with those of your scheduler"
    }

    /// How long to wait for the processes that a successful command has left in its session. The next run of a periodic
    /// job must get its turn, and so must the next command of a partition. There, the processes get no more time than
    /// daemons, but the record is not saved if they have to be terminated.
    var maxWaitForProcesses: Wait {
        guard !killsBackground else { return .none }
        guard partitionCount == nil else { return acquire.wantsRecord ? .upTo(stopGrace) : .none }
        guard let period = acquire.job?.terms.period, period != .zero else { return .forever }
        return .upTo(period)
    }

    /// Warns if only the command's process group can be supervised, unless the user has accepted that.
    func warnOfLimitedSupervision() {
        guard !Descendants.canBeSupervised, !allowsHidden else { return }
        Runner.warn(
            "on this system, a process that leaves the command's process group, such as a daemon, can outlive the "
                + "lease; --allow-hidden turns this warning off")
    }

    /// Throws if the command starts its work as another user, whose processes only root can kill.
    private static func checkChangeOfUser(_ arguments: Arguments) throws(CommandError) {
        guard !CurrentProcess.isRoot, !arguments.has("allow-hidden") else { return }
        let fileName = arguments.commandLine.first?.split(separator: UInt8(ascii: "/")).last ?? []
        let program = String(decoding: fileName, as: UTF8.self)
        guard programsThatChangeUser.contains(program) else { return }
        let run = "leasehold run \(printable(arguments.positionals.joined(separator: " "))) FLAGS -- COMMAND"
        let rightOrder = program == "su" ? "su USER -c '\(run)'" : "\(program) OPTIONS \(run)"
        throw CommandError(
            .processesHidden,
            "the command was not started, because \(program) runs it as another user, so leasehold run could not end it "
                + "when the lease is lost. Put \(program) first: \(rightOrder). It may not pass on the LEASEHOLD_ "
                + "variables. To accept the risk, add --allow-hidden")
    }

    /// Returns whether all descendants can be found and killed. Throws if a setting of the system prevents that, unless
    /// the user accepts the risk.
    private static func checkSupervision(_ arguments: Arguments) throws(CommandError) -> Bool {
        guard Descendants.canBeSupervised else { return false }
        let problem: String?
        do throws(SystemError) { problem = try Descendants.findSupervisionProblem() } catch {
            throw CommandError(error)
        }
        guard let problem, !arguments.has("allow-hidden") else { return problem == nil }
        throw CommandError(
            .processesHidden,
            "the command was not started, because its processes could outlive the lease: \(problem). To accept the "
                + "risk, add --allow-hidden")
    }

    private static func checkCombinations(_ arguments: Arguments) throws(CommandError) {
        let names = arguments.positionals
        if names.contains("") { throw CommandError(.nameInvalid, "a NAME is empty; is a variable unset?") }
        func isGiven(_ flag: String) -> Bool { arguments.has(flag) || arguments.text(flag) != nil }
        // Without quotes, the shell passes the other fields as names, and replaces each * by the names of files.
        if names.count > 4, let schedule = arguments.text("schedule"), !schedule.contains(" "), !schedule.hasPrefix("@")
        {
            throw CommandError(.usage, "put the expression into quotes, as in --schedule '0 9 * * 1-5'")
        }
        if names.count > 1,
            let flag = ["schedule", "once-per", "once-for", "record", "budget-of", "partitions"].first(where: isGiven)
        {
            throw CommandError(
                .usage,
                "--\(flag) applies to one lease, but \(names.count) names are given: \(printable(names.joined(separator: " ")))"
            )
        }
        let singleCommandFlags = [
            "wait", "schedule", "once-per", "once-for", "capacity", "shared", "lock-delay", "max-hold", "budget-of",
            "held-exit",
        ]
        if isGiven("partitions"), let flag = singleCommandFlags.first(where: isGiven) {
            throw CommandError(.usage, "--\(flag) cannot be combined with --partitions; leave it out")
        }
    }

    private static func readsTerminateFirst(_ arguments: Arguments) throws(CommandError) -> Bool {
        switch arguments.text("on-lost") {
        case nil, "term"?: return true
        case "kill"?:
            guard arguments.text("grace") == nil else {
                throw CommandError(.usage, "--grace is the time after TERM, which --on-lost kill does not send")
            }
            return false
        case let text?: throw CommandError(.usage, "--on-lost takes term or kill, not '\(text)'")
        }
    }

    /// The error for a command that could not be executed.
    func executionError(_ code: Errno) -> CommandError {
        let program = String(decoding: command[0], as: UTF8.self)
        let shellWords = ["cd", "export", "source", ".", "set", "exec", "umask", "ulimit", "if", "for", "while"]
        let needsShell = shellWords.contains(program) || program.contains("=") || program.contains(" ")
        let advice = code == .notFound && needsShell ? "; only a shell can run that, so write -- sh -c 'COMMAND'" : ""
        let message = "\(program) cannot be run: \(code)\(advice)"
        return CommandError(code == .notFound ? .commandNotFound : .commandNotRunnable, message)
    }

    /// The environment variables of the command.
    /// - Parameter leases: One lease for each name of the command line.
    func environment(_ leases: [HeldLease], recordPath: String?, partition: Int? = nil) -> [(
        name: String, value: String
    )] {
        func variables(of lease: HeldLease, suffix: String) -> [(name: String, value: String)] {
            [
                ("LEASE_NAME" + suffix, lease.name), ("LEASE_TOKEN" + suffix, "\(lease.token)"),
                ("LEASE_CLAIM" + suffix, "\(lease.claim)"),
            ]
        }
        let held = leases.map { OuterLease(cluster: $0.clusterID, token: $0.token, name: $0.name) }
        var list = variables(of: leases[0], suffix: "")
        for (index, lease) in leases.enumerated() { list += variables(of: lease, suffix: "_\(index + 1)") }
        list += [
            ("LEASE_COUNT", "\(leases.count)"), ("LEASE_HOLDER", acquire.holder),
            ("LEASE_TTL_MS", "\(acquire.ttl.milliseconds)"),
            ("LEASEHOLD_ENDPOINTS", endpoints),
            (OuterLease.variable, OuterLease.text(of: outerLeases + held)),
        ]
        if let job = acquire.job { list.append(("LEASE_OCCURRENCE", job.occurrence)) }
        if let recordPath { list.append(("LEASE_RECORD", recordPath)) }
        if let partition, let partitionCount {
            list += [("LEASE_PARTITION", "\(partition)"), ("LEASE_PARTITION_COUNT", "\(partitionCount)")]
        }
        // What an outer run has set describes other leases. A write to its file would change their record.
        let numbered = (leases.count..<max(leases.count, outerLeases.count)).flatMap { index in
            ["LEASE_NAME", "LEASE_TOKEN", "LEASE_CLAIM"].map { "\($0)_\(index + 1)" }
        }
        let outdated = numbered + (recordPath == nil ? ["LEASE_RECORD"] : [])
        return list + outdated.filter { CurrentProcess.environment($0) != nil }.map { ($0, "") }
    }
}
