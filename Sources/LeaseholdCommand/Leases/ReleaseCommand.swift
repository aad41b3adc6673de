internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports

extension Subcommand {
    static let release = Subcommand(
        name: "release",
        parameters: [.required("NAME")],
        flags: [
            .claim,
            .value("reason", "TEXT", "why the work has failed, for the history")
                .confused(with: "note", advice: "use --reason"),
        ] + Flag.client,
        summary: "Release a lease.",
        details: """
            A repeated release succeeds. Exits with 79 if the lease was already lost,
            because another client may have held it during your work.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/daily --ttl 60s -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold release jobs/daily --claim $claim
            """,
        synonyms: ["unlock"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let claim = try arguments.claimID()
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.release(
                ClaimReference(id: claim, name: name), failureReason: arguments.text("reason") ?? "", now: now)
        }
        guard case .outcome(.released(_, let reason)) = answer else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        let isReleased = reason == .released
        let result = JSON.released(ClaimReference(id: claim, name: name), reason)
        let done = isReleased ? "claim \(claim) of \(name) is released" : "claim \(claim) of \(name) had already ended"
        try arguments.output.write(result, done: done) {
            fieldTable([
                ("name", name), ("claim", "\(claim)"),
                ("released", isReleased ? "yes" : "no, it had already ended (\(reason.code))"),
            ])
        }
        guard isReleased else { throw CommandError.ended(reason) }
        return 0
    }
}
