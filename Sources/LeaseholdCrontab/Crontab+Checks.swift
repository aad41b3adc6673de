internal import LeaseholdBase
internal import LeaseholdClientCore

/// What a job under `once` must not be.
extension Crontab.Job {
    func check(isRoot: Bool) throws(CrontabError) {
        guard schedule != "@reboot" else {
            throw CrontabError("each machine boots at another time, so @reboot suits only everywhere")
        }
        guard schedule.utf8.allSatisfy({ $0 < 0x80 }) else {
            throw CrontabError("the times contain a character that cron cannot read, such as a non-breaking space")
        }
        _ = try parsedSchedule()
        let script = ShellCommand(command.script)
        guard !script.simpleCommands.isEmpty else { throw CrontabError("the job has no command") }
        guard !command.written.hasPrefix("-") else {
            throw CrontabError("the command begins with an option, such as cronie's -n, which once does not support")
        }
        guard !script.endsWithAmpersand else {
            throw CrontabError("with a final &, the job would succeed whatever its command does: remove the &")
        }
        if script.hasCombinedRedirection, shell.hasSuffix("/sh") || shell.hasSuffix("/dash") {
            throw CrontabError("Debian's sh reads &> as a final &, which hides each failure: write > FILE 2>&1")
        }
        let isWrapped = script.calls(of: ["leasehold"]).contains { words in
            let arguments = Array(words.prefix { $0 != "--" })
            return arguments.contains("run") && arguments.contains(name)
        }
        guard !isWrapped else {
            throw CrontabError("once adds the leasehold run for \(name), and a second one would be refused: remove it")
        }
        guard !isRoot, !flags.contains("--allow-hidden") else { return }
        if let call = script.calls(of: programsThatChangeUser).first {
            throw CrontabError(
                "\(call[0]) starts processes that leasehold run could not end when the lease is lost: move the job to the "
                    + "crontab of root or of that user. To accept the risk, add --allow-hidden to once")
        }
    }

    func parsedSchedule() throws(CrontabError) -> CronSchedule {
        do { return try CronSchedule(schedule, allowsKubernetesForms: false) } catch { throw refusal(error) }
    }

    func refusal(_ error: CronError) -> CrontabError { CrontabError("the schedule '\(schedule)' \(error.cause)") }

    /// Names what keeps two lines from being one job. Nil if they differ only in their schedules.
    func difference(from other: Self) -> String? {
        if command.written != other.command.written || command.writtenInput != other.command.writtenInput {
            return "another command"
        }
        if flags != other.flags { return "other flags" }
        if user != other.user { return "another user" }
        return variablesHash == other.variablesHash ? nil : "other variables"
    }
}

extension Crontab {
    /// The longest command that Debian's cron reads, including its input.
    private static var maxCommandBytes: Int { 998 }

    /// The checks that need the whole source.
    func checkResult(of job: Job) throws(CrontabError) {
        let schedule = try job.parsedSchedule()
        do { if let zone { _ = try schedule.run(at: host.now, in: zone) } } catch { throw job.refusal(error) }
        // Debian's cron and cronie disagree on two backslashes in a row.
        if let word = [host.program, job.name, job.shell].first(where: { $0.contains("\\") }) {
            throw CrontabError("'\(word)' contains a backslash, which cron may remove")
        }
        let count = cronCommand(of: job).utf8.count
        guard count <= Self.maxCommandBytes else {
            throw CrontabError(
                "with leasehold run, the command has \(count) bytes, and cron reads only \(Self.maxCommandBytes): move it "
                    + "into a script")
        }
    }
}
