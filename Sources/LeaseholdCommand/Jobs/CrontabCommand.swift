internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdCrontab
internal import LeaseholdSystem

extension Subcommand {
    static let crontab = Subcommand(
        name: "crontab",
        parameters: [.required("FILE")],
        flags: [
            .boolean("system", "read and write the format of /etc/cron.d, which names a user in each job"),
            .value("show", "NAME", "print the command of this job for a shell, to retry it by hand"),
        ],
        summary: "Translate a crontab, so that each job runs on one machine.",
        details: """
            FILE is a crontab of up to 256 KiB. It needs one zone line, with this machine's
            time zone, and either once or everywhere above each job:

              zone Europe/London
              LEASEHOLD_ENDPOINTS=a.example,b.example,c.example
              once jobs/report --max-hold 2h
              0 9 * * 1-5  cd /srv/app && ./report > /shared/report.csv
              everywhere
              @daily  find /var/tmp/app -mtime +7 -delete

            once NAME runs the whole line under leasehold run, on one of the machines. It takes
            --max-hold, --max-attempts, --ttl, --grace, --wait, --lock-delay, --record,
            --kill-background and --allow-hidden. everywhere leaves the line unchanged.

            Install the result on each machine. That replaces the user's whole crontab:

              leasehold crontab jobs.cron > jobs.new && crontab jobs.new
            """,
        prerequisite: "on a machine whose zone is UTC",
        example: """
            printf 'zone UTC\\nLEASEHOLD_ENDPOINTS=localhost\\nonce jobs/date\\n@daily date\\n' > jobs.cron
            leasehold crontab jobs.cron
            """,
        synonyms: ["cron"]
    ) { (arguments) throws(CommandError) -> Int32 in
        guard arguments.output.format == .table else {
            throw CommandError(.usage, "a crontab cannot be written as JSON: leave out -o")
        }
        let path = arguments.positionals[0]
        let title = FileSystem.isStandardInput(path) ? "standard input" : path
        let text = try readTextFile(path, maxBytes: Crontab.maxBytes)
        let crontab = Crontab(text, hasUsers: arguments.has("system"), host: try LocalCrontabHost())
        guard crontab.errors.isEmpty else {
            let count = crontab.errors.count == 1 ? "1 error" : "\(crontab.errors.count) errors"
            var failure = CommandError(.usage, "nothing was translated, because \(title) has \(count)")
            failure.explanation = crontab.errors.map { error in
                printable("\(title)\(error.line.map { ", line \($0)" } ?? ""): \(error.message)") + "\n"
            }.joined()
            throw failure
        }
        guard let name = arguments.text("show") else {
            let source = FileSystem.isStandardInput(path) ? title : LocalCrontabHost.absolute(path)
            try arguments.output.write(crontab.translated(from: source))
            return 0
        }
        guard let script = crontab.script(ofJobNamed: name) else {
            let hint = closestMatch(to: name, among: crontab.jobNames).map { "; did you mean \($0)?" } ?? ""
            throw CommandError(.notFound, "\(title) has no line 'once \(name)'\(hint)")
        }
        try arguments.output.write(script)
        return 0
    }

    /// Call this after any error of `crontab`, even one in its flags. `crontab -` would otherwise install no output, and
    /// so erase the user's jobs.
    static func writeRefusedCrontab() {
        if !StandardStream.output.isTerminal { StandardStream.output.write(Crontab.refusedOutput) }
    }
}
