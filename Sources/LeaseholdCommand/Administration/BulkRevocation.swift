internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// Ends the holders under a prefix, or of an identity. An immediate revocation also ends their lock-delays.
///
/// Each one gets a command of its own, with its claim ID. So a later holder of the same lease is never ended, and the
/// cluster limits the work like that of any other client.
struct BulkRevocation: ~Copyable {
    private var session: ClientSession
    private let arguments: Arguments
    private let mode: ForcedEndMode
    private let by: String
    private let note: String
    private var claims: [ClaimReference] = []
    /// The lock-delays that match, whether or not the mode ends them.
    private var lockDelayCount = 0
    /// A lease with more holders or lock-delays than a list shows.
    private var uncheckedLease: String?
    private var tally: RevocationTally
    private var shortGrace: ShortGrace?
    /// Claims that had ended by themselves.
    private var goneCount = 0

    /// The most commands in flight.
    private static var window: Int { 128 }

    init(_ arguments: Arguments, mode: ForcedEndMode, by: String, note: String) throws(CommandError) {
        // In a script, an empty value is usually an unset variable.
        guard arguments.text("prefix") != "", arguments.text("identity") != "" else {
            throw CommandError(.usage, "--prefix and --identity must not be empty")
        }
        if let identity = arguments.text("identity") { try rejectPattern(identity) }
        arguments.output.warnIfPattern(prefix: arguments.text("prefix") ?? "")
        session = try ClientSession(arguments)
        self.arguments = arguments
        self.mode = mode
        self.by = by
        self.note = note
        tally = RevocationTally(mode: mode)
        shortGrace = ShortGrace(mode: mode)
    }

    mutating func run() throws(CommandError) -> Int32 {
        try findClaims()
        if lockDelayCount > 0 {
            let effect =
                mode == .now ? "--now ends them too, and the number of holders includes them" : "only --now ends them"
            arguments.output.warn("matching lock-delays: \(lockDelayCount); \(effect)")
        }
        if let warning = shortGrace?.warning { arguments.output.warn(warning) }
        guard let first = claims.first, let last = claims.last else {
            throw uncheckedError ?? CommandError(.notFound, "no holder matches, so there is nothing to end")
        }
        let range =
            claims.count == 1
            ? "1 holder, of \(first.name)" : "\(claims.count) holders, from \(first.name) to \(last.name)"
        guard arguments.has("force") else {
            throw CommandError(
                .forceRequired,
                "nothing was done: this would end \(range); add --force to do it"
                    + (uncheckedError.map { ". \($0.message)" } ?? ""),
                details: [("holder_count", .number(claims.count))])
        }
        if arguments.output.format == .table { Runner.warn("ending \(printable(range))") }
        try endClaims()
        if tally.count == tally.repeatedCount {
            arguments.output.warnOfNoChange(tally.repetitionWarning ?? "all claims had ended")
        } else if let warning = tally.repetitionWarning {
            arguments.output.warn(warning)
        }
        let result = JSON.object([
            ("revoked", .number(tally.count)), ("already_ended", .number(goneCount)),
            ("remaining_ms", .number(tally.longestRemaining.milliseconds)),
        ])
        let fields = [("revoked", "\(tally.count)"), ("already ended", "\(goneCount)"), ("ends", tally.endText)]
        let table = fieldTable(fields) + tally.advice
        try arguments.output.write(result, done: "\(tally.count) claims end \(tally.endText)") { table }
        if let uncheckedError { throw uncheckedError }
        return 0
    }

    private var uncheckedError: CommandError? {
        uncheckedLease.map {
            CommandError(
                .tooLarge,
                "\($0) has too many claims, so only the first were checked; repeat the command, or use --claim")
        }
    }

