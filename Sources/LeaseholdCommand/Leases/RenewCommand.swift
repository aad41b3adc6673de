internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let renew = Subcommand(
        name: "renew",
        parameters: [.required("NAME")],
        flags: [.claim] + Flag.client,
        summary: "Extend a lease by another TTL.",
        details: """
            Exits with 79 if the lease was already lost. In that case, acquire it again to
            get a new token.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/hourly --ttl 60s -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold renew jobs/hourly --claim $claim
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let claim = try arguments.claimID()
        var session = try ClientSession(arguments)
        let tenure = try session.renew(name, claim)
        try arguments.output.write(tenure.json, done: tenure.summary, details: tenure.errorDetails) { tenure.table }
        return 0
    }
}

extension ClientSession {
    mutating func renew(_ name: String, _ claim: ClaimID) throws(CommandError) -> HeldLeaseReport {
        let timeout = remaining
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.renew([Renewal(claimID: claim, name: name)], timeout: timeout, now: now)
        }
        guard case .renewed(let range) = answer, let renewed = renewedClaims(in: range).first else {
            throw Self.unexpectedAnswerError(answer)
        }
        guard case .holding(let token, let validFor) = renewed.status else {
            throw ErrorReport(notExtended: renewed.status, claim, of: name)
                .map { CommandError($0) } ?? CommandError.ended(.expired)
        }
        let left = renewed.heldUntil - SystemClocks.monotonic
        guard left > .zero else { throw CommandError.ended(.expired) }
        // The answer says how long the claim is valid from its log entry on: that is its TTL.
        return HeldLeaseReport(name: name, claim: claim, token: token, holder: nil, ttl: validFor, validFor: left)
    }
}
