internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let get = Subcommand(
        name: "get",
        parameters: [.required("NAME")],
        flags: [.stale, .boolean("wide", "show claim IDs and the queue too; not with --stale")] + Flag.client,
        summary: "Show who holds a lease, and since when.",
        details: """
            Exits with 66 if nobody holds the lease. The lock-delay of a former holder can
            still block the lease, and is shown in the result.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold acquire jobs/shown --ttl 1m\nleasehold get jobs/shown"
    ) { (arguments) throws(CommandError) -> Int32 in
        let isStale = arguments.has("stale")
        guard !isStale || !arguments.has("wide") else {
            throw CommandError(.usage, "only the leader knows the queue: leave out --wide or --stale")
        }
        var session = try ClientSession(arguments)
        let answer = try session.get(arguments.positionals[0], stale: isStale)
        var report = LeaseReport(answer.lease, answer.metadata, stale: isStale, pauses: answer.pauses)
        report.lastSuccess = .some(answer.completion)
        if arguments.has("wide") {
            report.queue = try session.queue(of: arguments.positionals[0])
        }
        try arguments.output.write(report.json) { report.table }
        guard !answer.lease.holders.isEmpty else {
            let paused = "nobody holds \(answer.lease.name), and it is paused"
            throw CommandError(.notFound, answer.pauses.isEmpty ? answer.lease.vacancyMessage : paused)
        }
        return 0
    }
}

extension Flag {
    /// Allows any node to answer.
    static let stale = Flag.boolean("stale", "allow a stale read from any node, and show its staleness")
}

extension ClientSession {
    /// Reads a lease with all of its holders, page by page. Everything else is as of the last page.
    mutating func get(_ name: String, stale: Bool) throws(CommandError) -> LeaseResponse {
        var holders: [LeaseView.Holder] = []
        while true {
            let (timeout, last) = (remaining, holders.last?.claimID ?? ClaimID(0))
            let answer = try perform { (core, now) throws(SubmissionError) in
                try core.get(
                    name: name, stale: stale, after: last,
                    timeout: timeout, now: now)
            }
            guard case .lease(var lease) = answer else { throw Self.unexpectedAnswerError(answer) }
            let isAll = lease.lease.holders.isEmpty || Int(lease.lease.holderCount) <= lease.lease.holders.count
            holders += lease.lease.holders
            lease.lease.holders = holders
            if isAll { return lease }
        }
    }

    /// Reads the queue of a lease.
    mutating func queue(of name: String) throws(CommandError) -> [QueueView.Waiter] {
        let timeout = remaining
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.getQueue(of: name, timeout: timeout, now: now)
        }
        guard case .queue(let queue) = answer else { throw Self.unexpectedAnswerError(answer) }
        return queue.waiters
    }
}
