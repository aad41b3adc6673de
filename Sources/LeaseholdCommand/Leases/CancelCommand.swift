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
            REQUEST is the request ID from the error of the acquire.

            If the acquire holds the lease, the lease is released. If the acquire arrives later, it has no effect. In
            the result, cancelled is false if the claim had already ended or the acquire was refused. The command exits
            with 0 in both cases, because the acquire holds nothing afterwards.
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
