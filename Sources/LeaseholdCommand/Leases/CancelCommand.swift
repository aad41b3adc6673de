internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports

extension Subcommand {
    static let cancel = Subcommand(
        name: "cancel",
        parameters: [.required("NAME"), .required("REQUEST")],
        flags: Flag.client,
        summary: "Cancel an acquire whose outcome is unknown.",
        details: """
            REQUEST is the request ID in the error of the failed acquire. If that request
            was granted, the lease is released. If it reaches the cluster later, it has no
            effect.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold cancel jobs/nightly 00000000000000ff-1"
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        let text = arguments.positionals[1]
        guard let target = parseRequestID(text) else {
            throw CommandError(
                .usage,
                "REQUEST is the request ID from the error of an acquire, such as 00000000000000ff-1, not "
                    + "'\(text)'")
        }
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.cancel(Cancel(target: target, name: name), now: now)
        }
        guard case .outcome(.cancelled(let cancellation)) = answer else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        let result = JSON.cancelled(name, cancellation)
        try arguments.output.write(result, done: "the acquire of \(name) is cancelled") {
            fieldTable([("name", name), ("cancelled", cancellation.isEffective ? "yes" : "no, it holds nothing")])
        }
        return 0
    }
}
