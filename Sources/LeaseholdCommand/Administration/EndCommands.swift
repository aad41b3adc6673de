internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let revoke = Subcommand(
        name: "revoke",
        parameters: [.optional("NAME")],
        flags: [
            .value("grace", "TIME", "let the holder finish: keep the lease for at least this long (default 0s)"),
            .boolean("now", "free the lease immediately, although its holder may still be working"),
            .value("prefix", "PREFIX", "instead of NAME: select all holders under this prefix"),
            .value("identity", "IDENTITY", "instead of NAME: select all holders with this identity"),
            .boolean("force", "revoke the selected holders, which are otherwise only counted"),
        ] + Flag.forcedEnd + Flag.client,
        summary: "End another client's lease by refusing its renewals.",
        details: """
            The lease expires at its deadline, or after --grace if that is later. The holder
            learns of the revocation at its next renewal, and can release the lease earlier.

            To let a holder finish, choose a grace that exceeds its longest step by one TTL.
            A grace adds no time unless it extends the lease by 1s plus 2 % of the TTL, and a
            warning reports that. The command of leasehold run gets SIGTERM, unless it has
            --on-lost kill, and SIGKILL at the end of the grace. A library's work gets about
            the grace minus one TTL, but is interrupted as soon as its own grace option has passed.

            Use --now only if the holder is certainly gone. Otherwise two holders can
            overlap, and only resources that check fencing tokens are protected. --now also
            ends the lock-delay of a former holder.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold acquire jobs/stuck --ttl 5s
            leasehold revoke jobs/stuck --grace 10s --note "its host is drained"
            """,
        synonyms: ["break", "evict"]
    ) { (arguments) throws(CommandError) -> Int32 in
        guard arguments.text("grace") == nil || !arguments.has("now") else {
            throw CommandError(.usage, "give either --grace or --now, not both")
        }
        let grace = try arguments.duration("grace") ?? .zero
        guard grace <= Limits.ttl.upperBound else {
            throw CommandError(.usage, "--grace can be at most \(formatDuration(Limits.ttl.upperBound))")
        }
        return try forceEnd(arguments.has("now") ? .now : .afterGrace(grace), arguments)
    }
}

extension Flag {
    /// Which claim to end, who ends it, and why.
    fileprivate static let forcedEnd: [Flag] = [
        .value("claim", "CLAIM", "the claim ID; required if several clients hold the lease"),
        .value("by", "WHO", "who you are (default: your identity, or HOST:PID without TLS)"),
        .value("note", "TEXT", "the reason, shown to the holder and in the history")
            .confused(with: "reason", advice: "use --note"),
    ]
}

/// The author of an operator's command. It is empty if the client has an identity, which it then fills in.
var defaultAuthor: String { DialCertificates.folder == nil ? "\(CurrentProcess.hostName):\(CurrentProcess.id)" : "" }

extension Arguments {
    /// The value of a flag that the cluster stores as an author or a note.
    func line(_ flag: String) throws(CommandError) -> String? {
        guard let text = text(flag) else { return nil }
        guard ForcedEnd.isValidText(text) else { throw CommandError(.usage, "--\(flag) takes \(ForcedEnd.textRule)") }
        return text
    }
}

/// Ends the given claim, or the only one that holds the lease.
private func forceEnd(_ end: ForcedEndMode, _ arguments: Arguments) throws(CommandError) -> Int32 {
    let isBulk = arguments.text("prefix") != nil || arguments.text("identity") != nil
    guard isBulk == arguments.positionals.isEmpty, isBulk ? arguments.text("claim") == nil : !arguments.has("force")
    else {
        throw CommandError(.usage, "give either NAME, with --claim if needed, or --prefix or --identity, with --force")
    }
    guard arguments.text("by") != "" else { throw CommandError(.usage, "--by must not be empty") }
    let by = try arguments.line("by") ?? defaultAuthor
    let note = try arguments.line("note") ?? ""
    guard !isBulk else {
        var revocation = try BulkRevocation(arguments, mode: end, by: by, note: note)
        return try revocation.run()
    }
    let name = arguments.positionals[0]
    let named = arguments.text("claim") == nil ? nil : try arguments.claimID()
    var session = try ClientSession(arguments)
    var shortGrace = ShortGrace(mode: end)
    let claim: ClaimID
    var lease: LeaseView?
    if let named {
        claim = named
        // Only the warning needs this read, so its failure must not prevent the revocation.
        if shortGrace != nil { lease = try? session.get(name, stale: false).lease }
        session.resetDeadline()
    } else {
        let view = try session.get(name, stale: false).lease
        do { claim = try view.onlyClaim(endedBy: end, claimOption: "--claim") } catch { throw CommandError(error) }
        lease = view
    }
    if let holder = lease?.holders.first(where: { $0.claimID == claim }) { shortGrace?.check(holder) }
    let order = ForcedEnd(
        claim: ClaimReference(id: claim, name: name), mode: end, by: by, note: note)
    let (remaining, isRepeated) = try session.revoke(order)
    var tally = RevocationTally(mode: end)
    tally.record(remaining: remaining, isRepeated: isRepeated)
    if let warning = tally.repetitionWarning { arguments.output.warnOfNoChange(warning) }
    if let warning = shortGrace?.warning { arguments.output.warn(warning) }
    let result = JSON.endForced(order.claim, remaining: remaining)
    try arguments.output.write(result, done: "claim \(claim) of \(name) ends \(tally.endText)") {
        fieldTable([("name", name), ("claim", "\(claim)"), ("ends", tally.endText)]) + tally.advice
    }
    return 0
}

extension ClientSession {
    fileprivate mutating func revoke(_ order: ForcedEnd) throws(CommandError) -> (
        remaining: Nanoseconds, isRepeated: Bool
    ) {
        do throws(CommandError) {
            let answer = try perform { (core, now) throws(SubmissionError) in
                try core.submit(.forceEnd(order), now: now)
            }
            guard case .outcome(.endForced(_, let status, let isRepeated)) = answer else {
                throw Self.unexpectedAnswerError(answer)
            }
            return (status.remainingAfterForcedEnd, isRepeated)
        } catch {
            guard error.code == .lost else { throw error }
            let advice = order.mode == .now ? "" : "; if it still blocks \(order.claim.name), use --now"
            let message = "nothing was done: claim \(order.claim.id) has already ended\(advice)"
            throw CommandError(.lost, message, details: error.details)
        }
    }
}
