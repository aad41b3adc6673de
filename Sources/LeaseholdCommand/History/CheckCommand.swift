internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let check = Subcommand(
        name: "check",
        parameters: [.required("NAME")],
        flags: [
            Flag.value("token", "TOKEN", "the fencing token to check")
                .confused(with: "claim", advice: "give the fencing token, such as --token 173, and not the claim ID")
        ] + Flag.client,
        summary: "Check whether a fencing token belongs to a current holder.",
        details: """
            Use this only for a resource that cannot store the highest token and refuse
            lower ones, because the lease can change hands right after the answer. Accept a
            write only if the reported capacity is 1, since the token may otherwise belong
            to a reader. Exits with 79 if the token is stale.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            token=$(leasehold acquire jobs/backup --ttl 60s -o json | sed 's/.*"token": "//; s/".*//')
            leasehold check jobs/backup --token $token
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let text = try arguments.required("token", advice: "leasehold get NAME shows it")
        guard let given = FencingToken(parsing: text) else {
            throw CommandError(.usage, "--token \(FencingToken.explainInvalid(text))")
        }
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.check(given, of: name, now: now)
        }
        guard case .token(let token) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        try arguments.output.write(JSON.checked(given, of: name, token)) {
            var fields = [("name", name), ("token", text)]
            switch token.validity {
            case .current(let time, let capacity):
                fields += [
                    ("current", "yes, for \(formatRemaining(time))"),
                    ("capacity", LeaseReport.text(capacity: capacity)),
                ]
            case .notCurrent(let newest):
                let reason = newest.map { "the newest holder has token \($0)" } ?? "nobody holds the lease"
                fields.append(("current", "no, \(reason)"))
            }
            return fieldTable(fields)
        }
        if case .notCurrent(let newest) = token.validity {
            throw CommandError(ErrorReport.staleToken(given, of: name, newest: newest))
        }
        return 0
    }
}
