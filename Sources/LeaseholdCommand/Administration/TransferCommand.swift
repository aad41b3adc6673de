internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports

extension Subcommand {
    static let transfer = Subcommand(
        name: "transfer",
        parameters: [.required("NAME")],
        flags: [
            .claim, .value("to", "CLAIM", "the claim ID of the new holder, which must be waiting for the lease"),
        ] + Flag.client,
        summary: "Transfer your own lease to a chosen client that waits for it.",
        details: """
            This command is for the holder itself, after its work has stopped, because the
            new holder gets the lease immediately, with a new token. If the transfer is
            refused (transfer_refused), you still hold the lease.

            To move another program's lease, use revoke. After a transfer, that program would
            work beside the new holder until its next renewal.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/passed --ttl 1m -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold acquire jobs/passed --ttl 1m --wait 1m -o json >/tmp/successor & sleep 1
            next=$(leasehold get jobs/passed --wide -o json | sed 's/.*"queue": \\[{"claim": "//; s/".*//')
            leasehold transfer jobs/passed --claim $claim --to $next
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let claim = try arguments.claimID()
        let waiter = try arguments.claimID("to")
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.transfer(ClaimReference(id: claim, name: name), to: waiter, now: now)
        }
        guard case .outcome(.transferred(let successor, let token)) = answer else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        let result = JSON.transferred(name, to: successor, token)
        try arguments.output.write(result, done: "claim \(successor) holds \(name) under token \(token)") {
            fieldTable([("name", name), ("claim", "\(successor)"), ("token", "\(token)")])
        }
        return 0
    }
}
