internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

extension Subcommand {
    static let backupEndQuarantine = Subcommand(
        name: "backup end-quarantine",
        flags: [.boolean("force", "confirm that no client of the old cluster still holds a lease")] + Flag.client,
        summary: "End the quarantine after a restore early.",
        details: """
            A restored cluster grants no leases at first, because it does not know the
            leases that were granted after the backup.

            End this quarantine only if all clients of the old cluster have exited, or if
            their longest TTL has passed since the old cluster went down. Otherwise two
            clients may hold the same lease, and only resources that check fencing tokens
            are protected.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold backup end-quarantine --force"
    ) { (arguments) throws(CommandError) -> Int32 in
        guard arguments.has("force") else {
            throw CommandError(
                .usage,
                "clients of the old cluster may still hold leases; if none can, confirm with --force "
                    + "(see leasehold backup end-quarantine --help)")
        }
        var session = try ClientSession(arguments)
        session.verificationCommand = "leasehold status"
        let answer: RequestAnswer
        do throws(CommandError) {
            answer = try session.perform { (core, now) throws(SubmissionError) in
                try core.submit(.endQuarantine, now: now)
            }
        } catch {
            guard error.code == .quarantined else { throw error }
            throw CommandError(
                .wrongCluster,
                "nothing was done: a declared node belongs to another cluster that has a leader; run leasehold status "
                    + "at one endpoint to see which nodes to stop or empty")
        }
        guard case .outcome(.quarantineEnded(let remaining)) = answer else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        let result = JSON.object([("remaining_ms", .number(max(0, remaining.milliseconds)))])
        try arguments.output.write(result, done: "the quarantine is over") {
            remaining > .zero
                ? "leases are granted again, \(formatRemaining(remaining)) early\n"
                : "there was no quarantine: leases are granted\n"
        }
        return 0
    }
}
