internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports

extension Subcommand {
    static let update = Subcommand(
        name: "update",
        parameters: [.required("NAME")],
        flags: [.claim, .value("value", "TEXT", "the new value; at most 4 KiB")] + Flag.client,
        summary: "Change the value of a lease that is held.",
        details: "The token and the remaining time stay the same.",
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/weekly --ttl 60s -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold update jobs/weekly --claim $claim --value 10.0.0.7:8080
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let claim = try arguments.claimID()
        guard let value = arguments.bytes("value") else { throw CommandError(.usage, "--value is missing") }
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.submit(.update(Update(claim: ClaimReference(id: claim, name: name), value: value)), now: now)
        }
        guard case .outcome(.updated) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        let result = JSON.updated(ClaimReference(id: claim, name: name))
        try arguments.output.write(result, done: "\(name) has the new value") {
            fieldTable([("name", name), ("claim", "\(claim)")])
        }
        return 0
    }
}
