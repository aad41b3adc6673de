internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem

extension Subcommand {
    static let acquire = Subcommand(
        name: "acquire",
        parameters: [.required("NAME")],
        flags: [
            .value("ttl", "TIME", "how long the lease lasts without a renewal (required)"),
            .value("holder", "LABEL", "a human-readable label for the holder (default HOST:PID)"),
            .value("value", "TEXT", "data that others can read, such as an address; at most 4 KiB"),
            .value("wait", "TIME", "how long to wait in the queue, or forever (default 0s)"),
            .lockDelay,
        ] + Flag.capacity.grouped("Sharing") + Flag.budget.grouped("Budget") + Flag.client,
        summary: "Acquire a lease, or wait in the queue for it.",
        details: """
            Nothing renews the lease after this command exits. To hold a lease for as long
            as a command works, use leasehold run. Pass the fencing token to the protected
            resource, which must refuse lower tokens.

            The queue is FIFO, and time in the queue does not count towards --timeout. Exits
            with 75 if the lease was not granted. If the cluster does not answer, the
            command cancels the acquire and exits with 76.

            A percentage in --max-unavailable is rounded down, so 25% of three members is 0.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold acquire jobs/nightly --ttl 60s"
    ) { (arguments) throws(CommandError) -> Int32 in
        guard let ttl = try arguments.duration("ttl") else {
            throw CommandError(
                .usage,
                "--ttl is missing; nothing renews this lease, so give a TTL that outlasts the work, or let run renew it: "
                    + "leasehold run \(shellQuoted(arguments.positionals[0])) -- COMMAND")
        }
        var wanted = Acquire(
            name: arguments.positionals[0],
            holder: arguments.text("holder") ?? "\(CurrentProcess.hostName):\(CurrentProcess.id)",
            ttl: ttl, value: arguments.bytes("value") ?? [],
            capacity: try arguments.capacity(), wait: try arguments.wait(),
            lockDelay: try arguments.lockDelay(),
            budget: try arguments.budget(forLease: arguments.positionals[0]))
        wanted.wantsRecord = true
        var session = try ClientSession(arguments, waits: wanted.wait != .none)
        let tenure = try session.acquire(wanted)
        try arguments.output.write(tenure.json, done: tenure.summary, details: tenure.errorDetails) { tenure.table }
        return 0
    }
}

extension ClientSession {
    /// Acquires a lease without renewing it.
    mutating func acquire(_ wanted: Acquire) throws(CommandError) -> HeldLeaseReport {
        guard wanted.wait != .none else { return try acquireOnce(wanted, timeout: remaining, nil) }
        let signals = try TerminationSignals()
        var standby = Standby(
            wanted.wait, queuesAgain: false, seed: loop.cores[coreIndex].instance.rawValue, now: SystemClocks.monotonic)
        var wanted = wanted
        while true {
            wanted.wait = standby.beginAcquire(now: SystemClocks.monotonic)
            let timeout = standby.timeout(limit: remaining, now: SystemClocks.monotonic)
            do throws(CommandError) { return try acquireOnce(wanted, timeout: timeout, signals) } catch {
                if wasQueued { standby.recordAcceptance() }
                guard !signals.hasReceived,
                    let retry = standby.retry(after: error.code, error.errorClass, now: SystemClocks.monotonic)
                else { throw error }
                if retry.isReported { Runner.warn("\(printable(error.message)); waiting") }
                try pause(until: retry.time, signals)
                if let signal = signals.signal {
                    throw CommandError(error.code, error.message, details: error.details, terminatedBy: signal.number)
                }
            }
            resetDeadline()
        }
    }

    private mutating func acquireOnce(_ wanted: Acquire, timeout: Nanoseconds, _ signals: TerminationSignals?)
        throws(CommandError)
        -> HeldLeaseReport
    {
        let result = try submitAndWait(isCancelled: { () throws(CommandError) in try signals?.poll() ?? false }) {
            (core, now) throws(SubmissionError) in
            try core.acquire(wanted, isManaged: false, timeout: timeout, now: now)
        }
        let answer: RequestAnswer
        switch result {
        case .done(let value): answer = value
        case .notDone(let reason): throw CommandError(reason)
        case .unknown:
            if let signal = signals?.signal, waitForCancellations() {
                throw CommandError(
                    .unreachable, "stopped while waiting: it holds no lease, and has left the queue",
                    terminatedBy: signal.number)
            }
            throw unknownAcquireError(wanted.name)
        }
        guard case .acquired(let acquired) = answer else { throw acquireError(answer) }
        switch acquired.status {
        case .holding(let token, _):
            let validFor = acquired.heldUntil - SystemClocks.monotonic
            guard validFor > .zero else { throw expiredAnswerError(wanted.name, acquired.claim) }
            var report = HeldLeaseReport(
                name: wanted.name, claim: acquired.claim, token: token, holder: wanted.holder, ttl: wanted.ttl,
                validFor: validFor)
            if wanted.wantsRecord { report.record = .some(acquired.record) }
            return report
        case .ended(let reason, _), .ending(let reason, _, _): throw CommandError.ended(reason)
        case .unknown: throw CommandError(.claimUnknown)
        case .waiting: throw CommandError(ErrorReport.unexpectedAnswer)
        }
    }

    /// The error for an acquire without an answer. The client cancels such an acquire by itself, so that no
    /// abandoned claim blocks the lease (trap 66).
    mutating func unknownAcquireError(_ name: String) -> CommandError {
        let request = lastRequestID?.description
        let advice =
            waitForCancellations()
            ? "it has been cancelled, and holds nothing"
            : "the cancellation was not answered either, so it may hold the lease until its TTL has passed"
                + (request.map { "; once the cluster answers: leasehold cancel \(shellQuoted(name)) \($0)" }
                    ?? "")
        return CommandError(
            .outcomeUnknown, "an attempt of the acquire got no answer; \(advice)",
            details: [("name", .string(name)), ("request", .nullable(request.map(JSON.string)))])
    }

    /// The answer came too late: the claim can no longer be considered held. Releases it.
    private mutating func expiredAnswerError(_ name: String, _ claim: ClaimID) -> CommandError {
        _ = try? submitAndWait { (core, now) throws(SubmissionError) in
            try core.release(ClaimReference(id: claim, name: name), timeout: .seconds(1), now: now)
        }
        return CommandError.ended(.expired)
    }
}

extension Flag {
    /// The flags that ``Arguments/capacity()`` reads.
    static let capacity: [Flag] = [
        .value("capacity", "COUNT", "use the lease as a semaphore with this many holders, or unlimited (default 1)"),
        .boolean("shared", "hold the lease as a reader of a read-write lock"),
    ]

    static let lockDelay = Flag.value(
        "lock-delay", "TIME", "how long an expired lease stays blocked for others (default 0s)")
}

extension Arguments {
    /// The value of `--wait`.
    func wait() throws(CommandError) -> Wait {
        if text("wait") == "forever" { return .forever }
        guard let text = text("wait") else { return .none }
        guard let time = parseDuration(text) else {
            throw CommandError(.usage, "--wait takes a duration such as 30s, or forever, not '\(text)'")
        }
        return time > .zero ? .upTo(time) : .none
    }

    /// The value of `--lock-delay`.
    func lockDelay() throws(CommandError) -> Nanoseconds {
        let time = try duration("lock-delay") ?? .zero
        guard time <= Limits.ttl.upperBound else {
            throw CommandError(.usage, "--lock-delay can be at most \(formatDuration(Limits.ttl.upperBound))")
        }
        return time
    }

    /// The value of `--capacity` or `--shared`.
    func capacity() throws(CommandError) -> UInt32 {
        guard let text = text("capacity") else { return has("shared") ? Limits.shared : 1 }
        guard !has("shared") else { throw CommandError(.usage, "give either --capacity or --shared") }
        if text == "shared" { return Limits.shared }
        if text == "unlimited" { return Limits.unlimited }
        guard let count = UInt32(text), count > 0, count < Limits.shared else {
            throw CommandError(.usage, "--capacity takes a whole number from 1, or unlimited, not '\(text)'")
        }
        return count
    }
}
