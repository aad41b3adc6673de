internal import LeaseholdBase
internal import LeaseholdClientCore

/// The source of a crontab in which a directive says for each job whether it runs `once` or `everywhere`.
///
/// A `once` line becomes a call of `leasehold run`, with the whole command inside a shell of its own. Cron's shell sees a
/// line before `run` does, so it would otherwise perform the pipes and redirections on the machines that skip the run too.
package struct Crontab {
    package static let maxBytes = 256 << 10

    /// In the order of their lines. The source cannot be translated unless this is empty.
    package private(set) var errors: [CrontabError] = []
    private(set) var entries: [Entry] = []
    /// For each name, the first line of its job and the schedules of all its lines.
    private(set) var jobs: [[UInt8]: (first: Job, schedules: [String])] = [:]
    private(set) var variables = CrontabVariables()
    private(set) var zoneName: String?
    private(set) var zone: ZoneRules?
    /// The directive that waits for its job line.
    private var directive: (line: Int, placement: Placement)?
    private var hasJobLine = false
    let host: any CrontabHost

    /// A line of the result.
    enum Entry {
        case copied(String)
        case once(Job)
    }

    struct Job {
        let line: Int
        let name: String
        let flags: [String]
        let schedule: String
        let user: String?
        let shell: String
        let command: CronCommand
        /// How many assignments of variables precede the line.
        let assignmentCount: Int
        let variablesHash: UInt64
    }

    private enum Placement {
        case once(name: String, flags: [String])
        case everywhere
        /// The directive has an error, so its job line needs no second one.
        case refused
    }

    /// Reads a source, and collects all its errors.
    /// - Parameter hasUsers: Whether each job names its user, as in `/etc/cron.d`.
    package init(_ source: String, hasUsers: Bool, host: any CrontabHost) {
        self.host = host
        var lines = source.fileLines
        if lines.last == "" { lines.removeLast() }
        for (line, text) in zip(1..., lines) {
            do { try read(text, at: line, hasUsers: hasUsers) } catch { record(error, at: line) }
        }
        refuseWaitingDirective("is missing")
        for case .once(let job) in entries {
            do { try checkResult(of: job) } catch { record(error, at: job.line) }
        }
        if zoneName == nil {
            errors.append(CrontabError("the zone is missing: name the one in which cron fires, as in: zone UTC"))
        }
        if !hasJobLine { errors.append(CrontabError("the file has no job, so its result would erase the crontab")) }
        errors.sort { $0.line ?? .max < $1.line ?? .max }
    }

    private mutating func record(_ error: CrontabError, at line: Int) {
        errors.append(CrontabError(error.message, line: line))
    }

    private mutating func read(_ text: String, at line: Int, hasUsers: Bool) throws(CrontabError) {
        guard !text.utf8.contains(0) else { throw CrontabError("the line has a null byte: save the file as UTF-8") }
        switch CrontabLine(text, hasUsers: hasUsers) {
        case .blank, .comment(isJob: false): break
        case .comment(isJob: true): refuseWaitingDirective("is commented out")
        case .variable(let name, let value): try assign(value, to: name)
        case .directive(let word, let words):
            guard word != "zone" else { return try setZone(words) }
            refuseWaitingDirective("is missing")
            directive = (line, .refused)
            directive = (line, try placement(word, words))
            return
        case .job(let schedule, let user, let command):
            hasJobLine = true
            guard let placement = directive.take()?.placement else {
                throw CrontabError("the job needs a line above it: 'once NAME' for one machine, or 'everywhere'")
            }
            guard !command.isEmpty else {
                throw CrontabError("the job needs five times\(hasUsers ? ", a user" : "") and a command")
            }
            let isRoot = try host.isRoot(user)
            // The user would become the command, and a pipeline would hide that it fails.
            let firstWord = command.replacingEach("\t", with: " ").prefix(before: " ")
            if !hasUsers, host.namesOnlyUser(firstWord, path: variables["PATH"] ?? "") {
                throw CrontabError("the command begins with the user \(firstWord): add --system, or remove the user")
            }
            guard case .once(let name, let flags) = placement else { break }
            let job = Job(
                line: line, name: name, flags: flags, schedule: schedule, user: user,
                shell: variables["SHELL"] ?? "/bin/sh", command: CronCommand(command),
                assignmentCount: variables.assignmentCount, variablesHash: variables.hash)
            return try add(job, isRoot: isRoot)
        case .unknown:
            throw CrontabError("this is not a job, a variable or a directive: correct the line, or begin it with #")
        }
        entries.append(.copied(text))
    }

    private func placement(_ word: String, _ arguments: [String]) throws(CrontabError) -> Placement {
        guard word == "once" else {
            guard arguments.isEmpty else {
                throw CrontabError("everywhere stands alone, with its job on the next line")
            }
            return .everywhere
        }
        let (name, flags) = try host.readRun(arguments)
        return .once(name: name, flags: flags)
    }

    /// Otherwise the directive would apply to the next job, whose own one may be missing.
    private mutating func refuseWaitingDirective(_ cause: String) {
        guard let waiting = directive.take() else { return }
        if case .refused = waiting.placement { return }
        record(CrontabError("the job line of this directive \(cause): remove the directive too"), at: waiting.line)
    }

    private mutating func assign(_ value: String, to name: String) throws(CrontabError) {
        guard name != "CRON_TZ" else {
            throw CrontabError(
                "cronie obeys CRON_TZ, but Debian's cron ignores it: write the times in the machine's zone")
        }
        variables.assign(value, to: name)
        if name == "LEASEHOLD_ENDPOINTS", !value.isEmpty { try host.checkEndpoints(value) }
    }

    private mutating func setZone(_ words: [String]) throws(CrontabError) {
        guard exchange(&zoneName, with: words.first ?? "") == nil else {
            throw CrontabError("the zone is given twice, but cron fires all lines in one zone")
        }
        guard words.count == 1, words[0] != "localtime" else {
            throw CrontabError("zone takes the name of one zone, such as UTC or Europe/London")
        }
        let named = try host.zone(named: words[0])
        let local = try host.localZone()
        // All offsets change at a quarter of an hour.
        let times = (0...366 * 96).lazy.map { [now = host.now] in now + .seconds(900 * Int64($0)) }
        if let time = times.first(where: { named.offset(at: $0) != local.offset(at: $0) }) {
            throw CrontabError(
                "cron fires in the zone of /etc/localtime, whose offset differs from that of \(words[0]) at "
                    + "\(calendarTime(time)) UTC: name this machine's zone, or give all machines the same one")
        }
        zone = named
    }

    private mutating func add(_ job: Job, isRoot: Bool) throws(CrontabError) {
        try job.check(isRoot: isRoot)
        guard variables["LEASEHOLD_ENDPOINTS"]?.isEmpty == false else {
            throw CrontabError("a job under once needs a line LEASEHOLD_ENDPOINTS=… above it, with your nodes")
        }
        guard ["", "0"].contains(variables["RANDOM_DELAY"] ?? "") else {
            throw CrontabError("with cronie's RANDOM_DELAY, machines could repeat a run: set it to 0 above this job")
        }
        let key = [UInt8](job.name.utf8)
        var (first, schedules) = jobs.removeValue(forKey: key) ?? (job, [])
        defer { jobs[key] = (first, schedules) }
        if let difference = job.difference(from: first) {
            throw CrontabError(
                "line \(first.line) has the name \(job.name) too, but \(difference): make both equal, or choose two names"
            )
        }
        // So many schedules exceed cron's limit for a line anyway.
        if schedules.count < 100, !schedules.contains(job.schedule) { schedules.append(job.schedule) }
        entries.append(.once(job))
    }
}

/// The variables of a crontab. An assignment applies to the lines below it.
struct CrontabVariables {
    private var assignments: [([UInt8], [UInt8])] = []
    private var latest: [[UInt8]: String] = [:]

    /// The sum of the hashes of all variables, so that two lines are compared in constant time.
    private(set) var hash: UInt64 = 0

    var assignmentCount: Int { assignments.count }

    subscript(name: String) -> String? { latest[[UInt8](name.utf8)] }

    mutating func assign(_ value: String, to name: String) {
        assignments.append(([UInt8](name.utf8), [UInt8](value.utf8)))
        func hash(of value: String) -> UInt64 { "\(name)=\(value)".withBytes { SeededHash(seed: 0)($0) } }
        if let previous = latest.updateValue(value, forKey: [UInt8](name.utf8)) { self.hash &-= hash(of: previous) }
        self.hash &+= hash(of: value)
    }

    /// The values after the first assignments.
    func values(after count: Int) -> [[UInt8]: [UInt8]] { Dictionary(assignments.prefix(count)) { $1 } }
}
