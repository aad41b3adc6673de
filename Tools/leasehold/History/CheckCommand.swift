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
        flags: [.value("token", "TOKEN", "the fencing token to check")] + Flag.client,
        summary: "Check whether a fencing token belongs to a current holder.",
        details: """
            For resources that cannot store the highest token that they have seen, which is safer. The lease can change
            hands right after the answer, so act on it immediately.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            token=$(leasehold acquire jobs/backup -o json | sed 's/.*"token": "//; s/".*//')
            leasehold check jobs/backup --token $token
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let text = try arguments.required("token", advice: "leasehold get NAME shows it")
        guard let number = UInt64(text), number > 0 else {
            throw CommandError(.usage, "--token takes the token that acquire printed, not '\(text)'")
        }
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.check(FencingToken(number), of: name, now: now)
        }
        guard case .token(let token) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        let (validFor, newest): (Nanoseconds?, FencingToken?) =
            switch token.validity {
            case .current(let time): (time, FencingToken(number))
            case .notCurrent(let newest): (nil, newest)
            }
        let result = JSON.checked(FencingToken(number), of: name, token)
        try arguments.output.write(result) {
            let other = newest.map { "no, token \($0) is" } ?? "no, nobody holds the lease"
            return fieldTable([
                ("name", name), ("token", text),
                ("current", validFor.map { "yes, for \(formatRemaining($0))" } ?? other),
            ])
        }
        return 0
    }
}