    private mutating func findClaims() throws(CommandError) {
        let (prefix, identity) = (arguments.text("prefix") ?? "", arguments.text("identity"))
        var (after, line) = ("", StatusLine())
        defer { line.clear() }
        while true {
            session.resetDeadline()
            let answer = try session.list(prefix, after: after, stale: false, wantsIdentities: identity != nil)
            var identities = answer.identities[...]
            for var lease in answer.page.leases {
                if Int(lease.holderCount) > lease.holders.count {
                    if identity == nil {
                        lease = try session.get(lease.name, stale: false).lease
                    } else {
                        uncheckedLease = lease.name
                    }
                }
                if mode == .now, lease.lockDelays.count == Limits.lockDelaysPerView { uncheckedLease = lease.name }
                if let identity { try lease.keepClaims(of: identity, owners: &identities) }
                lockDelayCount += lease.lockDelays.count
                for holder in lease.holders { shortGrace?.check(holder) }
                claims += lease.claims(endedBy: mode).map { ClaimReference(id: $0, name: lease.name) }
            }
            let count = claims.count
            line.update { "found \(count) holders" }
            guard answer.page.hasMore, let last = answer.page.leases.last else { return }
            after = last.name
        }
    }

    /// Stops at the first failure, after the commands in flight.
    private mutating func endClaims() throws(CommandError) {
        var (next, inFlight, line) = (0, 0, StatusLine())
        var failure: CommandError?
        defer { line.clear() }
        while inFlight > 0 || failure == nil && next < claims.count {
            while failure == nil, next < claims.count, inFlight < Self.window {
                let command = Command.Operation.forceEnd(ForcedEnd(claim: claims[next], mode: mode, by: by, note: note))
                do throws(SubmissionError) {
                    _ = try session.loop.cores[session.coreIndex].submit(command, now: SystemClocks.monotonic)
                    (next, inFlight) = (next + 1, inFlight + 1)
                } catch {
                    // The client's numbers are used up until its oldest request is answered.
                    if inFlight > 0 { break }
                    throw CommandError(error)
                }
            }
            session.loop.scheduleTurn(of: session.coreIndex)
            do throws(SystemError) { try session.loop.runTurn(until: line.nextUpdate) } catch {
                throw CommandError(error)
            }
            for case .completed(_, let result) in session.loop.coreEvents.map(\.effect) {
                inFlight -= 1
                // An unknown outcome matters more than a refusal.
                if let error = record(result), failure == nil || result == .unknown { failure = error }
            }
            let (done, total) = (tally.count + goneCount, claims.count)
            line.update { "ended \(done) of \(total) holders" }
        }
        guard let failure else { return }
        throw CommandError(
            failure.code, "\(tally.count) of \(claims.count) holders were revoked; for others, \(failure.message)",
            details: [("revoked", .number(tally.count))])
    }

    private mutating func record(_ result: RequestResult) -> CommandError? {
        switch result {
        case .done(.outcome(.endForced(_, let status, let isRepeated))):
            tally.record(remaining: status.remainingAfterForcedEnd, isRepeated: isRepeated)
        case .done(.outcome(.refused(.ended))), .done(.outcome(.refused(.claimUnknown))): goneCount += 1
        case .done(let answer): return ClientSession.unexpectedAnswerError(answer)
        case .notDone(let reason): return CommandError(reason)
        case .unknown: return .unknownOutcome(shownBy: "the same command without --force")
        }
        return nil
    }
}

extension LeaseView {
    /// Removes the holders and lock-delays of other identities.
    /// - Parameter owners: The remaining identities of the page. Those of this lease are consumed.
    fileprivate mutating func keepClaims(of identity: String, owners: inout ArraySlice<String>) throws(CommandError) {
        guard owners.count >= holders.count + lockDelays.count else {
            throw CommandError(LeaseError.denied(identity: "this client", .administer, name: ""))
        }
        holders = holders.filter { _ in owners.removeFirst() == identity }
        lockDelays = lockDelays.filter { _ in owners.removeFirst() == identity }
    }
}
